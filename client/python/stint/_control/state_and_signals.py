# SPDX-License-Identifier: MIT
"""The state of a task, the data of a signal and an emitted value, as
core/task/step_value.c has them."""
from __future__ import annotations

import json
from typing import Any

from .._base import json as _json
from .._base.errors import Error
from .._base.generated import (SIGNAL_BYTES_MAX, STATE_BYTES_MAX,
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


def value_copy(value: Any) -> Any:
    """Returns an emitted value as followers get it. Raises Error."""
    return json.loads(_text("the value", value, VALUE_BYTES_MAX))


def signal_encode(id: str, data: Any) -> str:
    """Returns the text for Redis. Raises Error."""
    if data is None:
        raise Error("the signal's data must not be None, which tells a run "
                    "that no signal came", "INVALID")
    text = '{"signal":%s}' % _text("the signal's data", data, SIGNAL_BYTES_MAX)
    keys = keys_load()
    return '{"sealed":"%s"}' % keys.seal("", id, text) if keys else text
