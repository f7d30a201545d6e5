# SPDX-License-Identifier: MIT
"""Waits that overlap, and the losers of races.
client/node/test/races.test.mjs has the same cases."""
import asyncio
import gc
import logging
import tempfile
import unittest
import warnings
from asyncio import as_completed as by_name
from functools import partial

import branch_shapes
from stint import NoRetry, task
from stint._workflows.journal.turns import Turns
from workflow_case import Case, done, double, note


class OrderOfTurns(unittest.TestCase):
    def test_the_last_taker_does_not_overtake_one_that_is_waking(self):
        async def race(n_turns):
            turns, order = Turns(asyncio.get_running_loop(), True), []

            async def take(name):
                await turns.take_last()
                order.append(name)

            await take("mine")
            other = asyncio.ensure_future(take("other"))
            for _ in range(n_turns):
                await asyncio.sleep(0)
            await take("mine")
            await other
            return order

        for n_turns in range(1, 20):
            self.assertEqual(asyncio.run(race(n_turns)),
                             ["mine", "other", "mine"])


class Races(Case):
    def setUp(self):
        super().setUp()
        catcher = warnings.catch_warnings(record=True)
        self.shown = catcher.__enter__()
        self.addCleanup(catcher.__exit__, None, None, None)

    async def race(self, run):
        await asyncio.wait(map(asyncio.ensure_future, (
            run.wait_for("go"), run.sleep("t", 1))),
            return_when=asyncio.FIRST_COMPLETED)

    def test_a_race_reports_the_signal_that_its_loser_takes(self):
        async def goes_on(run):
            await self.race(run)
            await run.sleep("more", 60)

        job = self.queue(goes_on)
        self.t.advance(5)
        self.assertEqual(self.output(job), "")
        self.client.signal_task(job.id, name="go")
        job.get()
        self.assertRegex(str(self.shown[0].message),
                         "go has taken .* a timeout, or use run.wait_any")
        self.assertIn("step go has taken a signal after step t",
                      job.status()["output"])

    def test_of_two_signals_that_came_early_each_wins_one_race(self):
        async def plan(run, starts_over):
            while True:
                won, lost = await asyncio.wait(
                    [asyncio.ensure_future(run.wait_for(name))
                     for name in ("up", "end")],
                    return_when=asyncio.FIRST_COMPLETED)
                for one in lost:
                    one.cancel()
                if won.pop().result() == "end":
                    return list(done)
                await run.step("up", note, "up")
                await run.sleep("rest", 1)
                if starts_over:
                    run.start_over()

        for starts_over in False, True:
            async def plans(run, starts_over=starts_over):
                return await plan(run, starts_over)

            done.clear()
            job = self.queue(plans)
            for name in "up", "up", "up", "end":
                self.client.signal_task(job.id, name, name=name)
            self.assertEqual(job.get(100), ["up"] * 3)
            self.assertEqual(self.output(job), "")

    def test_signals_and_deadlines_keep_their_order_without_a_worker(self):
        for end, pause in ((lambda run: run.sleep("grace", 25), 10),
                           (lambda run: run.wait_for("checkout"), 10),
                           (lambda run: run.wait_for("checkout"), 0)):
            async def listens(run, end=end):
                async def listen():
                    while True:
                        items.append(await run.wait_for("add"))

                items = []
                listener = asyncio.ensure_future(listen())
                await end(run)
                listener.cancel()
                first = await run.step("first", list, items)
                await run.sleep("replay", 1)
                return first, items

            job = self.queue(listens)
            self.t.run()
            for item in 1, 2, 3, "checkout", 4:
                self.client.signal_task(
                    job.id, item, name=item if item == "checkout" else "add")
                self.t.skip(pause)
            self.assertEqual(job.get(), [[1, 2, 3]] * 2)
            self.assertEqual(job.status()["unread_signals"][-1], "add")

    def test_each_replay_gets_the_outcomes_in_the_same_order(self):
        for i, branches in enumerate(branch_shapes.drawn(120)):
            with tempfile.NamedTemporaryFile() as file:
                job = branch_shapes.shape.delay(file.name, branches)
                if i % 2:
                    self.client.signal_task(job.id, name="go")
                self.t.run()
                self.t.skip(i % 3 * 0.025)
                job.get()
                branch_shapes.check(self, file.name, branches)

    def test_two_new_waits_for_one_signal_do_not_yield_to_each_other(self):
        with tempfile.NamedTemporaryFile() as file:
            job = branch_shapes.shape.delay(file.name, ["Fw", "ww"])
            self.t.run()
            self.t.skip(1)
            self.client.signal_task(job.id, name="go")
            job.get()
            branch_shapes.check(self, file.name, ["Fw", "ww"])

    def test_no_retry_holds_within_a_task_group(self):
        async def declines():
            raise NoRetry(note("declined"))

        async def checks(run):
            async with asyncio.TaskGroup() as group:
                group.create_task(declines())

        async def in_step(run):
            await run.step("check", checks, run)

        for fn in checks, in_step:
            done.clear()
            error = self.failure(self.queue(fn, retry_failed=2)).error
            self.assertEqual((error[-8:], done), ("declined", ["declined"]))

    def test_as_completed_starts_its_branches_in_the_order_of_their_list(self):
        async def pairs(run, is_by_name):
            async def one(i):
                return [i, await run.call("double", double, i)]

            as_completed = by_name if is_by_name else asyncio.as_completed
            return sorted([await pair for pair in as_completed(
                [one(i) for i in range(12)])])

        for is_by_name in False, True:
            job = self.queue(pairs, is_by_name)
            self.assertEqual(job.get(), [[i, 2 * i] for i in range(12)])
            self.assertEqual(self.steps(job, "result"),
                             [str(2 * i) for i in range(12)])

    def test_a_deadline_that_overtakes_the_steps_behind_a_signal_warns(self):
        async def order(run):
            async def fulfil():
                await run.wait_for("paid")
                return await run.step("ship", asyncio.sleep, 0.02, "shipped")

            won, lost = await asyncio.wait(map(asyncio.ensure_future, (
                fulfil(), run.sleep("deadline", 30))),
                return_when=asyncio.FIRST_COMPLETED)
            result = won.pop().result()
            lost.pop().cancel()
            return result

        for late, result in (0, "shipped"), (60, None):
            job = self.queue(order)
            self.t.run()
            self.client.signal_task(job.id, name="paid")
            self.t.skip(late)
            self.assertEqual(job.get(), result)
            self.assertEqual("step ship acts on the signal of step paid"
                             in self.output(job), late > 0)

    def test_a_step_that_returns_at_once_wins_against_a_passed_deadline(self):
        async def order(run):
            async def fulfil():
                await run.wait_for("paid")
                return await run.step("ship", note, "shipped")

            won, _ = await asyncio.wait(map(asyncio.ensure_future, (
                fulfil(), run.sleep("deadline", 30))),
                return_when=asyncio.FIRST_COMPLETED)
            await run.sleep("replay", 1)
            return won.pop().result()

        job = self.queue(order)
        self.t.run()
        self.client.signal_task(job.id, name="paid")
        self.t.skip(60)
        self.assertEqual(job.get(), "shipped")

    def test_a_sleep_whose_time_passes_during_the_step_that_it_races(self):
        async def works(seconds, is_race, run):
            both = [asyncio.ensure_future(one) for one in (
                run.step("work", asyncio.sleep, 0.1),
                run.sleep("late", seconds))]
            await (asyncio.wait(both, return_when=asyncio.FIRST_COMPLETED)
                   if is_race else asyncio.gather(*both))
            await run.sleep("s", 1)

        for case in (0.01, True), (60, True), (0.01, False):
            job = self.queue(partial(works, *case))
            job.get()
            self.assertEqual("the time of step late has passed during step work"
                             in self.output(job), case == (0.01, True))

    def test_no_wait_takes_a_signal_after_the_function_has_ended(self):
        for starts_over, result, unread in (True, 2, []), (False, 0, ["go"]):
            async def rounds(run, starts_over=starts_over):
                go = asyncio.ensure_future(run.wait_for("go"))
                await run.sleep("t", 10)
                if go.done() or not starts_over:
                    return len(done)
                note("round")
                run.start_over()

            done.clear()
            job = self.queue(rounds)
            self.t.run()
            self.t.skip(15)
            self.client.signal_task(job.id, name="go")
            self.assertEqual(job.get(100) + starts_over, result)
            self.assertEqual(job.status().get("unread_signals", []), unread)

    def test_a_child_counts_from_its_end_in_a_race_and_in_each_replay(self):
        @task(priority=1)
        def blocks(seconds):
            self.t.skip(seconds)

        @task(priority=1)
        def works(before, after):
            self.t.skip(before)
            blocks.delay(after)
            return "child"

        for times, winner in ((10, 40), "child"), ((40, 10), None):
            for order in 1, -1:
                async def races(run, times=times, order=order):
                    won, lost = await asyncio.wait(
                        [asyncio.ensure_future(one) for one in (
                            run.call("c", works, *times),
                            run.sleep("t", 30))[::order]],
                        return_when=asyncio.FIRST_COMPLETED)
                    won = won.pop().result()
                    lost.pop().cancel()
                    first = await run.step("first", lambda: won)
                    await run.sleep("replay", 1)
                    return first, won

                job = self.queue(races)
                self.assertEqual(job.get(), [winner, winner])
                self.assertNotIn("children go on", str(
                    self.client.task_status(job.id, runs=True)["runs"][-2:]))

    def test_start_over_warns_of_a_signal_that_a_listener_has_taken(self):
        async def listens(run):
            async def listen():
                note(await run.wait_for("cancel"))

            if not done:
                listener = asyncio.ensure_future(listen())
                await run.sleep("month", 10)
                await run.sleep("bill", 10)
                listener.cancel()
                run.start_over()

        job = self.queue(listens)
        self.t.advance(15)
        self.client.signal_task(job.id, name="cancel")
        self.t.skip(10)
        job.get()
        self.assertIn("step cancel has taken a signal in the background",
                      self.output(job))

    def test_a_listener_that_sets_a_flag_gets_no_warning(self):
        async def listens(run):
            async def listen():
                return await run.wait_for("cancel")

            cancel = asyncio.ensure_future(listen())
            while not cancel.done():
                await run.sleep("month", 10)

        job = self.queue(listens)
        self.t.advance(25)
        self.client.signal_task(job.id, name="cancel")
        job.get()
        self.assertEqual(self.output(job), "")

    def test_a_return_beside_an_open_child_warns(self):
        async def gives_up(run):
            won, _ = await asyncio.wait(map(asyncio.ensure_future, (
                run.call("book", "nobody"), run.wait_for("cancel", 1))),
                return_when=asyncio.FIRST_COMPLETED)
            return won.pop().result()

        job = self.queue(gives_up)
        job.get()
        self.assertRegex(self.output(job), "step book is open.*detached")

    def test_waits_that_overlap_warn_of_nothing_if_each_signal_is_read(self):
        async def gathers(run):
            await asyncio.gather(*map(run.wait_for, "abc"))

        async def reminds(run):
            async def remind():
                await run.sleep("t", 1)
                await run.step("remind", note, "remind")

            reminder = asyncio.ensure_future(remind())
            await run.wait_for("c", "1h")
            reminder.cancel()

        for fn, names in (gathers, "abc"), (reminds, "c"), (self.race, ""):
            job = self.queue(fn)
            for name in names:
                self.t.advance(5)
                self.client.signal_task(job.id, name=name)
            job.get()
            self.assertEqual(self.output(job), "", fn)

        done.clear()  # The reminder was due before the timeout.
        job = self.queue(reminds)
        self.t.run()
        self.t.skip(4000)
        job.get()
        self.assertEqual(done, ["remind"])

    def test_a_wait_that_has_lost_against_a_step_reports_its_signal(self):
        async def goes_on(run):
            await asyncio.wait(map(asyncio.ensure_future, (
                run.wait_for("cancel"), run.step("ship", int))),
                return_when=asyncio.FIRST_COMPLETED)
            await run.sleep("more", 60)

        job = self.queue(goes_on)
        self.t.advance(5)
        self.client.signal_task(job.id, name="cancel")
        job.get()
        self.assertIn("step cancel has taken a signal after a race",
                      job.status()["output"])

    def test_a_wait_without_time_finds_a_signal_between_steps(self):
        def order(run):
            run.step("pick", lambda: self.client.signal_task(run.id, name="no"))
            return [run.wait_for("no", timeout=0) for _ in range(2)]

        self.assertEqual(self.queue(order).get(), [True, None])

    def test_a_step_in_a_finally_around_start_over_is_warned_of(self):
        def rounds(run):
            try:
                if note("round") and len(done) == 1:
                    run.start_over()
            finally:
                run.step("release", int)

        self.queue(rounds).get()
        self.assertIn("after start_over does not", str(self.shown[0].message))

    def test_waits_at_once_that_share_a_signal_are_warned_of(self):
        async def branches(run):
            await asyncio.gather(*(run.wait_any(one, "cancel", timeout=1)
                                   for one in "ab"))

        with self.assertWarnsRegex(Warning, "both wait for the signal cancel"):
            self.queue(branches).get()

    def test_a_pause_stores_no_save_that_stands_behind_asyncio_wait(self):
        async def nested(run):
            await asyncio.wait([asyncio.ensure_future(self.race(run))])

        for waits in self.race, nested:
            async def saves(run, waits=waits):
                await run.asave("waiting")
                await waits(run)
                await run.asave("decided")

            job = self.queue(saves)
            self.t.run()
            self.assertEqual(job.status()["state"], "waiting")
            self.assertEqual(self.output(job), "")
            job.get()
            self.assertEqual(job.status()["state"], "decided")

    def test_asyncio_does_not_log_a_pause_that_nobody_awaits(self):
        async def race(run):
            await asyncio.wait(
                [asyncio.gather(run.wait_for("a"), run.wait_for("b")),
                 asyncio.ensure_future(run.wait_for("cancel"))],
                return_when=asyncio.FIRST_COMPLETED)

        with self.assertLogs("asyncio") as logs:
            self.queue(race)
            self.t.run()
            gc.collect()
            logging.getLogger("asyncio").error("another")
        self.assertEqual(logs.output, ["ERROR:asyncio:another"])

    def test_a_later_wait_gets_the_signal_before_the_losers_of_races(self):
        async def again(run):
            await self.race(run)
            await self.race(run)
            return await run.wait_for("go", 20)

        self.assertIsNone(self.queue(again).get())
        job = self.queue(again)
        self.t.advance(5)
        self.client.signal_task(job.id, 7, name="go")
        self.assertEqual(job.get(), 7)

    def test_the_loser_of_a_race_holds_up_no_other_wait(self):
        async def escalates(run):
            await self.race(run)
            return await run.wait_for("manager")

        job = self.queue(escalates)
        self.t.advance(5)
        self.client.signal_task(job.id, 7, name="manager")
        self.assertEqual(job.get(), 7)

    def test_the_earliest_event_wins_a_race(self):
        async def races(run):
            waits = {asyncio.ensure_future(wait): name for name, wait in [
                ("a", run.wait_for("a")), ("t", run.sleep("t", 10)),
                ("b", run.wait_for("b"))]}
            ended, losers = await asyncio.wait(
                waits, return_when=asyncio.FIRST_COMPLETED)
            ended.pop().result()
            note(next(waits[one] for one in waits.keys() - losers))
            for one in losers:
                one.cancel()
            await run.sleep("more", 60)

        for events in "bat", "tab", "atb":
            done.clear()
            job = self.queue(races)
            self.t.run()
            for event in events:
                if event == "t":
                    self.t.skip(20)
                else:
                    self.client.signal_task(job.id, name=event)
            job.get()
            self.assertEqual(set(done), {events[0]})
            self.assertEqual(job.status()["unread_signals"],
                             list(events[1:].replace("t", "")))

    def test_stint_does_not_fire_a_timer_beside_a_wait(self):
        async def bounded(run):
            await asyncio.wait_for(run.wait_for("x"), 1000)

        async def sleeps(run):
            await asyncio.wait_for(run.sleep("x", 2001), 1000)

        async def within(run):
            async with asyncio.timeout(1000):
                await run.wait_for("x")

        for fn in [bounded, sleeps, within]:
            job = self.queue(fn)
            self.t.advance(2000)
            self.client.signal_task(job.id, name="x")
            self.assertIsNone(job.get())

    def test_a_span_may_be_a_text(self):
        job = self.queue(lambda run: (run.sleep("s", "1.5m"),
                                      run.wait_for("x", "+10s")))
        self.t.advance(99)
        self.assertEqual(job.status()["status"], "QUEUED")
        self.t.advance(2)
        self.assertEqual(job.status()["status"], "COMPLETED")
