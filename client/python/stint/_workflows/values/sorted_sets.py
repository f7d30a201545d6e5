# SPDX-License-Identifier: MIT
"""Gives the sets that a workflow gets from its steps the same order in each
replay. Python orders a set by its hashes, and that of a text differs between
processes, so a loop of steps over such a set would skip some members."""
from __future__ import annotations

import dataclasses
from collections.abc import Callable, Iterator
from numbers import Number
from typing import Any
from uuid import UUID

from .dropped_parts import Part, nested

# These make a new set, which has to be sorted too.
_MAKERS = ("__and__", "__or__", "__rand__", "__ror__", "__rsub__", "__rxor__",
           "__sub__", "__xor__", "copy", "difference", "intersection",
           "symmetric_difference", "union")


def _has_fixed_hash(item: object) -> bool:
    if dataclasses.is_dataclass(item) and type(item).__eq__ != object.__eq__:
        item = tuple(getattr(item, field.name)
                     for field in dataclasses.fields(item) if field.compare)
    if isinstance(item, tuple):
        return all(map(_has_fixed_hash, item))
    return isinstance(item, (Number, UUID))


def needs_sorting(value: object) -> bool:
    """Tells whether it is a set whose order may differ between processes. Any
    other set must keep its order, because workflows under way rely on it."""
    return isinstance(value, (set, frozenset)) and not all(
        map(_has_fixed_hash, value))


def _pop(own: Any) -> Any:
    """It sorts again only when it has come to the end of the last order."""
    while own:
        left = own._left = getattr(own, "_left", None) or list(own)[::-1]
        if (one := left.pop()) in own:
            own.remove(one)
            return one
    raise KeyError("pop from an empty set")


def _sorted_kind(base: Any, **more: Any) -> Any:
    def maker(name: str) -> Callable[..., Any]:
        return lambda *sets: in_order(getattr(base, name)(*sets))

    return type(base.__name__, (base,), {
        "__slots__": ("_left",), **more,
        "__iter__": lambda own: iter(sorted(base.__iter__(own), key=repr)),
        "__repr__": lambda own: repr(base(own)),
        "__reduce__": lambda own: (base, (list(own),)),
        **{name: maker(name) for name in _MAKERS}})


_KINDS: dict[type, Any] = {set: _sorted_kind(set, pop=_pop),
                           frozenset: _sorted_kind(frozenset)}


def in_order(value: Any) -> Any:
    kind = _KINDS.get(type(value))
    return kind(value) if kind and needs_sorting(value) else value


def found(value: Any) -> Iterator[Part]:
    """Yields each set within a value in its sorted form, with its place."""
    if isinstance(value, (set, frozenset)):
        yield [], in_order(value)
    for name, one in nested(value).items():
        for place, part in found(one):
            yield [name, *place], part
