# SPDX-License-Identifier: MIT
"""Writes the value of a step as JSON, and reads it back. The first run gets
what was read back, too, so that it cannot differ from a replay."""
from __future__ import annotations

import contextlib
import typing
from collections.abc import Callable
from typing import Any

from .._base import json as _json, stored_error
from .._base.generated import JSON_DEPTH_MAX, RESULT_BYTES_MAX
from .._base.json import Unfit
from .._base.stored_error import TAG
from .._client.job import Job
from .._functions.signature import result_codec
from .._functions.typed_values import Codec
from .._runs import outcome
from .journal import Trouble

# Marks a whole value that holds tags. So nobody searches the others for any.
_TAGGED = "value"


def _names_job(kind: Any) -> bool:
    return (typing.get_origin(kind) or kind) is Job or any(
        map(_names_job, typing.get_args(kind)))


def codec_of(fn: Callable[..., Any]) -> Codec:
    """A Job comes back as its id, whatever the annotation says."""
    codec = result_codec(fn)
    return Codec() if not codec.is_plain and _names_job(codec._kind) else codec


def _with_tags(value: Any) -> Any:
    """Returns the value with the id of each Job in its place, and with a tag
    for each datetime, Decimal, UUID and the like."""
    n_tags = 0

    def write(one: Any, room: int) -> Any:
        nonlocal n_tags
        if isinstance(one, Job):
            return one.id
        if room == 0:
            raise Unfit("must not be nested deeper than %d" % JSON_DEPTH_MAX)
        if isinstance(one, (list, tuple)):
            return [write(item, room - 1) for item in one]
        if isinstance(one, dict) and TAG not in one:
            return {key: write(item, room - 1) for key, item in one.items()}
        tag = stored_error.tag_of(one)
        n_tags += tag is not None
        return one if tag is None else tag

    data = write(value, JSON_DEPTH_MAX)
    return {TAG: [_TAGGED, data]} if n_tags else data


def _text(codec: Codec, value: Any) -> str:
    try:
        return _json.dumps(value if codec.is_plain
                           else codec.encode_result(value))
    except Unfit:
        if codec.is_plain:
            return _json.dumps(_with_tags(value))
        if codec._adapter is None:  # These types need no pydantic.
            with contextlib.suppress(Unfit):
                return _json.dumps(_with_tags(value))
        raise


def _read(codec: Codec, data: Any) -> Any:
    tag = data.get(TAG) if type(data) is dict else None
    if type(tag) is list and tag[:1] == [_TAGGED]:
        return stored_error.untagged(tag[-1])
    return codec.decode(data)


def decoded(codec: Codec, name: str, data: Any) -> Any:
    try:
        return _read(codec, data)
    except Unfit as why:
        raise Trouble(TypeError("the stored value of step %s %s"
                                % (name, why))) from None


def _advice(why: Unfit) -> str:
    if "Mock, which" in str(why):
        return ". Give the mock a return_value"
    return (". Let the step's function return plain data or None, or annotate "
            "the type that it returns" if "JSON cannot" in str(why) else "")


def stored_form(codec: Codec, value: Any) -> tuple[str, Any]:
    """Returns the JSON of a step's value, and the value as a replay gets it."""
    if value is None:
        return "null", None
    try:
        if type(value) is int and codec.is_plain:
            return _json.dumps(value), value
        text = _text(codec, value)
        size = len(text.encode("utf-8"))
        if size > RESULT_BYTES_MAX:
            raise Unfit("has %d bytes of JSON, more than %d"
                        % (size, RESULT_BYTES_MAX))
        return text, _read(codec, _json.loads(text))
    except Unfit as why:  # another try would repeat what the step has done
        raise outcome.final(TypeError("the result %s%s" % (
            why, _advice(why) if codec.is_plain else ""))) from None
