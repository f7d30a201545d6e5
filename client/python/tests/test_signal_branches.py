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


if __name__ == "__main__":
    unittest.main()
