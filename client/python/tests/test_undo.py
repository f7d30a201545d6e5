# SPDX-License-Identifier: MIT
"""run.undo, and how the children of a workflow end with it."""
import asyncio
import unittest
from unittest import mock

import stint
from stint import ChildFailed, NoRetry, current_run, task
from stint._workflows import undo
from workflow_case import Case, broken, done, double, fail, note


@task(retry_failed=2, retry_delay=30)
def unbook(what):
    run = current_run()
    if what in broken:
        fail("cannot undo " + what)
    note("undo %s: %s %s" % (what, run.undone_status, run.undone_value))


@task
async def aunbook(what):
    await asyncio.sleep(0)
    note("undo " + what)


def book(run, what, fn=note):
    run.undo(what, unbook, what)
    return run.step(what, fn, what)


def trip(run):
    book(run, "car")
    book(run, "hotel")
    run.wait_for("go")


@task
def shipping(what):
    book(current_run(), what)
    current_run().wait_for("go")


UNDONE = ["car", "hotel", "undo hotel: COMPLETED hotel",
          "undo car: COMPLETED car"]


class UndoCase(Case):
    def status(self, job, key="status"):
        return self.client.task_status(job.id)[key]

    def why(self, job):
        return self.client.why(job.id)["reason"]

    def stopped(self, fn, **options):
        job = self.queue(fn, **options)
        self.t.run()
        self.assertEqual(job.stop(), "STOPPING")
        return job

    def refuses(self, text, fn, *args, **named):
        self.assertRaisesRegex(stint.Error, text, fn, *args, **named)


