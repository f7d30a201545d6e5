# SPDX-License-Identifier: MIT
"""The work, the names, the keys and the retries of steps."""
