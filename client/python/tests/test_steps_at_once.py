# SPDX-License-Identifier: MIT
"""Steps and waits in several branches of one workflow."""
import asyncio
import contextlib
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from unittest import mock

from stint import Run, StepFailed, current_run
from workflow_case import Case, broken, done, double, fail, note


class AtOnce(Case):
    def test_a_step_that_blocks_warns_only_beside_another_step(self):
        def warns(n_others, *call):
            async def both(run):
                await asyncio.gather(*[run.step("a", asyncio.sleep, 0.05)
                                       for _ in range(n_others)],
                                     run.step("b", *call, 0.52))

            job = self.queue(both)
            job.get()
            return "has blocked the event loop" in self.output(job)

        self.assertEqual([warns(1, time.sleep), warns(0, time.sleep),
                          warns(1, asyncio.to_thread, time.sleep)],
                         [True, False, False])

    def test_async_def_does_all_kinds_of_steps(self):
        async def later(x):
            await asyncio.sleep(0)
            return note(x) + len(current_run().step_key)

        async def every(run):
            got = [await run.step("a", later, 1), await run.step("b", note, 2)]
            await run.sleep("s", 5)
            return [*got, await run.wait_for("w", timedelta(seconds=5)),
                    await run.aio.call("c", double, 3),
                    await run.map("m", double, [4])]

        self.assertEqual(self.queue(every).get(), [33, 2, None, 6, [8]])
        self.assertEqual((done, self.passed()), ([1, 2, 3, 4], 10))

    def test_other_branches_go_on_until_they_wait(self):
        async def branch(run):
            await run.step("a", asyncio.sleep, 0.01)
            await asyncio.gather(run.step("b", note, "b"))
            return await run.call("c", double, 1)

        async def gathers(run):
            return await asyncio.gather(run.sleep("s", 60), branch(run),
                                        run.call("d", double, 2))

        async def groups(run):
            async with asyncio.TaskGroup() as group:
                all = [group.create_task(one) for one in (
                    run.sleep("s", 60), branch(run), run.call("d", double, 2))]
            return [one.result() for one in all]

        for fn in [gathers, groups]:
            with self.subTest(fn.__name__):
                done.clear()
                self.start, job = self.t.now, self.queue(fn)
                self.t.run()
                self.assertCountEqual(done, ["b", 1, 2])
                self.assertEqual(job.get(), [None, 2, 4])
                self.assertEqual((len(done), self.passed(), self.output(job)),
                                 (3, 60, ""))

    def test_a_step_under_way_is_stored_although_another_fails(self):
        async def slow():
            await asyncio.sleep(0.01)
            note("slow")

        async def both(run):
            await asyncio.gather(run.step("a", fail), run.step("b", slow),
                                 run.wait_for("never"))

        for retries in 0, 1:
            done.clear()
            job = self.queue(both, retry_failed=retries)
            self.assertIn("step a failed", self.failure(job).error)
            self.assertEqual(done.count("slow"), 1)
            self.assertIn("b COMPLETED", self.steps(job))

    def test_a_requeue_repeats_the_failures_beside_other_steps(self):
        async def chain(run):
            await run.step("b", asyncio.sleep, 0.01)
            return await run.step("charge", note, "charge")

        async def steps(run):
            return await asyncio.gather(run.step("a", double, 1), chain(run),
                                        run.step("c", double, 2))

        async def calls(run):
            return await asyncio.gather(run.call("a", double, 1), chain(run),
                                        run.call("c", double, 2))

        for fn in steps, calls:
            done.clear()
            broken.update((1, 2))
            job = self.queue(fn)
            self.failure(job)
            broken.clear()
            self.client.requeue_task(job.id)
            self.assertEqual(job.get(), [2, "charge", 4])
            self.assertEqual(done.count("charge"), 1)

    def test_a_workflow_ends_without_a_wait_that_it_has_left(self):
        async def undoes(run):
            try:
                await asyncio.gather(run.call("a", double, 1),
                                     run.wait_for("approve"))
            except StepFailed:
                await run.step("undo", note, "undo")
                if len(done) == 2:
                    raise
                return "undone"

        broken.add(1)
        job = self.queue(undoes)
        self.failure(job)
        self.assertIn("keeps the failure of step a",
                      str(self.client.why(job.id)))
        note("requeued")
        self.client.requeue_task(job.id)
        self.assertEqual((job.get(), self.passed()), ("undone", 0))
        self.assertEqual(done, [1, "undo", "requeued"])
        self.assertNotIn("caught the pause", self.output(job))

    def test_the_pause_waits_for_a_branch_that_awaits_something_else(self):
        async def ask(run):
            await asyncio.to_thread(time.sleep, 0.03)
            await asyncio.gather(asyncio.sleep(0.01))
            await run.step("ask", note, "ask")

        async def gathers(run):
            await asyncio.gather(run.wait_for("w"), ask(run))

        async def waits_aside(run):
            wait = asyncio.ensure_future(run.wait_for("w"))
            await ask(run)
            await wait

        async def asks_aside(run):
            asking = asyncio.ensure_future(ask(run))
            await run.wait_for("w")
            await asking

        async def abandons(run):
            with contextlib.suppress(StepFailed):
                await asyncio.gather(run.wait_for("x"), run.step("a", int, "?"))
            await ask(run)

        def has_its_own_loop(run):
            asyncio.run(gathers(run))

        def has_one_and_asks_aside(run):
            asyncio.run(asks_aside(run))

        for fn in (gathers, waits_aside, asks_aside, abandons, has_its_own_loop,
                   has_one_and_asks_aside):
            with self.subTest(fn.__name__):
                done.clear()
                job = self.queue(fn)
                self.t.run()
                self.assertEqual(done, ["ask"])
                if fn is not abandons:
                    self.client.signal_task(job.id, name="w")
                job.get()
                self.assertNotIn("outside", self.output(job))

    def test_a_pause_ends_a_function_that_it_does_not_reach(self):
        async def reads(run, is_bare):
            line = asyncio.Queue()
            bare = asyncio.get_running_loop().create_future()

            async def write():
                line.put_nowait(await run.call("c", double, 1))
                bare.set_result(None)

            writing = asyncio.ensure_future(write())
            if is_bare:
                await bare
            return [await line.get(), await writing]

        for is_bare in False, True:
            with mock.patch(
                    "stint._workflows.branches.outside_awaits.PATIENCE_S",
                    0.05 if is_bare else 1000):
                job = self.queue(reads, is_bare)
                self.assertEqual(job.get(), [2, None])
            self.assertEqual("outside a step" in self.output(job), is_bare)
            self.assertNotIn("caught", self.output(job))
        job = self.queue(lambda run: asyncio.run(reads(run, False)))
        self.assertEqual(job.get(), [2, None])

    @mock.patch("stint._workflows.branches.outside_awaits.PATIENCE_S", 1000)
    def test_a_pause_waits_for_a_clean_up_but_not_for_a_service_of_a_step(self):
        async def connect():
            services.append(asyncio.ensure_future(asyncio.sleep(1000)))

        async def tidy(run):
            try:
                await run.step("connect", connect)
                await asyncio.gather(run.sleep("s", 5))
            finally:
                await asyncio.sleep(0.05)
                note(services[0].cancel())

        services = []
        self.queue(tidy).get()
        self.assertEqual(done, [True, False])

    @mock.patch("stint._workflows.branches.outside_awaits.Branches.may_go_on",
                lambda *_: False)
    def test_a_branch_that_goes_on_after_the_pause_is_warned_of(self):
        async def late(run):
            asyncio.ensure_future(run.wait_for("w", 5))
            while not (run._flow._pause or self.passed()):
                await asyncio.sleep(0.001)
            while run._flow._pause and run._flow._pause._n_unwinding:
                await asyncio.sleep(0)
            await run.step("a", note, "a")

        async def collects(run):
            await asyncio.gather(run.sleep("s", 5), run.call("c", double, 1),
                                 return_exceptions=True)
            await run.step("a", note, "a")

        async def takes_turns(run):
            lock = asyncio.Lock()

            async def one(i):
                async with lock:
                    await run.sleep("s%d" % i, 0 if i else 5)

            await asyncio.gather(*map(one, range(20)))

        for fn in late, collects, takes_turns:
            job = self.queue(fn)
            with mock.patch("logging.Logger.warning") as warning:
                job.get()
            warning.assert_not_called()
            self.assertEqual("went on after" in self.output(job), fn is late)

    def test_a_gather_never_returns_the_pause_among_its_results(self):
        async def both(run, name):
            return note(await asyncio.gather(
                run.sleep(name, 5), run.call(name + "-child", double, name),
                return_exceptions=True))

        async def nested(run):
            note(await asyncio.gather(both(run, "a"), both(run, "b"),
                                      return_exceptions=True))

        job = self.queue(nested)
        job.get()
        a, b = [None, "aa"], [None, "bb"]
        self.assertCountEqual(done, ["a", "b", a, b, [a, b]])
        self.assertEqual(self.output(job), "")

    def test_a_save_keeps_the_order_of_the_branches(self):
        async def saves(run):
            order = []

            async def one(i):
                await run.step("s%d" % i, int)
                if i % 2 == 0:
                    await run.asave(i)
                order.append(i)

            await asyncio.gather(*map(one, range(10)))
            note(order)
            await run.sleep("nap", 1)

        self.queue(saves).get()
        self.assertEqual(done, [list(range(10))] * 2)

    def test_branches_that_save_before_a_shared_name_keep_their_values(self):
        async def saves(run, savers):
            async def one(item):
                if item in savers:
                    await run.asave(item)
                return [await run.step("fetch", str, item + n) for n in "12"]

            got = await asyncio.gather(*map(one, "abcd"))
            await run.sleep("nap", 1)
            return got

        def slowly(run, frame, plain=Run._save):
            time.sleep(0.02 * (frame["state"] == "a"))
            return plain(run, frame)

        for savers in "abcd", "a", "ac", "d":
            with self.subTest(savers), mock.patch.object(Run, "_save", slowly):
                self.assertEqual(self.queue(saves, savers).get(),
                                 [[x + "1", x + "2"] for x in "abcd"])

    def test_a_save_hides_no_outside_await_before_a_shared_name(self):
        async def saves(run):
            async def one(item):
                await run.asave(item)
                await asyncio.sleep(0.01)
                return await run.step("fetch", str, item)

            await asyncio.gather(*map(one, "ab"))

        self.assertIn("branches share", self.failure(self.queue(saves)).error)

    def test_a_race_of_steps_keeps_its_winner(self):
        async def slow(gate):
            note("slow")
            await gate.wait()
            return "slow"

        async def race(run, cancels):
            gate = asyncio.Event()
            won, (lost,) = await asyncio.wait(map(asyncio.ensure_future, (
                run.step("slow", slow, gate), run.step("fast", str, "fast"))),
                return_when=asyncio.FIRST_COMPLETED)
            note(won.pop().result())
            (lost.cancel if cancels else gate.set)()
            await run.sleep("s", 1)

        for cancels in False, True:
            done.clear()
            job = self.queue(race, cancels)
            job.get()
            self.assertEqual(done, ["slow", "fast", "fast"])
            self.assertEqual("was cancelled" in self.output(job), cancels)

    def test_a_child_holds_up_no_other_branch(self):
        async def after(run, name, wait):
            await wait
            await run.step(name, lambda: note(self.passed()))

        async def branches(run, has_waits):
            late = double.options(start_time="+1d", group="other")
            await asyncio.gather(
                after(run, "a", run.call("late", late, "x")),
                after(run, "b", run.call(
                    "soon", double.options(start_time="+10s"), "x")),
                *([after(run, "c", run.sleep("s", 60)),
                   after(run, "d", run.wait_for("w"))] if has_waits else []))

        for has_waits, times in (False, [10]), (True, [10, 60, 100]):
            done.clear()
            self.start, job = self.t.now, self.queue(branches, has_waits)
            self.t.advance(100)
            self.client.signal_task(job.id, name="w")
            job.get()
            self.assertEqual([one for one in done if one != "x"],
                             [*times, 86400])

    def test_progress_beside_a_step_gives_it_no_more_retries(self):
        async def ticks(run):
            for _ in range(8):
                await run.sleep("s", 1)

        async def both(run):
            await asyncio.gather(ticks(run), run.step("a", fail))

        self.failure(self.queue(both, retry_failed=3))
        self.assertEqual(done, ["boom"] * 4)

    def test_threads_do_steps(self):
        def pooled(run):
            with ThreadPoolExecutor(4) as pool:
                got = list(pool.map(lambda i: run.step("s%d" % i, note, i),
                                    range(8)))
            run.sleep("s", 1)
            return got

        self.assertEqual(self.queue(pooled).get(), list(range(8)))
        self.assertCountEqual(done, range(8))


if __name__ == "__main__":
    unittest.main()
