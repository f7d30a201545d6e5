# SPDX-License-Identifier: MIT
"""Limits in code, costs and holds, within testing()."""
import asyncio
import unittest
from unittest import mock

import stint
from stint._functions.registry import registry
from workflow_case import Case


@stint.task(limits=["llm"], costs={"llm": 500})
def ask(work):
    return work()


@stint.task(limits=["llm"], costs={"llm": 500})
def discard():
    undone.append(stint.current_run().undone_value.get())


undone = []


class Limits(Case):
    def setUp(self):
        patch = mock.patch.object(registry, "limits", {})
        patch.start()
        self.addCleanup(patch.stop)
        super().setUp()

    def starts(self, work, n, **options):
        """Returns when each run began, in seconds."""
        began, times = self.t.now, []

        def timed(run):
            times.append(round((self.t.now - began).total_seconds()))
            return work(run)

        for job in [self.queue(timed, **options) for _ in range(n)]:
            job.get()
        return times

    def test_a_declared_rate_counts_costs(self):
        stint.limit("llm", rate=1000, per=60)
        self.assertEqual(self.starts(lambda run: None, 3, limits=["llm/a b"],
                                     costs={"llm": 500}), [0, 0, 60])

    def test_a_declared_limit_belongs_to_one_group(self):
        stint.limit("llm", running=5)
        self.queue(lambda run: 1, limits=["llm"], group="chat").get()
        job = self.queue(lambda run: 2, limits=["llm"], group="bulk")
        self.t.advance(60)
        self.assertRegex(str(self.client.why(job.id, group="bulk")),
                         "belongs to group chat.* in group bulk")
        stint.limit("llm", running=5, group=["chat", "bulk"])
        self.assertEqual(job.get(), 2)
        for wrong in [], "a,b", 5:
            with self.assertRaisesRegex(stint.Error, "group must be"):
                stint.limit("llm", running=5, group=wrong)

    def test_a_run_corrects_its_cost(self):
        stint.limit("llm", rate=1000, per=60)

        def work(run):
            run.spend("llm", 100)
            run.spend("llm", 50)

        self.assertEqual(self.starts(work, 3, limits=["llm"],
                                     costs={"llm": 600}), [0, 0, 0])
        self.assertEqual(self.client.limits("llm")[0]["tasks_started"], 450)

    def test_a_hold_stops_the_others_and_costs_no_attempt(self):
        left = []

        def work(run):
            if left:
                raise left.pop()

        for body in work, lambda run: run.step("s", work, run):
            left[:] = [stint.Retry(after=30, limit="llm")] * 2
            self.assertEqual(self.starts(body, 2, limits=["llm"],
                                         retry_failed=0), [0, 30, 60, 60])

    def clock(self):
        return round((self.t.now - self.start).total_seconds())

    def test_a_step_has_the_limits_of_its_function(self):
        stint.limit("llm", rate=1000, per=60)

        def flow(run):
            cheap = ask.options(costs={"llm": 0})
            return [run.step("s", fn, self.clock)
                    for fn in (ask, ask, cheap, ask, ask, ask)]

        self.assertEqual(self.queue(flow).get(), [0, 0, 0, 60, 60, 120])

    def test_a_step_corrects_its_cost_and_holds_its_key(self):
        stint.limit("llm", rate=1000, per=60)
        left = [stint.Retry(after=30, limit="llm")]
        of_acme = ask.options(limits=["llm/acme"])

        def work():
            stint.current_run().spend("llm", 100)
            if left:
                raise left.pop()
            return self.clock()

        job = self.queue(lambda run: [run.step("s", of_acme, work)
                                      for _ in range(3)], retry_failed=0)
        self.t.run()
        held = [one["limit"] for one in self.client.limits() if "held" in one]
        self.assertEqual(held, ["llm/acme"])
        self.assertEqual(job.get(), [30, 30, 30])
        self.assertEqual(self.client.limits("llm/acme")[0]["tasks_started"],
                         400)

    def test_a_branch_goes_on_while_a_step_waits_for_its_limit(self):
        stint.limit("llm", rate=500, per=60)

        async def nap(run):
            await run.sleep("nap", 10)
            return await run.step("woken", self.clock)

        async def flow(run):
            return await asyncio.gather(
                nap(run), *(run.step("s", ask, self.clock) for _ in range(3)))

        job = self.queue(flow)
        self.t.advance(1)
        self.assertRegex(str(self.client.why(job.id)),
                         "waits for limit llm.*Its step s#2 has found no room")
        self.assertEqual(job.get(), [10, 0, 60, 120])

    def test_a_blob_has_limits_and_its_undo_gets_the_handle(self):
        stint.limit("llm", rate=500, per=60)
        undone.clear()

        def flow(run):
            for name in "first", "second":
                run.undo(name, discard)
                run.blob(name, ask, self.clock)
            run.wait_for("go")

        job = self.queue(flow)
        self.t.advance(61)
        self.client.stop_task(job.id)
        self.t.advance(60)
        self.assertEqual(undone, [60])
        self.t.advance(60)
        self.assertEqual((undone, job.status()["status"]), ([60, 0], "STOPPED"))

    def test_a_cost_at_no_limit_of_the_run_is_a_warning(self):
        job = self.queue(lambda run: run.spend("lm", 5), limits=["llm"])
        job.get()
        self.assertIn("spend names lm, which is no limit", self.output(job))

    def test_zero_allows_nothing_and_none_everything(self):
        self.client.set_limit("t", running=0, weight=4, hold=5)
        job = self.queue(lambda run: 1, limits=["t/a"])
        self.t.run()
        row = self.client.limits("t")[0]
        self.assertEqual((row["running"], row["weight"], row["held"],
                          row["tasks_waiting"]), (0, 4, 5, 1))
        self.client.set_limit("t/a", running="none")
        self.assertEqual(self.client.limits("t/a")[0]["running"], "none")
        self.assertEqual(job.get(), 1)

    def test_wrong_values_are_refused(self):
        for costs in {"other": 1}, {"llm": -1}, {"llm": 1.5}, [1]:
            with self.assertRaisesRegex(stint.Refused, "costs"):
                self.queue(print, limits=["llm"], costs=costs)
        self.assertRaises(stint.Error, stint.limit, "llm", rate=5)
        self.assertRaises(ValueError, stint.Retry, limit="no name")


if __name__ == "__main__":
    unittest.main()
