# SPDX-License-Identifier: MIT
"""Sleeps, and waits for signals."""
