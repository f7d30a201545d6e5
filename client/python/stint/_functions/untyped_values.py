# SPDX-License-Identifier: MIT
"""Writes the JSON of a value whose reader has no annotation for it, and so gets
dicts and texts: a state, the data of a signal, or the result of a workflow."""
from __future__ import annotations

import contextlib
import dataclasses
from collections.abc import Callable
from typing import Any

from .._base.generated import JSON_DEPTH_MAX
from .._base.json import DICTS, Unfit
from .signature import _are_json
from .typed_values import _LEAVES, _codec_for


def _has_fields(value: Any) -> bool:
    """Tells whether it is a model or a dataclass."""
    return (hasattr(value, "__pydantic_fields_set__")
            or dataclasses.is_dataclass(value))


def json_of(value: Any, is_wanted: Callable[[Any], bool],
            room: int = JSON_DEPTH_MAX) -> Any:
    """Returns the value with each wanted part as its class would write that as
    an annotation, but with all fields. A part that its JSON would not bring
    back stays, as a model with a SecretStr does."""
    if room == 0 and isinstance(value, (list, tuple, *DICTS)):
        raise Unfit("must not be nested deeper than %d" % JSON_DEPTH_MAX)
    if isinstance(value, (list, tuple)):
        return [json_of(one, is_wanted, room - 1) for one in value]
    if isinstance(value, DICTS):
        return {key: json_of(one, is_wanted, room - 1)
                for key, one in value.items()}
    if type(value) not in _LEAVES and is_wanted(value):
        codec = _codec_for(type(value))
        with contextlib.suppress(ValueError):
            if codec._adapter is not None:
                return codec._write([value], None)
    return value


def without_models(value: Any) -> Any:
    """Returns a state or the data of a signal with the JSON of its models and
    dataclasses. The caller refuses what is still no JSON."""
    with contextlib.suppress(Unfit):
        return value if _are_json(value) else json_of(value, _has_fields)
    return value
