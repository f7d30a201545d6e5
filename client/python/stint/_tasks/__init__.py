# SPDX-License-Identifier: MIT
"""The decorator `task`, and what it gives a function."""
