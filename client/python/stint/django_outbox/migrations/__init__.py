# SPDX-License-Identifier: MIT
"""The migrations of the outbox."""
