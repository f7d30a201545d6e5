# SPDX-License-Identifier: MIT
"""Keeps the defaults that a stored model has had. Its annotation writes no
unset field, so a replay would get the defaults of a later deployment."""
from __future__ import annotations

import contextlib
from collections.abc import Iterator
from typing import Any

from ..._base import json as _json
from ..._base.stored_error import is_secret, path_of, plain, untagged
from ..._functions.typed_values import _LEAVES, _may_be_left_out, _members

# For the path of each class, the JSON of each default.
Defaults = dict[str, dict[str, Any]]


def _unset(value: Any) -> Iterator[tuple[Any, str]]:
    """Yields each model within the value with each of its unset fields."""
    members = _members(value)
    if hasattr(value, "__pydantic_fields_set__"):
        for name in members.keys() - value.__pydantic_fields_set__:
            yield value, name
    for one in (members.values() if isinstance(members, dict)
                else members if isinstance(members, list) else ()):
        if type(one) not in _LEAVES:
            yield from _unset(one)


def note(defaults: Defaults, value: Any) -> Defaults:
    """Adds the defaults that are plain data and no credentials."""
    for model, name in _unset(value):
        known = defaults.setdefault(path_of(type(model)), {})
        if name not in known and not is_secret(name) and _may_be_left_out(
                model, name, False):
            with contextlib.suppress(_json.Unfit):
                data = plain(getattr(model, name))
                _json.check(data)
                if untagged(data) == getattr(model, name):
                    known[name] = data
    return defaults


def restore(defaults: Defaults, value: Any) -> None:
    """Gives those to the models of a value, whose fields stay unset."""
    now = note({}, value)
    if now == defaults:
        return
    for model, name in list(_unset(value)):
        path = path_of(type(model))
        stored = defaults.get(path, {})
        if name in stored and stored[name] != now[path].get(name, ...):
            vars(model)[name] = untagged(stored[name])
