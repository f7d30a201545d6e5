# SPDX-License-Identifier: MIT
"""Reads pydantic's schema of an annotation once, so that a replay need not look
into a value whose annotation is still the one that has stored it."""
from __future__ import annotations

import zlib
from collections.abc import Iterator
from functools import lru_cache
from typing import Any, NamedTuple

from ..._functions.typed_values import Codec

# These differ between processes, or say nothing about reading.
_SKIPPED = "ref", "schema_ref", "metadata", "serialization"
_HOOKS = "default_factory", "post_init", "custom_init"
_HARMLESS = False, list, dict, set  # Such a hook generates nothing.
_CODE = "()"  # stands for whatever runs when a value is read


class Form(NamedTuple):
    digest: int  # of its fields, their types and their defaults. It is never 0.
    generates: bool  # Reading runs a factory or a validator.
    has_set: bool


def _words(schema: Any, seen: set[int]) -> Iterator[str]:
    if not isinstance(schema, (dict, list, tuple)):
        yield (_CODE if callable(schema) and not isinstance(schema, type)
               else repr(schema))
    elif id(schema) not in seen:
        seen.add(id(schema))
        is_node = isinstance(schema, dict) and type(schema.get("type")) is str
        for key, one in (schema.items() if isinstance(schema, dict)
                         else enumerate(schema)):
            if is_node and key in _HOOKS and one not in _HARMLESS:
                yield _CODE
            elif not (is_node and key in _SKIPPED):
                yield str(key)
                yield from _words(one, seen)


@lru_cache(maxsize=1000)
def form_of(codec: Codec) -> Form:
    words = list(_words(getattr(codec._adapter, "core_schema", None), set()))
    return Form(zlib.crc32(ascii(words).encode()) or 1, _CODE in words,
                "'set'" in words or "'frozenset'" in words)
