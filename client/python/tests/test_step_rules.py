# SPDX-License-Identifier: MIT
"""The rules of docs/guides/workflows.md, within stint.testing().
client/node/test/step_rules.test.mjs has the same cases, and
test_workflow_timeouts.py those that need a real worker."""
import asyncio
import time
import unittest
from unittest import mock

import stint
from stint import StepFailed, current_run, task
from workflow_case import Case, body, done, double, fail, flow, note


@task(timeout=600, retry_failed=2, retry_delay=5, priority=3)
def patient(work):
    note(current_run().is_last_attempt)
    return work()


@task(timeout=600)
async def unhurried(work):
    return await work()


@task(retry_on=KeyError)
def picky(kind):
    raise kind(note("picky"))


@task
def pager(n=0, dry_run=False):
    return n or current_run().start_over(n + 1)


class Timeouts(Case):
    def test_each_step_and_each_stretch_has_the_whole_timeout(self):
        def nine(run):
            for _ in range(9):
                run.step("slow", self.t.skip, 50)
                self.t.skip(50)
            return run.time_left()

        self.assertEqual(self.queue(nine).get(), 10)
        late = self.queue(lambda run: [run.step("a", int), self.t.skip(60)])
        self.assertEqual(self.failure(late).status, "TIMEOUT")
        self.assertEqual(self.steps(late), ["a COMPLETED"])

    def test_the_last_timeout_of_a_step_raises_step_failed(self):
        def saga(run):
            try:
                run.step("hotel", lambda: self.t.skip(note(60)))
            except StepFailed as e:
                return run.step("undo", list, [e.status, e.error, e.cause])

        job = self.queue(saga, retry_failed=1)
        self.assertEqual(job.get(), ["TIMEOUT", "timeout after 60 s", None])
        self.assertEqual(done, [60, 60])
        self.assertEqual([run["status"] for run in self.runs(job)],
                         ["TIMEOUT", "TIMEOUT", "COMPLETED"])

    def test_a_timeout_that_is_not_caught_ends_the_task_as_timeout(self):
        job = self.queue(lambda run: run.step("hotel", self.t.skip, note(60)),
                         retry_failed=1)
        failure = self.failure(job)
        self.assertEqual((failure.status, failure.error),
                         ("TIMEOUT", "step hotel failed: timeout after 60 s"))
        self.assertEqual(self.steps(job, "status", "attempts"), ["FAILED 2"])

    def test_a_run_that_leaves_beside_a_sleep_goes_on_at_once(self):
        async def leaves(run):
            nap = asyncio.ensure_future(run.sleep("nap", 60))
            await run.step("a", asyncio.sleep, 0.01)
            await run.step("b", lambda: setattr(run, "_must_leave", True))
            return [await run.step("c", self.passed), await nap]

        self.assertEqual(self.queue(leaves).get(), [0, None])

    def test_what_a_step_returns_after_a_cancel_is_not_stored(self):
        def tool():
            try:
                self.t.skip(note(1 if done else 61))
            except stint.Cancelled:
                return "cut short"
            return "whole"

        job = self.queue(lambda run: run.step("a", tool), retry_failed=1)
        self.assertEqual(job.get(), "whole")
        self.assertIn("step a has returned only after its cancel",
                      self.output(job))

    def test_a_step_that_really_sleeps_past_its_timeout_names_skip(self):
        job = self.queue(lambda run: run.step("a", time.sleep, 0.05),
                         timeout=0.01)
        job.get()
        self.assertIn("let the step call t.skip", self.output(job))

    def test_a_retry_without_a_try_left_names_retry_failed(self):
        def retry(*_):
            raise stint.Retry("busy", after=1)

        text = "retry_failed leaves no try for this Retry: busy"
        for fn, error in (
                (retry, text),
                (lambda run: run.step("a", retry), "step a failed: " + text),
                (lambda run: run.step("a", patient, retry),
                 "step a failed: " + text)):
            job = self.queue(fn, retry_failed=1)
            self.assertEqual(self.failure(job).error, error)
            self.assertEqual(self.runs(job)[0]["error"], "busy")

    def test_a_cancelled_step_does_not_keep_its_timeout(self):
        async def race(run):
            loser = asyncio.ensure_future(run.step("a", asyncio.Event().wait))
            await asyncio.sleep(0.01)
            loser.cancel()
            await asyncio.wait([loser])
            for _ in range(2):
                await run.step("b", self.t.skip, 50)

        self.assertIsNone(self.queue(race).get())

    def test_a_late_step_lets_the_step_beside_it_finish(self):
        async def charge():
            await asyncio.sleep(0.01)
            self.t.skip(note(100))

        async def both(run):
            await asyncio.gather(run.step("quote", asyncio.Event().wait),
                                 run.step("charge", unhurried, charge))

        job = self.queue(both)
        self.assertEqual(self.failure(job).error,
                         "step quote failed: timeout after 60 s")
        self.assertEqual(done, [100])
        self.assertEqual(sorted(self.steps(job)),
                         ["charge COMPLETED", "quote FAILED"])

    def test_steps_that_queue_within_them_do_not_time_out(self):
        async def fan_out(run):
            slot = asyncio.Lock()

            async def fetch(i):
                async with slot:
                    await asyncio.sleep(0.01)
                    self.t.skip(40)
                return i

            return await asyncio.gather(
                *(run.step("fetch-%d" % i, fetch, i) for i in range(4)))

        self.assertEqual(self.queue(fan_out).get(), [0, 1, 2, 3])

    def test_an_option_among_the_arguments_of_a_step_names_the_remedy(self):
        job = self.queue(lambda run: run.step("a", lambda: 1, timeout=5))
        self.failure(job)
        self.assertIn("put that function under @task(", self.output(job))

    def test_a_task_as_a_step_has_its_own_timeout_and_retries(self):
        self.queue(lambda run: run.step("a", patient,
                                        lambda: self.t.skip(599))).get()
        done.clear()
        job = self.queue(lambda run: run.step("a", patient, fail))
        self.failure(job)
        self.assertEqual(done, [False, "boom", False, "boom", True, "boom"])
        self.assertEqual(self.passed(), 599 + 10)
        self.assertIn("without its options priority", self.output(job))
        job = self.queue(lambda run: run.step(
            "a", patient.options(timeout=1, retry_failed=0),
            lambda: self.t.skip(2)))
        self.assertIn("timeout after 1 s", self.failure(job).error)
        for kind, n_tries in (KeyError, 2), (OSError, 1):
            done.clear()
            self.failure(self.queue(lambda run, kind=kind: run.step(
                "a", picky, kind), retry_failed=1))
            self.assertEqual(len(done), n_tries)


