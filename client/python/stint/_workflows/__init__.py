# SPDX-License-Identifier: MIT
"""Steps, pauses, replays and children."""