class Undo(UndoCase):
    def test_a_stop_runs_the_undos_newest_first(self):
        job = self.stopped(trip, unique="u")
        self.assertEqual(self.status(job, "reason"), "undoing")
        self.assertIn("undoing its work, and then ends as STOPPED",
                      self.why(job))
        self.assertEqual(job.stop(), "STOPPING")
        self.refuses("being stopped", self.client.signal_task, job.id,
                     name="go")
        self.refuses("being stopped", self.queue, trip, unique="u")
        self.t.run()
        self.assertEqual((self.status(job), done), ("STOPPED", UNDONE))
        self.refuses("has undone", self.client.requeue_task, job.id,
                     from_step="hotel")
        self.client.requeue_task(job.id)
        self.t.run()
        self.assertEqual(done, [*UNDONE, "car", "hotel"])

    def test_now_interrupts_and_runs_no_undo(self):
        def stops(_):
            job.stop()
            self.client.stop_task(job.id, now=True)
            try:
                self.t.skip(1)
            finally:
                note(current_run().cancel_reason)

        job = self.queue(lambda run: book(run, "car", stops))
        self.t.run()
        self.assertEqual((self.status(job), done), ("STOPPED", ["stopped"]))
        self.client.delete_task(job.id)

    def test_giving_up_and_expiring_undo_and_keep_the_status(self):
        def gives_up(run):
            book(run, "car")
            raise NoRetry("no visa")

        def alerts(run):
            try:
                book(run, "car", fail)
            except stint.StepFailed:
                run.step("alert", note, "alert")
                raise

        async def times_out(run):
            await run.undo("car", unbook, "car")
            run.undo("none", aunbook, "none")
            await run.step("car", self.t.skip, 61)

        for fn, options, status, error, effects in (
                (gives_up, {}, "FAILED", "no visa",
                 ["car", "undo car: COMPLETED car"]),
                (alerts, {}, "FAILED", "step car failed",
                 ["car", "alert", "undo car: FAILED None"]),
                (times_out, {}, "TIMEOUT", "timeout",
                 ["undo none", "undo car: FAILED None"]),
                (trip, {"stop_time": "+1h"}, "EXPIRED", "", UNDONE)):
            done.clear()
            failure = self.failure(self.queue(fn, **options))
            self.assertEqual((failure.status, done), (status, effects))
            self.assertIn(error, failure.error or "")

    def test_a_def_workflow_has_an_async_undo(self):
        self.stopped(lambda run: [run.undo("a", aunbook, "a"), trip(run)])
        self.t.run()
        self.assertEqual(done, [*UNDONE, "undo a"])

    def test_a_bug_undoes_nothing_until_somebody_stops_the_workflow(self):
        for bug in (lambda run: 1 / 0, lambda run: run.sleep("", 1)):
            done.clear()
            job = self.queue(lambda run, bug=bug: [book(run, "car"), bug(run)])
            self.failure(job)
            self.assertIn("stop it to undo its work", self.why(job))
            self.refuses("owes undos", self.client.delete_task, job.id)
            self.refuses("owes undos", self.client.requeue_task, job.id,
                         reset=True)
            self.assertEqual(
                self.client.act("delete", status="FAILED")["skipped"], 1)
            self.assertEqual((job.stop(), done), ("STOPPING", ["car"]))
            self.t.run()
            self.assertEqual((self.status(job), done[1:]),
                             ("STOPPED", UNDONE[3:]))

    def test_only_now_deletes_and_nothing_replaces_what_owes_undos(self):
        job = self.queue(trip, unique="u")
        self.t.run()
        self.refuses("owes undos", self.queue, trip, unique="u",
                     on_duplicate="replace")
        self.assertEqual(self.client.act("delete", ids=[job.id])["failed"], 1)
        self.assertEqual(
            self.client.act("delete", ids=[job.id], now=True)["done"], 1)

    def test_a_requeue_goes_on_with_an_undo_that_has_failed(self):
        broken.add("car")
        job = self.stopped(trip)
        self.assertIn("cannot undo car", self.failure(job).error)
        self.assertEqual((done[3:], self.passed()),
                         (["cannot undo car"] * 3, 60))
        self.assertIn("requeue it to go on undoing", self.why(job))
        self.refuses("has undone", self.client.requeue_task, job.id,
                     from_step="car")
        broken.clear()
        self.client.requeue_task(job.id)
        self.assertEqual(self.failure(job).status, "STOPPED")
        self.assertEqual(done[:3] + done[6:], UNDONE)

    def test_an_undo_behind_its_step_is_stored_however_the_run_ends(self):
        async def pays(run):
            run.undo("car", aunbook, await run.step("car", note, "car"))

        async def pauses(run):
            await asyncio.gather(pays(run), run.wait_for("go"))

        async def has_bug(run):
            await pays(run)
            run.undo("hotel", aunbook, "hotel")
            raise KeyError("bug")

        for fn in pauses, has_bug:
            done.clear()
            job = self.stopped(fn)
            self.t.run()
            self.assertEqual((self.status(job), done),
                             ("STOPPED", ["car", "undo car"]))

    def test_an_undo_behind_its_step_warns_once_and_has_no_value(self):
        def late(run):
            for what in "car", "hotel":
                run.undo("book", unbook, run.step("book", note, what))
                run.sleep("s", 1)
            raise NoRetry("no visa")

        job = self.queue(late)
        self.assertRegex(self.failure(job).error,
                         "the undo book#2 has no undone_value.*use its "
                         "arguments.*steps are: book, book#2$")
        self.assertEqual(self.output(job).count("Call run.undo first"), 1)

    def test_only_a_cause_that_has_reached_the_function_gives_up(self):
        def wraps(cause, kind=KeyError):
            raise kind() from cause

        async def in_branch(run):
            async def branch():
                wraps(NoRetry())

            await book(run, "car")
            async with asyncio.TaskGroup() as group:
                group.create_task(branch())

        def cycle(run):
            book(run, "car")
            a, b = KeyError(), KeyError()
            a.__cause__, b.__cause__ = b, a
            raise a

        def in_step(_):
            note("try")
            if done.count("try") < 2:
                wraps(NoRetry())

        for fn, status, effects in (
                (in_branch, "FAILED", ["car", UNDONE[3]]),
                (cycle, "FAILED", ["car"]),
                (lambda run: book(run, "car", in_step), "COMPLETED",
                 ["try", "try"]),
                (lambda run: [note("plain"), wraps(NoRetry())], "FAILED",
                 ["plain", "plain"])):
            done.clear()
            job = self.queue(fn, retry_failed=1)
            self.t.advance(600)
            self.assertEqual((self.status(job), done), (status, effects))

    def test_an_undo_waits_for_its_function_and_for_a_package_that_undoes(self):
        for lack, text in (
                (mock.patch.object(undo._Undoing, "_handler", lambda *_: None),
                 "function unbook"),
                (mock.patch("stint._worker.invoke.is_undoing", lambda _: False),
                 "package of 0.5")):
            done.clear()
            job = self.stopped(trip)
            with lack:
                self.t.advance(61)
            self.assertIn(text, self.why(job))
            self.assertEqual((self.failure(job).status, done),
                             ("STOPPED", UNDONE))

    def test_a_schedule_goes_on_only_if_it_has_undone_all(self):
        job = self.queue(lambda run: book(run, "car", fail), repeats=0,
                         period=3600, on_failure="next")
        self.t.advance(3601)
        self.assertEqual(done, ["car", "undo car: FAILED None"] * 2)
        broken.add("car")
        self.t.advance(3 * 3600)
        self.assertEqual((self.status(job), done.count("car")), ("FAILED", 3))


