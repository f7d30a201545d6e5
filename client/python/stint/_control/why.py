# SPDX-License-Identifier: MIT
"""Says why a task does not run. The script why chooses the reasons. This module
tells it about the workers, looks up what it cannot see in its own group, and
joins the sentences of schema/reasons.toml."""
from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any

from .._base.errors import Error, NotFound
from .._base.time import span, time_write
from .._connection import testing_switch
from .._connection.routing import Link
from .batches import Batch
from .fleet import workers
from .graph import first_cause
from .status import ENDED, State, steps_read
from .why_sentences import SENTENCES

_PLACEHOLDER = re.compile(r"\{(\w+):?([^}]*)\}")

# Takes a group and an id. Returns the status of that task, with its output.
StatusOf = Callable[[str, str], Mapping[str, Any]]


def _parent(link: Link, ref: str) -> str:
    """Describes PART/ID of a task, or PART/@NAME of a batch."""
    part, _, id = ref.partition("/")
    if id.startswith("@"):
        try:
            batch = Batch(link, id[1:]).status()
        except Error:
            return _sentence(link, "parent_unknown_batch", {"batch": id[1:]})
        is_open = batch["status"] == "open"
        name = "parent_open_batch" if is_open else "parent_batch"
        return _sentence(link, name, {
            **batch, "ended": batch["total"] - batch["pending"]})
    try:
        reply = link.call("task_status", part, "there", id)
        status = State(reply[1]).status if reply[2] else "GONE"
    except Error:
        status = "?"
    return _sentence(link, "parent_task", {
        "task": "%s/%s" % (part.partition("~")[0], id), "status": status})


def _formatted(link: Link, value: str, form: str) -> str:
    if "|" in form:
        return "%s %s" % (value, form.split("|")[value != "1"])
    if form == "span":
        return span(int(value))
    if form == "time":
        return time_write(int(value))
    if form == "parents":
        return ", ".join(_parent(link, ref) for ref in value.split())
    return SENTENCES.get(value, value) if form == "phrase" else value


def _sentence(link: Link, name: str, values: Mapping[str, Any]) -> str:
    if name not in SENTENCES:
        name, values = "unknown_reason", {"name": name}
    return _PLACEHOLDER.sub(
        lambda m: _formatted(link, str(values.get(m[1], "")), m[2]),
        SENTENCES[name])


def _fleet_read(link: Link, group: str, function: str,
                holder: str) -> tuple[list[Any], dict[str, str]]:
    """Returns what the script asks about the workers, and the values for the
    sentence about a trouble."""
    if testing_switch.active:
        n = int(testing_switch.active._knows(function))
        return [n, n, n, 0, 0, ""], {}
    fleet = workers(link)
    serving = [w for w in fleet if w["status"] != "DEAD"
               and group in w["groups"].split(",")]
    knowing = [w for w in serving if function in w["functions"].split(",")]
    active = [w for w in knowing if w["status"] == "ACTIVE"]
    troubles = {w["name"]: w["troubles"] for w in serving if w["troubles"]}
    has_died = any((w["name"], w["status"]) == (holder, "DEAD") for w in fleet)
    first = min(troubles, default="")
    return ([len(knowing), len(active), sum(w["concurrency"] for w in active),
             sum(min(w["busy"], w["concurrency"]) for w in active),
             len(troubles), holder if has_died else ""],
            {"troubled_worker": first,
             "trouble": "; ".join(troubles.get(first, ()))})


def _outcome(reason: str) -> str:
    """Ends the sentence about an ended task."""
    stop = "" if reason.endswith(tuple(".!?\n")) else "."
    return (reason and ": " + reason) + stop


def _failure(link: Link, ref: str, name: str, status_of: StatusOf) -> list[str]:
    """Returns the sentence about the error of GROUP/ID, if it can be read."""
    try:
        error = status_of(*ref.split("/"))["error"]
    except Error:
        return []
    return [_sentence(link, name, {"outcome": _outcome(error)})
            ] if error else []


def _failed_steps(link: Link, part: str, id: str, name: str,
                  said: str) -> list[str]:
    """Returns the sentences about how many steps have failed, and about the
    error of one, if it can be read and has not been said."""
    try:
        steps = steps_read(link, part, id)
    except Error:
        return []
    count = sum(step["status"] == "FAILED" for step in steps)
    told = []
    if count > 1:
        told.append(_sentence(link, "steps_failed", {"count": count}))
    for step in steps:
        if step["name"] == name and (step.get("error") or "") not in said:
            told.append(_sentence(link, "step_error", {
                "step": name, "outcome": _outcome(step["error"])}))
    return told


def _cause(link: Link, part: str, id: str, status_of: StatusOf) -> list[str]:
    """Returns the sentence about the first cause, if there is more to say than
    that a parent is running."""
    path, phrase, awaited, function, detail = first_cause(link, part, id)
    if not path or (len(path) == 1 and phrase == "cause_running"):
        return []
    name = ("parent", "grandparent", "ancestor")[min(len(path), 3) - 1]
    cause = _sentence(link, phrase, {"fn": function, "detail": detail})
    told = [_sentence(link, phrase if awaited else "caused_by_" + name, {
        "parent": path[0], "first": path[-1], "between": len(path) - 2,
        "cause": cause, "awaited": awaited})]
    if phrase == "cause_retry":
        told += _failure(link, path[-1], "caused_by_failure", status_of)
    return told


def explain(link: Link, part: str, id: str,
            status_of: StatusOf) -> dict[str, Any]:
    group = part.partition("~")[0]
    known = {"group": group}
    try:
        reply = link.call("why", part, id, "reasons")
        if reply[1] == "FLEET":
            facts, trouble = _fleet_read(link, group, reply[2], reply[3])
            known.update(trouble)
            reply = link.call("why", part, id, "reasons", *facts)
    except NotFound:
        raise NotFound("there is no task %.128s" % id) from None
    status, ahead, ended, reasons = reply[1:5]
    if not isinstance(reasons, list):
        raise Error("Stint's functions in Redis give no reasons: run stint "
                    "library load", "PROTOCOL")
    if status in ENDED:
        known["outcome"] = _outcome(status_of(group, id)["reason"])
    sentences, errors = [], []
    for name, *pairs in reasons:
        values = {**dict(zip(pairs[::2], pairs[1::2])), **known}
        sentences.append(_sentence(link, name, values))
        if name.endswith(("_parents", "_children")):
            sentences += _cause(link, part, id, status_of)
        if "with_error" in values:
            errors += _failed_steps(link, part, id, values["step"],
                                    known.get("outcome", ""))
    if not errors and any(name.endswith(("retry_due", "failure_due"))
                          for name, *_ in reasons):
        errors = _failure(link, f"{group}/{id}", "run_error", status_of)
    text = " ".join(sentences + errors)
    about_s = round(int(ahead) * 60 / int(ended), 1) if ended else None
    return {"id": id, "status": status, "reason": text,
            "ahead": int(ahead) if ahead else None, "about_s": about_s}
