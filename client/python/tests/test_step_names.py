# SPDX-License-Identifier: MIT
"""The warnings of steps that share a name, or that a deployment has changed.
client/node/test/step_names.test.mjs has the same cases."""
import asyncio
import unittest
from dataclasses import dataclass

from stint import Again, task
from workflow_case import Case, body, done, double, note


def steps(*names):
    return lambda run: [*(run.step(name, int) for name in names),
                        run.wait_for("go"), run.sleep("nap", 1)]


def bills(before):
    """Each branch bills a customer, after it has awaited `before`."""
    async def both(run):
        lock = asyncio.Lock()

        async def one(n):
            await before(run, n, lock)
            invoice = await run.step("get", note, n)
            await run.sleep("nap %d" % n, 1)
            return invoice

        return await asyncio.gather(one(0), one(1), return_exceptions=True)

    return both


@dataclass(frozen=True)
class Point:
    x: int


@task
def x_of(point: Point) -> int:
    return point.x


class Names(Case):
    def deployed(self, before, after):
        """Runs `before` until it waits for the signal go, and then `after`.
        Returns the output of the last run."""
        job = self.queue(before)
        self.t.run()
        body.side_effect = after
        self.client.signal_task(job.id, True, name="go")
        job.get()
        return self.runs(job)[-1]["output"] or ""

    def test_steps_with_one_name_at_once_are_warned_of(self):
        async def both(run):
            async def one():
                await run.step("get", asyncio.sleep, 0.01)
            await asyncio.gather(one(), one())

        job = self.queue(both)
        job.get()
        self.assertIn("share the step name get", self.runs(job)[0]["output"])

    def test_branches_with_one_name_and_a_detour_fail_before_the_second(self):
        async def loaded(run, n, lock):
            await run.step("load %d" % n, int)
            await asyncio.to_thread(int)

        async def locked(run, n, lock):
            async with lock:
                await asyncio.sleep(0.001 * n)

        for before in loaded, locked, lambda *_: asyncio.sleep(0.001):
            done.clear()
            self.assertIn("share the step name get, and await something",
                          self.failure(self.queue(bills(before))).error)
            self.assertLessEqual(len(done), 1)

    def test_branches_that_await_only_steps_may_share_a_name(self):
        async def locked(run, n, lock):
            async with lock:
                await run.step("load", asyncio.sleep, 0.001)

        for before in (
                locked, lambda *_: asyncio.sleep(0),
                lambda run, n, _: run.sleep("rest", 2 - n),
                lambda run, n, _: run.step("load", asyncio.sleep, .02 - n / 50),
                lambda run, *_: asyncio.shield(run.step("load", int)),
                lambda run, *_: asyncio.wait_for(run.step("load", int), 99),
                lambda run, *_: asyncio.gather(run.step("load", int))):
            self.assertEqual(self.queue(bills(before)).get(), [0, 1])

    def test_a_workflow_that_has_stored_such_steps_goes_on(self):
        job = self.queue(bills(lambda *_: asyncio.sleep(0)))
        self.t.run()
        body.side_effect = bills(lambda _, n, __: asyncio.sleep(n / 20))
        self.assertEqual((job.get(), done), ([0, 1], [0, 1]))
        self.assertIn("share the step name get", self.output(job))

    def test_tasks_that_follow_each_other_may_share_a_name(self):
        async def both(run):
            async def one(seconds):
                await asyncio.sleep(seconds)
                await run.step("get", int)
                await run.sleep("nap %s" % seconds, 1)

            for seconds in 0, 0.05:
                await asyncio.ensure_future(one(seconds))

        job = self.queue(both)
        job.get()
        self.assertEqual(self.output(job), "")

    def test_it_warns_if_one_has_ended_before_the_next_has_its_step(self):
        async def both(run):
            async def after(other):
                await other
                await run.step("get", int)

            first = asyncio.ensure_future(after(asyncio.sleep(0)))
            await asyncio.gather(first, after(first))

        job = self.queue(both)
        job.get()
        self.assertIn("share the step name get", self.output(job))

    def test_a_step_that_takes_the_name_of_a_removed_one_warns(self):
        def before(run):
            run.step("mail", str, "welcome")
            run.wait_for("go")

        def after(run):
            run.wait_for("go")
            run.step("new", int)
            run.wait_for("x", timeout=1)
            run.step("mail", str, "bye")

        self.assertIn("step mail was stored before step x, and now comes after",
                      self.deployed(before, after))

    def test_fewer_steps_with_a_name_than_are_stored_warn(self):
        def naps(n):
            return lambda run: [*(run.sleep("nap", 0) for _ in range(n)),
                                run.wait_for("go")]

        self.assertIn("has not come to the stored step nap#2",
                      self.deployed(naps(2), naps(1)))

    def test_an_added_and_a_moved_step_do_not_warn(self):
        self.assertEqual(
            self.deployed(steps("a", "b"), steps("new", "b", "a")), "")

    def test_a_renamed_step_warns(self):
        self.assertIn("has not come to the stored step a.",
                      self.deployed(steps("a", "b"), steps("new", "b")))

    def test_a_renamed_step_warns_although_the_workflow_saves_a_state(self):
        def saving(name):
            return lambda run: [run.save(1), steps(name)(run)]

        self.assertIn("has not come to the stored step a.",
                      self.deployed(saving("a"), saving("new")))

    def test_a_renamed_step_warns_before_the_workflow_starts_over(self):
        def month(name):
            def bill(run, is_last=False):
                if not is_last:
                    run.step(name, int)
                    run.wait_for("go")
                    run.start_over(True)
            return bill

        job = self.queue(month("a"))
        self.t.run()
        body.side_effect = month("new")
        self.client.signal_task(job.id, True, name="go")
        job.get()
        self.assertRegex(self.output(job),
                         r"has not come to the stored step a\..*%s" % job.id)

    def test_a_new_wait_before_a_stored_step_warns_once(self):
        job = self.queue(steps("a"))
        self.t.run()
        body.side_effect = lambda run: [run.sleep("new", 1), steps("a")(run)]
        self.client.signal_task(job.id, True, name="go")
        job.get()
        self.assertNotIn("has not come to", self.output(job))
        self.assertEqual(
            self.output(job).count("new step, before the stored step a."), 1)

    def test_a_renamed_step_warns_before_the_workflow_ends(self):
        job = self.queue(steps("a"))
        self.t.run()
        body.side_effect = steps("new")
        self.client.signal_task(job.id, True, name="go")
        self.t.run()
        self.assertEqual(job.status()["status"], "QUEUED")
        self.assertIn("has not come to the stored step a.", self.output(job))

    def test_a_new_branch_before_a_stored_step_warns(self):
        self.assertIn("has not come to the stored step ship.", self.deployed(
            steps("a", "ship"), lambda run: run.step("a", int)))

    def test_a_step_that_the_saved_state_skips_does_not_warn(self):
        def twice(run):
            if run.state is None:
                run.step("first", int)
                raise Again(state=1)
            run.step("second", int)

        job = self.queue(twice)
        job.get()
        self.assertEqual(self.output(job), "")

    def test_a_missing_name_or_a_timeout_among_the_names_is_refused(self):
        for words, fn in (("the name of a step", lambda run: run.step(int, 1)),
                          ("timeout=", lambda run: run.wait_any(["a"], "1s"))):
            self.assertIn(words, str(self.failure(self.queue(fn))))

    def test_a_return_before_the_first_step_warns(self):
        self.assertIn("has returned before its first step",
                      self.deployed(steps("a"), lambda run: "handled"))
        self.assertEqual(self.deployed(steps("a"), lambda run: run.state), "")

    def test_a_map_over_another_number_of_items_fails(self):
        def doubles(*items):
            return lambda run: [run.map("all", double, items),
                                run.wait_for("go")][0]

        for items, from_step, result in (((2,), None, [2, 4]),
                                         ((0, 1, 2), "all", [0, 2, 4])):
            job = self.queue(doubles(1, 2), retry_failed=3)
            self.t.run()
            body.side_effect = doubles(*items)
            self.client.signal_task(job.id, True, name="go")
            self.assertIn("step all began with 2 items, and now has %d"
                          % len(items), self.failure(job).error)
            if not from_step:
                body.side_effect = doubles(1, 2)
            self.client.requeue_task(job.id, from_step=from_step)
            self.client.signal_task(job.id, True, name="go")
            self.assertEqual(job.get(), result)

    def test_a_map_follows_a_set_whose_order_differs_in_each_run(self):
        orders = [["c", "a", "b"], ["b", "c", "a"], ["a", "c", "b"]]

        def invoices(run):
            order = orders.pop()
            names = type("Names", (set,), {"__iter__": lambda _: iter(order)})()
            pairs = dict(zip(names, run.map("all", double, names)))
            return [run.step("pairs", dict, pairs), run.sleep("s", 1), pairs]

        job, right = self.queue(invoices), {"a": "aa", "b": "bb", "c": "cc"}
        self.assertEqual(job.get(), [right, None, right])
        self.assertEqual((orders, self.output(job)), ([], ""))

    def test_a_set_of_numbers_keeps_the_order_of_earlier_releases(self):
        job = self.queue(lambda run: run.map("all", double, set(range(12))))
        job.get()
        self.assertEqual(self.client.task_steps(job.id)[0]["result"],
                         list(range(0, 24, 2)))

    def test_a_set_of_dataclasses_of_numbers_keeps_that_order_too(self):
        points = {Point(x) for x in range(12)}
        job = self.queue(lambda run: run.map("all", x_of, points))
        job.get()
        self.assertEqual(self.client.task_steps(job.id)[0]["result"],
                         [point.x for point in points])

    def test_a_slow_branch_does_not_warn(self):
        def slow(seconds):
            async def both(run):
                async def one():
                    await asyncio.sleep(seconds)
                    await run.step("a", int)

                async def other():
                    await asyncio.sleep(0.02 - seconds)
                    await run.wait_for("go")
                await asyncio.gather(one(), other())
            return both

        self.assertEqual(self.deployed(slow(0), slow(0.02)), "")


if __name__ == "__main__":
    unittest.main()
