# SPDX-License-Identifier: MIT
"""Carries through start_over those members of the arguments that their
annotations do not know, as after a rollback. Warns of what it drops."""
from __future__ import annotations

import contextlib
import json
from collections.abc import Iterator
from inspect import Parameter
from typing import Any

from ..._functions.signature import Arguments, Signature, WrongCall
from ..._functions.typed_values import _is_same
from ..._runs.run import Run
from ..warn import warn


def _unknown(queued: Any, known: Any) -> Iterator[str]:
    """Yields the name of each member that only `queued` has."""
    if type(queued) is dict and type(known) is dict:
        for key, one in queued.items():
            yield from _unknown(one, known[key]) if key in known else [key]
    elif type(queued) is list and type(known) is list:
        for pair in zip(queued, known):
            yield from _unknown(*pair)


def _text(data: Any) -> str:
    return json.dumps(data, sort_keys=True)


def _carry(queued: Any, known: Any, new: Any) -> Iterator[str]:
    """Adds the unknown members to `new`, at their paths. An item of a list has
    no path, and keeps them only if it is unchanged. Yields those of others."""
    if type(queued) is type(known) is type(new) is dict:
        for key, one in queued.items():
            if key not in known:
                new.setdefault(key, one)
            elif key in new:
                yield from _carry(one, known[key], new[key])
    elif type(queued) is type(known) is type(new) is list:
        paths: dict[str, list[int]] = {}
        for i in reversed(range(len(new))):
            paths.setdefault(_text(new[i]), []).append(i)
        for one, read in zip(queued, known):
            same = paths.get(_text(read))
            yield from (_carry(one, read, new[same.pop()]) if same
                        else _unknown(one, read))


def _copied(data: Arguments) -> Arguments:
    args, vars = json.loads(json.dumps(data))
    return args, vars


def _by_parameter(signature: Signature, data: Arguments) -> dict[str, Any]:
    bound = signature._bound(*data)
    return {name: list(one) if type(one) is tuple else one
            for name, one in (bound.arguments if bound else {}).items()}


def note_left_out(run: Run, signature: Signature, new: Arguments) -> None:
    given = _by_parameter(signature, new)
    for name, value in _by_parameter(signature, (run.args, run.vars)).items():
        default = signature._own.parameters[name].default
        if name not in given and default not in (Parameter.empty, value):
            warn(run, "start_over leaves out the argument %s, which goes back "
                 "to its default. Pass the value that it is to have." % name)


def with_unknown(run: Run, signature: Signature, new: Arguments) -> Arguments:
    """Returns the encoded arguments of start_over with the unknown members of
    the present ones, unless these change what the annotations read. They would
    if a validator has read such a member under a former name."""
    if run._arguments is None:  # No annotation has read them.
        return new
    lost: list[str] = []
    with contextlib.suppress(WrongCall):
        read = signature.encode(*signature.decode(run.args, run.vars))
        queued, known = (_by_parameter(signature, _copied(one))
                         for one in ((run.args, run.vars), read))
        if lost := list(_unknown(queued, known)):
            more = _copied(new)
            left = list(_carry(queued, known, _by_parameter(signature, more)))
            if _is_same(signature.decode(*more), signature.decode(*new)):
                new, lost = more, left
    if lost:
        warn(run, "start_over drops the member %.60s of the arguments, which "
             "their annotation does not write." % lost[0])
    return new
