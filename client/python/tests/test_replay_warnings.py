# SPDX-License-Identifier: MIT
"""The warnings of what a workflow does outside its steps, or leaves behind.
client/node/test/replay.test.mjs has the same cases."""
import asyncio
import functools
import unittest

import stint
from stint import Again
from workflow_case import Case, done, double, note


class Warnings(Case):
    def test_a_function_that_has_read_its_state_may_skip_many_steps(self):
        def skips(run):
            for name in "" if run.state else "abc":
                run.step(name, int)
            run.save(1)
            run.sleep("s", 1)
            run.step("new", int)

        job = self.queue(skips)
        job.get()
        self.assertNotIn("has not come to", self.output(job))

    def test_a_replay_that_builds_on_the_saved_state_warns(self):
        def chat(reads, run):
            seen = reads and run.state or []
            for i in 1, 2:
                seen.append(i)
                run.save(seen)
                run.sleep("s", 1)

        for reads, n_warnings in (True, 2), (False, 0):
            job = self.queue(functools.partial(chat, reads))
            job.get()
            self.assertEqual(self.output(job).count("has read run.state"),
                             n_warnings)

    def test_a_state_is_for_the_retries_of_its_step_and_for_no_other(self):
        def read(run):
            note(run.state)
            if len(done) == 1:
                run.save(5)
                raise OSError

        def imports(run):
            run.step("a", read, run)
            run.step("b", read, run)
            return run.state

        job = self.queue(imports, retry_failed=1)
        self.assertEqual((job.get(), done), (5, [None, 5, None]))
        self.assertIn("after another step has saved", self.output(job))

    def test_a_step_that_would_go_on_from_the_state_of_another_warns(self):
        def imports(names, run):
            for name in names:
                run.step(name, lambda: [run.state, run.save(5), run.state])

        for names in "a", "ab":
            job = self.queue(functools.partial(imports, names))
            job.get()
            self.assertEqual("after another step has saved" in self.output(job),
                             len(names) > 1)

    def test_reading_the_state_after_a_save_warns_outside_a_step(self):
        def merges(is_within, run):
            run.save({"a": 1})
            run.step("one", lambda: note(run.state) if is_within else None)
            return is_within or note(run.state)

        for is_within in False, True:
            job = self.queue(functools.partial(merges, is_within))
            job.get()
            self.assertEqual("run.state is read after run.save"
                             in self.output(job), not is_within)
        self.assertEqual(done, [None, None])

    def test_a_function_that_builds_on_its_state_keeps_its_saves(self):
        def exports(run):
            for i in range(run.state or 0, 8):
                run.save(note(i) + 1)
                if i == 0:
                    run.step("mail", int)
                if i in (2, 5):
                    raise OSError("flaky")

        def batches(run):
            n = note(run.state or 0)
            run.save(n + 1)
            run.step("mail", int)
            if n < 7:
                raise Again(after=1)

        for fn in exports, batches:
            done.clear()
            self.queue(fn, retry_failed=3).get()
            self.assertEqual(done, list(range(8)))

    def test_a_cancelled_loser_leaves_its_signal_unread(self):
        async def races(run):
            await run.sleep("s", 10)
            _, losers = await asyncio.wait(
                [asyncio.ensure_future(run.wait_for(one)) for one in "ab"],
                return_when=asyncio.FIRST_COMPLETED)
            for one in losers:
                one.cancel()

        for names in "a", "ab":
            job = self.queue(races)
            for name in names:
                self.client.signal_task(job.id, name=name)
            job.get()
            self.assertNotIn("has taken a signal", self.output(job))
            self.assertEqual(job.status().get("unread_signals", []),
                             list(names[1:]))

    def test_a_retry_that_can_only_replay_a_bad_value_warns(self):
        def poll(run):
            if run.step("get", int, 503) != 200:
                raise OSError("it is down")

        for retries in 0, 2:
            job = self.queue(poll, retry_failed=retries)
            self.failure(job)
            # Of the runs that have failed alike, the last keeps its output.
            self.assertEqual(self.output(job).count("--from-step runs"),
                             retries and 1)

    def test_a_save_warns_after_a_pause_and_not_after_a_shutdown(self):
        def saves(leaves, run):
            run._must_leave = leaves.pop()
            try:
                run.step("a", int)
            finally:
                run.save(1)

        def sleeps(run):
            try:
                run.sleep("s", 1)
            finally:
                run.save(1)

        for fn, warns in ((functools.partial(saves, [False, True]), False),
                          (sleeps, True)):
            job = self.queue(fn)
            job.get()
            self.assertEqual(len(self.runs(job)), 2)
            self.assertIs("run.save is called" in self.output(job), warns)

    def test_a_delay_that_a_replay_repeats_warns(self):
        def mails(run):
            double.delay(1)
            run.sleep("s", 1)
            run.step("send", double.delay, 3)
            run.sleep("t", 1)

        job = self.queue(mails)
        job.get()
        self.assertEqual(self.output(job).count("delay() stands outside"), 2)
        job = self.queue(lambda run: [
            double.options(unique="once").delay(2), run.sleep("s", 1),
            run.step("send", double.delay, 3), run.sleep("t", 1),
            double.delay(4)] and None)
        job.get()
        self.assertEqual(self.output(job), "")

    def test_a_task_without_steps_that_a_replay_calls_again_warns(self):
        @stint.task
        def has_a_step():
            stint.current_run().step("a", double, 1)

        for call, warns in (lambda: double(1), True), (has_a_step, False):
            job = self.queue(lambda run, call=call: [call(), run.sleep("s", 1)])
            job.get()
            self.assertIs("replay calls it again" in self.output(job), warns)

    def test_a_step_that_is_added_to_a_loop_warns_once(self):
        names = ["bill"]

        def months(run):
            for _ in range(5):
                for name in names:
                    run.step(name, int)
                run.sleep("month", 10)

        job = self.queue(months)
        self.t.advance(25)
        names.append("receipt")
        job.get()
        self.assertEqual(self.output(job).count("step receipt is new"), 1)

    def test_no_step_follows_a_wait_that_lacks_its_await(self):
        paid = []

        async def pay(run):
            if run.wait_for("approval"):
                await run.step("pay", paid.append, 1)

        self.assertIn("step approval has not run",
                      str(self.failure(self.queue(pay))))
        self.assertEqual(paid, [])

    def test_a_step_that_a_pause_or_a_failure_drops_hinders_no_other(self):
        undone = []

        async def saga(run):
            try:
                for step in (run.sleep("s", 1), run.step("pay", int, "x"),
                             run.step("ship", int)):
                    await step
            finally:
                await run.step("undo", undone.append, 1)

        self.assertIn("pay", str(self.failure(self.queue(saga))))
        self.assertEqual(undone, [1])

    def test_a_failure_beside_an_open_child_warns(self):
        async def saga(run):
            await asyncio.gather(
                run.call("book", double, 1),
                run.step("pay", int, "no number"))

        self.assertIn("while step book is open",
                      self.failure(self.queue(saga)).task["output"])

    def test_a_finally_at_a_pause_reports_no_progress_and_warns_of_a_save(self):
        def tidy(run):
            try:
                run.progress(10)
                run.wait_for("go")
            finally:
                run.progress(100)
                run.save("finished")

        job = self.queue(tidy)
        self.t.run()
        self.assertEqual(job.status()["progress"]["percent"], 10)
        self.assertIn("A finally runs at each pause", self.output(job))


if __name__ == "__main__":
    unittest.main()
