# SPDX-License-Identifier: MIT
"""Decides what a requeue by a filter does with the children of workflows, as
client/lib/change/requeue_children.c does."""
from __future__ import annotations

import logging
from collections.abc import Mapping

from .._connection.routing import Link
from .status import State

_DEPTH_MAX = 100  # workflows above one child
_WARNINGS = {
    "DROPPED": "%d of the tasks, such as %s, are not requeued. They are "
               "children that their workflows have given up, and may have "
               "undone or replaced. To run one all the same, requeue it by "
               "its id",
    "PASSED": "%d of the tasks, such as %s, are children whose workflows have "
              "gone on without them, and may have undone or replaced their "
              "work. No workflow gets their results",
}

Key = tuple[str, str]  # the group and the id of a task


def _fate(link: Link, caller: str) -> str:
    """Asks the workflows above a child in turn."""
    for _ in range(_DEPTH_MAX):
        ref, call = caller.split("@")
        part, id = ref.split("/")
        fate, caller = link.call("why", part, id, "child", call)[1:3]
        if fate != "OPEN" or not caller:
            break
    return str(fate)


def children_left_out(link: Link, found: Mapping[Key, State | None],
                      reset: bool) -> tuple[list[Key], int]:
    """Takes all tasks that match, with the records of the children among them.
    Returns those to leave out, and how many of them count as refused."""
    fates: dict[str, str] = {}
    having: dict[str, list[Key]] = {"DROPPED": [], "PASSED": []}
    replaced = []
    for key, st in found.items():
        if st is None:
            continue
        caller = st.rules["caller"] + st.rules.get("callrest", "")
        part, _, id = caller.partition("@")[0].partition("/")
        if reset and (part.partition("~")[0], id) in found:
            replaced.append(key)
        # A child that keeps a failure of its own may have an undo to finish.
        elif (st.status != "COMPLETED" and "detached" not in st.rules
              and (reset or "met" not in st.rules)):
            if caller not in fates:
                fates[caller] = _fate(link, caller)
            having.get(fates[caller], []).append(key)
    for fate, keys in having.items():
        if keys:
            logging.getLogger("stint").warning(
                _WARNINGS[fate], len(keys), keys[0][1])
    return replaced + having["DROPPED"], len(having["DROPPED"])
