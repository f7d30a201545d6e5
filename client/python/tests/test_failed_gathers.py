# SPDX-License-Identifier: MIT
"""The warning of an undo beside the other branches of a failed gather.
client/node/test/step_warnings.test.mjs has the same cases."""
import asyncio
import unittest

from stint import NoRetry, StepFailed
from workflow_case import Case, fail


async def hotel(run):
    await run.step("hotel", fail)


async def car(run):
    await run.step("reserve", asyncio.sleep, 0.01)
    await run.step("pay", int)


async def train(run):
    await run.sleep("night", 60)
    await run.step("seat", int)


async def undone(run, booking):
    try:
        await booking
    except StepFailed:
        await run.step("undo", int)
    await run.sleep("s", 1)


class FailedGathers(Case):
    def warnings_of(self, book):
        async def saga(run):
            await undone(run, book(run))

        job = self.queue(saga)
        job.get()
        return self.output(job).count("after a gather has failed")

    def test_an_undo_beside_a_branch_warns_in_each_run(self):
        for book in (
                lambda run: asyncio.gather(hotel(run), car(run)),
                lambda run: asyncio.gather(run.step("hotel", fail), train(run)),
                lambda run: asyncio.gather(asyncio.gather(hotel(run)),
                                           car(run)),
                lambda run: asyncio.gather(asyncio.create_task(hotel(run)),
                                           asyncio.create_task(car(run)))):
            self.assertEqual(self.warnings_of(book), 2)

    def test_an_undo_waits_for_the_rest_of_a_gather_within_the_step(self):
        async def books(done, seconds):
            if not await asyncio.sleep(seconds, seconds):
                raise NoRetry("no room")
            done.append("booked")

        async def both(done, seconds):
            await asyncio.gather(books(done, 0), books(done, seconds))

        async def saga(run, seconds):
            done = []
            with self.assertRaisesRegex(StepFailed, "no room"):
                await run.step("both", both, done, seconds)
            return done

        for seconds, done in (0.05, ["booked"]), (600, []):
            job = self.queue(saga, seconds, timeout=4, retry_failed=1)
            self.assertEqual(job.get(), done)
            self.assertEqual("rest of its gather" in self.output(job), not done)

    def test_a_gather_that_returns_exceptions_awaits_them(self):
        async def fails(run):
            await run.step("a", int, "x")

        async def both(run, is_gathered):
            branch = asyncio.create_task(fails(run))
            await asyncio.gather(run.sleep("s", 1), *[branch] * is_gathered,
                                 return_exceptions=True)

        for is_gathered in True, False:
            job = self.queue(both, is_gathered)
            self.t.run()
            self.assertEqual("nothing has awaited it" in self.output(job),
                             not is_gathered)

    def test_branches_that_have_ended_do_not(self):
        for book in (
                lambda run: asyncio.gather(
                    hotel(run), run.step("car", asyncio.sleep, 0.01)),
                lambda run: asyncio.gather(hotel(run), run.step("car", fail)),
                lambda run: asyncio.gather(hotel(run), car(run),
                                           return_exceptions=True)):
            self.assertEqual(self.warnings_of(book), 0)

    def test_a_fallback_within_a_branch_does_not(self):
        self.assertEqual(self.warnings_of(lambda run: asyncio.gather(
            undone(run, hotel(run)), car(run))), 0)

    def test_cancelled_or_awaited_branches_do_not(self):
        async def cancels(run):
            tasks = [asyncio.create_task(one(run)) for one in (hotel, car)]
            try:
                await asyncio.gather(*tasks)
            finally:
                tasks[1].cancel()

        async def awaits(run):
            tasks = [asyncio.create_task(one(run)) for one in (hotel, car)]
            try:
                await asyncio.gather(*tasks)
            finally:
                await asyncio.wait(tasks)

        self.assertEqual(list(map(self.warnings_of, (cancels, awaits))), [0, 0])

    def test_a_failure_that_nothing_catches_does_not(self):
        async def fans_out(run):
            slots = asyncio.Semaphore(2)

            async def item(i):
                async with slots:
                    await run.step(f"item-{i}", int if i else fail)

            await asyncio.gather(*map(item, range(6)))

        job = self.queue(fans_out)
        self.failure(job)
        self.assertNotIn("after a gather has failed", self.output(job))


if __name__ == "__main__":
    unittest.main()