class Replays(Case):
    def test_progress_and_state_stay_and_never_go_back(self):
        def shown():
            status = job.status()
            return note([status.get("progress", {}).get("percent"),
                         status.get("state")])

        def counts(run):
            for i in 1, 2, 3:
                run.progress(i)
                run.save(i)
                shown()
                run.sleep("s", 10)

        job = self.queue(counts)
        self.t.advance(15)
        self.assertEqual((job.status()["status"], shown()), ("QUEUED", [2, 2]))
        job.get()
        self.assertEqual(done, sorted(done))
        self.assertEqual(done[-1], [3, 3])
        self.assertEqual(shown(), [None, 3])
        self.client.requeue_task(job.id, from_step="s#3")
        self.assertIsNone(job.status().get("state"))

    def test_a_save_before_a_new_step_counts_although_others_are_skipped(self):
        def machine(run):
            if run.state is None:
                run.step("first", int)
                raise stint.Again(state=1)
            run.save(2)
            return run.step("second", lambda: job.status()["state"])

        job = self.queue(machine)
        self.assertEqual(job.get(), 2)
        self.assertNotIn("Again", self.output(job))

    def test_again_without_a_new_step_warns(self):
        def spins(run):
            run.step("poll", bool)
            raise stint.Again(after=10)

        job = self.queue(spins)
        self.t.advance(5)
        self.assertEqual(self.output(job), "")
        self.t.advance(10)
        self.assertIn("run.start_over", self.output(job))


