# SPDX-License-Identifier: MIT
"""Workflows within stint.testing(). client/node/test/workflows.test.mjs has the
same cases, and test_workflow_worker.py those that need a real worker."""
import asyncio
import contextlib
import dataclasses
import os
import pickle
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from unittest import mock

import stint
import stint.aio
from stint import ChildFailed, StepFailed, current_run, task

done = []  # what steps and children have done
body = mock.Mock()
broken = set()  # the items for which `double` fails


def note(what):
    done.append(what)
    return what


def fail(text="boom"):
    note(text)
    raise OSError(text)


@task(retry_delay=10)
def flow(*args):
    return body(current_run(), *args)


@task(retry_delay=10)
async def aflow(*args):
    return await body(current_run(), *args)


@task
def double(x):
    if note(x) in broken:
        raise ValueError("not %s" % x)
    return x * 2


@task
def nested(x):
    run = current_run()
    run.step("first", note, "first")
    return run.step("second", double, x)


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
    return Payment(note(id), datetime(2000, 1, 1, tzinfo=timezone.utc))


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


class Case(unittest.TestCase):
    def setUp(self):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        self.t = stack.enter_context(stint.testing())
        self.client, self.start = self.t.client, self.t.now
        done.clear()
        broken.clear()

    def queue(self, fn, *args, **options):
        body.side_effect = lambda *given: fn(*given)
        kind = aflow if asyncio.iscoroutinefunction(fn) else flow
        return kind.options(**options).delay(*args)

    def failure(self, job):
        with self.assertRaises(stint.TaskFailed) as caught:
            job.get()
        return caught.exception

    def steps(self, job, *keys):
        return [" ".join(str(step[key]) for key in keys or ("name", "status"))
                for step in self.client.task_steps(job.id)]

    def runs(self, job):
        return self.client.task_status(job.id, runs=True)["runs"][::-1]

    def output(self, job):
        return "".join(run["output"] or "" for run in self.runs(job))

    def passed(self):
        return (self.t.now - self.start).total_seconds()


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

    def test_a_deployment_adds_a_step(self):
        def release(run):
            if self.passed():
                run.step("new", note, "new")
            run.step("old", note, "old")
            run.sleep("s", 1)

        self.queue(release).get()
        self.assertEqual(done, ["old", "new"])

    def test_names_that_differ_in_each_run_are_warned_of(self):
        def drifts(run):
            for _ in range(3):
                run.map("same", double, [1])
            if self.passed() < 5:
                run.sleep("s%d" % self.passed(), 1)

        job = self.queue(drifts)
        job.get()
        self.assertEqual(self.output(job).count("differ from run to run"), 2)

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
        first = self.runs(job)[0]
        self.assertEqual((first["status"], first["error"]),
                         ("FAILED", "OSError: not yet"))
        self.assertIn("in flaky", first["output"])
        self.assertNotIn("Paused", first["output"])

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
                (lambda run: run.step("a", set), "holds a set"),
                (lambda run: run.step("a", str.zfill, "", 2**18), "262144"),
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


