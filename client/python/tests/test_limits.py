# SPDX-License-Identifier: MIT
"""Limits in code, costs and holds, within testing()."""
import unittest
from unittest import mock

import stint
from stint._functions.registry import registry
from workflow_case import Case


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
