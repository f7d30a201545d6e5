# SPDX-License-Identifier: MIT
"""A step that has lost against a timer of asyncio loses in each replay."""
import asyncio
import unittest

from stint import StepFailed, task
from workflow_case import Case, done, double, fail, note

TIMER_S = 0.1


async def slow(seconds=60):
    """Only its first call is slow."""
    is_first = "slow" not in done
    note("slow")
    await asyncio.sleep(seconds if is_first else 0)
    return "slow"


@task(retry_failed=1, retry_delay=5)
def flaky():
    return "ok" if done else fail()


async def by_timeout(step):
    async with asyncio.timeout(TIMER_S):
        return await step


async def by_wait_for(step):
    return await asyncio.wait_for(step, TIMER_S)


async def by_shield(step):
    return await asyncio.wait_for(asyncio.shield(step), TIMER_S)


async def by_wait(step):
    ended, _ = await asyncio.wait([asyncio.ensure_future(step)],
                                  timeout=TIMER_S)
    if not ended:
        raise TimeoutError
    return ended.pop().result()


async def by_cancel(step):
    step = asyncio.ensure_future(step)
    await asyncio.wait([step], timeout=TIMER_S)
    if step.cancel():
        raise TimeoutError
    return step.result()


async def by_sleep(step):
    step = asyncio.ensure_future(step)
    await asyncio.wait([step, asyncio.ensure_future(asyncio.sleep(TIMER_S))],
                       return_when=asyncio.FIRST_COMPLETED)
    if not step.done():
        raise TimeoutError
    return step.result()


CANCELLING = [by_wait_for, by_cancel, by_timeout]


async def with_fallback(run, bounded, *args):
    try:
        value = await bounded(run.step("first", slow, *args))
    except TimeoutError:
        value = await run.step("second", note, "fallback")
    await run.sleep("one", 1)
    await run.sleep("two", 1)
    return value


