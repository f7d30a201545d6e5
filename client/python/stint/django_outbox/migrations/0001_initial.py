# SPDX-License-Identifier: MIT
"""Creates the table that `stint outbox schema` prints."""
from typing import Any

from django.db import migrations

from ..._outbox.statements import STATEMENTS


def create(_apps: Any, editor: Any) -> None:
    editor.execute(STATEMENTS[editor.connection.vendor]["create"])


def drop(_apps: Any, editor: Any) -> None:
    editor.execute("drop table stint_outbox")


class Migration(migrations.Migration):  # type: ignore[misc]
    initial = True
    atomic = False  # MySQL has no DDL in a transaction.
    operations = (migrations.RunPython(create, drop),)
