# SPDX-License-Identifier: MIT
import uuid

from django.db import models


class Order(models.Model):
    item = models.TextField()
    is_confirmed = models.BooleanField(default=False)
    is_shipped = models.BooleanField(default=False)
    paid = models.DecimalField(max_digits=9, decimal_places=2, null=True)


class Outbox(models.Model):
    """A task that must not be lost. Its row stays until it has completed."""
    id = models.UUIDField(primary_key=True, default=uuid.uuid4)
    function = models.TextField()
    args = models.JSONField()
