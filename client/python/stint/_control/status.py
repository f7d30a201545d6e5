# SPDX-License-Identifier: MIT
"""Makes what `stint task-status --json` prints out of the records in Redis
(docs/keys.md). Redis keeps records short and a script may take 5 ms, so each
client writes them out: client/lib/look/status.c is the same in C."""
from __future__ import annotations

import json
import math
from typing import Any

from .._base.errors import Error, TaskFailed
from .._base.generated import COUNTS, FIELDS, SHOWN
from .._base.ids import (FUNCTION, id_time, limits_shown, release_of,
                         unique_shown)
from .._base.stored_error import TAG
from .._base.time import span, time_write
from .._connection.routing import Link
from .._queueing.encryption import unseal
from . import large_values
from .masks import result_guarded
from .queued_kinds import kind_of

ENDED = ("COMPLETED", "FAILED", "TIMEOUT", "STOPPED", "EXPIRED")
CAST_MAX = 1000  # parts of a broadcast, as in lua/base/bounds.lua
_AWAITS_SIGNAL = 2  # as in lua/features/workflows/steps.lua
_EVIDENCE = ("error_class", "exit_status", "signal", "max_rss_kb", "stderr",
             "worker_end")
_USUAL = {name: FIELDS[name].default for name in SHOWN}
_LISTS = [name for name in SHOWN if isinstance(_USUAL[name], list)]
_IN_TASK = frozenset(name for name in SHOWN if FIELDS[name].rule is None)
_IN_RECORD = [(name, rule) for name in SHOWN if (rule := FIELDS[name].rule)]


class State:
    """A decoded state record. A task that nobody has touched has none, but
    `due`."""

    def __init__(self, text: str, due: str = "") -> None:
        self.rules: dict[str, str] = {}
        try:
            (self.status, self.fence, self.token, self.worker, after, start,
             stop, *rules) = (text.replace(" more=", "") or
                              "QUEUED 0 - - %s 0 0" % (due or "0")).split(" ")
            self.next_ms, self.start_ms, self.stop_ms = (
                int(float(ms)) for ms in (after, start, stop))
            self.rules = {key: value for key, _, value in
                          (rule.partition("=") for rule in rules)}
        except ValueError:
            self.__init__("BROKEN 0 - - 0 0 0")  # type: ignore[misc]

    def rule(self, key: str) -> int:
        return int(float(self.rules.get(key, 0)))

    def has_ended(self) -> bool:
        return self.status in ENDED

    def is_run(self) -> bool:
        """Tells if the record describes a run. Runs of a broadcast have records
        of their own."""
        return not self.rule("cast") and (
            self.status == "RUNNING" or
            (self.has_ended() and self.status != "EXPIRED"
             and self.start_ms != 0 and self.token != "-"))


def _object(text: str, context: str = "") -> dict[str, Any]:
    """Reads and decrypts JSON. The member "locked" says why it could not."""
    try:
        o = json.loads(text) if text else {}  # An exception is slow.
    except ValueError:
        return {}
    if not isinstance(o, dict):
        return {}
    if isinstance(o.get("rest"), dict) and str(o.get("sealed")).startswith(
            large_values.REFERENCE):
        o = o["rest"]
    return {**o, **unseal(str(o["sealed"]), context)} if "sealed" in o else o


def _size(o: dict[str, Any]) -> dict[str, int]:
    """Returns the member that stands for a large result, if there is one."""
    large = o.get("large_result")
    return {"result_bytes": large["bytes"]} if (
        isinstance(large, dict) and "bytes" in large) else {}


def _time(ms: int) -> str | None:
    return time_write(ms) if ms else None


# ---- Runs -------------------------------------------------------------------


def _outcome(payload: str) -> dict[str, Any]:
    o = _object(payload)
    texts = {key: o[key] if isinstance(o.get(key), str) else None
             for key in ("output", "error", "locked")}
    return {"result": o.get("result"), **texts, "evidence":
            {key: o[key] for key in _EVIDENCE if key in o} | _size(o) or None}


def error_read(payload: str) -> str:
    """Returns the error in an outcome, or "" if none can be read."""
    try:
        return _outcome(payload)["error"] or ""
    except Error:  # The key file or a package is missing.
        return ""


def completed_read(function: str, record: str,
                   payload: str) -> dict[str, Any] | None:
    """Returns status, function and result of a task, out of a wake-up. Returns
    None unless it is COMPLETED with a small result that can be read."""
    outcome = _object(payload)
    if (not record.startswith("COMPLETED ") or outcome.get("locked")
            or "large_result" in outcome):
        return None
    return {"status": "COMPLETED", "function": function,
            "result": outcome.get("result")}


def with_result(link: Link, task: dict[str, Any]) -> dict[str, Any]:
    """Returns a status with its result, even if that is large."""
    if "result_bytes" not in task:
        return task
    result, _ = large_values.load(link, task["group_name"], task["id"])
    return {**task, "result": result}


