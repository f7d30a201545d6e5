# SPDX-License-Identifier: MIT
"""What Stint knows of the rows of SQLAlchemy, SQLModel and Django. Nothing here
sends a query."""
from __future__ import annotations

import importlib
from typing import Any

# Under this name, `facts_of` stands among the fields of a row of SQLModel.
SAVED = "_saved_row"


def _own(value: Any) -> dict[str, Any]:
    return getattr(value, "__dict__", {})


def _is_of_django(value: Any) -> bool:
    return "_state" in _own(value) and hasattr(type(value), "pk")


def is_row(value: Any) -> bool:
    return "_sa_instance_state" in _own(value) or _is_of_django(value)


def is_saved(value: Any) -> bool:
    """Tells whether it is a row that SQLAlchemy has read or written."""
    state = _own(value).get("_sa_instance_state")
    return state is not None and state.has_identity


def relations_of(kind: type) -> set[str]:
    """Returns their names, for a class of SQLAlchemy."""
    mapper = getattr(kind, "__mapper__", None)
    return set() if mapper is None else set(mapper.relationships.keys())


def facts_of(row: Any) -> dict[str, list[str]]:
    """Returns the relations that a saved row has not loaded, and the columns
    whose changes it has not written."""
    state = row._sa_instance_state
    return {"unloaded": sorted(state.unloaded & relations_of(type(row))),
            "changed": sorted(set(state.mapper.column_attrs.keys())
                              - state.unmodified)}


def detach(row: Any, facts: dict[str, list[str]]) -> None:
    """Lets a row that was built anew behave as one whose session is closed.
    Otherwise a relation that was not loaded would seem to be empty."""
    if "_sa_instance_state" in _own(row) and not is_saved(row):
        orm = importlib.import_module("sqlalchemy.orm")
        orm.make_transient_to_detached(row)
        for name in vars(row).keys() & facts["changed"]:
            orm.attributes.flag_modified(row, name)


def hidden_fields(value: Any) -> dict[str, Any]:
    """Returns what a row has loaded, but does not keep as attributes: its key,
    which a commit expires, and in Django its related rows."""
    if _is_of_django(value):
        return {"pk": value.pk, **_own(value._state).get("fields_cache", {})}
    if not is_saved(value):
        return {}
    state = value._sa_instance_state
    return {state.mapper.get_property_by_column(column).key: one
            for column, one in zip(state.mapper.primary_key, state.identity)}
