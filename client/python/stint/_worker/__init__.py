# SPDX-License-Identifier: MIT
"""The process that runs tasks for a worker (worker/PROTOCOL.md)."""
