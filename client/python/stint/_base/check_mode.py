# SPDX-License-Identifier: MIT
"""Tells whether `stint check` has started this process. It then changes nothing
in Redis or in an outbox (worker/PROTOCOL.md, Checks)."""
from __future__ import annotations

import os
from typing import Any

is_on = os.environ.get("STINT_CHECK") == "1"
#: The schedules that the code would have synchronized, by their owner.
schedules: dict[str, list[dict[str, Any]]] = {}
