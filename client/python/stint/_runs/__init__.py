# SPDX-License-Identifier: MIT
"""One run of a task: what its function sees, its hooks and its outcome."""
