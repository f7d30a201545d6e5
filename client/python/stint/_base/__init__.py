# SPDX-License-Identifier: MIT
"""Errors, JSON, times, ids and generated tables."""
