# SPDX-License-Identifier: MIT
"""Tells Django that the table has a model. It changes no table."""
from django.db import migrations, models

from ..models import CreatedField, TokenField


class Migration(migrations.Migration):  # type: ignore[misc]
    dependencies = (("django_outbox", "0001_initial"),)
    operations = (migrations.SeparateDatabaseAndState(state_operations=[
        migrations.CreateModel("Row", [
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("task", models.TextField()),
            ("token", TokenField()),
            ("created_ms", CreatedField()),
            ("sent_ms", models.BigIntegerField(null=True)),
            ("error", models.TextField(null=True)),
        ], options={"db_table": "stint_outbox", "default_permissions": ()})]),)
