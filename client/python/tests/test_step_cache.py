# SPDX-License-Identifier: MIT
"""A worker reads only the new steps of a workflow, and never uses old ones."""
import uuid

import stint
from stint import current_run
from worker_case import WithWorker


@stint.task
def loop(n):
    run = current_run()
    for _ in range(n):
        run.step("read", lambda: "x" * 1000)
        run.sleep("rest", 0.001)


@stint.task(retry_failed=0)
def draw():
    run, drawn = current_run(), []
    for name in "abc":
        drawn.append(run.step(name, lambda: uuid.uuid4().hex))
        run.sleep("after " + name, 0.001)
    raise stint.NoRetry("drawn %s." % " ".join(drawn))


class StepCache(WithWorker):
    def setUp(self):
        super().setUp()
        self.worker(serves=("--python", "test_step_cache"))

    def bytes_of(self, rounds):
        def sent():
            return self.server.redis.info("stats")["total_net_output_bytes"]

        before = sent()
        self.result(self.job(loop.name, rounds))
        return sent() - before

    def test_ten_times_the_rounds_read_ten_times_the_bytes(self):
        self.bytes_of(1)
        self.assertLess(self.bytes_of(200), 15 * self.bytes_of(20))

    def drawn(self, id):
        self.client.wait(id, 60, group="main")
        error = self.status(id, group="main")["error"]
        return error.rpartition("drawn ")[2].partition(".")[0].split()

    def test_steps_that_were_dropped_run_again(self):
        id = self.job(draw.name).id
        seen = [self.drawn(id)]

        def kept():
            seen.append(self.drawn(id))
            return [a == b for a, b in zip(*seen[-2:])]

        self.client.requeue_task(id)
        self.assertEqual(kept(), [True, True, True])
        self.client.requeue_task(id, from_step="b")
        self.assertEqual(kept(), [True, False, False])
        self.client.requeue_task(id, reset=True)
        self.assertEqual(kept(), [False, False, False])
        self.server.redis.flushall()
        self.job(draw.name, id=id)
        self.assertEqual(kept(), [False, False, False])
