# SPDX-License-Identifier: MIT
"""Reads the steps of a workflow, as `stint task-status --json` prints them."""
from __future__ import annotations

from typing import Any

from ._link import Link
from ._status import _object, _time


def _step_read(head: str, text: str) -> dict[str, Any]:
    _, kind, status, attempts, start, stop, until, name = head.split(" ", 7)
    value, is_completed = _object(text), status == "COMPLETED"
    start_ms, stop_ms = int(start), int(stop)
    return {
        "name": name, "kind": kind, "status": status, "attempts": int(attempts),
        "start_time": _time(start_ms), "stop_time": _time(stop_ms),
        "duration": (stop_ms - start_ms) / 1000 if start_ms and stop_ms
        else None,
        "until": _time(int(until)),
        "timed_out": kind == "signal" and is_completed and not text,
        "result": value.get("result", value.get("signal")) if is_completed
        else None,
        **{key: value.get(key) for key in ("error", "error_class", "locked")},
        "children": []}


def steps_read(link: Link, part: str, id: str) -> list[dict[str, Any]]:
    """The children of each part go to the step that it belongs to."""
    steps: dict[str, dict[str, Any]] = {}
    first = "0"
    while first:
        reply = link.call("load_steps", part, id, "-", first)
        first = reply[2] if len(reply) > 2 else ""
        for i in range(3, len(reply) - 2, 3):
            head, text, children = reply[i:i + 3]
            _, kind, *_, name = head.split(" ", 7)
            if kind != "part":
                steps[name] = _step_read(head, text)
            elif owner := steps.get(name.rpartition("#")[0]):
                owner["children"] += children.split()
    return list(steps.values())
