# SPDX-License-Identifier: MIT
"""What start_over does with a branch that acts on a signal.
client/node/test/signal_branches.test.mjs has the same cases."""
import asyncio
import random
import unittest

from stint import StepFailed, current_run, task
from workflow_case import Case, done, double, fail, note


@task(retry_failed=1, retry_delay=90)
def flaky():
    assert note(current_run().attempt) == 2


def work(run):
    return run.step("work", asyncio.sleep, 0.02)


def race(*branches):
    return asyncio.wait(map(asyncio.ensure_future, branches),
                        return_when=asyncio.FIRST_COMPLETED)


class StartingOver(Case):
    def account(self, handle, rest=lambda run: run.sleep("day", 60),
                ends=None):
        """Queues two rounds with a listener, and sends it an order."""
        async def rounds(run, shipped, is_last=False):
            async def listen():
                nonlocal shipped
                while order := await run.wait_for("order"):
                    await handle(run)
                    shipped = [*shipped, await run.step("ship", note, order)]

            listener = asyncio.ensure_future(listen())
            wait = run.sleep("week", 600) if is_last else rest(run)
            await (race(wait, listener) if ends == "race" else wait)
            if ends == "cancel":
                listener.cancel()
            return shipped if is_last else run.start_over(shipped, True)

        job = self.queue(rounds, [])
        self.client.signal_task(job.id, "desk", name="order")
        return job

    def test_a_listener_does_its_steps_first(self):
        job = self.account(lambda run: asyncio.gather(*(
            run.step(name, asyncio.sleep, 0.06) for name in "ab")), work)
        self.assertEqual((job.get(), done), (["desk"], ["desk"]))
        self.assertNotIn("stint:", self.output(job))

    def test_it_goes_on_after_a_retry_and_leaves_the_next_signal(self):
        job = self.account(lambda run: run.step("charge", flaky))
        self.t.advance(70)
        self.client.signal_task(job.id, "lamp", name="order")
        self.assertEqual((job.get(), done),
                         (["desk", "lamp"], [1, 2, "desk", 1, 2, "lamp"]))

    def test_it_gets_the_failure_of_its_step(self):
        async def handle(run):
            await run.step("check", asyncio.sleep, 0.06)
            try:
                await run.step("charge", fail)
            except StepFailed:
                await run.step("alert", note, "alert")

        job = self.account(handle, work)
        self.assertEqual((job.get(), done),
                         (["desk"], ["boom", "alert", "desk"]))

    def test_it_goes_on_after_a_shutdown(self):
        async def charge():
            await asyncio.sleep(0.06)
            current_run()._must_leave = True

        job = self.account(lambda run: run.step("charge", charge), work)
        self.assertEqual((job.get(), done), (["desk"], ["desk"]))

    def test_the_status_shows_that_it_waits_for_a_sleep(self):
        job = self.account(lambda run: run.sleep("packing", 90))
        self.t.advance(70)
        self.assertIn("start over waits#1 COMPLETED", self.steps(job))
        self.assertIn("start_over waits for step packing", self.output(job))
        self.assertEqual((job.get(), self.passed()), (["desk"], 690))

    def test_it_waits_for_a_further_signal_only_with_a_timeout(self):
        for timeout in 90, None:
            job = self.account(lambda run, s=timeout: run.wait_for("paid", s))
            self.assertEqual(job.get(), ["desk"] if timeout else [])
            self.assertEqual("ends the branch of step paid" in self.output(job),
                             not timeout)

    def test_a_listener_that_polls_is_done_at_its_own_signal(self):
        job = self.account(lambda run: run.wait_for("order", 90))
        job.get()
        self.assertEqual(self.passed(), 660)

    def test_a_race_or_a_cancel_ends_it_at_a_sleep_with_a_warning(self):
        for seconds, ends in (30, "cancel"), (90, "cancel"), (90, "race"):
            job = self.account(lambda run, s=seconds: run.sleep("packing", s),
                               ends=ends)
            self.assertEqual(job.get(), [] if seconds > 60 else ["desk"])
            self.assertEqual("ends the branch of step packing"
                             in self.output(job), seconds > 60)

    def test_a_deadline_from_before_the_signal_still_ends_a_child(self):
        async def deploy(run, is_late=False):
            if not is_late:
                deadline = asyncio.ensure_future(run.sleep("deadline", 60))
                await race(run.wait_for("go"), deadline)
                await race(asyncio.gather(run.call("a", "nobody")), deadline)
                run.start_over(True)

        job = self.queue(deploy)
        self.client.signal_task(job.id, name="go")
        self.assertEqual((job.get(), self.passed()), (None, 60))

    def test_it_names_a_handler_that_its_caller_has_not_awaited(self):
        async def spawns(run, is_last=False):
            if not is_last:
                await run.wait_for("order")
                asyncio.gather(run.sleep("packing", 90))
                await run.sleep("day", 60)
                run.start_over(True)

        job = self.queue(spawns)
        self.client.signal_task(job.id, name="order")
        job.get()
        self.assertIn("ends the branch of step packing", self.output(job))

    def test_listeners_handle_and_count_each_order_once(self):
        stages = [lambda run, name: run.sleep(name, 45),
                  lambda run, name: run.call(name, double, 0),
                  lambda run, name: run.step(name, flaky),
                  lambda run, name: run.step(name, asyncio.sleep, 0.002)]

        async def rounds(run, n_left, last, count):
            async def listen(name):
                nonlocal count
                while order := await run.wait_for(name):
                    for i in order["stages"]:
                        await stages[i](run, "%s-%d" % (name, i))
                    await run.step("ship-" + name, note, order["id"])
                    count += 1

            listeners = [asyncio.ensure_future(listen(name)) for name in "ab"]
            try:
                await run.sleep("day", 60 if n_left else 9000)
                await stages[last](run, "last")
                if n_left:
                    run.start_over(n_left - 1, last, count)
                return count
            finally:
                for listener in listeners:
                    listener.cancel()

        for seed in range(12):
            draw, ids = random.Random(seed), list("uvwxyz")
            done.clear()
            job = self.queue(rounds, 3, seed % 4, 0)
            for id in ids:
                order = {"id": id, "stages": draw.choices(range(4), k=2)}
                self.client.signal_task(job.id, order, name=draw.choice("ab"))
                self.t.advance(draw.choice([0, 30, 60, 100]))
            self.assertEqual(job.get(), len(ids), seed)
            self.assertEqual(sorted(one for one in done if one in ids), ids)
            self.assertNotIn("start_over ends", self.output(job))

    def test_it_can_start_over_by_itself(self):
        async def handle(run):
            await run.step("refund", flaky)
            run.start_over(["cancelled"], True)

        self.assertEqual(self.account(handle).get(), ["cancelled"])

    def test_it_does_not_go_on_after_a_later_signal(self):
        async def handle(run):
            await run.step("charge", flaky)
            await run.step("ship", note, "ship")
            run.start_over(["billed"], True)

        job = self.account(handle, lambda run: run.wait_for("cancel"))
        self.t.advance(1)
        self.client.signal_task(job.id, name="cancel")
        self.assertEqual((job.get(), done), ([], [1, 2]))
        self.assertIn("ends the branch of step ship", self.output(job))

    def test_neither_the_caller_goes_on_nor_a_branch_without_a_signal(self):
        async def order(run, is_last=False):
            async def fulfil():
                await run.step("charge", flaky)
                await run.step("ship", note, "ship")

            async def cancel():
                await run.wait_for("cancel")
                try:
                    run.start_over(True)
                finally:
                    await run.step("bill", note, "bill")

            if not is_last:
                await asyncio.gather(fulfil(), cancel())

        job = self.queue(order)
        self.client.signal_task(job.id, name="cancel")
        job.get()
        self.assertEqual(done, [1, 2])

    def test_a_loser_does_not_undo_the_end_of_the_function(self):
        async def pager(run, seconds):
            async def pages():
                await work(run)
                run.start_over(None)

            if seconds is None:
                return "all pages"
            await race(pages(), run.wait_for("cancel"))
            await run.step("clean", asyncio.sleep, seconds)
            return "cancelled"

        for seconds in 0, 0.2:
            job = self.queue(pager, seconds)
            self.client.signal_task(job.id, name="cancel")
            self.assertEqual(job.get(), "cancelled")

    def test_no_step_follows_a_wait_that_start_over_has_ended(self):
        async def pager(run, is_last=False):
            async def pages():
                await work(run)
                run.start_over(True)

            if not is_last:
                await run.wait_for("go")
                await race(pages(), run.wait_for("cancel"))
                await run.step("bye", note, "bye")
            return is_last

        job = self.queue(pager)
        self.client.signal_task(job.id, name="go")
        self.assertEqual((job.get(), done), (True, []))

    def test_it_names_the_steps_and_the_children_that_it_ends(self):
        async def batch(run, is_last=False):
            if not is_last:
                tasks = list(map(asyncio.ensure_future, (
                    run.step("upload", asyncio.sleep, 60),
                    run.call("mail", "nobody_has_this"))))
                await run.step("work", asyncio.sleep, 0.2)
                tasks[0].cancel()
                run.start_over(True)

        job = self.queue(batch)
        job.get()
        self.assertIn("whose step upload is not done", self.output(job))
        self.assertIn("stops the children of step mail", self.output(job))


if __name__ == "__main__":
    unittest.main()
