# SPDX-License-Identifier: MIT
"""The table of the outbox as a model, so that Django's tests empty it."""
from typing import Any

from django.db import models

from .._outbox.statements import STATEMENTS


class TokenField(models.TextField):  # type: ignore[misc]
    """It has the table's default, also in a test without migrations."""

    def db_type(self, connection: Any) -> str:
        return "varchar(64)" if connection.vendor == "mysql" else "text"

    def db_type_suffix(self, connection: Any) -> str:
        return "default (%s)" % STATEMENTS[connection.vendor]["token"]


class CreatedField(models.BigIntegerField):  # type: ignore[misc]
    """It has the table's default, also in a test without migrations."""

    def db_type_suffix(self, connection: Any) -> str:
        return "default " + STATEMENTS[connection.vendor]["created"]


class Row(models.Model):  # type: ignore[misc]
    id = models.BigAutoField(primary_key=True)
    task = models.TextField()
    token = TokenField()
    created_ms = CreatedField()
    sent_ms = models.BigIntegerField(null=True)
    error = models.TextField(null=True)

    class Meta:
        db_table = "stint_outbox"
        default_permissions = ()
