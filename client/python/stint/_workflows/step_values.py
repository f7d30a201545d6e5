# SPDX-License-Identifier: MIT
"""Writes the value of a step as JSON, and reads it back. The first run gets
what was read back, too, so that it cannot differ from a replay."""
from __future__ import annotations

import contextlib
import inspect
import json
import typing
from collections import Counter, defaultdict
from collections.abc import Callable, Sequence
from enum import Enum
from functools import partial
from typing import Any, NoReturn

from .._base import json as _json, stored_error
from .._base.generated import JSON_DEPTH_MAX, RESULT_BYTES_MAX
from .._base.json import Unfit
from .._base.stored_error import TAG
from .._client.job import Job
from .._functions.signature import result_codec
from .._functions.typed_values import Codec, WouldChange, _is_same
from .._runs import outcome
from .._runs.run import Run
from . import instances, model_defaults
from .journal import Trouble

# The tags of a whole value: one that holds further tags, so that nobody has to
# search the others for any, and one that could not be stored.
_TAGGED, _LOST = "value", "lost"
TAGGED = '{"%s":' % TAG  # how the JSON of either begins
CHECKS_AGAIN = (
    "Each replay checks it again, so a validator must not depend on the time, "
    "and a new field needs a default. Change the annotation, and requeue")
# Within an instance these are kept, too, because its methods rely on them.
_COLLECTIONS = {kind.__name__: kind for kind in (tuple, set, frozenset)}
# These read what JSON lacks for some values of its own types: NaN, a NUL or
# half a surrogate pair in a text, a huge integer, and a key that is no text.
_ODD: dict[str, Callable[[Any], Any]] = {
    "scalar": json.loads, "pairs": dict}


def _is_odd(scalar: Any) -> bool:
    try:
        _json.check(scalar)
        return False
    except Unfit:
        return True


def _names_job(kind: Any) -> bool:
    return (typing.get_origin(kind) or kind) is Job or any(
        map(_names_job, typing.get_args(kind)))


def codec_of(fn: Callable[..., Any]) -> Codec:
    """A Job comes back as its id, whatever the annotation says."""
    codec = result_codec(fn)
    return Codec() if not codec.is_plain and _names_job(codec._kind) else codec


def _is_json(value: Any) -> bool:
    if type(value) is dict:
        return all(type(key) is str and _is_json(one)
                   for key, one in value.items())
    if type(value) is list:
        return all(map(_is_json, value))
    return value is None or type(value) in (str, int, float, bool)


def annotator_of(fn: Any, value: Any) -> str | None:
    """Returns the path of a step's function if only its annotation makes the
    value of what is stored."""
    while isinstance(fn, partial):
        fn = fn.func
    if _is_json(value) or not hasattr(fn, "__qualname__"):
        return None
    return stored_error.path_of(fn)


def codec_at(path: str) -> Codec:
    """Takes what annotator_of has returned. The codec is plain if that function
    or its annotation is gone."""
    return next(map(codec_of, filter(callable, stored_error.named(path))),
                Codec())


def _is_row(value: Any) -> bool:
    """Those of SQLAlchemy behave like named tuples."""
    return hasattr(type(value), "_fields") and isinstance(value, Sequence)


