# SPDX-License-Identifier: MIT
"""Makes the key of a step, which is the same for all its tries."""
from __future__ import annotations

import hashlib
from collections.abc import Mapping
from typing import Any


def step_key(task: Mapping[str, Any], name: str) -> str:
    """tests/vectors/step_keys.json has examples."""
    workflow = task.get("workflow", {})
    text = "%s/%s %s %s %d %s" % (
        task.get("group_name", "main"), task["id"], task.get("queued_time", ""),
        "" if workflow.get("unscheduled") else task.get("scheduled_time", ""),
        workflow.get("generation", 0), name)
    return hashlib.sha256(text.encode("utf-8")).hexdigest()[:32]
