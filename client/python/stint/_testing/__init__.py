# SPDX-License-Identifier: MIT
"""stint.testing(): runs tasks inside a test, without Redis or a worker."""