def result_of(link: Link, id: str, task: dict[str, Any]) -> Any:
    """Returns the result of a finished task, or raises why there is none."""
    if task["status"] != "COMPLETED":
        raise TaskFailed(task)
    result = with_result(link, task)["result"]
    if "locked" in task and result is None:
        raise Error("task %s: %s" % (id, task["locked"]), "NOAUTH")
    return result_guarded(id, result)


def _run(id: str, fence: str, status: str, worker: str, start_ms: int,
         stop_ms: int, payload: str = "") -> dict[str, Any]:
    return {"run_id": "%s@%s" % (id, fence), "status": status,
            "worker": "" if worker == "-" else worker,
            "release": release_of(worker),
            "start_time": _time(start_ms), "stop_time": _time(stop_ms),
            **_outcome(payload)}


def _run_from_line(id: str, line: str) -> dict[str, Any]:
    """Reads "STATUS fence worker start stop payload"."""
    status, fence, worker, start, stop, payload = (
        line.split(" ", 5) + [""] * 6)[:6]
    return _run(id, fence, status, worker, int(start or 0), int(stop or 0),
                payload)


def run_from_part(id: str, record: str, payload: str) -> dict[str, Any] | None:
    """Returns the run of a broadcast's part, or None if it has ended."""
    st = State(record)
    if not record or st.status == "BROKEN":
        return None
    return _run(id, st.fence, st.status, st.worker, st.start_ms, 0,
                payload if st.rule("live") else "")


