# SPDX-License-Identifier: MIT
"""Gives all spellings of one call the same unique key."""
from __future__ import annotations

import contextlib
from collections.abc import Mapping
from typing import Any

from .._base import json as _json
from .._base.ids import id_text
from .._connection import testing_switch
from .._connection.routing import Link
from .._connection.scripts import Failed, text_of
from .._control.status import State
from .._queueing.encryption import keys_load
from .._queueing.record import unique_key
from .signature import Arguments


def has_default_key(options: Mapping[str, Any]) -> bool:
    unique = id_text(options.get("unique"))
    return not isinstance(unique, str) and bool(
        unique or options.get("unique_for"))


def _keys(function: str, call: Arguments) -> tuple[str, str]:
    """Returns the key of a call, and the one that tells 10.0 from 10."""
    words = function, _json.dumps(call[0]), _json.dumps(call[1]), keys_load()
    return unique_key(*words), unique_key(*words, as_spelled=True)


def _is_held(link: Link, group: str, key: str) -> bool:
    """Tells what unique.owner_of in lua/features/limits/unique.lua does."""
    link.refresh(group)
    id = None
    with contextlib.suppress(Failed):  # queueing will tell what is wrong
        id = text_of(link.caller.command(
            "HGET", link.caller.key(link.route(group, key)) + ":unique", key))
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
    try:
        own, own_spelled = _keys(function, spelled)
        common, common_spelled = _keys(function, shortest)
    except _json.Unfit:
        return True  # queueing refuses it
    for key in dict.fromkeys((own, own_spelled, common_spelled)):
        if (key != common and link and not testing_switch.active
                and _is_held(link, group, key)):
            return key
    return own == common or common
