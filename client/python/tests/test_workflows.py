# SPDX-License-Identifier: MIT
"""Workflows within stint.testing(). client/node/test/workflows.test.mjs has the
same cases, and test_workflow_worker.py those that need a real worker."""
import asyncio
import contextlib
import dataclasses
import enum
import os
import pickle
import sys
import unittest
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from functools import partial
from unittest import mock

import stint
import stint.aio
from stint import ChildFailed, StepFailed, current_run, task
from workflow_case import (Case, aflow, body, broken, done, double, fail, flow,
                           nested, note)


@dataclasses.dataclass
class Order:
    id: int
    total: Decimal
    items: list[date]


@dataclasses.dataclass
class Payment:
    order: int
    at: datetime


def charge(id: int) -> Payment:
    return Payment(note(id), datetime(2000, 1, 1, tzinfo=UTC))


def refund(payment: Payment) -> str:
    return "refunded %d of %d" % (payment.order, payment.at.year)


@task
def print_label(item: date) -> date:
    return item + timedelta(days=1)


@task(group="warehouse")
def ship(labels: list[date]) -> str:
    return "shipped %s" % [label.day for label in labels]


@task(retry_failed=5)
def fulfil(order: Order) -> str:
    run = stint.current_run()
    payment = run.step("charge", charge, order.id)
    run.sleep("cooling-off", timedelta(hours=1))
    if order.total > 1000 and not run.wait_for("approval", timeout=86400):
        return run.step("refund", refund, payment)
    labels = run.map("labels", print_label, order.items)
    return run.call("ship", ship, labels)


class Example(Case):
    def order(self, total):
        return fulfil.delay(Order(7, Decimal(total),
                                  [date(2000, 1, 1), date(2000, 1, 2)]))

    def test_an_approved_order_is_shipped(self):
        job = self.order(2000)
        self.t.advance(7200)
        self.assertEqual(self.client.signal_task(job.id, True, name="approval"),
                         "WOKEN")
        self.assertEqual(job.get(), "shipped [2, 3]")
        self.assertEqual(done, [7])
        self.assertEqual(self.steps(job, "name", "kind", "duration"), [
            "charge step 0.0", "cooling-off sleep 3600.0",
            "approval signal 3600.0", "labels call 0.0", "ship call 0.0"])
        steps = self.client.task_steps(job.id)
        self.assertEqual([len(step["children"]) for step in steps],
                         [0, 0, 0, 2, 1])
        self.assertTrue(steps[4]["children"][0].startswith("warehouse/"))
        self.assertEqual(asyncio.run(stint.aio.Client().task_steps(job.id)),
                         steps)

    def test_an_order_without_approval_is_refunded(self):
        job = self.order(2000)
        self.assertEqual(job.get(), "refunded 7 of 2000")
        self.assertEqual(self.passed(), 3600 + 86400)
        self.assertEqual(self.steps(job, "timed_out")[2], "True")

    def test_with_encryption(self):
        keys = os.path.join(os.path.dirname(__file__),
                            "../../../tests/vectors/seal.keys")
        with mock.patch.dict(os.environ, STINT_KEY_FILE=keys):
            job = self.order(2000)
            self.client.signal_task(job.id, "yes", name="approval")
            self.assertEqual(job.get(), "shipped [2, 3]")
            self.assertEqual(self.steps(job, "result")[2], "yes")
        for step in self.client.task_steps(job.id):
            self.assertIsNone(step["result"])
            self.assertEqual(bool(step["locked"]), step["kind"] != "sleep")


