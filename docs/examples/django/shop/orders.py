# SPDX-License-Identifier: MIT
from django.db import transaction

from .models import Order, Outbox
from .tasks import confirm


@transaction.atomic
def place(item: str) -> Order:
    order = Order.objects.create(item=item)
    # Queued after the commit, so the task finds the order. It is lost if this
    # process dies first, or if Redis is away.
    transaction.on_commit(lambda: confirm.delay(order.id), robust=True)
    # Stored with the order, so it cannot be lost. The command relay queues it.
    Outbox.objects.create(function="ship", args=[order.id])
    return order
