# SPDX-License-Identifier: MIT
"""Gives all spellings of one call the same unique key."""
from __future__ import annotations

import contextlib
import operator
from collections.abc import Mapping
from typing import Any

from .._base.ids import id_text
from .._connection import testing_switch
from .._connection.routing import Link
from .._connection.scripts import Failed, text_of
from .._control.status import State
from .._queueing.encryption import keys_load
from .._queueing.record import unique_keys
from .signature import Arguments


def has_default_key(options: Mapping[str, Any]) -> bool:
    unique = id_text(options.get("unique"))
    return not isinstance(unique, str) and bool(
        unique or options.get("unique_for"))


def _is_same(a: Arguments, b: Arguments) -> bool:
    return len(a[0]) == len(b[0]) and list(a[1]) == list(b[1]) and all(map(
        operator.is_, (*a[0], *a[1].values()), (*b[0], *b[1].values())))


def _is_held(link: Link, group: str, key: str) -> bool:
    """Tells what unique.owner_of in lua/features/limits/unique.lua does."""
    link.refresh(group)
    id = None
    with contextlib.suppress(Failed):  # queueing will tell what is wrong
        id = text_of(link.caller.command(
            "HGET", link.caller.key(link.route(group, key)) + ":unique", key))
    if id and " " in id:  # The owner was deleted early.
        since, span = map(int, id.split(" ")[2:])
        return abs(link.now_ms() - since) < span
    found = link.look(group, [id]) if id else {}
    if id not in found:
        return False
    st = State(found[id][0])
    if st.rule("hold"):
        return abs(link.now_ms() - st.rule("since")) < st.rule("hold")
    return not st.has_ended()


def key_of(link: Link | None, group: str, function: str, spelled: Arguments,
           shortest: Arguments) -> str | bool:
    """Returns the option `unique` for a call. Clients that do not know the
    function make the key of a call as it is spelled, and older data tells 10.0
    from 10. If a task holds such a key, this call is its duplicate.
    Without a link, it does not look for one."""
    keys = keys_load()
    try:
        own, own_spelled = both = unique_keys(function, *spelled, keys)
        common, common_spelled = both if _is_same(
            spelled, shortest) else unique_keys(function, *shortest, keys)
    except (TypeError, ValueError, RecursionError):
        return True  # queueing refuses it
    for key in dict.fromkeys((own, own_spelled, common_spelled)):
        if (key != common and link and not testing_switch.active
                and _is_held(link, group, key)):
            return key
    # With True, Redis looks for the older key, but the key is made again.
    return (own == common and not link) or common
