# SPDX-License-Identifier: MIT
"""Follows the parents of a task to the first cause of its wait, as
client/lib/look/first_cause.c does."""
from __future__ import annotations

from ._errors import Error
from ._link import Link

_LOOKS_MAX = 100


def first_cause(link: Link, part: str, id: str) -> tuple[list[str], str]:
    """Returns GROUP/ID of the tasks from a parent to the first cause, and the
    name of the cause's phrase. The list is empty if there is no cause."""
    found: tuple[list[str], str] = ([], "")
    heaviest = 0
    seen: set[str] = set()
    stack: list[tuple[str, list[str]]] = [("%s/%s" % (part, id), [])]
    while stack and len(seen) <= _LOOKS_MAX:
        ref, path = stack.pop()
        if ref in seen:
            continue
        seen.add(ref)
        try:
            _, phrase, weight, parents = link.call(
                "why", *ref.split("/", 1), "cause")
        except Error:
            break  # each further call might wait as long
        if path and (heaviest == 0 or int(weight) > heaviest):
            found, heaviest = (path, phrase), int(weight)
        for parent in reversed(parents):
            its_part, _, its_id = parent.partition("/")
            shown = "%s/%s" % (its_part.partition("~")[0], its_id)
            stack.append((parent, [*path, shown]))
    return found
