# SPDX-License-Identifier: MIT
"""The functions of this process, their parameters and their types."""
