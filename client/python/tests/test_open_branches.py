# SPDX-License-Identifier: MIT
"""What start_over does beside other branches.
client/node/test/open_branches.test.mjs has the same cases."""
import asyncio
import contextlib
import contextvars
import inspect
import unittest
from asyncio import ensure_future

from stint import Cancelled, StepFailed, current_run
from workflow_case import Case, done, double, fail, note


def race(*branches):
    return asyncio.wait(map(ensure_future, branches),
                        return_when=asyncio.FIRST_COMPLETED)


async def pack(run):
    await run.sleep("packing", 90)
    await run.step("ship", note, "ship")


async def listen(run):
    while await run.wait_for("order"):
        await pack(run)


async def approve(run, name="order"):
    return await run.wait_for(name, timeout=70)


async def beside(run, branch, cancels=False):
    task = ensure_future(branch)
    await run.sleep("day", 60)
    if cancels:
        task.cancel()


class Pausing(Case):
    def test_a_branch_that_outlasts_a_pause_keeps_its_run(self):
        branches = []

        async def naps(run):
            branches.append((run, contextvars.copy_context()))
            await run.sleep("nap", 60)
            return [its.run(current_run) is own for own, its in branches]

        self.assertEqual(self.queue(naps).get(), [True, True])


class StartingOver(Case):
    def jobs(self, *firsts):
        """Starts over behind each function, with an order and without."""
        for first in firsts:
            async def rounds(run, is_last=False, first=first):
                if not is_last:
                    await first(run)
                    run.start_over(True)
                return "again"

            for has_order in False, True:
                job = self.queue(rounds, retry_failed=1)
                if has_order:
                    self.client.signal_task(job.id, name="order")
                yield job

    def test_it_refuses_a_listener_whether_that_is_busy_or_not(self):
        async def fails(run):
            with contextlib.suppress(StepFailed):
                await asyncio.gather(listen(run), run.step("charge", fail))

        for job in self.jobs(
                fails,
                lambda run: beside(run, listen(run)),
                lambda run: beside(run, listen(run), cancels=True)):
            self.assertIn("step order waits in a branch of its own",
                          self.failure(job).error)
            self.assertEqual(job.status()["times_failed"], 1)

    def test_a_race_gives_up_a_listener_until_that_reads_a_signal(self):
        async def nested(run):
            await asyncio.gather(approve(run))
            await pack(run)

        for fn in listen, nested:
            jobs = self.jobs(
                lambda run, fn=fn: race(fn(run), run.sleep("day", 60)))
            self.assertEqual(next(jobs).get(), "again")
            self.assertIn("step order waits in a branch of its own",
                          self.failure(next(jobs)).error)

    def test_a_loser_must_not_read_a_signal_later_either(self):
        async def first(run):
            await race(approve(run), run.sleep("day", 60))
            await run.sleep("night", 60)

        job = next(self.jobs(first))
        self.t.advance(65)
        self.client.signal_task(job.id, name="order")
        self.assertIn("could lose a signal", self.failure(job).error)

    def test_it_keeps_a_signal_unless_the_function_has_looked_at_it(self):
        async def agent(run, is_last=False):
            if is_last:
                return [await run.wait_for("order", timeout=0) for _ in "123"]
            waits = [ensure_future(run.wait_for("order")),
                     ensure_future(run.wait_any("order", "void"))]
            await race(*waits, run.call("a", double, 1))
            await run.sleep("day", 60)
            for one in map(look, waits):
                if inspect.isawaitable(one):
                    await one
            return run.start_over(True)

        unseen = id, lambda one: one.cancel(), lambda _: asyncio.all_tasks()
        doubts = (lambda one: one.done() or one.cancel(),
                  lambda one: one.cancel() or one,
                  lambda one: one.cancel() or asyncio.gather(one))
        for look in (*unseen, *doubts, race, asyncio.gather, lambda one: one,
                     lambda one: one.done() and one.result(),
                     lambda one: one.cancel() or one.result()):
            job = self.queue(agent)
            for data in "ä", {"n": 2}, 3:
                self.t.advance(1)
                self.client.signal_task(job.id, data, name="order")
            if look in doubts:
                self.assertIn("cannot tell", self.failure(job).error)
                look = id
                self.client.requeue_task(job.id)
            self.assertEqual(job.get(), ["ä", {"n": 2}, 3] if look in unseen
                             else [3, None, None])

    def test_it_waits_for_the_rest_of_a_failed_gather(self):
        async def fails(run):
            with contextlib.suppress(StepFailed):
                await asyncio.gather(run.call("a", double, 7), pack(run),
                                     run.step("charge", fail))

        job = next(self.jobs(fails))
        self.assertEqual((job.get(), done),
                         ("again", ["boom", 7, "boom", "ship"]))
        self.assertNotIn("stint:", self.output(job))

    def test_it_refuses_a_branch_that_nothing_has_given_up(self):
        async def spawn(branch):
            return ensure_future(branch)

        async def paced(run):
            await run.sleep("pace", 1)

        async def cancels_another(run):
            await spawn(run.call("a", "nobody"))
            await beside(run, pack(run), cancels=True)

        for job in self.jobs(lambda run: beside(run, pack(run)),
                             lambda run: beside(run, run.call("a", "nobody")),
                             lambda run: spawn(pack(run)),
                             lambda run: spawn(run.call("a", "nobody")),
                             cancels_another,
                             lambda run: race(pack(run), paced(run)),
                             lambda run: race(pack(run), run.step("a", int)),
                             lambda run: race(run.call("a", "nobody"),
                                              run.call("b", double, 1))):
            self.assertIn("Await or cancel it first", self.failure(job).error)

    def test_it_refuses_to_spin_if_a_sleep_lacks_its_await(self):
        async def forgets(run):
            run.sleep("month", 60)

        with self.assertWarnsRegex(RuntimeWarning, "never awaited"):
            error = self.failure(next(self.jobs(forgets))).error
        self.assertIn("step month has not run", error)

    def test_also_if_a_variable_keeps_that_sleep(self):
        kept = []

        async def forgets(run):
            kept.append(run.sleep("month", 60))

        self.assertIn("step month has not run",
                      self.failure(next(self.jobs(forgets))).error)

    def test_it_refuses_a_caller_within_a_race(self):
        async def bill(run):
            await run.sleep("day", 60)
            run.start_over(True)

        for job in self.jobs(lambda run: race(bill(run), run.sleep("end", 99))):
            self.assertIn("start over behind the race", self.failure(job).error)

    def test_a_refusal_keeps_the_steps_for_a_requeue(self):
        async def first(run):
            task = ensure_future(pack(run))
            await run.step("bill", note, "bill")
            if "mended" in done:
                await task

        job = next(self.jobs(first))
        self.failure(job)
        note("mended")
        self.client.requeue_task(job.id)
        self.assertEqual((job.get(), done),
                         ("again", ["bill", "mended", "ship"]))

    def test_it_ends_what_the_function_has_given_up(self):
        async def races_late(run):
            await race(run.call("early", double, 1))
            task = ensure_future(pack(run))
            await run.sleep("first", 1)
            await race(task, run.wait_for("order", timeout=60))

        for job in self.jobs(
                lambda run: race(pack(run), run.wait_for("order", timeout=60)),
                lambda run: race(run.wait_for("order"), run.sleep("day", 60)),
                lambda run: beside(run, pack(run), cancels=True),
                lambda run: beside(run, run.call(
                    "a", {"function": "nobody", "detached": True})),
                lambda run: race(run.call("a", "nobody"), run.sleep("s", 1)),
                races_late):
            self.assertEqual(job.get(), "again")
            self.assertNotIn("ship", done)

    def test_a_wait_that_has_ended_wins_its_next_race(self):
        async def late(run):
            end = ensure_future(run.sleep("end", 5))
            first = ensure_future(pack(run))
            await race(first, end, run.call("a", double, 1))
            await run.sleep("day", 60)
            await race(first, end, run.call("b", "nobody"))

        self.assertEqual(next(self.jobs(late)).get(), "again")

    def test_a_branch_is_given_up_with_the_branches_within_it(self):
        async def gathered(run):
            await asyncio.gather(pack(run), run.call("a", "nobody"))

        async def grouped(run):
            async with asyncio.TaskGroup() as group:
                group.create_task(gathered(run))

        for fn in [gathered, grouped]:
            for job in self.jobs(
                    lambda run, fn=fn: race(fn(run), run.sleep("day", 60)),
                    lambda run, fn=fn: beside(run, fn(run), cancels=True)):
                self.assertEqual((job.get(), done), ("again", []))

    def test_branches_that_it_has_awaited_may_read_signals(self):
        for job in self.jobs(
                lambda run: asyncio.gather(approve(run), approve(run, "boss")),
                lambda run: race(approve(run), run.wait_for("cancel")),
                lambda run: asyncio.wait([ensure_future(approve(run))])):
            self.assertEqual((job.get(), self.output(job)), ("again", ""))

    def test_it_counts_as_acting_on_the_signal_that_wins(self):
        async def remind(run):
            await run.sleep("day", 60)
            await pack(run)

        job = next(self.jobs(lambda run: race(remind(run), run.wait_for("a"))))
        self.t.advance(70)
        self.client.signal_task(job.id, name="a")
        self.assertEqual((job.get(), self.output(job)), ("again", ""))

    def test_a_loser_does_not_undo_the_end_of_the_function(self):
        async def pager(run, is_last=False):
            async def pages():
                await run.step("work", asyncio.sleep, 0.05)
                run.start_over(True)

            if not is_last:
                await race(pages(), run.wait_for("cancel"))
            return is_last

        job = self.queue(pager)
        self.client.signal_task(job.id, name="cancel")
        self.assertIs(job.get(), False)

    def test_nor_does_it_overrule_a_cancel_while_the_function_cleans_up(self):
        async def cancelled(run):
            async def bill():
                await run.sleep("day", 60)
                run.start_over(True)

            await race(bill(), run.wait_for("order", timeout=1))
            await pack(run)

        for job in self.jobs(cancelled):
            self.assertIn("could lose a signal", self.failure(job).error)

    def test_a_race_or_a_cancel_gives_up_no_other_child(self):
        async def mails(run, rest):
            return ensure_future(run.call("mail", "nobody")), await rest

        async def pool(run):
            await race(run.call("mail", "nobody"), run.call("b", double, 1))
            await race(pack(run), run.sleep("day", 60))

        async def failing_pool(run):
            await race(pack(run), run.sleep("day", 60))
            ended, _ = await race(run.call("mail", "x"), run.step("b", fail))
            ended.pop().exception()

        for job in self.jobs(
                pool, failing_pool,
                lambda run: mails(run, race(pack(run), run.sleep("day", 60))),
                lambda run: mails(run, beside(run, run.call("a", "b"), True))):
            self.assertIn("the branch of step mail", self.failure(job).error)

    def test_it_names_the_steps_and_the_children_that_it_ends(self):
        async def batch(run):
            tasks = list(map(ensure_future, (
                run.step("upload", asyncio.sleep, 60),
                run.call("mail", "nobody_has_this"))))
            await run.step("work", asyncio.sleep, 0.2)
            for task in tasks:
                task.cancel()

        job = next(self.jobs(batch))
        job.get()
        self.assertIn("whose step upload is not done", self.output(job))
        self.assertIn("stops the children of step mail", self.output(job))

    def test_the_output_has_the_error_of_a_branch_that_nothing_awaits(self):
        async def broken(run):
            fail(await run.step("read", str, "no price"))

        async def cart(run):
            await beside(run, broken(run))

        job = self.queue(cart)
        job.get()
        self.assertRegex(self.output(job),
                         "(?s)branch of step read has failed.*no price.*broken")

    def test_asyncio_logs_no_branch_that_a_stop_has_ended(self):
        self.queue(pack).get()
        with contextlib.closing(asyncio.new_event_loop()) as loop:
            with self.assertLogs("asyncio") as logged:
                for error in Cancelled("stopped"), OSError():
                    loop.create_future().set_exception(error)
        self.assertEqual([one.exc_info[0] for one in logged.records], [OSError])


if __name__ == "__main__":
    unittest.main()
