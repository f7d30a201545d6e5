# SPDX-License-Identifier: MIT
"""Stores the values of steps, and restores their types. Add no type here."""