class StepsAtOnce(Case):
    def test_a_failure_waits_for_the_steps_beside_it(self):
        async def book(what):
            await asyncio.sleep(0.02)
            if done.count("busy") < n_busy:
                fail("busy")
            note(what)

        async def saga(run):
            try:
                await asyncio.gather(run.step("flight", picky, OSError),
                                     run.step("car", book, "car"))
            except StepFailed:
                note("caught")
                await run.step("undo", note, "undo")
            await run.sleep("s", 1)

        for n_busy in 0, 1:
            done.clear()
            self.queue(saga, retry_failed=1).get()
            self.assertEqual(done, ["picky", *["busy"] * n_busy, "car",
                                    "caught", "undo", "caught"])

    def test_no_step_begins_before_the_function_has_got_a_failure(self):
        async def reserve():
            await asyncio.sleep(0.02)
            if done.count("busy") < n_busy:
                fail("busy")
            note("reserve")

        async def books(run):
            await run.step("reserve", reserve)
            await run.step("charge", note, "charge")

        async def beside(run):
            await run.step("look", asyncio.sleep, 0.01)
            await run.call("ship", double, "ship")

        async def checks(run):
            try:
                async with asyncio.TaskGroup() as group:
                    group.create_task(run.step("fraud", picky, OSError))
                    group.create_task(books(run))
                    group.create_task(beside(run))
            except Exception:
                await run.step("undo", note, "undo")
            await run.sleep("s", 1)

        for n_busy in 0, 1:
            done.clear()
            self.queue(checks, retry_failed=1).get()
            self.assertEqual(done, ["picky", *["busy"] * n_busy, "reserve",
                                    "undo"])

    def test_a_loop_of_steps_sees_the_failure_beside_it(self):
        async def monitors(run):
            work = asyncio.ensure_future(run.step("work", fail))
            n = 0
            while not work.done():
                n += 1
                await run.step("status", asyncio.sleep, 0.01)
            note((n, work.exception().step))
            await run.sleep("s", 1)

        self.queue(monitors).get()
        self.assertEqual(done, ["boom", (2, "work"), (2, "work")])

    def test_a_handled_failure_does_not_keep_a_later_one(self):
        async def optional(run):
            try:
                await run.step("avatar", fail)
            except StepFailed:
                await run.step("default", int)

        async def bill():
            await asyncio.sleep(0.02)
            return "billed" if "outage" in done else fail("outage")

        async def main(run):
            await run.step("account", asyncio.sleep, 0.02)
            return await run.step("bill", bill)

        async def both(run):
            return await asyncio.gather(optional(run), main(run))

        job = self.queue(both)
        self.failure(job)
        with self.assertLogs("stint", "WARNING"):
            self.client.requeue_task(job.id)
        self.assertEqual(job.get(), [None, "billed"])

    def test_failures_keep_their_order_in_a_replay(self):
        async def late():
            await asyncio.sleep(0.02)
            self.t.skip(1)
            fail()

        async def both(run):
            try:
                await asyncio.gather(run.step("late", late),
                                     run.step("early", fail))
            except StepFailed as e:
                note(e.step)
            await run.sleep("s", 1)

        self.queue(both).get()
        self.assertEqual(done[2:], ["early", "early"])


class Signals(Case):
    def test_wait_any_takes_the_oldest_or_times_out(self):
        job = self.queue(lambda run: [run.wait_any("error", "done", timeout=60)
                                      for _ in range(4)])
        self.client.signal_task(job.id, 1, name="error")
        self.client.signal_task(job.id, False, name="done")
        self.t.advance(5)
        self.assertEqual(self.client.signal_task(job.id, name="error"), "WOKEN")
        self.assertEqual(job.get(), [["error", 1], ["done", False],
                                     ["error", True], None])
        self.assertEqual(self.passed(), 65)
        listed = self.queue(lambda run: run.wait_any(["done", "error"]))
        self.client.signal_task(listed.id, 3, name="done")
        self.assertEqual(listed.get(), ["done", 3])
        self.assertIn("100 bytes together", self.failure(self.queue(
            lambda run: run.wait_any("a" * 50, "b" * 50))).error)
        self.assertIn("without |", self.failure(self.queue(
            lambda run: run.wait_any("a|b"))).error)
        self.assertIn("timeout='1h'", self.failure(self.queue(
            lambda run: run.wait_any("a", "1h"))).error)
        self.assertIn("without #", self.failure(self.queue(
            lambda run: run.wait_any("a", "b#2"))).error)

    def test_signals_that_were_never_read_are_reported(self):
        def cart(run):
            run.step("pay", self.client.signal_task, run.id, name="item")

        job = self.queue(cart)
        job.get()
        self.assertEqual(job.status()["unread_signals"], ["item"])
        self.assertIn("has not read", job.status()["output"])
        self.assertIn("has not read the signal item",
                      str(self.client.why(job.id)))