def _with_tags(value: Any) -> Any:
    """Returns the value with the id of each Job in its place, and with a tag
    for each datetime, Decimal, dataclass and the like."""
    n_tags = 0

    def write(one: Any, room: int, is_field: bool) -> Any:
        nonlocal n_tags
        if isinstance(one, Job):
            return one.id
        if type(one).__module__ == "numpy" and getattr(one, "ndim", 1) == 0:
            one = one.item()
        if room == 0:
            raise Unfit("must not be nested deeper than %d" % JSON_DEPTH_MAX)
        if is_field and type(one) in _COLLECTIONS.values():
            return {TAG: [type(one).__name__, write(list(one), room, True)]}
        if isinstance(one, (list, tuple)) or _is_row(one):
            return [write(item, room - 1, is_field) for item in one]
        tag = stored_error.tag_of(one)
        if isinstance(one, dict) and TAG not in one:
            if all(isinstance(key, str) and not _is_odd(key) for key in one):
                return {key: write(item, room - 1, is_field)
                        for key, item in one.items()}
            tag = {TAG: ["pairs", [
                [write(key, room - 1, True), write(item, room - 1, is_field)]
                for key, item in one.items()]]}
        elif isinstance(one, (str, int, float)) and _is_odd(one):
            tag = {TAG: ["scalar", json.dumps(one)]}
        elif isinstance(one, Enum) and (
                is_field or not isinstance(one, (str, int, float))):
            tag = stored_error.enum_tag(one, write(one.value, room - 1, False))
            if stored_error.untagged(tag) is not one:  # a local class
                tag = None
        elif parts := instances.parts_of(one):
            tag = {TAG: ["instance", *parts[:2], write(parts[2], room, True)]}
        elif (fields := instances.fields_of(one, one is value)) is not None:
            tag = {TAG: ["fields", type(one).__name__,
                         write(fields, room, False)]}
        n_tags += tag is not None
        return one if tag is None else tag

    data = write(value, JSON_DEPTH_MAX, False)
    return {TAG: [_TAGGED, data]} if n_tags else data


def _change_in(value: Any) -> str | None:
    """Describes the first part of a value that comes back as its plain base
    class, and so behaves differently."""
    if isinstance(value, (dict, list, tuple)) or _is_row(value):
        if isinstance(value, (Counter, defaultdict)) or _is_row(value):
            return "a %s, and the workflow gets a plain %s. Convert it" % (
                type(value).__name__,
                "dict" if isinstance(value, dict) else "list")
        for one in value.values() if isinstance(value, dict) else value:
            if type(one) not in (str, int) and (found := _change_in(one)):
                return found
    elif isinstance(value, Enum) and isinstance(value, (str, int, float)):
        return ("%r, and the workflow gets only its value. Compare with =="
                % (value,))
    return None


def _text(codec: Codec, value: Any) -> tuple[str, str | None]:
    """Returns the JSON, and why that does not hold the value, or None. Raises
    Unfit if the value does not fit its annotation."""
    try:
        return _json.dumps(value if codec.is_plain
                           else codec.encode_result(value)), None
    except Unfit as why:
        if inspect.isgenerator(value) or inspect.isasyncgen(value):
            raise Unfit("is a generator, whose code runs only when somebody "
                        "reads it: read it within the step") from None
        if codec._adapter is not None and not isinstance(why, WouldChange):
            raise
        try:
            return _json.dumps(_with_tags(value)), None
        except Unfit as rest:
            loss = str(rest if codec.is_plain else why)
    return _json.dumps({TAG: [_LOST, loss]}), loss


class Lost:
    """Stands for a value that cannot be brought back. Any use of it raises."""

    def __init__(self, text: str) -> None:
        self._text = text

    def __repr__(self) -> str:
        return "<%s>" % self._text

    def _refuse(self, *_: Any, **__: Any) -> NoReturn:
        raise outcome.final(TypeError(self._text))

    def __getattr__(self, name: str) -> NoReturn:
        if name.startswith("_"):  # Python and libraries probe for these.
            raise AttributeError(name)
        self._refuse()

    # isinstance asks for __class__.
    __class__ = property(_refuse)
    __bool__ = __call__ = __contains__ = __eq__ = __format__ = _refuse
    __getitem__ = __hash__ = __iter__ = __len__ = __str__ = _refuse
    __add__ = __ge__ = __gt__ = __le__ = __lt__ = __mul__ = __sub__ = _refuse


def _lost(name: str, why: str) -> Lost:
    return Lost(
        "the value of step %s was not stored: it %s. Let the %s return plain "
        "data: the fields that the workflow needs, a list, or the id of a row. "
        "A requeue with "
        "--from-step %s runs it again, and so repeats its effect"
        % (name, why, "mock" if "Mock, " in why else "step", name))


