# SPDX-License-Identifier: MIT
"""Checks new tasks, and sends them to Redis."""