class StartingOver(Case):
    def test_it_warns_of_an_argument_that_goes_back_to_its_default(self):
        for dry_run in True, False:
            job = pager.delay(dry_run=dry_run)
            job.get()
            self.assertEqual("leaves out the argument dry_run"
                             in self.output(job), dry_run)

    def test_it_has_new_arguments_and_keys_and_keeps_its_signals(self):
        def counter(run, total):
            run.step("key", lambda: note(run.step_key))
            self.assertIn(run.state, (None, total))
            run.save(total)
            try:
                amount = run.wait_for("add")
            finally:
                if total == 0 and len(self.steps(job)) == 2 and not self.sent:
                    run.start_over(-1)  # at a pause, so it does not count
            return run.start_over(total + amount) if amount else total

        self.sent, job = False, self.queue(counter, 0, timeout=5, tags=["t"])
        self.t.run()
        self.sent = True
        for amount in 3, 4, 0:
            self.client.signal_task(job.id, amount, name="add")
        self.assertEqual(job.get(), 7)
        self.assertEqual(len(set(done)), 3)
        self.assertEqual([job.status()[key] for key in
                          ("args", "timeout", "tags")], [[7], 5, ["t"]])
        self.assertEqual(len(self.steps(job)), 2)

    def test_steps_under_way_end_first(self):
        async def slow():
            await asyncio.sleep(0.01)
            note("slow")

        async def branches(run, is_first):
            if is_first:
                asyncio.ensure_future(run.step("slow", slow))
                await asyncio.sleep(0)
                run.start_over(False)
            return done

        self.assertEqual(self.queue(branches, True).get(), ["slow"])

    def test_what_cannot_start_over(self):
        polls = task(name="polls")(lambda: current_run().start_over())
        for text, fn in [
                ("inside step", lambda run: run.step("a", run.start_over)),
                ("set", lambda run: run.start_over({1})),
                ("calls it as a plain function", lambda run: polls()),
                ("too big for a task: 1048599 bytes",
                 lambda run: run.start_over("x" * 2**20))]:
            self.assertIn(text, self.failure(self.queue(fn)).error)
        self.assertIn("a schedule", self.failure(self.queue(
            lambda run: run.start_over(), repeats=2)).error)
        self.assertRaisesRegex(RuntimeError, "plain call", flow)


class SmallerThings(Case):
    def test_a_job_is_stored_as_its_id(self):
        one, many = self.queue(lambda run: [
            run.step("one", double.delay, 1),
            run.step("many", lambda: {"jobs": [double.delay(2)]})]).get()
        self.assertEqual([stint.Job(id).get() for id in (one, *many["jobs"])],
                         [2, 4])

    def test_the_next_step_begins_with_its_first_attempt(self):
        def second(run):
            run.step("a", lambda: run.attempt > 1 or fail())
            return run.step("b", lambda: run.attempt)

        self.assertEqual(self.queue(second, retry_failed=1).get(), 1)

    def test_a_mock_of_a_task_can_be_a_step(self):
        fake = mock.create_autospec(double, return_value=5)
        job = self.queue(lambda run: run.step("a", fake, 1))
        self.assertEqual(job.get(), 5)

    def test_giving_up_names_the_clock(self):
        job = self.queue(lambda run: run.wait_for("never"))
        self.assertRaisesRegex(stint.WaitTimeout,
                               r"at 2000-01-01.*testing\(now=", job.get)

    def test_a_rate_counts_no_wake_up(self):
        def pauses(run):
            note(self.passed())
            run.sleep("s", 1)
            run.call("c", double, "x")
            run.sleep("s", 1)
            return self.passed()

        self.client.set_limit("api", rate=1, per=100)
        body.side_effect = pauses
        jobs = [flow.options(limits=["api"]).delay() for _ in range(3)]
        self.assertEqual([job.get() for job in jobs], [2, 102, 202])

    def test_a_wake_up_stands_behind_no_retry(self):
        def work(run, fails):
            if fails:
                run.step("a", fail)
            run.sleep("s", 30)
            return self.passed()

        self.client.set_limit("api", rate=2, per=100)
        self.queue(work, True, limits=["api"], retry_failed=1)
        self.assertEqual(self.queue(work, False, limits=["api"]).get(), 30)


if __name__ == "__main__":
    unittest.main()
