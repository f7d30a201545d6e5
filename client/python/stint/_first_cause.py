# SPDX-License-Identifier: MIT
"""Follows the parents of a task, or the children of a workflow, to the first
cause of its wait, as client/lib/look/first_cause.c does."""
from __future__ import annotations

from typing import NamedTuple

from ._errors import Error
from ._link import Link

_LOOKS_MAX = 100

# PART/ID of each task on the way from the first one, and the batch of which it
# is a member.
_Way = list[tuple[str, str]]


class Cause(NamedTuple):
    #: GROUP/ID of the tasks from a parent to the cause. Empty if there is none.
    path: list[str]
    #: Its name in schema/reasons.toml. For a circle, that is a whole sentence.
    phrase: str
    #: The task or batch with which the last task closes a circle, if it does.
    awaited: str = ""
    #: The values of the phrase.
    function: str = ""
    detail: str = ""


def _shown(ref: str) -> str:
    part, _, id = ref.partition("/")
    return "%s/%s" % (part.partition("~")[0], id)


def first_cause(link: Link, part: str, id: str) -> Cause:
    found, heaviest = Cause([], ""), 0
    seen: set[str] = set()
    stack: list[tuple[str, _Way]] = [("%s/%s" % (part, id), [])]
    while stack and len(seen) <= _LOOKS_MAX:
        ref, before = stack.pop()
        if ref in seen:
            continue
        seen.add(ref)
        try:
            _, phrase, weight, parents, awaited, batch, *values = link.call(
                "why", *ref.split("/", 1), "cause")
        except Error:
            break  # each further call might wait as long
        way = [*before, (ref, batch)]
        path = [_shown(one) for one, _ in way[1:]]
        for earlier, its_batch in reversed(before):
            if earlier in parents:
                return Cause(path, "caused_by_circle", _shown(earlier))
            if awaited and awaited == its_batch:
                return Cause(path, "caused_by_batch_circle", awaited)
        if path and (heaviest == 0 or int(weight) > heaviest):
            found, heaviest = Cause(path, phrase, "", *values[:2]), int(weight)
        stack += [(parent, way) for parent in reversed(parents)]
    return found
