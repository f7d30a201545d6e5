# SPDX-License-Identifier: MIT
"""With pytest-django. The fixture stint_testing stands in for Redis and for the
worker."""
from decimal import Decimal

import pytest
from django.db import transaction

import stint

from .orders import place
from .tasks import confirm


@pytest.mark.django_db
def test_tasks_follow_the_commit(stint_testing,
                                 django_capture_on_commit_callbacks):
    with django_capture_on_commit_callbacks(execute=True):
        order = place("tea")
        assert list(stint_testing.client.list()) == []
    assert stint_testing.run() == 3
    order.refresh_from_db()
    assert (order.is_confirmed, order.paid) == (True, Decimal("4.50"))


@pytest.mark.django_db(transaction=True)
def test_a_rollback_queues_nothing(stint_testing):
    with transaction.atomic():
        place("milk")
        transaction.set_rollback(True)
    assert stint_testing.run() == 0


@pytest.mark.django_db
def test_an_async_task_sees_the_transaction_of_the_test(stint_testing):
    order = place("rice")
    assert stint_testing.run() == 1
    order.refresh_from_db()
    assert order.is_shipped


@pytest.mark.django_db
def test_a_missing_order_is_final(stint_testing):
    job = confirm.delay(404)
    with pytest.raises(stint.TaskFailed, match="DoesNotExist"):
        job.get()
    assert job.status()["times_failed"] == 1
