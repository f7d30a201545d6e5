# SPDX-License-Identifier: MIT
"""Makes the checksum by which a replay finds that a step has other arguments
than it was stored with. Only a warning depends on it."""
from __future__ import annotations

import marshal
import zlib
from collections.abc import Iterable, Mapping, Sequence
from datetime import date, datetime
from decimal import Decimal
from itertools import islice
from pathlib import PosixPath
from types import CellType, FrameType
from typing import Any
from uuid import UUID

from .instances import is_kept
from .object_fields import data_of, is_own
from .orm_rows import hidden_fields, is_table
from .step_reach import content_of, is_named

_MEMBERS_MAX = 30
_PARTS_MAX = 40  # With so many of an argument, it looks no deeper.
_SCALARS = frozenset((str, int, float, bool))
PLAIN = _SCALARS | {dict, list, type(None)}
_PRINTED = frozenset((UUID, date, datetime, Decimal, PosixPath))
# Those of SQLAlchemy, sqlite3, asyncpg and pandas. Any other sequence may load
# its items when it is asked for them.
_ROWS = frozenset(("Row", "RowMapping", "Record", "Series"))


def _members_of(value: Any) -> Iterable[Any]:
    """Returns what tells one item of a loop from another: the id of an object,
    or else the members of plain data."""
    kind = type(value)
    if kind is dict or issubclass(kind, dict):
        fields = value
    elif kind is list or issubclass(kind, (list, tuple)):
        return [len(value), *value[:_MEMBERS_MAX]]
    elif is_table(kind) and (key := hidden_fields(value)):
        return [key["pk"]] if "pk" in key else list(key.values())
    elif is_kept(kind):
        fields = {name: one for name, one in (
            vars(value).items() if kind.__dictoffset__ else
            ((name, getattr(value, name)) for name in kind.__slots__))
            if name[0] != "_"}
    elif kind.__name__ in _ROWS:
        row = getattr(value, "_mapping", value)
        fields = {name: row[name] for name in islice(row.keys(), _MEMBERS_MAX)}
    elif kind.__module__ == "numpy":
        return [value.item(0)]
    else:
        return [object.__getattribute__(value, "__dict__").get("id")]
    if len(fields) > _MEMBERS_MAX or kind is not dict and fields.get("id"):
        return [fields.get("id", len(fields))]
    # The order of its keys may be that of a set.
    return map(fields.get, sorted(fields, key=str))


def digest_of(args: Sequence[Any], vars: Mapping[str, Any]) -> int:
    """Returns a checksum of the first texts, numbers and the like in each
    argument, or 0. It is short, because it is stored, and an argument may be a
    secret."""
    marks = []
    for value in (*args, *vars.values()) if vars else args:
        parts = [value]
        for part in parts:  # which grows
            kind = type(part)
            if kind in _SCALARS:
                marks.append(part)
            elif kind in _PRINTED:
                marks.append(str(part))
            elif part is not None and len(parts) < _PARTS_MAX:
                try:
                    parts += _members_of(part)
                except Exception:  # A look must not fail the step.
                    continue
    # In version 2, the bytes do not depend on how the values were made.
    return zlib.crc32(marshal.dumps(marks, 2)) >> 16 if marks else 0


def _item_in(value: object, caller: FrameType) -> object:
    """An object that the workflow makes, such as Mailer(row), stands for its
    attributes."""
    kind = type(value)
    if (is_named(kind, caller) and is_own(kind, caller)
            and not digest_of([value], {})):
        return data_of(value, with_private=False, kinds=(object,))
    return value


def digest_of_step(reached: list[tuple[str, Any]], caller: FrameType) -> int:
    """Takes what `reached_by` returns."""
    values = [one for _, one in reached]
    if not PLAIN.issuperset(map(type, values)):
        is_wrapped = any(type(one) is CellType and callable(content_of(one))
                         for one in values)
        if is_wrapped:  # A wrapper may time its step.
            values = [one for one in values if type(one) is not CellType
                      or type(content_of(one)) is not float]
        values = [_item_in(content_of(one), caller) for one in values]
    return digest_of(values, {})
