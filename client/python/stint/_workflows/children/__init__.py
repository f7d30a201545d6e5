# SPDX-License-Identifier: MIT
"""run.call and run.map."""