class Children(UndoCase):
    def test_children_undo_before_their_workflow_in_any_group(self):
        for group, n in ("main", 1), ("other", 1), ("main", 70), ("other", 70):
            done.clear()
            job = self.stopped(lambda run, group=group, n=n: [
                book(run, "car"),
                run.map("m", shipping.options(group=group), ["box"] * n)])
            self.assertIn("has stopped its children", self.why(job))
            self.t.run()
            self.assertEqual(done[1 + n:], ["undo box: COMPLETED box"] * n
                             + UNDONE[3:])
            self.assertEqual(self.status(job), "STOPPED")

    def test_a_workflow_names_the_child_whose_undo_has_failed(self):
        broken.add("box")
        for group in "main", "other":
            job = self.stopped(lambda run, group=group: run.call(
                "c", shipping.options(group=group), "box"))
            self.t.advance(30)
            self.assertEqual(self.status(job), "QUEUED")
            self.t.advance(60)
            self.assertEqual(self.status(job), "STOPPED")
            self.assertRegex(self.why(job),
                             r"child %s/\S+ has not undone" % group)

    def test_children_end_with_their_workflow_unless_it_has_a_bug(self):
        for error, effects in ((None, [2]), (NoRetry(), [2]),
                               (KeyError(), [1, 2])):
            async def leaves(run, error=error):
                later = double.options(start_time="+1h")
                asyncio.ensure_future(run.call("a", later, 1))
                asyncio.ensure_future(
                    run.call("b", later.options(detached=True), 2))
                await run.sleep("s", 1)
                if error:
                    raise error

            done.clear()
            self.queue(leaves)
            self.t.advance(7200)
            self.assertCountEqual(done, effects)

    def test_a_cancelled_call_stops_its_children(self):
        async def cancels(run):
            call = asyncio.ensure_future(
                run.call("a", double.options(start_time="+1h"), 1))
            await run.sleep("s", 1)
            call.cancel()
            await run.sleep("rest", 7200)

        self.queue(cancels).get()
        self.assertEqual(done, [])

    def test_starting_over_waits_for_the_children(self):
        async def rounds(run, is_second=False):
            if is_second:
                return note("second")
            call = asyncio.ensure_future(run.call("c", shipping, "box"))
            await asyncio.wait([call, asyncio.ensure_future(run.sleep("s", 1))],
                               return_when=asyncio.FIRST_COMPLETED)
            run.start_over(True)

        broken.add("box")
        self.queue(rounds).get()
        self.assertEqual(done, ["box", *["cannot undo box"] * 3, "second"])


@task
def slow(seconds):
    current_run().sleep("s", seconds)
    return seconds


class Maps(UndoCase):
    def test_a_map_ends_at_its_signal_or_its_timeout(self):
        def mails(run):
            try:
                results = run.map("m", slow, [10, 30], until="cancel",
                                  timeout=limit)
            except ChildFailed as e:
                results = e.results
            return [results, run.wait_for("cancel", timeout=0)]

        for limit, signal_at, result in (  # noqa: B007
                (60, None, [[10, 30], None]), (20, None, [[10, None], None]),
                (60, 20, [[10, None], None]), (60, 0, [[None, None], None]),
                (None, 5, [[None, None], None]),
                (0, None, [[None, None], None])):
            job = self.queue(mails)
            if signal_at:
                self.t.advance(signal_at)
            if signal_at is not None:
                self.client.signal_task(job.id, name="cancel")
            self.assertEqual(job.get(), result)

    def test_a_signal_that_stops_no_child_stays(self):
        job = self.queue(lambda run: [run.map("m", slow, [10], until="cancel"),
                                      run.wait_for("cancel", timeout=0)])
        self.t.advance(5)
        self.client.disable_task(job.id)
        self.t.advance(10)
        self.client.signal_task(job.id, name="cancel")
        self.client.enable_task(job.id)
        self.assertEqual(job.get(), [[10], True])

    def test_each_item_gets_its_own_result_in_any_order(self):
        def shuffles(run):
            items.append(items.pop(0))
            got = dict(zip(items, run.map("m", double, items)))
            run.sleep("s", 1)
            return got

        items = ["a", "b", "c", "a"]
        self.assertEqual(self.queue(shuffles).get(),
                         {"a": "aa", "b": "bb", "c": "cc"})


class OtherItems(unittest.TestCase):
    def test_they_fail_only_in_a_test_of_replays(self):
        @task
        def counts():
            return current_run().map("m", double, [len(done)])

        for replay in False, True:
            done.clear()
            with stint.testing(replay=replay):
                if replay:
                    self.assertRaisesRegex(stint.TaskFailed, "other items",
                                           counts.delay().get)
                else:
                    self.assertEqual(counts.delay().get(), [0])


if __name__ == "__main__":
    unittest.main()
