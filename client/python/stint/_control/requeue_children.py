# SPDX-License-Identifier: MIT
"""Decides what a requeue does with the children of workflows, as
client/lib/change/requeue_children.c does."""
from __future__ import annotations

import logging
from collections.abc import Collection, Mapping
from functools import lru_cache, partial

from .._connection.routing import Link
from .status import State

_DEPTH_MAX = 100  # workflows above one child

Key = tuple[str, str]  # the group and the id of a task


def _caller_of(st: State) -> str:
    return st.rules["caller"] + st.rules.get("callrest", "")


def _is_lone(link: Link, caller: str) -> bool:
    """Asks the workflows above a child in turn."""
    for _ in range(_DEPTH_MAX):
        ref, call = caller.split("@")
        part, id = ref.split("/")
        fate, caller = link.call("why", part, id, "child", call)[1:3]
        if fate != "OPEN" or not caller:
            break
    return bool(fate == "LONE")


def child_warning(link: Link, st: State) -> str:
    """Says why a requeue of this one task may do work twice, if it may."""
    if "caller" not in st.rules:
        return ""
    if st.status == "COMPLETED":
        return ("it is a COMPLETED child, and does its work again. Its "
                "workflow may have requeued it already")
    if "detached" not in st.rules and _is_lone(link, _caller_of(st)):
        return ("it is a lone child: its workflow has gone on without it, and "
                "may have undone or replaced its work")
    return ""


def children_left_out(link: Link, found: Mapping[Key, State | None],
                      completed: Collection[Key], reset: bool,
                      skips_lone: bool) -> tuple[list[Key], int]:
    """Takes all tasks that match, with the records of the children among them.
    Returns those to leave out, and how many of them are lone."""
    is_lone = lru_cache(None)(partial(_is_lone, link))
    replaced, lone = [], []
    for key, st in found.items():
        if st is None:
            continue
        caller = _caller_of(st)
        part, _, id = caller.partition("@")[0].partition("/")
        above = part.partition("~")[0], id
        if reset and above in found or key in completed and above in completed:
            replaced.append(key)
        elif (st.status != "COMPLETED" and "detached" not in st.rules
              and is_lone(caller)):
            lone.append(key)
    if lone and not skips_lone:
        logging.getLogger("stint").warning(
            "%d of the tasks are lone children: their workflows have gone on "
            "without them, and may have undone or replaced their work. "
            "skip_lone_children leaves them out", len(lone))
    return (replaced + lone, len(lone)) if skips_lone else (replaced, 0)