class Steps(Case):
    def test_a_month_takes_a_moment_and_names_are_counted(self):
        def days(run):
            for day in range(30):
                run.step("day", note, day)
                run.sleep("night", timedelta(days=1))

        job = self.queue(days)
        job.get()
        self.assertEqual((done, self.passed()), (list(range(30)), 30 * 86400))
        self.assertEqual(self.steps(job, "name")[:4],
                         ["day", "night", "day#2", "night#2"])

    def test_a_sleep_may_end_at_a_time_or_be_over(self):
        def sleeps(run):
            run.sleep("none", -5)
            run.sleep("past", self.start - timedelta(days=1))
            run.sleep("noon", self.start + timedelta(hours=12))

        job = self.queue(sleeps)
        job.get()
        self.assertEqual((len(self.runs(job)), self.passed()), (2, 43200))

    def test_a_value_is_the_same_the_first_time_and_in_a_replay(self):
        def values(run):
            note(run.step("a", lambda: {"t": (1, 2.0), "ü\x1f": None}))
            note(run.step("b", lambda: None))
            run.sleep("s", 1)

        self.queue(values).get()
        self.assertEqual(repr(done),
                         repr([{"t": [1, 2.0], "ü\x1f": None}, None] * 2))

    def test_names_that_differ_in_each_run_are_warned_of(self):
        def drifts(run):
            for _ in range(3):
                run.map("same", double, [1])
            if self.passed() < 5:
                run.sleep("s%d" % self.passed(), 1)

        job = self.queue(drifts)
        job.get()
        self.assertEqual(self.output(job).count(
            "differ from run to run? Does the function read the clock"), 2)

    def test_each_step_has_its_retries_and_a_stable_key(self):
        def flaky():
            if done.count(note(current_run().step_key)) < 2:
                raise OSError("not yet")

        def three(run):
            for _ in range(3):
                try:
                    run.step("s", flaky)
                except Exception:
                    note("caught")

        for _ in range(2):
            job = self.queue(three, retry_failed=1)
            job.get()
        self.assertEqual((len(done), len(set(done))), (12, 6))
        self.assertEqual(self.steps(job, "attempts"), ["2"] * 3)
        *_, last = (run for run in self.runs(job) if run["status"] == "FAILED")
        self.assertEqual(last["error"], "OSError: not yet")
        self.assertIn("in flaky", last["output"])
        self.assertNotIn("Paused", last["output"])

    def test_retry_no_retry_and_retry_on_count(self):
        def later():
            raise stint.Retry(after=7) if note(0) == 0 and len(done) == 1 \
                else stint.NoRetry("hopeless")

        e = self.failure(self.queue(lambda run: run.step("s", later),
                                    retry_failed=5))
        self.assertEqual((e.error, self.passed()),
                         ("step s failed: hopeless", 7))
        with mock.patch.object(stint._functions.registry.handlers["flow"],
                               "retry_on", (KeyError,)):
            self.failure(self.queue(lambda run: run.step("s", fail),
                                    retry_failed=5))
        self.assertEqual(done, [0, 0, "boom"])

    def test_a_failure_is_stored_and_can_be_undone(self):
        def saga(run):
            try:
                run.step("book", fail)
            except StepFailed as e:
                e = pickle.loads(pickle.dumps(e))
                note((e.step, e.error, e.error_class))
                run.step("undo", note, "undo")
                run.sleep("s", 1)
                raise

        e = self.failure(self.queue(saga, retry_failed=1))
        seen = "book", "OSError: boom", "builtins.OSError"
        self.assertEqual(done, ["boom", "boom", seen, "undo", seen])
        self.assertEqual((e.error, e.error_class),
                         ("step book failed: OSError: boom", seen[2]))

    def test_a_requeue_warns_of_a_failure_that_it_keeps(self):
        def saga(run):
            try:
                run.step("car", note, "car")
                run.step("book", fail)
            finally:
                run.step("undo", note, "undo")

        job = self.queue(saga)
        self.failure(job)
        with self.assertLogs("stint", "WARNING") as logs:
            self.client.requeue_task(job.id)
        self.assertIn("keeps the failure of step book", logs.output[0])
        self.failure(job)
        with self.assertLogs("stint", "WARNING") as logs:
            self.client.requeue_task(job.id, from_step="book")
        self.assertIn("the failure of book may have undone", logs.output[0])

    def test_a_try_that_passes_an_undo_by_warns(self):
        def saga(run):
            run.step("charge", note, "charge")
            try:
                if "refund" not in done:
                    fail()
                run.step("ship", note, "ship")
            except Exception:
                run.step("refund", note, "refund")
                raise

        job = self.queue(saga, retry_failed=1)
        job.get()
        self.assertIn("step ship begins, although this run has not come to "
                      "step refund", self.output(job))

    def test_from_a_step_stops_the_children_of_later_steps(self):
        async def both(run):
            await run.step("first", note, "first")
            later = double.options(start_time="+1h")
            await asyncio.gather(
                run.call("kept", later, "a"), run.call("again", later, "b"),
                run.step("check", double, "c"))

        broken.add("c")
        job = self.queue(both)
        self.failure(job)
        broken.clear()
        self.client.requeue_task(job.id, from_step="again")
        job.get()
        self.assertEqual(sorted(done), ["a", "b", "c", "c", "first"])

    def test_a_requeue_goes_on_or_repeats_from_a_step(self):
        def three(run):
            return [run.step(name, double, name) for name in "abc"]

        broken.add("b")
        job = self.queue(three)
        self.assertIn("in double", self.failure(job).traceback)
        broken.clear()
        self.client.requeue_task(job.id)
        self.assertEqual(job.get(), ["aa", "bb", "cc"])
        self.client.requeue_task(job.id, from_step="b")
        job.get()
        self.assertEqual("".join(done), "abbcbc")
        for wrong in "z", "":
            with self.assertRaises(stint.Error):
                self.client.requeue_task(job.id, from_step=wrong)
        self.client.requeue_task(job.id, reset=True)
        job.get()
        self.assertEqual("".join(done), "abbcbcabc")

    def test_each_run_of_a_schedule_begins_anew(self):
        def nightly(run):
            run.step("key", lambda: note(run.step_key))
            run.sleep("s", 1)
            run.call("c", double, 1)

        self.queue(nightly, repeats=2).get()
        self.assertEqual((len(done), len(set(done))), (4, 3))

    def test_a_period_includes_the_pauses(self):
        def pauses(run, seconds, starts):
            run.step("a", lambda: starts.append(self.passed()))
            run.sleep("z", seconds / 2)
            run.sleep("y", seconds / 2)

        for seconds, gap in (30, 100), (250, 250):
            starts = []
            self.queue(partial(pauses, seconds=seconds, starts=starts),
                       period=100, repeats=3).get()
            self.assertEqual([round(one - starts[0]) for one in starts],
                             [0, gap, 2 * gap])

    def test_the_period_after_a_stopped_run_includes_its_pauses(self):
        starts = []

        def stops(run):
            run.step("a", lambda: starts.append(self.passed()))
            run.sleep("z", 30)
            if len(starts) == 1:
                run.step("stop", self.client.stop_run, run.id)

        self.queue(stops, period=100, repeats=2).get()
        self.assertEqual(round(starts[1] - starts[0]), 100)

    def test_a_schedule_is_removed_only_when_its_workflow_has_ended(self):
        @task
        def payroll():
            current_run().step("debit", note, "debit")
            current_run().sleep("clearing", 60)
            current_run().step("credit", note, "credit")

        self.client.sync_schedules("bank", [
            {"id": "pay", "function": "payroll", "period": 3600}])
        self.t.advance(1)
        self.client.sync_schedules("bank", [], allow_empty=True)
        self.assertEqual(done, ["debit"])
        self.t.advance(7200)
        self.assertEqual(done, ["debit", "credit"])
        self.assertRaises(stint.NotFound, self.client.task_status, "pay")

    def test_signals_have_names_and_early_ones_are_kept(self):
        def waits(run):
            return [run.wait_for(name, 60) for name in "abaa"]

        job = self.queue(waits)
        self.client.signal_task(job.id, 0, name="b")
        self.t.run()
        with self.assertLogs("stint") as logs:
            self.assertEqual(self.client.signal_task(job.id, 9), "KEPT")
        self.assertIn("with the name a", logs.output[0])
        for data in 1, [2]:
            self.client.signal_task(job.id, data, name="a")
        self.assertEqual(job.get(), [1, 0, [2], None])

    def test_an_enum_names_a_signal_by_its_value(self):
        name = enum.Enum("Signal", {"GO": "go"}, type=str).GO
        job = self.queue(lambda run: run.wait_for(name, 60))
        self.client.signal_task(job.id, 7, name=name)
        self.assertEqual(job.get(), 7)

    def test_mistakes_fail_the_task_without_a_retry(self):
        def other_kind(run):
            (run.wait_for if self.passed() else run.sleep)("x", 1)

        async def forgets(run):
            run.sleep("x", 1)

        for fn, text in [
                (other_kind, "stored by run.sleep, and is used by run.wait"),
                (forgets, "step x has not run"),
                (lambda run: run.step("a#", int), "name of a step"),
                (lambda run: run.step("ü" * 51, int), "name of a step"),
                (lambda run: run.step("a", 1), "needs a function"),
                (lambda run: run.step("a", object), "holds a object"),
                (lambda run: run.step("a", str.zfill, "", 2**26),
                 "67108864. Keep it in your own storage"),
                (lambda run: run.step("a", range, 10**12), "make a list of it"),
                (lambda run: run.step("a", asyncio.sleep, 0), "an async def"),
                (lambda run: run.step("a", run.sleep, "b", 1), "inside step a"),
                (lambda run: run.sleep("a", "hour"), "seconds or a timedelta"),
                (lambda run: run.sleep("a", datetime.now()), "time zone"),
                (lambda run: run.call("a", note, 1), "use run.step"),
                (lambda run: run.call("a", double), "missing a required"),
                (lambda run: run.call("a", double.options(id="i"), 1), "id"),
                (lambda run: run.call("a", double.options(repeats=0), 1),
                 "without end"),
                (lambda run: run.map("a", double, range(50001)), "50000")]:
            with self.subTest(text):
                job = self.queue(fn, retry_failed=3)
                e = self.failure(job)
                self.assertIn(text, e.error)
                self.assertEqual(e.task["times_failed"], 1)

    def test_sys_exit_ends_only_the_step(self):
        e = self.failure(self.queue(lambda run: [
            note(run.step("a", sys.exit, 0)), run.step("b", sys.exit, 2)]))
        self.assertEqual(done, [None])
        self.assertRegex(e.error, r"step b failed: .*sys.exit\(2\)")

    def test_a_cancelled_run_begins_no_step(self):
        def slow(run):
            try:
                run.step("a", self.client.stop_task, run.id)
            finally:
                run.step("b", note, "b")

        job = self.queue(slow)
        self.assertEqual(self.failure(job).status, "STOPPED")
        self.assertEqual((done, self.steps(job)), ([], ["a COMPLETED"]))

    def test_hooks_see_a_pause_as_again_and_a_failure_as_itself(self):
        def hook(run):
            try:
                yield
            except BaseException as e:
                note("again" if isinstance(e, stint.Again) else type(e))
                raise

        with stint._runs.hooks.arounds.suspended():
            stint.around(hook)
            self.failure(self.queue(lambda run: [
                run.sleep("s", 1), run.step("a", fail)], retry_failed=1))
        self.assertEqual(done, ["again", "boom", OSError, "boom", StepFailed])


