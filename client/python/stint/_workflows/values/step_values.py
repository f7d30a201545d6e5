# SPDX-License-Identifier: MIT
"""Writes the value of a step as JSON, and reads it back. The first run gets
what was read back, too, so that it cannot differ from a replay.

Members beside the step's `result` tell how to read that, so no data of a user
can pass for a tag:

tagged      The result has tags: see tagged_values.py.
lost        Why the value could not be stored. The result is null.
typed       The path of the function whose annotation has written the result.
form        The digest of that annotation: see annotation_form.py.
defaults    See model_defaults.py.
dropped     See dropped_parts.py.
sets        Its annotation has sets, which are sorted: see sorted_sets.py. A
            workflow that stored a step without this may rely on another order.
blob        The step is a run.blob: see ../steps/blobs.py.
attributes  The keys of its dicts are also attributes."""
from __future__ import annotations

import contextlib
import math
import types
import typing
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Set
from enum import Enum
from functools import partial
from typing import TYPE_CHECKING, Any

from ..._base import json as _json, stored_error
from ..._base.generated import LARGE_BYTES_MAX, RESULT_BYTES_MAX
from ..._base.json import DICTS, Unfit
from ..._client.job import Job
from ..._connection import testing_switch
from ..._functions.signature import _are_json, result_codec
from ..._functions.typed_values import Codec, WouldChange
from ..._functions.untyped_values import json_of
from ..._runs import outcome
from ..._runs.outcome import size_of as _size
from ..._runs.run import Run
from ..journal.journal import Trouble
from ..warn import warn, warn_of_value
from . import dropped_parts, model_defaults, sorted_sets, stand_ins
from .annotation_form import form_of
from .dropped_parts import Part
from .orm_rows import SAVED
from .tagged_values import RELATED_MAX, Tagger, TooMany, is_mock, untagged

if TYPE_CHECKING:
    from ..workflow import Workflow

CHECKS_AGAIN = (
    "Each replay checks it again, so a validator must not depend on the time, "
    "and a new field needs a default. Change the annotation, and requeue")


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


def _annotator_of(fn: Any, value: Any) -> str | None:
    """Returns the path of a step's function if only its annotation makes the
    value of what is stored."""
    while isinstance(fn, partial):
        fn = fn.func
    if _is_json(value) or not hasattr(fn, "__qualname__"):
        return None
    return stored_error.path_of(fn)


def codec_at(path: str) -> Codec:
    """Takes what _annotator_of returns. The codec is plain if that function
    or its annotation is gone."""
    return next(map(codec_of, filter(callable, stored_error.named(path))),
                Codec())


def _changes_in(value: Any) -> Iterator[str]:
    """Describes each part of a value that JSON brings back as its plain base
    class, and that then behaves differently. It has to stay so: a program may
    put such an enum into a text or into the name of a step, and the member
    prints differently from its value."""
    if isinstance(value, (*DICTS, list, tuple)):
        if isinstance(value, (Counter, defaultdict)) or hasattr(
                type(value), "_fields"):
            yield "a %s, and the workflow gets a plain %s. Convert it" % (
                type(value).__name__,
                "dict" if isinstance(value, dict) else "list")
        for one in value.values() if isinstance(value, DICTS) else value:
            if type(one) not in (str, int):
                yield from _changes_in(one)
    elif isinstance(value, Enum) and isinstance(value, (str, int, float)):
        yield ("%r, and the workflow gets only its value. Compare with =="
               % (value,))


def _warn_of_change(run: Run, who: str, codec: Codec, value: Any,
                    read: Any) -> None:
    if (changes := set(_changes_in(value))) and (
            lost := changes.difference(_changes_in(read))):
        warn(run, "%s has returned %s, or annotate the result with that class. "
             "%s." % (who, min(lost), "Its annotation " + codec._needs
                      if codec._needs else "A lambda or asyncio.to_thread "
                      "hides an annotation, so put it into a function with one"
                      if codec.is_plain else "Its annotation does not keep it"))


_UNDONE: dict[type, str] = {
    types.GeneratorType: "read", types.AsyncGeneratorType: "read",
    map: "read", filter: "read", types.CoroutineType: "await"}


def _refuse_undone(value: Any) -> None:
    """Raises Unfit for work that the step has only prepared."""
    left, seen = [value], set()
    while left:
        one = left.pop()
        if verb := _UNDONE.get(type(one)):
            raise Unfit("%s a %s, whose code runs only when somebody %ss it: "
                        "%s it within the step" % (
                            "is" if one is value else "holds",
                            type(one).__name__, verb, verb)) from None
        if type(one) in (list, tuple, set, *DICTS) and id(one) not in seen:
            seen.add(id(one))
            left += one.values() if type(one) in DICTS else one


