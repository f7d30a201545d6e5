# SPDX-License-Identifier: MIT
"""Each task may run twice, and does no harm then."""
from django.db import close_old_connections

from stint import task

from .models import Order


@task(retry_failed=3)
def confirm(order_id: int) -> None:
    close_old_connections()  # as Django does before a request
    Order.objects.filter(id=order_id).update(is_confirmed=True)


@task
def ship(order_id: int) -> None:
    close_old_connections()
    Order.objects.filter(id=order_id).update(is_shipped=True)
