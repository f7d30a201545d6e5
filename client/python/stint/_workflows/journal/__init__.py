# SPDX-License-Identifier: MIT
"""The stored steps, and how a run replays them."""
