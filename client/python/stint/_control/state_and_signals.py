# SPDX-License-Identifier: MIT
"""The state of a task, the data of a signal and an emitted value, as
core/task/step_value.c has them."""
from __future__ import annotations

import json
from typing import Any

from .._base import json as _json
from .._base.errors import Error
from .._base.generated import (JSON_DEPTH_MAX, SESSION_BYTES_MAX,
                               SIGNAL_BYTES_MAX, STATE_BYTES_MAX,
                               VALUE_BYTES_MAX)
from .._queueing.encryption import keys_load


def _text(name: str, value: Any, most: int) -> str:
    try:
        text = _json.dumps(value)
    except _json.Unfit as why:
        remedy = ('. Convert it, as with model_dump(mode="json") or isoformat()'
                  if str(why).endswith("JSON cannot represent") else "")
        raise Error("%s %s%s" % (name, why, remedy), "INVALID") from None
    if len(text.encode("utf-8")) > most:
        raise Error("%s is larger than %d bytes" % (name, most), "TOOBIG")
    return text


def state_copy(state: Any) -> Any:
    """Returns the state as later runs get it. Raises Error."""
    return json.loads(_text("the state", state, STATE_BYTES_MAX))


def session_text(name: str, value: Any) -> str:
    """Returns the JSON of a session's value. Raises Error."""
    return _text(f"the value of the session {name}", value, SESSION_BYTES_MAX)


def _without_halves(v: Any, room: int = JSON_DEPTH_MAX) -> Any:
    if isinstance(v, str):
        return v.encode("utf-16", "surrogatepass").decode("utf-16", "replace")
    if room and isinstance(v, _json.DICTS):
        return {_without_halves(key, 0): _without_halves(one, room - 1)
                for key, one in v.items()}
    if room and isinstance(v, (list, tuple)):
        return [_without_halves(one, room - 1) for one in v]
    return v


def value_copy(value: Any) -> Any:
    """Returns an emitted value as followers get it. A provider may cut its text
    within a surrogate pair, so each half becomes U+FFFD. Raises Error."""
    try:
        return json.loads(_text("the value", value, VALUE_BYTES_MAX))
    except Error as why:
        if not str(why).endswith("not Unicode"):
            raise
    return json.loads(_text("the value", _without_halves(value),
                            VALUE_BYTES_MAX))


def signal_encode(id: str, data: Any) -> str:
    """Returns the text for Redis. Raises Error."""
    if data is None:
        raise Error("the signal's data must not be None, which tells a run "
                    "that no signal came", "INVALID")
    text = '{"signal":%s}' % _text("the signal's data", data, SIGNAL_BYTES_MAX)
    keys = keys_load()
    return '{"sealed":"%s"}' % keys.seal("", id, text) if keys else text
