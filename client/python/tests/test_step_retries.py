# SPDX-License-Identifier: MIT
"""Each step has its own retries, whatever the steps beside it do.
client/node/test/step_retries.test.mjs has the same cases."""
import asyncio
import contextlib
import os
import re
import unittest
from unittest import mock
from collections import defaultdict
from functools import partial

import stint
from stint import Again, Retry, StepFailed, current_run, task
from stint._functions.registry import registry
from workflow_case import Case, broken, done, double, note


@task(retry_failed=2, retry_delay=3600)
def slow(work):
    return work()


@task(retry_failed=5, retry_delay=5)
def quick(work):
    return work()


class Retries(Case):
    def setUp(self):
        super().setUp()
        self.times, self.tries = defaultdict(list), defaultdict(list)

    def work(self, name, n_failures=0, error=OSError):
        """Returns the function of a step that fails so often."""

        def call():
            run = current_run()
            self.times[name].append(round(self.passed()))
            self.tries[name].append((run.attempt, run.is_last_attempt))
            if len(self.times[name]) <= n_failures:
                raise error
            return name

        return call

    def test_each_step_keeps_its_delay(self):
        async def sync(run):
            return await asyncio.gather(
                run.step("mail", quick, self.work("mail", 3)),
                run.step("crm", slow, self.work("crm", 2)),
                run.step("api", self.work("api", 2, Retry(after=100))),
                run.step("plain", self.work("plain", 2)))

        self.assertEqual(self.queue(sync, retry_failed=2).get(),
                         ["mail", "crm", "api", "plain"])
        self.assertEqual(self.times, {
            "mail": [0, 5, 10, 15], "crm": [0, 3600, 7200],
            "api": [0, 100, 200], "plain": [0, 10, 20]})

    def test_a_success_beside_it_does_not_restart_the_backoff(self):
        async def sync(run):
            await asyncio.gather(*[run.step(f"s{n}", self.work(n, n))
                                   for n in (1, 2, 4)])

        self.queue(sync, retry_failed=4, retry_backoff=3).get()
        self.assertGreaterEqual(self.times[4][-1], 0.75 * (10 + 30 + 90 + 270))

    def test_why_gives_the_error_of_a_retry_and_of_a_caught_failure(self):
        def saga(run):
            run.step("car", self.work("car"))
            try:
                run.step("hotel", slow, self.work("hotel", 9, OSError("full")))
            except StepFailed:
                run.step("undo", self.work("undo"))

        job = self.queue(saga)
        for seconds, count in (60, "1 time"), (7200, "3 times"):
            self.t.advance(seconds)
            self.assertRegex(self.client.why(job.id)["reason"],
                             f"{count}. The error of step hotel: OSError: full")
        self.assertEqual(self.times["undo"], [7200])

    def test_why_counts_caught_failures_and_gives_an_error_once(self):
        def mail(run):
            for name in "ab":
                with contextlib.suppress(StepFailed):
                    run.step(name, self.work(name, 1, OSError("full")))
            run.sleep("night", 3600)
            run.step("c", self.work("c", 1, OSError("down")))

        job = self.queue(mail)
        self.t.advance(60)
        self.assertRegex(self.client.why(job.id)["reason"],
                         "it sleeps.* 2 steps have failed.* b: OSError: full")
        self.failure(job)
        self.assertEqual(self.client.why(job.id)["reason"].count("down"), 1)

    def test_a_failure_shows_if_its_handler_raises_again(self):
        def poll(run):
            try:
                run.step("ask", self.work("ask", 1))
            except StepFailed as e:
                if run.state is None:
                    raise Again(state=1) from e

        job = self.queue(poll)
        job.get()
        self.assertRegex(self.output(job), "ask has failed:(?s:.*)in call")

    def test_each_step_knows_its_attempt(self):
        async def send(run):
            await asyncio.gather(run.step("a", self.work("a", 1)),
                                 run.step("b", self.work("b", 99)))

        job = self.queue(send, retry_failed=2)
        self.failure(job)
        self.assertIn("Step b has failed 3 times",
                      self.client.why(job.id)["reason"])
        self.client.requeue_task(job.id)
        self.failure(job)
        self.assertEqual(self.tries, {
            "a": [(1, False), (2, False)],
            "b": 2 * [(1, False), (2, False), (3, True)]})

    def test_the_other_branches_go_on(self):
        async def after(run, name, wait):
            await wait
            await run.step(name + "1", self.work(name))
            await run.step(name + "2", self.work(name))

        async def order(run):
            await asyncio.gather(
                run.step("crm", slow, self.work("crm", 1)),
                after(run, "step", run.step("first", note, "first")),
                after(run, "sleep", run.sleep("nap", 30)),
                after(run, "signal", run.wait_for("go")),
                after(run, "child", run.call(
                    "call", double.options(start_time="+20s"), 1)))

        job = self.queue(order)
        self.t.advance(60)
        self.assertIn("crm has failed 1 time, and is tried again in 59 min",
                      self.client.why(job.id)["reason"])
        self.assertEqual([(one["id"], one["error"]) for one in
                          self.client.search(kind="retrying")],
                         [(job.id, "OSError")])
        self.assertEqual(self.client.signal_task(job.id, name="go"), "WOKEN")
        job.get()
        self.assertEqual(self.times, {
            "crm": [0, 3600], "step": [0, 0], "child": [20, 20],
            "sleep": [30, 30], "signal": [60, 60]})
        self.assertEqual(self.runs(job)[0]["status"], "FAILED")
        self.assertNotIn("stint:", self.output(job))

    def test_a_failure_waits_for_the_retries_beside_it(self):
        async def trip(run):
            try:
                await asyncio.gather(
                    run.step("hotel", self.work("hotel", 99)),
                    run.step("car", slow, self.work("car", 1)),
                    run.sleep("nap", 30))
            except StepFailed:
                await run.step("undo", self.work("undo"))

        job = self.queue(trip)
        self.t.advance(10)
        self.assertRegex(self.client.why(job.id)["reason"],
                         "another 20.* car has .* hotel has failed for the")
        job.get()
        self.assertRegex(self.output(job),
                         job.id + ", step hotel has failed:(?s:.*)in call")
        self.assertEqual(self.times, {"hotel": [0], "car": [0, 3600],
                                      "undo": [3600]})

    def test_each_step_that_waits_for_its_retry_shows_its_error_once(self):
        async def both(run):
            await asyncio.gather(*[run.step(name, slow, self.work(name, 1))
                                   for name in "ab"])

        job = self.queue(both)
        job.get()
        self.assertRegex(self.output(job), "step b has failed:(?s:.*)in call")
        self.assertEqual(self.output(job).count("Traceback"), 2)

    def test_a_workflow_that_fails_shows_the_failures_beside_the_first(self):
        async def both(run):
            await asyncio.gather(*[run.step(name, self.work(name, 1))
                                   for name in "ab"])

        job = self.queue(both)
        self.assertRegex(self.failure(job).error, "step a failed")
        self.assertIn("Step a has failed", self.client.why(job.id)["reason"])
        self.assertRegex(self.output(job), "step b has failed:(?s:.*)in call")
        self.assertEqual(self.output(job).count("in call"), 2)

    def test_a_loop_of_steps_gives_way_to_a_retry_that_is_due(self):
        async def watch(run):
            work = asyncio.create_task(run.step("work", self.work("work", 1)))
            while not work.done():
                await run.step("ping", note, "ping")
                await asyncio.sleep(0.01)

        self.queue(watch, retry_failed=1, retry_delay=0.05).get()
        self.assertEqual(len(self.times["work"]), 2)
        self.assertLess(len(done), 100)

    def test_a_retry_that_waits_for_a_long_step_holds_up_no_branch(self):
        async def chain(run, over):
            for i in range(3):
                await run.step(f"link{i}", asyncio.sleep, 0.01)
            over.set()

        async def export(run):
            over = asyncio.Event()
            await asyncio.gather(
                run.step("long", lambda: asyncio.wait_for(over.wait(), 20)),
                run.step("work", self.work("work", 1)), chain(run, over))

        job = self.queue(export, retry_failed=1, retry_delay=0)
        job.get()
        self.assertIn("long 1", self.steps(job, "name", "attempts"))

    def test_without_step_options_a_step_has_those_of_its_workflow(self):
        def n_charges(**options):
            charge = mock.Mock(side_effect=OSError)
            self.failure(self.queue(
                lambda run: run.step("charge", slow, charge), **options))
            return charge.call_count

        self.addCleanup(setattr, registry, "step_options", True)
        self.assertEqual(n_charges(), 3)
        with mock.patch.dict(os.environ, STINT_STEP_OPTIONS="no"):
            self.assertEqual(n_charges(), 0)
        stint.configure(step_options=False)
        self.assertEqual([n_charges(), n_charges(retry_failed=1)], [1, 2])
        self.assertRaises(TypeError, stint.configure, step_options="no")

    def test_a_partial_keeps_the_options(self):
        self.queue(lambda run: run.step(
            "a", partial(quick, self.work("a", 1)))).get()
        self.assertEqual(self.times["a"], [0, 5])

    def test_to_thread_keeps_the_options_of_a_task(self):
        async def order(run):
            return await run.step("a", asyncio.to_thread, quick,
                                  self.work("a", 2))

        self.assertEqual(self.queue(order).get(), "a")
        self.assertEqual(self.times["a"], [0, 5, 10])

    def test_a_requeue_of_a_limited_map_repeats_only_the_failed_items(self):
        self.client.set_limit("mail", running=2)
        broken.update({0, 1})
        job = self.queue(lambda run: run.map(
            "mails", double.options(limits=["mail"]), range(4)))
        self.failure(job)
        broken.clear()
        self.client.requeue_task(job.id)
        self.assertEqual(job.get(), [0, 2, 4, 6])
        self.assertEqual(sorted(done), [0, 0, 1, 1, 2, 3])

    def test_a_deployment_retries_a_kept_failure_and_repeats_no_other(self):
        is_mended = False

        async def mails(run):
            slots = asyncio.Semaphore(2)

            async def send(i):
                work = self.work(i, n_failures=int(i < 2))
                async with slots:
                    try:
                        return await run.step(f"mail-{i}", work)
                    except StepFailed:
                        if not is_mended:
                            raise
                        return await run.step(f"mail-{i}-again", work)

            return await asyncio.gather(*map(send, range(4)))

        job = self.queue(mails)
        self.failure(job)
        is_mended = True
        with self.assertLogs("stint", "WARNING"):
            self.client.requeue_task(job.id)
        self.assertEqual(job.get(), [0, 1, 2, 3])
        self.assertEqual([len(self.times[i]) for i in range(4)], [2, 2, 1, 1])

    def test_a_handler_and_a_hook_see_that_a_failure_is_the_last(self):
        def look(run):
            seen.append((run.attempt, run.is_last_attempt))

        @contextlib.contextmanager
        def hook(run):
            try:
                yield
            finally:
                look(run)

        def saga(run):
            try:
                run.step("pay", int, "x")
            except StepFailed:
                run.step("undo", int)
                look(run)
                raise

        seen = []
        with mock.patch("stint._runs.hooks.arounds", [hook]):
            self.failure(self.queue(saga, retry_failed=1))
            self.assertEqual(seen, [(1, False), (2, True), (2, True)])
            self.queue(lambda run: run.step("s", slow, self.work("s", 1))).get()
            self.assertEqual(seen[3], (1, False))
            seen.clear()
            self.failure(self.queue(lambda run: run.sleep("s", "wrong"),
                                    retry_failed=2))
            self.failure(self.queue(lambda run: run.step("s", self.t.skip, 99)))
            self.assertEqual([last for _, last in seen], [True, False, True])

    def test_an_error_in_the_place_of_a_failure_gets_no_advice(self):
        def wraps(run, text):
            with contextlib.suppress(StepFailed):
                run.step("pay", int, text)
            raise RuntimeError("no order")

        for text in "x", "503":
            job = self.queue(wraps, text, retry_failed=1)
            self.failure(job)
            self.assertEqual("check a value" in self.output(job), text == "503")

    def test_a_failure_names_the_option_that_a_deployment_has_raised(self):
        @task(name="deployed", timeout=20, retry_failed=1)
        def deployed():
            current_run().step("s", self.t.skip, 30)

        for old in {"timeout": 10}, {"retry_failed": 0}, {}:
            job = deployed.options(**old).delay()
            self.failure(job)
            self.assertEqual(re.findall(r"keeps the (\S+)", self.output(job)),
                             ["%s=%d" % one for one in old.items()])

    def race(self, cancels, then=None):
        async def checkout(run):
            pay = asyncio.create_task(
                run.step("pay", slow, self.work("pay", 1)))
            await asyncio.wait([pay, asyncio.create_task(run.sleep("nap", 30))],
                               return_when=asyncio.FIRST_COMPLETED)
            if cancels:
                pay.cancel()
            if then:
                await then(run, pay)

        job = self.queue(checkout)
        job.get()
        return self.output(job)

    def test_a_step_that_loses_a_race_is_still_retried(self):
        with self.assertWarnsRegex(Warning, "step pay waits for its retry"):
            self.assertIn("step pay waits for its retry", self.race(False))
        self.assertEqual(self.times["pay"], [0, 3600])

    def test_the_retry_of_a_loser_warns_while_the_function_goes_on(self):
        with self.assertWarnsRegex(Warning, "step pay has lost a race"):
            self.race(False, lambda run, _: run.sleep("later", 86400))

    def test_a_loser_that_is_awaited_gets_no_warning(self):
        self.assertNotIn("stint:", self.race(False, lambda _, pay: pay))
        self.assertEqual(self.times["pay"], [0, 3600])

    def test_a_cancelled_step_is_not_retried(self):
        self.assertNotIn("stint:", self.race(True))
        self.assertEqual((self.times["pay"], round(self.passed())), ([0], 30))

    def test_a_failure_does_not_put_off_a_due_retry(self):
        async def paced(run):
            await asyncio.sleep(0.05)
            await run.step("mail", quick, self.work("mail", 1))

        async def refused(run):
            await run.step("look", asyncio.sleep, 0.2)
            await run.step("card", self.work("card", 1))

        async def three(run):
            await asyncio.gather(run.step("crm", slow, self.work("crm", 1)),
                                 paced(run), refused(run))

        self.failure(self.queue(three))
        self.assertEqual(self.times,
                         {"crm": [0, 3600], "mail": [0, 5], "card": [0]})

    def test_a_workflow_starts_over_only_after_the_retry(self):
        async def again(run):
            await run.sleep("nap", 30)
            run.start_over(True)

        async def monthly(run, is_second=False):
            if not is_second:
                await asyncio.gather(
                    run.step("crm", slow, self.work("crm", 1)), again(run))

        self.queue(monthly).get()
        self.assertEqual(self.times["crm"], [0, 3600])


if __name__ == "__main__":
    unittest.main()
