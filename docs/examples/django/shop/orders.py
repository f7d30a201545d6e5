# SPDX-License-Identifier: MIT
from decimal import Decimal

from billing.tasks import charge
from django.db import connection, transaction

from .models import Order
from .tasks import confirm, ship


@transaction.atomic
def place(item: str) -> Order:
    order = Order.objects.create(item=item)
    # Stored with the order, so it cannot be lost. A worker queues it.
    ship.delay_in(connection, order.id)
    # Queued after the commit, so the tasks find the order. If Redis is away
    # then, the order stays, and this function raises stint.Unreachable.
    confirm.delay_on_commit(order.id)
    charge.delay_on_commit(order.id, Decimal("4.50"))
    return order