class AtOnce(Case):
    def test_async_def_does_all_kinds_of_steps(self):
        async def later(x):
            await asyncio.sleep(0)
            return note(x) + len(current_run().step_key)

        async def every(run):
            got = [await run.step("a", later, 1), await run.step("b", note, 2)]
            await run.sleep("s", 5)
            return [*got, await run.wait_for("w", timedelta(seconds=5)),
                    await run.aio.call("c", double, 3),
                    await run.map("m", double, [4])]

        self.assertEqual(self.queue(every).get(), [33, 2, None, 6, [8]])
        self.assertEqual((done, self.passed()), ([1, 2, 3, 4], 10))

    def test_other_branches_go_on_until_they_wait(self):
        async def branch(run):
            await run.step("a", asyncio.sleep, 0.01)
            await asyncio.gather(run.step("b", note, "b"))
            return await run.call("c", double, 1)

        async def gathers(run):
            return await asyncio.gather(run.sleep("s", 60), branch(run),
                                        run.call("d", double, 2))

        async def groups(run):
            async with asyncio.TaskGroup() as group:
                all = [group.create_task(one) for one in (
                    run.sleep("s", 60), branch(run), run.call("d", double, 2))]
            return [one.result() for one in all]

        for fn in [gathers, groups][:1 + hasattr(asyncio, "TaskGroup")]:
            with self.subTest(fn.__name__):
                done.clear()
                self.start, job = self.t.now, self.queue(fn)
                self.t.run()
                self.assertCountEqual(done, ["b", 1, 2])
                self.assertEqual(job.get(), [None, 2, 4])
                self.assertEqual((len(done), self.passed(), self.output(job)),
                                 (3, 60, ""))

    def test_a_step_under_way_is_stored_although_another_fails(self):
        async def slow():
            await asyncio.sleep(0.01)
            note("slow")

        async def both(run):
            await asyncio.gather(run.step("a", fail), run.step("b", slow),
                                 run.wait_for("never"))

        for retries in 0, 1:
            done.clear()
            job = self.queue(both, retry_failed=retries)
            self.assertIn("step a failed", self.failure(job).error)
            self.assertEqual(done.count("slow"), 1)
            self.assertIn("b COMPLETED", self.steps(job))

    def test_a_requeue_repeats_the_failures_beside_other_steps(self):
        async def chain(run):
            await run.step("b", asyncio.sleep, 0.01)
            return await run.step("charge", note, "charge")

        async def steps(run):
            return await asyncio.gather(run.step("a", double, 1), chain(run),
                                        run.step("c", double, 2))

        async def calls(run):
            return await asyncio.gather(run.call("a", double, 1), chain(run),
                                        run.call("c", double, 2))

        for fn in steps, calls:
            done.clear()
            broken.update((1, 2))
            job = self.queue(fn)
            self.failure(job)
            broken.clear()
            self.client.requeue_task(job.id)
            self.assertEqual(job.get(), [2, "charge", 4])
            self.assertEqual(done.count("charge"), 1)

    def test_a_workflow_ends_without_a_wait_that_it_has_left(self):
        async def undoes(run):
            try:
                await asyncio.gather(run.call("a", double, 1),
                                     run.wait_for("approve"))
            except StepFailed:
                await run.step("undo", note, "undo")
                if len(done) == 2:
                    raise
                return "undone"

        broken.add(1)
        job = self.queue(undoes)
        self.failure(job)
        self.assertIn("keeps the failure of step a",
                      str(self.client.why(job.id)))
        note("requeued")
        self.client.requeue_task(job.id)
        self.assertEqual((job.get(), self.passed()), ("undone", 0))
        self.assertEqual(done, [1, "undo", "requeued"])
        self.assertNotIn("caught the pause", self.output(job))

    def test_the_pause_waits_for_a_branch_that_awaits_something_else(self):
        async def ask(run):
            await asyncio.to_thread(time.sleep, 0.03)
            await asyncio.gather(asyncio.sleep(0.01))
            await run.step("ask", note, "ask")

        async def gathers(run):
            await asyncio.gather(run.wait_for("w"), ask(run))

        async def waits_aside(run):
            wait = asyncio.ensure_future(run.wait_for("w"))
            await ask(run)
            await wait

        async def asks_aside(run):
            asking = asyncio.ensure_future(ask(run))
            await run.wait_for("w")
            await asking

        async def abandons(run):
            with contextlib.suppress(StepFailed):
                await asyncio.gather(run.wait_for("x"), run.step("a", int, "?"))
            await ask(run)

        def has_its_own_loop(run):
            asyncio.run(gathers(run))

        def has_one_and_asks_aside(run):
            asyncio.run(asks_aside(run))

        for fn in (gathers, waits_aside, asks_aside, abandons, has_its_own_loop,
                   has_one_and_asks_aside):
            with self.subTest(fn.__name__):
                done.clear()
                job = self.queue(fn)
                self.t.run()
                self.assertEqual(done, ["ask"])
                if fn is not abandons:
                    self.client.signal_task(job.id, name="w")
                job.get()
                self.assertNotIn("outside", self.output(job))

    def test_a_pause_ends_a_function_that_it_does_not_reach(self):
        async def reads(run, is_bare):
            line = asyncio.Queue()
            bare = asyncio.get_running_loop().create_future()

            async def write():
                line.put_nowait(await run.call("c", double, 1))
                bare.set_result(None)

            writing = asyncio.ensure_future(write())
            if is_bare:
                await bare
            return [await line.get(), await writing]

        for is_bare in False, True:
            with mock.patch("stint._workflows.branches.PATIENCE_S",
                            0.05 if is_bare else 1000):
                job = self.queue(reads, is_bare)
                self.assertEqual(job.get(), [2, None])
            self.assertEqual("outside a step" in self.output(job), is_bare)
            self.assertNotIn("caught", self.output(job))
        job = self.queue(lambda run: asyncio.run(reads(run, False)))
        self.assertEqual(job.get(), [2, None])

    @mock.patch("stint._workflows.branches.PATIENCE_S", 1000)
    def test_a_pause_waits_for_a_clean_up_but_not_for_a_service_of_a_step(self):
        async def connect():
            services.append(asyncio.ensure_future(asyncio.sleep(1000)))

        async def tidy(run):
            try:
                await run.step("connect", connect)
                await asyncio.gather(run.sleep("s", 5))
            finally:
                await asyncio.sleep(0.05)
                note(services[0].cancel())

        services = []
        self.queue(tidy).get()
        self.assertEqual(done, [True, False])

    @mock.patch("stint._workflows.branches.Branches.may_go_on",
                lambda *_: False)
    def test_a_branch_that_goes_on_after_the_pause_is_warned_of(self):
        async def late(run):
            asyncio.ensure_future(run.wait_for("w", 5))
            while not (run._flow._pause or self.passed()):
                await asyncio.sleep(0.001)
            await asyncio.sleep(0.001)
            await run.step("a", note, "a")

        async def collects(run):
            await asyncio.gather(run.sleep("s", 5), run.call("c", double, 1),
                                 return_exceptions=True)
            await run.step("a", note, "a")

        async def takes_turns(run):
            lock = asyncio.Lock()

            async def one(i):
                async with lock:
                    await run.sleep("s%d" % i, 0 if i else 5)

            await asyncio.gather(*map(one, range(20)))

        for fn in late, collects, takes_turns:
            job = self.queue(fn)
            with mock.patch("logging.Logger.warning") as warning:
                job.get()
            warning.assert_not_called()
            self.assertEqual("went on after" in self.output(job), fn is late)

    def test_a_gather_never_returns_the_pause_among_its_results(self):
        async def both(run, name):
            return note(await asyncio.gather(
                run.sleep(name, 5), run.call(name + "-child", double, name),
                return_exceptions=True))

        async def nested(run):
            note(await asyncio.gather(both(run, "a"), both(run, "b"),
                                      return_exceptions=True))

        job = self.queue(nested)
        job.get()
        a, b = [None, "aa"], [None, "bb"]
        self.assertCountEqual(done, ["a", "b", a, b, [a, b]])
        self.assertEqual(self.output(job), "")

    def test_a_save_keeps_the_order_of_the_branches(self):
        async def saves(run):
            order = []

            async def one(i):
                await run.step("s%d" % i, int)
                if i % 2 == 0:
                    await run.asave(i)
                order.append(i)

            await asyncio.gather(*map(one, range(10)))
            note(order)
            await run.sleep("nap", 1)

        self.queue(saves).get()
        self.assertEqual(done, [list(range(10))] * 2)

    def test_a_race_of_steps_keeps_its_winner(self):
        async def slow(gate):
            note("slow")
            await gate.wait()
            return "slow"

        async def race(run, cancels):
            gate = asyncio.Event()
            won, (lost,) = await asyncio.wait(map(asyncio.ensure_future, (
                run.step("slow", slow, gate), run.step("fast", str, "fast"))),
                return_when=asyncio.FIRST_COMPLETED)
            note(won.pop().result())
            (lost.cancel if cancels else gate.set)()
            await run.sleep("s", 1)

        for cancels in False, True:
            done.clear()
            job = self.queue(race, cancels)
            job.get()
            self.assertEqual(done, ["slow", "fast", "fast"])
            self.assertEqual("was cancelled" in self.output(job), cancels)

    def test_a_child_holds_up_no_other_branch(self):
        async def after(run, name, wait):
            await wait
            await run.step(name, lambda: note(self.passed()))

        async def branches(run, has_waits):
            late = double.options(start_time="+1d", group="other")
            await asyncio.gather(
                after(run, "a", run.call("late", late, "x")),
                after(run, "b", run.call(
                    "soon", double.options(start_time="+10s"), "x")),
                *([after(run, "c", run.sleep("s", 60)),
                   after(run, "d", run.wait_for("w"))] if has_waits else []))

        for has_waits, times in (False, [10]), (True, [10, 60, 100]):
            done.clear()
            self.start, job = self.t.now, self.queue(branches, has_waits)
            self.t.advance(100)
            self.client.signal_task(job.id, name="w")
            job.get()
            self.assertEqual([one for one in done if one != "x"],
                             [*times, 86400])

    def test_progress_beside_a_step_gives_it_no_more_retries(self):
        async def ticks(run):
            for _ in range(8):
                await run.sleep("s", 1)

        async def both(run):
            await asyncio.gather(ticks(run), run.step("a", fail))

        self.failure(self.queue(both, retry_failed=3))
        self.assertEqual(done, ["boom"] * 4)

    def test_threads_do_steps(self):
        def pooled(run):
            with ThreadPoolExecutor(4) as pool:
                got = list(pool.map(lambda i: run.step("s%d" % i, note, i),
                                    range(8)))
            run.sleep("s", 1)
            return got

        self.assertEqual(self.queue(pooled).get(), list(range(8)))
        self.assertCountEqual(done, range(8))


