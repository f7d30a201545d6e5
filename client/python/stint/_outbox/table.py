# SPDX-License-Identifier: MIT
"""The table of the outbox as a model of SQLAlchemy."""
from __future__ import annotations

import functools
import importlib
from typing import Any

from .statements import STATEMENTS


@functools.cache
def _default(name: str) -> Any:
    """Returns an expression that each database writes in its own way."""
    base = importlib.import_module("sqlalchemy.sql.expression").ColumnElement
    made = type("stint_" + name, (base,), {"inherit_cache": True})

    def write(_element: Any, compiler: Any, **_: Any) -> str:
        database = compiler.dialect.name.replace("mariadb", "mysql")
        text = STATEMENTS.get(database, STATEMENTS["postgresql"])[name]
        # Alembic compares this text with the one that the database reports.
        is_bare = text[0] == "(" or database == "postgresql"
        return text if is_bare else "(%s)" % text

    importlib.import_module("sqlalchemy.ext.compiler").compiles(made)(write)
    return made


def outbox_table(metadata: Any, database: str) -> Any:
    """Adds the table of the outbox to a MetaData of SQLAlchemy, and returns it.
    Alembic and `create_all` then treat it like your own tables. `database` is
    "postgresql", "mysql" or "sqlite": the one that Alembic migrates. Tests may
    create the table in any of them. It is in the connection's default schema,
    whatever `schema` the MetaData has."""
    if database not in STATEMENTS:
        raise ValueError("the database must be postgresql, mysql or sqlite")
    sa = importlib.import_module("sqlalchemy")
    mysql = importlib.import_module("sqlalchemy.dialects.mysql")
    number = sa.BigInteger().with_variant(sa.Integer(), "sqlite")
    identity = [sa.Identity(always=True)] if database == "postgresql" else []
    return sa.Table(
        "stint_outbox", metadata,
        sa.Column("id", number, *identity, primary_key=True,
                  nullable=database == "sqlite"),  # as SQLite reports it
        sa.Column("task", sa.Text().with_variant(
            mysql.LONGTEXT(), "mysql", "mariadb"), nullable=False),
        sa.Column("token", sa.Text().with_variant(
            sa.String(64), "mysql", "mariadb"), nullable=False,
            server_default=_default("token")()),
        sa.Column("created_ms", number, nullable=False,
                  server_default=_default("created")()),
        sa.Column("sent_ms", number),
        sa.Column("error", sa.Text()),
        schema=sa.schema.BLANK_SCHEMA,  # The statements name none.
        sqlite_autoincrement=True, mysql_engine="InnoDB",
        mysql_charset="utf8mb4")