def _unknown(name: str, path: str) -> Lost:
    return Lost("step %s has returned a %s, and this process has not loaded "
                "that class. Import it at the top of the module, and keep its "
                "name while workflows are under way" % (name, path))


def _member(name: str, path: str, value: Any) -> Any:
    kind = stored_error.class_of(path, Enum)
    if kind is None:
        return _unknown(name, path)
    with contextlib.suppress(TypeError, ValueError):  # The member is gone.
        return kind(value)
    return value


def _instance(name: str, path: str, given: list[str],
              fields: dict[str, Any]) -> Any:
    """Without its class, only the fields of an instance can be read."""
    made = instances.built(path, given, fields)
    return _with_fields(_unknown(name, path), fields) if made is None else made


def _with_fields(lost: Lost, fields: dict[str, Any]) -> Lost:
    vars(lost).update({**fields, **vars(lost)})
    return lost


def _data_of(name: str, kind: str, fields: dict[str, Any]) -> Lost:
    if "status_code" in fields and "text" in fields:
        fields["json"] = partial(json.loads, fields["text"])
    why = "holds a %s, and the workflow can only read the data of that" % kind
    return _with_fields(_lost(name, why), fields)


def _read(codec: Codec, name: str, data: Any) -> Any:
    tag = data.get(TAG) if type(data) is dict else None
    if type(tag) is list and tag[:1] == [_LOST]:
        return _lost(name, tag[-1])
    if type(tag) is list and tag[:1] == [_TAGGED]:
        return stored_error.untagged(tag[-1], {
            **_COLLECTIONS, **_ODD, "instance": partial(_instance, name),
            "enum": partial(_member, name),
            "fields": partial(_data_of, name)})
    return codec.decode(data)


def decoded(codec: Codec, name: str, data: Any,
            defaults: model_defaults.Defaults | None) -> Any:
    try:
        value = _read(codec, name, data)
    except Unfit as why:
        raise Trouble(TypeError("the stored value of step %s %s. %s"
                                % (name, why, CHECKS_AGAIN))) from None
    if defaults:
        model_defaults.restore(defaults, value)
    return value


def _whole(run: Run, name: str, value: Any, text: str,
           read: Any) -> tuple[str, Any]:
    """Returns `text` and `read`, which an annotation has made of the value. If
    that has dropped a part, it stores the value as one without an annotation.
    """
    lost = instances.part_lost(value, read)
    if lost is None:
        return text, read
    with contextlib.suppress(Unfit):
        whole = _json.dumps(_with_tags(value))
        if _is_same(value, read) and (
                len(whole.encode("utf-8")) <= RESULT_BYTES_MAX):
            return whole, _read(Codec(), name, _json.loads(whole))
    run.log("stint: warning: %s in the value of step %s is not stored, and the "
            "workflow gets the value without it." % (lost, name))
    return text, read


def stored_form(run: Run, codec: Codec, name: str,
                value: Any) -> tuple[str, Any]:
    """Returns the JSON of a step's value, and the value as a replay gets it."""
    loss = None
    try:
        text, loss = _text(codec, value)
        if type(value) is int and codec.is_plain and loss is None:
            return text, value
        size = len(text.encode("utf-8"))
        if size > RESULT_BYTES_MAX:
            raise Unfit("has %d bytes of JSON, more than %d"
                        % (size, RESULT_BYTES_MAX))
        if codec.is_plain and loss is None and (change := _change_in(value)):
            run.log("stint: step %s has returned %s, or annotate the result."
                    % (name, change))
        read = _read(codec, name, _json.loads(text))
        if not codec.is_plain and loss is None:
            return _whole(run, name, value, text, read)
        return text, read
    except Unfit as why:  # another try would repeat what the step has done
        loss = str(why)
        raise outcome.final(TypeError("the result " + loss)) from None
    except Exception as why:  # The value has run code, as a lazy row does.
        loss = "raises %s when it is read" % type(why).__name__
        return _json.dumps({TAG: [_LOST, loss]}), _lost(name, loss)
    finally:
        if loss is not None:
            run.log("stint: warning: the value of step %s could not be kept: "
                    "it %s" % (name, loss))
