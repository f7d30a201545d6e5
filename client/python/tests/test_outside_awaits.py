# SPDX-License-Identifier: MIT
"""The private names by which a pause learns what an asyncio task awaits.
Without them, workflows would only hang, so these tests name the cause."""
import asyncio
import unittest

from stint._workflows.branches.outside_awaits import (_is_outside,
                                                      _stops_its_loop)


class PrivateNames(unittest.TestCase):
    def test_a_queue_and_a_gather_of_branches_are_not_outside(self):
        async def awaits(work):
            await work

        async def main():
            queue = asyncio.create_task(awaits(asyncio.Queue().get()))
            timer = asyncio.create_task(awaits(asyncio.sleep(1000)))
            gather = asyncio.create_task(awaits(asyncio.gather(queue, timer)))
            await asyncio.sleep(0)
            tasks = queue, timer, gather
            return [_is_outside(one, set(tasks)) for one in tasks]

        self.assertEqual(asyncio.run(main()), [False, True, False])

    def test_an_async_generator_hides_nothing(self):
        async def items(work):
            yield await work

        async def loops(work):
            return [one async for one in items(work)]

        async def main():
            tasks = [asyncio.create_task(loops(work))
                     for work in (asyncio.Queue().get(), asyncio.sleep(1000))]
            await asyncio.sleep(0)
            return [_is_outside(one, set(tasks)) for one in tasks]

        self.assertEqual(asyncio.run(main()), [False, True])

    def test_the_task_of_asyncio_run_is_known(self):
        async def is_main():
            return _stops_its_loop(asyncio.current_task())

        async def main():
            return await is_main(), await asyncio.create_task(is_main())

        self.assertEqual(asyncio.run(main()), (True, False))


if __name__ == "__main__":
    unittest.main()
