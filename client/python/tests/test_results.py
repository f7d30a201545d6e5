# SPDX-License-Identifier: MIT
"""Many results at once, and the round trips of reads."""
import asyncio
import time
from unittest import mock

import stint
from stint._connection import aio_fiber, scripts
from test_vectors import load
from worker_case import WithWorker


@stint.task
def same(value):
    return value


@stint.task
def fail():
    raise KeyError("no")


class Results(WithWorker):
    def queue(self, values, **options):
        return self.client.queue_tasks(
            {"function": same.name, "args": [v], **options} for v in values)

    def work(self, *options):
        self.worker(*options, serves=("--python", "test_results"))

    def trips(self, call):
        real = scripts.Caller._exchange
        with mock.patch.object(scripts.Caller, "_exchange", autospec=True,
                               side_effect=real) as exchange:
            return call(), exchange.call_count

    def test_results_come_in_order_and_in_three_round_trips(self):
        ids = self.queue(range(1000))
        self.work()
        self.assertEqual(self.client.results(ids, 60), [*range(1000)])
        self.assertEqual(
            self.trips(lambda: self.client.results([*ids[::-1], ids[3]])),
            ([*range(999, -1, -1), 3], 3))
        self.assertEqual(self.client.results([]), [])

    def test_large_results_in_parts_and_groups(self):
        self.server.stint("group", "wide", "--parts", "3")
        values = [[i, "x" * 50000] for i in range(30)]
        ids = self.queue(values, group_name="wide") + self.queue([None])
        self.work("--group", "wide", "--group", "main")
        self.assertEqual(self.client.results(ids, 60), [*values, None])

    def test_a_task_without_a_result_raises(self):
        ids = self.queue([1])
        self.assertRaises(stint.WaitTimeout, self.client.results, ids, 0)
        self.assertRaises(stint.NotFound, self.client.results, ["no", *ids])
        self.assertRaises(TypeError, self.client.results, ids[0])
        self.work()
        with self.assertRaisesRegex(stint.TaskFailed, "KeyError"):
            self.client.results([*ids, self.job(fail.name, retry_failed=0).id])

    def test_the_first_task_without_a_result_decides_the_error(self):
        results, (queued, stopped) = self.client.results, self.queue([1, 2])
        self.client.stop_task(stopped)
        self.assertRaises(stint.TaskFailed, results, [stopped, "no", queued])
        self.assertRaises(stint.NotFound, results, ["no", stopped, queued])
        self.assertRaises(stint.WaitTimeout, results, [queued, "no"], 0)
        self.assertRaises(stint.TaskFailed, results, [stopped, queued], 0)
        self.assertRaises(stint.WaitTimeout, results, [queued, stopped], 0)
        self.work()
        self.assertRaises(stint.NotFound, results, [queued, "no", stopped])

    def test_a_lost_result_is_an_error(self):
        self.work()
        for v in load("results.json"):
            job = self.job(same.name, v["result"])
            for read in job.get, lambda j=job: self.client.results([j.id])[0]:
                if "lost" in v:
                    self.assertRaisesRegex(stint.Error, v["lost"] + "$", read)
                else:
                    self.assertEqual(read(), v["result"])

    def test_a_status_among_twenty_groups_takes_three_round_trips(self):
        ids = [self.queue([i], group_name="g%d" % i)[0] for i in range(20)]
        task, n = self.trips(lambda: self.client.task_status(ids[7]))
        self.assertEqual((task["group_name"], n), ("g7", 3))

    def test_many_ids_are_not_looked_for_in_every_group(self):
        for i in range(19):
            self.queue([i], group_name="g%d" % i)
        plain = self.queue(range(1000))
        ids = [id for group in ("g7", "g18")
               for id in self.queue(range(2500), group_name=group)]
        self.work("--group", "main", "--group", "g7", "--group", "g18")
        real = scripts.Caller.plain_command
        self.client.wait([*plain, *ids], 60)
        with mock.patch.object(scripts.Caller, "plain_command", autospec=True,
                               side_effect=real) as command:
            self.client.wait(ids)
        asked = sum(len(call.args[3]) for call in command.call_args_list)
        self.assertIn(asked, range(len(ids), 5 * len(ids)))
        self.assertEqual(self.trips(lambda: self.client.results(plain)),
                         ([*range(1000)], 3))
        self.assertRaises(stint.NotFound, self.client.wait, [*ids, "no"])
        self.queue([0], group_name="g3", id=ids[249])
        self.assertRaisesRegex(stint.Error, "which one", self.client.wait, ids)

    def test_no_call_is_late_while_redis_answers_others(self):
        ids = self.queue(range(3000))
        self.work()
        self.client.wait(ids, 60)
        client = stint.Client(self.server.url, timeout=1)
        self.addCleanup(client.close)

        async def main():
            asyncio.get_running_loop().call_soon(time.sleep, 1.5)
            return await asyncio.gather(*(
                stint.Job(id, client=client).aget() for id in ids))

        with mock.patch.object(aio_fiber, "_THREADS_MAX", 500):
            self.assertEqual(asyncio.run(main()), [*range(3000)])
