# SPDX-License-Identifier: MIT
"""Lets the changing calls of a client do nothing during `stint check`. A call
that is missing here fails, because the process only sends FCALL_RO."""
from __future__ import annotations

import copy
from typing import Any

# What each call returns.
_ANSWERS: dict[str, Any] = {
    **dict.fromkeys((
        "_queue", "_queue_any", "forget_owner", "pause_group", "resume_group",
        "keep_events", "set_limit", "delete_limit", "pause_limit",
        "resume_limit", "set_breaker", "close_breaker", "close_batch",
        "stop_batch", "requeue_batch", "delete_batch", "set_priority",
        "stop_run", "resume_task", "delete_task", "enable_task", "disable_task",
        "run_now")),
    "schedule": "unchanged", "stop_task": "STOPPED", "requeue_task": False,
    "signal_task": "OK", "command": [],
    "act": {"matched": 0, "done": 0, "failed": 0}}


def mute(client_class: type) -> None:
    for name, answer in _ANSWERS.items():
        setattr(client_class, name,
                lambda *_, _answer=answer, **__: copy.copy(_answer))
