# SPDX-License-Identifier: MIT
from dataclasses import dataclass
from datetime import datetime
from decimal import Decimal

from django.utils import timezone
from shop.models import Order

from stint import task


@dataclass
class Receipt:
    amount: Decimal
    at: datetime


@task
def charge(order_id: int, amount: Decimal) -> Receipt:
    Order.objects.filter(id=order_id).update(paid=amount)
    return Receipt(amount, timezone.now())


@task
def cleanup() -> int:
    """Its name is billing.tasks.cleanup."""
    return Order.objects.filter(paid=0).update(paid=None)
