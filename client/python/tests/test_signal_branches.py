# SPDX-License-Identifier: MIT
"""What start_over does with a branch that acts on a signal.
client/node/test/signal_branches.test.mjs has the same cases."""
import asyncio
import unittest

from stint import StepFailed, current_run, task
from workflow_case import Case, done, fail, note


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
                cancels=False):
        """Queues two rounds with a listener, and sends it an order."""
        async def rounds(run, shipped, is_last=False):
            async def listen():
                while order := await run.wait_for("order"):
                    await handle(run)
                    shipped.append(await run.step("ship", note, order))

            listener = asyncio.ensure_future(listen())
            await (run.sleep("week", 600) if is_last else rest(run))
            if cancels:
                listener.cancel()
            return shipped if is_last else run.start_over(shipped, True)

        job = self.queue(rounds, [])
        self.client.signal_task(job.id, "desk", name="order")
        return job

    def test_a_listener_does_its_steps_first(self):
        job = self.account(lambda run: asyncio.gather(*(
            run.step(name, asyncio.sleep, 0.06) for name in "ab")), work)
        self.assertEqual((job.get(), done), (["desk"], ["desk"]))
        self.assertIn("start_over has waited for step ship", self.output(job))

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

    def test_it_ends_at_a_sleep_with_a_warning(self):
        for seconds, cancels in (30, True), (90, True), (90, False):
            job = self.account(lambda run, s=seconds: run.sleep("packing", s),
                               cancels=cancels)
            self.assertEqual(job.get(), [] if seconds > 60 else ["desk"])
            self.assertEqual("ends the branch of step packing"
                             in self.output(job), seconds > 60)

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
