# SPDX-License-Identifier: MIT
"""Creates the table that `stint outbox schema` prints, unless it exists."""
from typing import Any

from django.db import migrations

from ..._outbox.statements import STATEMENTS


def create(_apps: Any, editor: Any) -> None:
    if "stint_outbox" not in editor.connection.introspection.table_names():
        editor.execute(STATEMENTS[editor.connection.vendor]["create"])


def drop(_apps: Any, editor: Any) -> None:
    editor.execute("drop table stint_outbox")


class Migration(migrations.Migration):  # type: ignore[misc]
    initial = True
    atomic = False  # MySQL has no DDL in a transaction.
    operations = (migrations.RunPython(create, drop),)