def _text(codec: Codec, value: Any) -> tuple[str, dict[str, Any], bool]:
    """Returns the JSON, the members beside it, and whether the value itself is
    usual JSON. Raises Unfit if the value does not fit its annotation."""
    try:
        data = value if codec.is_plain else codec.encode_result(value)
        is_usual = _json.check(data)
        return _json.written(data, is_usual), {}, is_usual and codec.is_plain
    except Unfit as why:
        _refuse_undone(value)
        if codec._adapter is not None and not (
                isinstance(why, WouldChange)
                or testing_switch.active and is_mock(value)):
            raise
        for n_related in RELATED_MAX, 0:
            try:
                tagger = Tagger(n_related)
                text = _json.dumps(tagger.data_of(value, False))
                if _size(text) <= RESULT_BYTES_MAX or not tagger.has_stand_in:
                    return (text, {"tagged": True} if tagger.has_tag else {},
                            False)
                loss = "%s, and its data is too large" % why
            except TooMany:
                raise
            except Unfit as rest:
                loss = str(rest if codec.is_plain else why)
            if tagger.n_related == n_related:  # Without them it is no smaller.
                break
    return "null", {"lost": loss}, False


def _read(codec: Codec, name: str, data: Any, beside: Mapping[str, Any],
          built: list[Any]) -> Any:
    if "lost" in beside:
        return stand_ins.lost(name, beside["lost"])
    return (untagged(name, data, built) if "tagged" in beside
            else codec.decode(data))


def parts_read(name: str, written: list[Any]) -> list[Part]:
    return list(untagged(name, written, []))


def _completed(name: str, value: Any, beside: Mapping[str, Any]) -> Any:
    if parts := beside.get("dropped"):
        value = dropped_parts.restored(value, parts_read(name, parts))
    if beside.get("sets"):
        value = dropped_parts.restored(value, list(sorted_sets.found(value)))
    return stand_ins.with_attributes(value) if "attributes" in beside else value


def decoded(flow: Workflow, codec: Codec, name: str, data: Any,
            beside: Mapping[str, Any], owner: str = "") -> Any:
    """Returns a stored value. `owner` tells the children of a step apart."""
    built: list[Any] = []
    try:
        value = _read(codec, name, data, beside, built)
    except Unfit as why:
        raise Trouble(TypeError("the stored value of step %s %s. %s"
                                % (name, why, CHECKS_AGAIN))) from None
    if built:
        _check_fields(flow, built)
        if added := [([str(i), field], getattr(one, field))
                     for i, (one, fields) in enumerate(built)
                     for field in dropped_parts.made_anew(fields, one)]:
            flow.generated.kept(name, [one for one, _ in built], added)
    if (codec.is_plain or "tagged" in beside or "lost" in beside
            or beside.get("form") == form_of(codec).digest):
        return _completed(name, value, beside)
    model_defaults.restore(beside.get("defaults", {}), value)
    if "form" in beside:
        _check_fields(flow, dropped_parts.instances_in(data, value))
    value = _completed(name, value, beside)
    parts = generated(codec, data, value)
    return flow.generated.kept(name + owner, value, parts) if parts else value


def blob_decoded(name: str, data: Any, beside: Mapping[str, Any]) -> Any:
    """Returns the value of a blob, in any task. Raises Unfit."""
    codec = codec_at(beside["typed"]) if "typed" in beside else Codec()
    value = _read(codec, name, data, beside, [])
    if not codec.is_plain and beside.get("form") != form_of(codec).digest:
        model_defaults.restore(beside.get("defaults", {}), value)
    return _completed(name, value, beside)


def _check_fields(flow: Workflow, built: Iterable[tuple[Any, Any]]) -> None:
    for one, data in built:
        if dropped_parts.has_renamed(one, data):
            flow.names.warn_once(
                "the class %s has changed: it ignores a stored member, and "
                "gives a field its default. Do not rename a field while "
                "workflows are under way." % type(one).__name__)


def generated(codec: Codec, data: Any, value: Any) -> list[Part]:
    return list(dropped_parts.generated(data, value, codec.decode)
                if form_of(codec).generates else ())


def parts_written(run: Run, whole: str, parts: Iterable[Part],
                  room: float = math.inf) -> list[Any]:
    """Returns the keys and the JSON of each part, as far as these fit into
    `room` bytes. It warns of the others."""
    written, lost = [], []
    for keys, part in parts:
        is_private = bool(keys) and keys[-1].startswith("_")
        with contextlib.suppress(Unfit):
            tagger = Tagger()
            one = [keys, tagger.data_of(part, True)]
            room -= _size(_json.dumps([one]))
            if room >= 0 and not tagger.has_stand_in and not (
                    is_private and stored_error.is_secret(keys[-1])):
                written.append(one)
                continue
        lost.append(dropped_parts.words_for(keys, part))
    if lost:
        warn_of_value(run, "%s in %s is not stored, so each run gets what the "
                      "annotation makes of the rest." % (lost[0], whole))
    return written


