# SPDX-License-Identifier: MIT
"""Looks at tasks, groups and workers, and changes them."""