def _runs(id: str, st: State, lines: list[str],
          parts: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Returns all runs, newest first."""
    old = [_run_from_line(id, line) for line in lines]
    if not st.is_run():
        return parts + old
    last = _run(id, st.fence, st.status, st.worker, st.start_ms,
                0 if st.status == "RUNNING" else st.stop_ms)
    if old and old[0]["run_id"] == last["run_id"]:
        return parts + old  # the line knows better how it ended
    return [*parts, last, *old]


# ---- The task ---------------------------------------------------------------


def _reason(st: State, function: str, error: str | None, now_ms: int) -> str:
    waits, parts = st.rule("wait"), st.rule("parts")
    if "ending" in st.rules and st.rule("undos") and not st.has_ended():
        return "undoing"
    deadline_ms = st.rule("latestop" if st.rule("late") else "expire")
    if st.status in ("QUEUED", "ASSIGNED") and 0 < deadline_ms < now_ms:
        return ("its stop_time has passed, so it will not run; it becomes "
                "EXPIRED when a worker or broker starts")
    if st.status == "QUEUED":
        if st.rule("disabled"):
            return "disabled"
        if waits > 0:
            return "waits for %d task%s" % (waits, "" if waits == 1 else "s")
        if st.rule("parked") == 2:
            return "held by the breaker of %s" % function
        if st.rule("parked") and st.rule("zoned"):
            return "no worker here has its time zone"
        if st.rule("parked") and st.rule("seal"):
            return "no worker here knows %s and has key %d" % (
                function, st.rule("seal"))
        if st.rule("parked"):
            return "no worker here knows %s" % function
        if st.next_ms > now_ms and st.rule("awaits") == _AWAITS_SIGNAL:
            return "waits for a signal"
        if st.next_ms > now_ms:
            return "due in " + span(st.next_ms - now_ms + 50)
        if "limits" in st.rules and not st.rule("slot"):
            return "waiting for its limits"
        return "waiting for a worker"
    if st.status == "RUNNING" and st.rule("stopping"):
        return "being stopped"
    if st.status == "RUNNING" and st.rule("cast"):
        return "broadcast: %d of %d workers have ended" % (
            parts - st.rule("open"), parts)
    if st.status == "EXPIRED":
        if st.rule("lost") or st.rule("away"):
            return ("a run was lost with its worker, and stop_time passed "
                    "before it could run again")
        if st.rule("released"):
            return ("a run was cut off, and stop_time passed before it could "
                    "run again")
        return ("its next run would be after stop_time" if st.start_ms
                else "stop_time passed before it could start")
    if st.status == "STOPPED":
        return "stopped by a client"
    return error or "" if st.status in ("FAILED", "TIMEOUT") else ""


def _option(name: str, stored: str) -> Any:
    """Returns an option of the record as it was given."""
    kind, _, _, _, _, choices, rule, _ = FIELDS[name]
    if kind == "UNIQUE":
        return unique_shown(stored)
    n = float(stored)
    if choices:  # a number that no word has stands for the last word
        return choices[int(n) if 0 <= n < len(choices) else -1]
    if rule == "level":  # the priority, and .5 for immediate
        return math.floor(n) if name == "priority" else n % 1 != 0
    if kind == "FLAG":
        return n != 0
    n = n / 1000 if kind == "SECONDS" else n
    return int(n) if n.is_integer() else n


def _add_inherited(status: dict[str, Any], st: State) -> None:
    """Adds the limits and costs that the task has from its function. Only its
    record has them."""
    names, own = limits_shown(st.rules["limits"]), status["limits"] or []
    status["limits"] = [*(name for name in names if name not in own), *own]
    for name, cost in zip(names, st.rules.get("costs", "").split(",")):
        costs = status["costs"] or {}
        if cost not in ("", "1") and name.partition("/")[0] not in costs:
            status["costs"] = {**costs, name: int(cost)}


def status_dict(id: str, part: str, st: State, text: str, now_ms: int,
                error: str | None = None) -> dict[str, Any]:
    """text: what was queued, "FUNCTION {the rest as JSON}"."""
    function, _, rest = text.partition(" ")
    if not FUNCTION.fullmatch(function) or not rest:  # it was pruned
        function = rest = ""
    task = _object(rest, function)
    after_ms, begin_ms = st.next_ms, st.rule("begin") or st.next_ms
    queued_ms = st.rule("queued") or min(id_time(id) or begin_ms, begin_ms)
    if st.has_ended() and not st.rule("begin"):
        after_ms = st.start_ms + 60000 if st.start_ms else 0
    status = {
        "id": id, "function": function,
        "task_name": task.get("task_name", function),
        "group_name": part.partition("~")[0], "status": st.status,
        "kind": kind_of(st.rules, st.next_ms, now_ms)
        if st.status == "QUEUED" else None,
        "args": task.get("args", []), "vars": task.get("vars", {}),
        "context": task.get("context", {}),
        "queued_time": _time(queued_ms), "start_time": _time(begin_ms),
        "stop_time": _time(st.rule("expire")),
        "next_run_time": _time(after_ms), "last_run_time": _time(st.start_ms),
        **{name: st.rule(key) for name, key in COUNTS.items()},
        "worker": "" if st.worker == "-" else st.worker,
        "reason": _reason(st, function, error, now_ms),
    }
    if "locked" in task:
        status.update(args=None, vars=None, context=None, locked=task["locked"])
    status.update(_USUAL)
    for name in _LISTS:
        status[name] = []
    status.update((name, task[name]) for name in _IN_TASK.intersection(task))
    for name, rule in _IN_RECORD:
        if rule in st.rules:
            status[name] = _option(name, st.rules[rule])
    if function and "limits" in st.rules:
        _add_inherited(status, st)
    return status


def _with_warning(output: str) -> str:
    return (output + ("\n" if output[-1:] not in ("", "\n") else "")
            + "stint: warning: the task has ended, and has not read all its "
            "signals. See unread_signals.\n")


def status_full(id: str, part: str, reply: list[Any],
                parts: list[dict[str, Any]], output: bool,
                with_runs: bool) -> dict[str, Any]:
    """Reads the reply of the script task_status for one task."""
    record, text, due, payload, lines = reply[1:6]
    st = State(record, due)
    runs = _runs(id, st, lines, parts)
    is_cast = st.status == "RUNNING" and st.rule("cast") != 0
    last = runs[0] if runs and not is_cast else _outcome("")
    if payload and (st.has_ended() or st.rule("live")):
        last = _outcome(payload)
        if st.is_run() and all(runs[0][key] is None for key in
                               ("result", "output", "error")):
            runs[0].update(last)
    status = status_dict(id, part, st, text, int(reply[0]) // 1000,
                         last["error"])
    for run in [*runs, last]:  # the task says it for all
        locked = run.pop("locked", None)
        if locked:
            status.setdefault("locked", locked)
    is_live = st.status == "RUNNING" and st.rule("live") and not is_cast
    if (is_live or st.rule("shown")) and (
            progress := _object(payload).get("progress")):
        status["progress"] = progress
    if output:
        evidence = last["evidence"] or {}
        status["result"] = last["result"]
        if "result_bytes" in evidence:
            status["result_bytes"] = evidence["result_bytes"]
        status["output"] = last["output"]
        status["error_class"] = evidence.get("error_class")
        status["error"] = last["error"]
    if output and len(reply) > 6:
        status.update(item for item in _object(reply[6]).items()
                      if item[0] in ("state", "locked"))
    if output and len(reply) > 7:
        status["unread_signals"] = list(reply[7])
        if st.has_ended():
            status["output"] = _with_warning(status["output"] or "")
    if with_runs:
        status["runs"] = runs
    return status


def _without_fields(data: Any) -> Any:
    """Leaves only the class of each stand-in within a tagged value. It may be
    that of a client, with its credentials."""
    if isinstance(data, list):
        return list(map(_without_fields, data))
    if not isinstance(data, dict):
        return data
    if data.get(TAG, [])[:1] == ["fields"]:
        return {TAG: data[TAG][:2]}
    return {key: _without_fields(one) for key, one in data.items()}


def _step_read(head: str, text: str) -> dict[str, Any]:
    _, kind, status, attempts, start, stop, until, name = head.split(" ", 7)
    value, is_completed = _object(text), status == "COMPLETED"
    start_ms, stop_ms = int(start), int(stop)
    result = value.get("result", value.get("signal"))
    return {
        "name": name, "kind": kind, "status": status, "attempts": int(attempts),
        "start_time": _time(start_ms), "stop_time": _time(stop_ms),
        "duration": (stop_ms - start_ms) / 1000 if start_ms and stop_ms
        else None,
        "until": _time(int(until)),
        "timed_out": kind == "signal" and is_completed and not text,
        "result": None if not is_completed
        else _without_fields(result) if value.get("tagged") else result,
        **_size(value),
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
