# SPDX-License-Identifier: MIT
"""Random workflows get their signals and deadlines in the order in which these
happen, whenever a worker comes to them, and so does each replay.
client/node/test/event_order.test.mjs does the same."""
import asyncio
import random
import unittest

from workflow_case import Case

SEEDS = 60


def draw(dice):
    """Returns the sleep with which each branch begins, or 0, and the branch of
    each signal. The kth signal comes after 10 * k + 10 seconds."""
    sleeps = [dice.choice([0, 10 * dice.randrange(9) + 1 + i])
              for i in range(3)]
    return sleeps, [dice.randrange(3) for _ in range(8)]


def expected(sleeps, signals):
    events = [(seconds, -1, f"sleep {i}")
              for i, seconds in enumerate(sleeps) if seconds]
    events += [(max(10 * k + 10, sleeps[i]), k, k)
               for k, i in enumerate(signals)]
    return [what for _, _, what in sorted(events)]


async def listen(run, sleeps, signals):
    async def branch(i):
        if sleeps[i]:
            await run.sleep(f"sleep-{i}", sleeps[i])
            order.append(f"sleep {i}")
        for _ in range(signals.count(i)):
            order.append((await run.wait_for(f"to-{i}"))["k"])

    order = []
    await asyncio.gather(*map(branch, range(3)))
    first = await run.step("first", list, order)
    await run.sleep("replay", 1)
    return first, order


class EventOrder(Case):
    def test_it_does_not_depend_on_when_a_worker_comes(self):
        for seed in range(SEEDS):
            dice = random.Random(seed)
            drawn, busy = draw(dice), dice.random()

            async def listens(run, drawn=drawn):
                return await listen(run, *drawn)

            job = self.queue(listens)
            self.t.run()
            for k, i in enumerate(drawn[1]):
                self.t.skip(10)
                self.client.signal_task(job.id, {"k": k}, name=f"to-{i}")
                if dice.random() > busy:
                    self.t.run()
            self.assertEqual(job.get(), [expected(*drawn)] * 2, seed)


if __name__ == "__main__":
    unittest.main()
