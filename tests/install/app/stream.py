# SPDX-License-Identifier: MIT
"""Queues tasks from before the file `failed-over` is there until well after,
and then checks every result."""
import os
import time

from tasks import add

jobs = [add.delay(0, 1)]
jobs[0].get(timeout=120)
open("streaming", "w").close()
after = 0
while after < 100:
    after += os.path.exists("failed-over")
    jobs.append(add.delay(len(jobs), 1))
    time.sleep(0.005)
for i, job in enumerate(jobs):
    assert job.get(timeout=120) == i + 1
print(len(jobs))