class Children(Case):
    def children(self, job):
        return [ref.split("/")[1] for step in self.client.task_steps(job.id)
                for ref in step["children"]]

    def test_a_child_is_a_function_a_name_or_a_dict(self):
        def calls(run):
            return [run.call("a", double.options(priority=1), x=1),
                    run.call("a", "double", 2), run.map("none", double, []),
                    run.map("a", {"function": "double", "group": "g"}, "ab"),
                    run.call("a", double.options(discard_results=True), 3),
                    run.call("a", nested, 4)]

        self.assertEqual(self.queue(calls).get(),
                         [2, 4, [], ["aa", "bb"], None, 8])
        self.assertEqual(done, [1, 2, "a", "b", 3, "first", 4])

    def test_a_map_fails_when_all_have_ended_and_every_replay_sees_it(self):
        def catches(run):
            try:
                run.map("m", double, [1, 2, 3, 4])
            except ChildFailed as e:
                e = pickle.loads(pickle.dumps(e))
                seen.append((e.results, list(e.failures), e.status, e.error,
                             e.error_class, str(e), e.id))
            run.sleep("s", 1)

        seen = []
        broken.update((2, 4))
        job = self.queue(catches)
        job.get()
        id = self.children(job)[1]
        self.assertEqual(seen, [(
            [2, None, 6, None], [1, 3], "FAILED", "ValueError: not 2",
            "builtins.ValueError", "step m failed: 2 of 4 tasks did not "
            "complete; task %s is FAILED: ValueError: not 2" % id, id)] * 2)

    def test_a_requeue_repeats_only_what_has_failed(self):
        broken.add(2)
        job = self.queue(lambda run: run.map("m", nested, [1, 2]),
                         retry_failed=3)
        for _ in range(2):
            self.assertEqual(self.failure(job).status, "FAILED")
            self.client.requeue_task(job.id)
        broken.clear()
        self.assertEqual(job.get(), [2, 4])
        self.assertCountEqual(done, ["first", "first", 1, 2, 2, 2])
        self.client.requeue_task(job.id, from_step="m")
        self.assertEqual(job.get(), [2, 4])
        self.assertEqual(len(done), 10)

    def test_a_child_that_is_stopped_or_deleted_raises(self):
        def catches(run):
            try:
                run.call("c", double.options(start_time="+1h"), 1)
            except ChildFailed as e:
                return e.status

        for change, status in ((self.client.stop_task, "STOPPED"),
                               (self.client.delete_task, "GONE")):
            job = self.queue(catches)
            self.t.run()
            change(*self.children(job))
            self.assertEqual(job.get(), status)

    def test_stopping_reaches_all_children_but_detached_ones(self):
        async def both(run):
            later = double.options(start_time="+1h", group="other")
            await asyncio.gather(run.call("a", later, 1),
                                 run.call("b", later.options(detached=True), 2))

        job = self.queue(both)
        self.t.run()
        self.client.stop_task(job.id)
        self.t.advance(7200)
        self.assertEqual(done, [2])
        self.client.requeue_task(job.id)
        job.get()
        self.assertEqual(done, [2, 1])

    def test_a_requeue_waits_for_a_child_that_is_being_stopped(self):
        def parent_and_child(run, *is_child):
            if not is_child:
                return run.call("c", flow, True)
            if len(done) == 0:
                note("stopped")
                self.client.stop_task(job.id)
                self.client.requeue_task(job.id)
                self.t.run()  # the workflow runs while this run goes on
            return len(done)

        job = self.queue(parent_and_child)
        self.assertEqual(job.get(), 1)
        self.assertEqual([run["status"] for run in self.runs(
            stint.Job(*self.children(job)))], ["STOPPED", "COMPLETED"])

    def test_a_call_cannot_become_a_map_nor_a_map_a_call(self):
        def flips(run, to_map):
            if to_map == bool(done):
                run.map("x", double, [1])
            else:
                run.call("x", double, 1)

        for to_map in False, True:
            done.clear()
            self.assertRegex(str(self.failure(self.queue(flips, to_map))),
                             "stored by run.(call|map), and is used by")

    @unittest.skipIf(sys.version_info < (3, 11), "asyncio is too old")
    def test_a_step_fails_if_what_it_awaits_is_cancelled(self):
        async def orphaned():
            other = asyncio.ensure_future(asyncio.sleep(1000))
            other.cancel()
            await other

        async def grouped(run):
            async with asyncio.TaskGroup() as group:
                group.create_task(run.step("a", orphaned))

        job = self.queue(grouped)
        self.assertRegex(self.failure(job).error, "^step a failed.* cancelled")
        self.assertEqual(self.steps(job), ["a FAILED"])

    def test_a_schedule_that_is_resumed_has_no_extra_run(self):
        job = self.queue(lambda run: [run.step("a", note, "a"),
                                      run.sleep("s", 7200)],
                         cronline="0 3 * * *")
        self.t.advance(4 * 3600)
        self.client.stop_task(job.id)
        self.client.resume_task(job.id)
        self.t.advance(3600)
        self.assertEqual(done, ["a"])
        self.t.advance(86400)
        self.assertEqual(done, ["a", "a"])

    def test_a_call_waits_for_the_owner_of_a_key_that_is_being_stopped(self):
        def parent_and_child(run, *is_child):
            if not is_child:
                return run.call("c", flow.options(unique="k"), True)
            if len(done) == 0:
                note("stopped")
                self.client.stop_task(job.id)
                self.client.requeue_task(job.id, from_step="c")
                self.t.run()  # the workflow runs while this run goes on
            return "anew"

        job = self.queue(parent_and_child)
        self.assertEqual(job.get(), "anew")

    def test_a_requeue_finds_children_whose_ids_are_not_stored(self):
        ask = stint._workflows.journal.Journal.ask

        async def stops(journal, manner, op, *args, **named):
            if op == "part" and note("part") and done == ["part"]:
                self.client.stop_task(job.id)
                journal.check()
            return await ask(journal, manner, op, *args, **named)

        with mock.patch.object(stint._workflows.journal.Journal, "ask", stops):
            job = self.queue(lambda run: run.map("m", double, [1, 2]))
            self.assertEqual(self.failure(job).status, "STOPPED")
            self.client.requeue_task(job.id)
            self.assertEqual(job.get(), [2, 4])

    def test_children_are_queued_once_if_a_run_ends_halfway(self):
        ask, failures = stint._workflows.journal.Journal.ask, [OSError("lost")]

        async def loses(journal, manner, op, *args, **named):
            if op == "part" and failures:
                raise failures.pop()
            return await ask(journal, manner, op, *args, **named)

        with mock.patch.object(stint._workflows.journal.Journal, "ask", loses):
            job = self.queue(lambda run: run.map(
                "m", double.options(result_ttl=0), [1, 2]), retry_failed=1,
                retry_delay=86400)
            self.assertEqual(job.get(), [2, 4])
        self.assertEqual((done, failures), ([1, 2], []))

    def test_a_redis_that_is_away_or_full_costs_no_attempt(self):
        queue = stint.Client.queue_tasks
        away = [stint.Unreachable("away"), stint.Error("full", "OOM")]

        def flaky(*args):
            if away:
                raise away.pop()
            return queue(*args)

        job = self.queue(lambda run: run.call("c", double, 1))
        with mock.patch.object(stint.Client, "queue_tasks", flaky):
            self.assertEqual(job.get(), 2)
        self.assertIn("will be tried again: away", self.output(job))

    def test_a_wait_does_not_hold_up_a_call_that_is_tried_again(self):
        async def both(run):
            await asyncio.gather(run.call("c", double, 1), run.wait_for("w"))

        queue = stint.Client.queue_tasks
        self.queue(both)
        with mock.patch.object(stint.Client, "queue_tasks", autospec=True) as m:
            def away(*_):
                m.side_effect = queue
                raise stint.Unreachable("away")

            m.side_effect = away
            self.t.run()
        self.assertEqual(done, [1])

    def test_a_map_that_is_refused_midway_waits_for_what_it_has_queued(self):
        queue, room = stint.Client.queue_tasks, [2]

        def full(client, tasks):
            fitting, room[0] = tasks[:room[0]], 0
            ids = queue(client, fitting)
            if fitting != tasks:
                raise stint.Refused({"limits": "too many wait"})
            return ids

        def catches(run):
            try:
                return run.map("m", double.options(start_time="+1h"), [1, 2, 3])
            except ChildFailed as e:
                note((e.results, list(e.failures), e.status))
                raise

        job = self.queue(catches)
        with mock.patch.object(stint.Client, "queue_tasks", full):
            self.assertIn("too many wait", self.failure(job).error)
        self.assertEqual(done[2:], [([2, 4, None], [2], "REFUSED")])
        self.assertEqual(len(self.children(job)), 2)
        self.client.requeue_task(job.id)
        self.assertEqual((job.get(), done[3:]), ([2, 4, 6], [3]))

    def test_a_map_goes_on_when_a_full_limit_has_room_again(self):
        self.client.set_limit("few", running=1, waiting=250)
        job = self.queue(lambda run: run.map(
            "m", double.options(limits=["few"]), range(260)))
        self.assertEqual((job.get(), sorted(done)),
                         (list(range(0, 520, 2)), list(range(260))))

    def test_results_too_large_for_one_step(self):
        def large(run):
            got = run.map("m", double, [c * 100000 for c in "abc"])
            run.sleep("s", 1)
            return [one[0] + str(len(one)) for one in got]

        self.assertEqual(self.queue(large).get(),
                         ["a200000", "b200000", "c200000"])

    def test_unique_children_share_a_task(self):
        once = double.options(unique=True, start_time="+1m")
        once.delay(1)
        self.assertEqual(self.queue(
            lambda run: run.map("m", once, [1, 2, 2])).get(), [2, 4, 4])
        self.assertEqual(sorted(done), [1, 2])
        for how, text in (("keep", "wait for itself"), ("refuse", "refused")):
            own = double.options(unique="k", on_duplicate=how)
            self.assertIn(text, self.failure(self.queue(
                lambda run, own=own: run.call("c", own, 1), unique="k")).error)

    def test_a_shared_child_outlives_a_stop_and_its_result_ttl(self):
        once = double.options(unique=True, start_time="+1m", result_ttl=1)
        first, second = [self.queue(lambda run: run.call("c", once, 1))
                         for _ in range(2)]
        self.t.run()
        self.client.stop_task(first.id)
        self.assertEqual(second.get(), 2)

        async def waits(run):
            return await run.map("m", flow.options(unique=True, result_ttl=1),
                                 [5, 86400])

        job = self.queue(waits)
        body.side_effect = lambda run, *s: (run.sleep("s", *s) if s
                                            else waits(run))
        flow.options(unique=True, result_ttl=1, priority=9).delay(5)
        self.assertEqual(job.get(), [None, None])

    def test_a_requeue_queues_a_deleted_child_anew(self):
        job = self.queue(lambda run: run.map(
            "m", double.options(start_time="+1h"), [1, 2, 3]))
        self.t.run()
        self.client.delete_task(self.children(job)[1])
        self.assertIn("GONE", self.failure(job).error)
        self.client.requeue_task(job.id)
        self.assertEqual((job.get(), sorted(done)), ([2, 4, 6], [1, 2, 3]))

    def test_children_share_a_limit_and_a_batch_with_their_workflow(self):
        self.client.set_limit("one", running=1)
        options = {"limits": ["one"], "batch": "b"}
        job = self.queue(lambda run: run.map("m", double.options(**options),
                                             [1, 2]), **options)
        self.assertEqual(job.get(), [2, 4])
        self.assertEqual(self.client.batch("b")["completed"], 3)

    def test_get_inside_a_task_warns_once(self):
        stint._client.job._warn_of_waiting.cache_clear()
        with self.assertLogs("stint") as logs:
            self.queue(lambda run: [double.delay(i).get() for i in (1, 2)]
                       ).get()
        self.assertEqual(len(logs.output), 1)
        self.assertIn("current_run().call()", logs.output[0])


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

    def test_a_wait_says_why_it_cannot(self):
        with self.assertRaisesRegex(RuntimeError, "cooling-off cannot sleep"):
            fulfil(Order(1, Decimal(1), []))


if __name__ == "__main__":
    unittest.main()
