# SPDX-License-Identifier: MIT
"""Takes a dataclass or a pydantic model apart, and builds it again. Neither
calls __init__ or a validator, which could change the fields."""
from __future__ import annotations

import contextlib
import dataclasses
from typing import Any

from ..._base.stored_error import class_of, is_secret, path_of
from .orm_rows import relations_of


def _is_model(kind: type) -> bool:
    return hasattr(kind, "model_construct")


def _is_url(kind: type) -> bool:
    """Tells if it is one of pydantic's, such as HttpUrl."""
    return hasattr(kind, "unicode_string")


def is_kept(kind: type) -> bool:
    return _is_model(kind) or _is_url(kind) or dataclasses.is_dataclass(kind)


def private_changes(value: Any, read: Any) -> dict[str, Any]:
    """Returns the private attributes of a model that `read` does not have."""
    changes = dict(getattr(value, "__pydantic_private__", None) or {})
    for name in list(changes):
        with contextlib.suppress(Exception):  # as of == with an array
            if getattr(read, name) == changes[name]:
                del changes[name]
    return changes


def built(path: str, given: list[str], fields: dict[str, Any]) -> Any:
    """Returns None if no such class is loaded. `given` has the fields of a
    model that were set, and do not just have their default."""
    kind = class_of(path, object)
    if kind is None or not is_kept(kind):
        return None
    if _is_url(kind):
        return kind(fields["url"])
    if _is_model(kind):
        private = fields.keys() & kind.__private_attributes__.keys()
        # SQLAlchemy prepares a row of SQLModel only in its __init__.
        made = (kind if hasattr(kind, "__mapper__") else kind.model_construct)(
            **{name: fields[name] for name in fields if name not in private})
        for name in private:
            setattr(made, name, fields[name])
        # Some SDKs have a model_construct that takes every field to be set.
        object.__setattr__(made, "__pydantic_fields_set__", set(given))
        return made
    made = object.__new__(kind)
    for field in dataclasses.fields(kind):  # A deployment may have added some.
        if field.name in fields:
            continue
        if field.default_factory is not dataclasses.MISSING:
            object.__setattr__(made, field.name, field.default_factory())
        elif field.default is not dataclasses.MISSING:
            object.__setattr__(made, field.name, field.default)
    for name, value in fields.items():
        object.__setattr__(made, name, value)
    return made


def parts_of(value: Any) -> tuple[str, list[str], dict[str, Any]] | None:
    """Returns the arguments of `built`, or None if it would not bring the value
    back, as with a local class or a model that hides credentials."""
    generic = getattr(type(value), "__pydantic_generic_metadata__", {})
    kind = generic.get("origin") or type(value)  # Page[Item] has no name.
    if not is_kept(kind) or class_of(path_of(kind), object) is not kind:
        return None
    if _is_url(kind):
        return path_of(kind), [], {"url": str(value)}
    try:
        if _is_model(kind):
            parts = path_of(kind), sorted(value.model_fields_set), dict(value)
            # A row that is built with these would take them from the value.
            related = {name: parts[2].pop(name)
                       for name in relations_of(kind) & parts[2].keys()}
            parts[2].update(
                one for one in private_changes(value, built(*parts)).items()
                if not is_secret(one[0]))
            is_whole = built(*parts) == value
            parts[2].update(related)
            return parts if is_whole else None
        parts = path_of(kind), [], {
            **{field.name: getattr(value, field.name)
               for field in dataclasses.fields(value)},
            **getattr(value, "__dict__", {})}
        built(*parts)
        return parts
    except (AttributeError, TypeError, ValueError):
        return None