class LostRaces(Case):
    def begin(self, fn, *args, **options):
        async def handler(run):
            return await fn(run, *args)

        done.clear()
        return self.queue(handler, **options)

    def test_a_cancelled_step_is_cancelled_again_and_does_not_run(self):
        for bounded in CANCELLING:
            with self.subTest(bounded.__name__):
                job = self.begin(with_fallback, bounded)
                self.assertEqual(job.get(), "fallback")
                self.assertEqual(done, ["slow", "fallback"])
                self.assertCountEqual(self.steps(job, "name")[:2],
                                      ["cancelled by asyncio#1", "second"])
                self.assertRegex(self.output(job),
                                 r"\Astint: step first was cancelled.*\n\Z")

    def test_a_step_that_goes_on_is_late_again(self):
        for bounded in by_wait, by_shield, by_sleep:
            with self.subTest(bounded.__name__):
                job = self.begin(with_fallback, bounded, 0.5)
                self.assertEqual(job.get(), "fallback")
                self.assertEqual(done, ["slow", "fallback"])
                self.assertIn("first COMPLETED", self.steps(job))
                self.assertEqual(self.output(job), "")

    def test_a_step_that_is_in_time_waits_for_no_timer(self):
        async def in_time(run):
            await asyncio.wait([asyncio.ensure_future(
                run.step("first", note, "first"))], timeout=60)
            await run.sleep("one", 1)

        job = self.begin(in_time)
        job.get()
        self.assertNotIn("outlasted", self.client.task_steps(job.id)[0])

    def test_a_late_step_still_wins_against_its_slower_fallback(self):
        async def hedged(run):
            first = asyncio.ensure_future(run.step("first", slow, 0.3))
            ended, _ = await asyncio.wait([first], timeout=TIMER_S)
            self.assertFalse(ended)
            ended, _ = await asyncio.wait(
                [first, asyncio.ensure_future(
                    run.step("second", asyncio.sleep, 0.8, "second"))],
                return_when=asyncio.FIRST_COMPLETED)
            note([one.result() for one in ended])
            await run.sleep("one", 1)

        self.begin(hedged).get()
        self.assertEqual(done, ["slow", ["slow"], ["slow"]])

    def test_a_timer_may_span_several_steps(self):
        async def both(run):
            await run.step("before", asyncio.sleep, 1.3)
            await run.step("first", slow)

        async def spanning(run):
            try:
                await asyncio.wait_for(both(run), 1.6)
            except TimeoutError:
                note("late")
            await run.sleep("one", 1)

        self.begin(spanning).get()
        self.assertEqual(done, ["slow", "late", "late"])

    def test_a_timeout_that_fails_the_run_lets_its_retry_do_the_step(self):
        async def uncaught(run, bounded):
            return await asyncio.gather(
                bounded(run.step("first", slow)),
                run.step("beside", asyncio.sleep, 0.2, "beside"))

        for bounded in CANCELLING:
            with self.subTest(bounded.__name__):
                job = self.begin(uncaught, bounded, retry_failed=1)
                self.assertEqual(job.get(), ["slow", "beside"])
                self.assertEqual(done, ["slow", "slow"])

    def test_so_does_one_that_is_raised_again_behind_a_step(self):
        async def alerts(run, fn):
            try:
                return await by_wait_for(run.step("first", fn))
            except TimeoutError:
                await run.step("alert", note, "alert")
                await run.sleep("one", 1)
                raise

        async def hangs():
            await asyncio.sleep(note(60))

        self.assertEqual(self.begin(alerts, slow, retry_failed=1).get(), "slow")
        self.assertEqual(done, ["slow", "alert", "slow"])
        self.failure(self.begin(alerts, hangs, retry_failed=2))
        self.assertEqual(done, [60, "alert", 60, 60])

    def test_without_its_timer_a_cancelled_step_runs_and_warns(self):
        async def deployed(step):
            return await (step if done else by_wait_for(step))

        job = self.begin(with_fallback, deployed)
        self.assertEqual(job.get(), "slow")
        self.assertIn("an earlier run has given up before step first",
                      self.output(job))

    def test_a_step_that_is_cancelled_after_its_work_is_cancelled_again(self):
        async def cancels(run):
            step = asyncio.ensure_future(run.step(
                "first", lambda: note(step.cancel())))
            asyncio.get_running_loop().call_later(TIMER_S, step.cancel)
            await asyncio.gather(
                asyncio.wait([step]), run.step("beside", asyncio.sleep, 0))
            note(step.cancelled())
            await run.sleep("one", 1)

        job = self.begin(cancels)
        job.get()
        self.assertEqual(done, [True] * 3)
        self.assertIn("first COMPLETED", self.steps(job))

    def test_a_requeue_keeps_the_branch_that_the_workflow_has_taken(self):
        def second():
            if done.count(note("second")) == 1:
                raise OSError("down")
            return "second"

        async def failing(run):
            try:
                return await by_wait_for(run.step("first", slow))
            except TimeoutError:
                return await run.step("second", second)

        job = self.begin(failing)
        self.failure(job)
        self.client.requeue_task(job.id)
        self.assertEqual(job.get(), "second")
        self.assertEqual(done, ["slow", "second", "second"])

    def test_a_timer_that_has_fired_between_steps_keeps_back_new_ones(self):
        async def ships(run):
            await run.step("pack", asyncio.sleep, 0.4)
            await asyncio.sleep(0.8)
            await run.step("ship", note, "ship")

        async def late(run):
            try:
                await asyncio.wait_for(ships(run), 1.1)
            except TimeoutError:
                await run.step("cancel", note, "cancel")
                await run.sleep("one", 1)
                await run.step("mail", note, "mail")

        job = self.begin(late)
        job.get()
        self.assertEqual((done, self.output(job)), (["cancel", "mail"], ""))
        self.assertEqual(len(self.steps(job)), 5)

    def test_a_timer_that_beats_a_waiting_failure_warns(self):
        async def both(run):
            await asyncio.gather(by_wait_for(run.step("first", fail)),
                                 run.step("beside", asyncio.sleep, 0.5))

        job = self.begin(both)
        self.failure(job)
        self.assertIn("step first has failed, and was cancelled while",
                      self.output(job))

    def test_cancelling_a_call_warns_that_it_does_not_wait(self):
        async def undoes(run):
            child = asyncio.ensure_future(run.call(
                "hotel", double.options(start_time="+1d"), 1))
            try:
                await run.step("flight", fail)
            except StepFailed:
                child.cancel()
                await run.step("undo", int)

        job = self.begin(undoes)
        job.get()
        self.assertIn("asyncio has cancelled step hotel. That stops its",
                      self.output(job))


class Background(Case):
    def test_a_task_goes_on_in_a_replay_until_it_is_cancelled_again(self):
        async def approves(run, is_woken):
            async def remind():
                if is_woken:
                    await go.wait()
                while True:
                    await run.sleep("remind", 2)
                    sent.append(await run.step("reminder", int))

            sent, go = [], asyncio.Event()
            await run.step("ask", int)
            reminds = asyncio.create_task(remind())
            if is_woken:
                await run.step("open", int)
                go.set()
            await run.wait_for("approval", timeout=30)
            reminds.cancel()
            await run.sleep("after", 3)
            return len(sent)

        for is_woken in False, True:
            for seconds, n_sent in (1, 0), (7, 3):
                job = self.queue(approves, is_woken)
                self.t.advance(seconds)
                self.client.signal_task(job.id, name="approval")
                self.assertEqual((job.get(), self.output(job)), (n_sent, ""))

    def test_steps_that_are_cancelled_together_lose_in_each_replay(self):
        async def gives_up(run):
            try:
                await asyncio.wait_for(asyncio.gather(*(
                    run.step(name, asyncio.sleep, 60) for name in "abc")),
                    TIMER_S)
            except TimeoutError:
                await run.step("late", note, "late")
            await run.sleep("s", 1)

        self.queue(gives_up).get()
        self.assertEqual(done, ["late"])


if __name__ == "__main__":
    unittest.main()
