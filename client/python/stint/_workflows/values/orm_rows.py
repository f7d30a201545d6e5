# SPDX-License-Identifier: MIT
"""What Stint knows of the rows of SQLAlchemy, SQLModel and Django. Storing and
rebuilding a row send no query."""
from __future__ import annotations

import importlib
from functools import cache, partial
from typing import Any

from ..._runs import outcome

# Under this name, `facts_of` stands among the fields of a row of SQLModel.
SAVED = "_saved_row"
_STORED = "stint.stored"  # marks the state of a row, but not of its copies


def _own(value: Any) -> dict[str, Any]:
    return getattr(value, "__dict__", {})


def _is_of_django(value: Any) -> bool:
    return "_state" in _own(value) and hasattr(type(value), "pk")


def is_table(kind: Any) -> bool:
    """Tells whether it is a class of rows."""
    return hasattr(kind, "__mapper__") or hasattr(kind, "from_db")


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


def _check_change(name: str, state: Any, *details: Any, **_: Any) -> None:
    """The other side of a relation may change it, as Line(order=row) does."""
    if state.detached and _STORED in vars(state) and details[-1].key == name:
        raise outcome.final(TypeError(
            "this %s is the stored value of a step, and belongs to no session, "
            "so a commit would not write its %s. Call session.add(row) before "
            "you change it, or load it again" % (state.class_.__name__, name)))


@cache
def _watch(mapper: Any) -> None:
    event = importlib.import_module("sqlalchemy.event")
    for one in *mapper.column_attrs, *mapper.relationships:
        for change in "set", "append", "remove", "modified":
            event.listen(mapper.class_manager[one.key], change,
                         partial(_check_change, one.key), raw=True)


def detach(row: Any, facts: dict[str, list[str]]) -> None:
    """Lets a row that was built anew behave as one whose session is closed, but
    refuse a change. Otherwise a relation that was not loaded would seem to be
    empty, and a commit would seem to write the change."""
    if "_sa_instance_state" in _own(row) and not is_saved(row):
        orm = importlib.import_module("sqlalchemy.orm")
        orm.make_transient_to_detached(row)
        for name in vars(row).keys() & facts["changed"]:
            orm.attributes.flag_modified(row, name)
        _watch(row.__mapper__)
        vars(row._sa_instance_state)[_STORED] = True


def _load(name: str, state: Any, passive: Any) -> Any:
    orm = importlib.import_module("sqlalchemy.orm")
    if state.transient and passive == orm.attributes.PASSIVE_OFF:
        raise orm.exc.DetachedInstanceError(
            "this %s is the stored value of a step, which has not loaded its "
            "relation %s. Read that in a step" % (state.class_.__name__, name))
    return state.manager[name].impl.callable_(state, passive)


def guard(row: Any, facts: dict[str, list[str]]) -> None:
    """An annotation makes a new row, and programs insert that into another
    database. Until a session takes it, reading a relation that was not loaded
    raises."""
    if "_sa_instance_state" in _own(row):
        vars(row._sa_instance_state).update({_STORED: True, "callables": {
            name: partial(_load, name) for name in facts["unloaded"]}})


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


def origin_of(row: Any, fields: dict[str, Any]) -> dict[str, Any] | None:
    """Returns what `rebuilt` needs beside the stored fields, or None if it is
    no saved row, or its key is not among these."""
    if _is_of_django(row) and not row._state.adding and (
            row._meta.pk.attname in fields):
        return {"db": row._state.db, "related": list(
            _own(row._state).get("fields_cache", ()))}
    is_known = is_saved(row) and hidden_fields(row).keys() <= fields.keys()
    return facts_of(row) if is_known else None


def _save(row: Any, *args: Any, **named: Any) -> Any:
    if named.get("update_fields") is None:
        raise outcome.final(TypeError(
            "this row is the stored value of a step, so saving it would write "
            "its old values over newer ones. Pass its id to each step, and "
            "load it there. Or call refresh_from_db() first, return the row, "
            "and go on with the value of that step"))
    return type(row).save(row, *args, **named)


def _refresh(row: Any, using: Any = None, fields: Any = None,
             **named: Any) -> None:
    type(row).refresh_from_db(row, using=using, fields=fields, **named)
    if fields is None:
        vars(row).pop("save", None)


def rebuilt(kind: Any, fields: dict[str, Any], origin: dict[str, Any]) -> Any:
    """Returns the row as if a query had loaded only these fields."""
    if "db" in origin:
        names = [one.attname for one in kind._meta.concrete_fields
                 if one.attname in fields]
        row = kind.from_db(origin["db"], names, [fields[one] for one in names])
        for name in fields.keys() - {"pk", *names}:
            (row._state.fields_cache if name in origin["related"]
             else vars(row))[name] = fields[name]
        for name, method in ("save", _save), ("refresh_from_db", _refresh):
            vars(row)[name] = bound = partial(method, row)  # It can be pickled.
            vars(bound)["__self__"] = row
        return row
    orm, mapper = importlib.import_module("sqlalchemy.orm"), kind.__mapper__
    related = relations_of(kind)
    row = mapper.class_manager.new_instance()
    for name, one in fields.items():
        if name not in related and name not in mapper.column_attrs:
            vars(row)[name] = one
        else:  # This calls no validator.
            orm.attributes.set_committed_value(row, name, list(
                one.values()) if name in related and type(one) is dict else one)
    mapper.class_manager.dispatch.load(row._sa_instance_state, None)
    detach(row, origin)
    return row
