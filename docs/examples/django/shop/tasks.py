# SPDX-License-Identifier: MIT
"""Each task may run twice, and does no harm then."""
import logging

from django.db import OperationalError, connection

from stint import outbox, task

from .models import Order

log = logging.getLogger(__name__)
outbox(connection)  # Workers queue the tasks that delay_in has inserted.


# It waits for a database that is away. An order that is missing is final.
@task(retry_on=OperationalError, retry_failed=20, retry_delay=1)
def confirm(order_id: int) -> None:
    log.info("confirming order %d", order_id)
    order = Order.objects.get(id=order_id)
    order.is_confirmed = True
    order.save(update_fields=["is_confirmed"])
    log.info("confirmed order %d", order_id)


@task
async def ship(order_id: int) -> None:
    await Order.objects.filter(id=order_id).aupdate(is_shipped=True)


@task
def cleanup() -> int:
    """Its name is shop.tasks.cleanup."""
    return Order.objects.filter(item="").delete()[0]
