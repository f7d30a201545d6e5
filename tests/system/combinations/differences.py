# SPDX-License-Identifier: MIT
"""The differences between trials that the manual states. Nothing else may
differ, apart from ids, times and the names of workers."""

from cases import ON_FUNCTION, Case, Setting

UNIQUENESS = {"unique", "unique_for"}


def possible(case: Case, s: Setting) -> Setting:
    """Returns the nearest setting in which the manual allows the case."""
    options = case.options
    # reference/workflows.md: a child gets its id from its workflow, and
    # cannot repeat without end.
    if s.interface == "workflow" and (
        "id" in options
        or "cronline" in options
        and "repeats" not in options
        or case.deed in ("delete", "queue again")
    ):
        s = s._replace(interface="python")
    # guides/redis-cli.md: a script cannot decrypt.
    if s.interface == "redis" and s.link == "encrypted":
        s = s._replace(link="plain")
    # guides/clients.md: a worker finds the first match, which may be too late.
    if (
        s.interface in ("go", "redis")
        and {"cronline", "stop_time"} <= options.keys()
    ):
        s = s._replace(interface="python")
    # guides/outgrowing.md: an own id must lie in the part of its unique key.
    if "id" in options and UNIQUENESS & options.keys():
        s = s._replace(parts=1)
    # reference/tasks.md: a broadcast inherits no limits.
    if "broadcast" in options and "limits" in options:
        s = s._replace(on_function=())
    # reference/tasks.md: a function may have a cost at a limit that it lacks.
    if "costs" in options and "paced/acme" not in options["limits"]:
        s = s._replace(on_function=())
    return s._replace(
        waits=s.interface == "workflow"
        or s.waits
        and case.deed not in ("delete", "queue again")
    )


def may_repeat_queueing(case: Case, s: Setting) -> bool:
    # http.md: only a request with an id can be sent again.
    return s.interface != "http" or "id" in case.options


def unequal_fields(case: Case, s: Setting) -> set[str]:
    """Returns the fields of the status in which the setting may differ."""
    fields = set()
    # reference/tasks.md: a status shows only a timeout that the task names.
    if "timeout" in s.on_function:
        fields.add("timeout")
    # reference/tasks.md: a task that repeats gets the options before each run.
    if {"repeats", "cronline"} & case.options.keys() and (
        case.deed == "stop" or case.options.get("stop_time") == "-1h"
    ):
        fields |= ON_FUNCTION & {*s.on_function}
    # http.md, guides/redis-cli.md: a repeated call accepts its own task.
    if "id" in case.options and (
        s.interface in ("redis", "http", "go") or s.link == "lossy"
    ):
        fields.add("is the same")
    # guides/workflows.md: `stint task-status` also shows the steps.
    if s.interface == "command":
        fields.add("steps")
    # reference/workflows.md: a child names its workflow.
    if s.interface == "workflow":
        fields.add("caller")
    return fields
