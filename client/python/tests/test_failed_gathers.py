# SPDX-License-Identifier: MIT
"""What a workflow waits for after a gather has failed."""
import asyncio
import unittest

from stint import NoRetry, StepFailed
from workflow_case import Case


class FailedGathers(Case):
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


if __name__ == "__main__":
    unittest.main()
