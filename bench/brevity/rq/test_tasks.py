# SPDX-License-Identifier: MIT
from fakeredis import FakeRedis
from rq import Queue
from tasks import total


def test_total():
    queue = Queue(is_async=False, connection=FakeRedis())
    assert queue.enqueue(total, "sales.json").return_value() == 6