def _beside_typed(flow: Workflow, fn: Callable[..., Any], name: str, value: Any,
                  data: Any, read: Any, room: int) -> dict[str, Any]:
    """Returns the members beside a result that an annotation has written."""
    codec, whole = codec_of(fn), "the value of step " + name
    dropped = parts_written(flow.run, whole, dropped_parts.found(value, read),
                            room)
    beside = {"typed": _annotator_of(fn, read), "form": form_of(codec).digest,
              "defaults": model_defaults.note({}, read), "dropped": dropped,
              "sets": form_of(codec).has_set}
    # Unless it is JSON already, the annotation has written what it generates.
    if _are_json(value) and (parts := generated(codec, data, read)):
        written = parts_written(flow.run, whole, parts)
        if _size(_json.dumps(written)) <= room:
            dropped += written
        else:
            del beside["form"]
            flow.generated.kept(name, read, parts)
    return beside


def warn_of_dropped(run: Run, value: Any, read: Any, whole: str) -> None:
    """The arguments and the result of a task have nothing beside their JSON."""
    for keys, part in dropped_parts.found(value, read):
        # The number of an enum does arrive, and so does a row that lacks no
        # relation.
        if (part["unloaded"] if keys[-1:] == [SAVED]
                else not isinstance(part, Enum)):
            warn(run, "%s in %s is not kept. Pass it as a field of its own."
                 % (dropped_parts.words_for(keys, part), whole))
            return


def frame_of_child(run: Run, codec: Codec, value: Any) -> outcome.Frame:
    frame = outcome.done(value, codec)
    if not codec.is_plain and (data := frame.get("result")) is not value:
        with contextlib.suppress(Unfit):  # The workflow is told why.
            warn_of_dropped(run, value, codec.decode(data),
                            "the result of a child")
    if not (codec.is_plain or codec._adapter):
        _warn_of_change(run, "this child", codec, value, None)
    return frame


def frame_of_workflow(run: Run, codec: Codec, value: Any) -> outcome.Frame:
    """The work is done, and no workflow goes on with this result. So it has the
    JSON of a value that would need an annotation. That of a set would have an
    order by chance."""
    if codec.is_plain and not _are_json(value):
        with contextlib.suppress(Unfit):  # `done` says why.
            data = json_of(value, lambda one: not isinstance(one, Set))
            _json.check(data)
            value = data
            warn(run, "the result holds more than JSON, and whoever reads it "
                 "gets dicts and texts. To keep its types, annotate it.")
    return outcome.done(value, codec)


def stored_form(flow: Workflow, fn: Callable[..., Any], name: str,
                value: Any) -> tuple[str, dict[str, Any], Any]:
    """Returns the JSON of a step's value, what is to be stored beside that, and
    the value as a replay gets it."""
    run, loss, codec = flow.run, None, codec_of(fn)
    try:
        if type(value) is int and codec.is_plain and value.bit_length() < 64:
            return repr(value), {}, value
        text, beside, is_usual = _text(codec, value)
        loss = beside.get("lost")
        size = _size(text)
        if size > LARGE_BYTES_MAX:
            raise Unfit(outcome.TOO_LARGE % size)
        data = _json.loads(text)
        if is_usual:
            return text, beside, data
        read = _read(codec, name, data, beside, [])
        if (codec._adapter is None or beside) and loss is None:
            _warn_of_change(run, "step " + name.partition("#")[0], codec, value,
                            read)
        if not (codec.is_plain or beside):
            beside = _beside_typed(
                flow, fn, name, value, data, read,  # Pieces take no room here.
                RESULT_BYTES_MAX - (size if size <= RESULT_BYTES_MAX else 0))
        if type(read) in (dict, list) and stand_ins.has_attributes(value):
            beside["attributes"] = True
        return text, beside, _completed(name, read, beside)
    except Unfit as why:  # another try would repeat what the step has done
        loss = str(why)
        raise outcome.final(TypeError("the result " + loss)) from None
    except Exception as why:  # The value has run code, as a lazy row does.
        loss = "raises %s when it is read (%s)" % (
            type(why).__name__, outcome.clean(str(why), 100))
        return "null", {"lost": loss}, stand_ins.lost(name, loss)
    finally:
        if loss is not None:
            warn_of_value(run, "the value of step %s could not be kept: it %s"
                          % (name, loss))