class Catching(Case):
    def test_finally_runs_its_step_when_the_function_really_leaves(self):
        def tidy(run):
            try:
                run.sleep("s", 5)
                note("woke")
            finally:
                run.step("tidy", note, "tidy")

        job = self.queue(tidy)
        job.get()
        self.assertEqual((done, self.output(job)), (["woke", "tidy"], ""))

    def test_a_caught_pause_pauses_all_the_same_and_warns(self):
        def returns(run):
            with contextlib.suppress(BaseException):
                run.sleep("s", 5)
                return "slept"
            return "caught"

        def raises(run):
            try:
                return run.sleep("s", 5) or "slept"
            except BaseException as e:
                raise KeyError from e

        def goes_on(run):
            with contextlib.suppress(BaseException):
                run.sleep("s", 5)
            return run.step("a", lambda: "slept" if self.passed() else "early")

        def loops(run):
            while True:
                try:
                    return run.sleep("s", 5) or "slept"
                except:  # noqa: E722
                    pass

        async def loops_async(run):
            while True:
                with contextlib.suppress(BaseException):
                    return await run.sleep("s", 5) or "slept"

        tracer = sys.gettrace()
        for fn in returns, raises, goes_on, loops, loops_async:
            with self.subTest(fn.__name__):
                self.start, job = self.t.now, self.queue(fn)
                self.assertEqual((job.get(), self.passed()), ("slept", 5))
                self.assertEqual(self.output(job).count("caught the pause"), 1)
                self.assertIs(sys.gettrace(), tracer)

    def test_a_hook_that_swallows_the_pause_does_not_complete_the_task(self):
        with stint._runs.hooks.arounds.suspended():
            stint.around(lambda run: contextlib.suppress(BaseException))
            job = self.queue(lambda run: run.sleep("s", 5) or "slept")
            self.assertEqual((job.get(), self.passed()), ("slept", 5))
        self.assertIn("caught the pause", self.output(job))

    def test_a_caught_retry_is_retried_all_the_same(self):
        def swallows(run):
            with contextlib.suppress(BaseException):
                return run.step("a", lambda: len(done) or fail())
            return "caught"

        self.assertEqual(self.queue(swallows, retry_failed=1).get(), 1)


