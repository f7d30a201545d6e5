# SPDX-License-Identifier: MIT
"""Deployments that change a loop around wait_any.
client/node/test/step_rounds.test.mjs has the same cases."""
import asyncio
import itertools

from workflow_case import Case, broken, done, double, note


class Rounds(Case):
    least, name, audits = 0, "book", ()

    def account(self, run):
        for i in itertools.count():
            signal, amount = run.wait_any("deposit", "close")
            if signal == "close":
                return
            for audit in self.audits:
                run.step(audit, int)
            if amount >= self.least:
                run.step(self.name.format(i), double, amount)

    def deposit(self, job, *amounts):
        for amount in amounts:
            self.client.signal_task(job.id, amount, name="deposit")
            self.t.run()

    def booked(self, job):
        self.client.signal_task(job.id, name="close")
        job.get()
        return done

    def deployed(self, old, new, *amounts):
        done.clear()
        self.least, job = old, self.queue(self.account)
        self.deposit(job, *amounts)
        self.least = new
        self.deposit(job, 70)
        return job

    def test_a_changed_condition_fails_before_it_skips_or_repeats_work(self):
        for old, new, amounts, error, booked in [
                (0, 50, [20, 60], "book would skip", [20, 60, 70]),
                (0, 50, [60, 20], "book would skip", [60, 20, 70]),
                (50, 0, [20, 60], "book would repeat", [60, 70]),
                (50, 0, [20, 30, 60, 65], "book would repeat", [60, 65, 70])]:
            job = self.deployed(old, new, *amounts)
            self.assertIn(error, self.failure(job).error)
            self.least = old
            self.client.requeue_task(job.id)
            self.assertEqual(self.booked(job), booked)

    def test_names_with_their_round_allow_it(self):
        self.name = "book-{}"
        for least, booked in ((0, 50), [20, 60, 70]), ((50, 0), [60, 20, 70]):
            self.assertEqual(self.booked(self.deployed(*least, 20, 60)), booked)

    def test_steps_can_be_added_and_removed(self):
        job = self.queue(self.account)
        for self.audits in "", "a", "ab", "b", "":  # noqa: B020
            self.deposit(job, 1, 2)
        self.assertEqual(self.booked(job), [1, 2] * 5)

    def test_a_condition_can_pass_over_the_step_that_has_failed(self):
        broken.add(20)
        job = self.queue(self.account)
        self.deposit(job, 60, 20)
        self.least = 50
        self.client.requeue_task(job.id)
        self.deposit(job, 70, 80)
        self.assertEqual(self.booked(job), [60, 20, 70, 80])

    def test_branches_may_outlast_their_rounds(self):
        async def account(run):
            async def book(amount):
                await run.sleep("clearing", amount)
                await run.step("book", note, amount)

            tasks = []
            while (got := await run.wait_any("deposit", "close"))[0] != "close":
                tasks.append(asyncio.ensure_future(book(got[1])))
            await asyncio.gather(*tasks)

        job = self.queue(account)
        for amount in 35, 2, 12, 1, 5:
            self.deposit(job, amount)
            self.t.advance(10)
        self.assertEqual(self.booked(job), [2, 1, 12, 35, 5])
