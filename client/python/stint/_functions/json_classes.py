# SPDX-License-Identifier: MIT
"""Brings back the classes that pass for JSON, where pydantic does not read the
annotation: an enum that is also a text or a number, a named tuple, a Counter.
Programs rely on such an annotation to check and convert nothing else."""
from __future__ import annotations

import contextlib
import types
from collections import Counter, defaultdict
from collections.abc import Callable, Mapping
from enum import Enum
from itertools import chain, repeat
from typing import Annotated, Any, Literal, Union, get_args, get_origin

UNIONS = (Union, getattr(types, "UnionType", Union))
# typing and typing_extensions may each have their own.
_WRAPPERS = "Required", "NotRequired", "ReadOnly"


def with_classes(kind: Any, data: Any,
                 fields_of: Callable[[Any], Mapping[str, Any]]) -> Any:
    """Leaves each part as it is that does not fit. `fields_of` returns the
    annotations of a class."""
    def read(kind: Any, data: Any) -> Any:
        return with_classes(kind, data, fields_of)

    origin, args = get_origin(kind) or kind, get_args(kind)
    if origin in UNIONS:
        for one in () if type(data) in args else args:
            data = read(one, data)
    elif origin is Literal:
        return next((one for one in args
                     if isinstance(one, Enum) and one == data), data)
    elif origin is Annotated or getattr(origin, "_name", "") in _WRAPPERS:
        return read(args[0], data)
    elif inner := (getattr(kind, "__supertype__", None)  # a NewType or an alias
                   or getattr(kind, "__value__", None)):
        return read(inner, data)
    elif type(data) is list:
        is_named = len(getattr(origin, "_fields", ())) == len(data) > 0
        kinds = (map(fields_of(origin).get, origin._fields) if is_named
                 else args if origin is tuple and ... not in args
                 else args[:1] * len(data))
        data = list(map(read, chain(kinds, repeat(Any)), data))
        return origin._make(data) if is_named else data
    elif type(data) is dict:
        keys, values, *_ = *args, Any, Any
        fields = fields_of(origin) if hasattr(origin, "__total__") else {}
        data = {read(keys, key): read(fields.get(key, values), one)
                for key, one in data.items()}
        factory = get_origin(values) or values
        if origin is defaultdict and factory in (int, float, str, list, dict):
            return defaultdict(factory, data)
        return Counter(data) if origin is Counter else data
    elif isinstance(kind, type(Enum)):
        with contextlib.suppress(ValueError, TypeError):
            if (member := kind(data)) == data:
                return member
    return data
