# SPDX-License-Identifier: MIT
import os

from redis import Redis
from rq import Queue, Retry
from tasks import total

queue = Queue(connection=Redis.from_url(os.environ["RQ_REDIS_URL"]))
job = queue.enqueue(total, "sales.json", retry=Retry(max=3, interval=1))
print(job.latest_result(timeout=60).return_value)