class PlainCalls(unittest.TestCase):
    def test_steps_and_children_run_inline(self):
        def inline(run):
            with self.assertRaises(StepFailed) as caught:
                run.step("f", fail)
            self.assertIsInstance(caught.exception.__cause__, OSError)
            with self.assertRaises(ChildFailed):
                run.call("c", double, None)
            return [run.step("a", lambda: (1, len(run.step_key))),
                    run.map("m", print_label, [date(2000, 1, 1)]),
                    run.call("c", nested, 2)]

        async def in_a_loop():
            return flow()

        body.side_effect = inline
        self.assertEqual(asyncio.run(in_a_loop()),
                         [[1, 32], [date(2000, 1, 2)], 4])
        body.side_effect = lambda run: run.call("c", double, 2)
        self.assertEqual(asyncio.run(aflow()), 4)

    def test_a_mock_that_cannot_be_kept_gets_advice_that_fits(self):
        body.side_effect = lambda run: run.step("a", mock.MagicMock()).id
        self.assertRaisesRegex(TypeError, "Let the mock", flow)

    def test_a_wait_says_why_it_cannot(self):
        with self.assertRaisesRegex(RuntimeError, "cooling-off cannot sleep"):
            fulfil(Order(1, Decimal(1), []))


if __name__ == "__main__":
    unittest.main()
