# SPDX-License-Identifier: MIT
"""The rules of docs/guides/workflows.md, within stint.testing().
client/node/test/step_rules.test.mjs has the same cases, and
test_workflow_worker.py those that need a real worker."""
import asyncio
import builtins
import enum
import errno
import gc
import io
import itertools
import logging
import pickle
import traceback
import unittest
import urllib.error
import warnings
from collections import Counter, defaultdict, namedtuple
from dataclasses import dataclass, field, make_dataclass
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from functools import partial
from http import HTTPStatus
from pathlib import Path
from types import SimpleNamespace
from unittest import mock
from uuid import uuid4
from zoneinfo import ZoneInfo

import stint
from stint import StepFailed, current_run, task
from stint._workflows.replay import Turns
from test_workflows import Case, body, done, double, fail, flow, note


class Declined(ValueError):
    def __init__(self, code, connection):
        super().__init__(code)
        self.code, self.connection = code, connection

    def __str__(self):
        return "%s at %s" % (self.code, self.connection.__name__)


class Sealed(ValueError):
    def __new__(cls, text, _):
        return super().__new__(cls, text)


class Reason(enum.Enum):
    FUNDS = "funds"


def decline():
    raise Declined("expired", unittest)


@task(timeout=600, retry_failed=2, retry_delay=5, priority=3)
def patient(work):
    note(current_run().is_last_attempt)
    return work()


@task(timeout=600)
async def unhurried(work):
    return await work()


@task(retry_on=KeyError)
def picky(kind):
    raise kind(note("picky"))


@task
def declines(as_step):
    return current_run().step("pay", decline) if as_step else decline()


@dataclass
class Payment:
    details: dict


@dataclass(frozen=True, slots=True)
class Line:
    status: HTTPStatus
    pair: tuple
    tags: set


class Values(Case):
    def test_usual_types_come_back_as_they_were(self):
        row = {"id": uuid4(), "at": datetime.now(timezone.utc), "key": b"\0",
               "token": [date.today(), timedelta(days=2), Path("a/b")],
               "why": Reason.FUNDS,
               "price": {"net": Decimal("1.10")}}

        def keeps(run):
            note(run.step("row", lambda: row))
            note(run.step("now", datetime.now))
            run.sleep("s", 1)

        self.queue(keeps).get()
        self.assertEqual((done[0], done[2], done[1]), (row, row, done[3]))
        self.assertIs(type(done[3]), datetime)

    def test_those_types_need_no_pydantic_under_an_annotation(self):
        def price() -> Decimal:
            return Decimal("1.10")

        with mock.patch.dict("sys.modules", pydantic=None):
            job = self.queue(lambda run: repr(run.step("a", price)))
            self.assertEqual(job.get(), "Decimal('1.10')")

    def test_a_value_that_cannot_be_kept_gets_advice_that_fits(self):
        circle = [date.today()]
        circle += [circle, circle]
        for fn, text in [
                (lambda run: run.step("a", mock.MagicMock()), "Let the mock"),
                (lambda run: run.step("a", object), "plain data, or"),
                (lambda run: run.step("a", lambda: circle), "nested deeper"),
                (lambda run: run.call("a", mock.MagicMock()), "patch what")]:
            with self.subTest(text):
                self.assertIn(text, self.failure(self.queue(fn)).error)

    def test_a_time_keeps_its_zone(self):
        at = datetime(2027, 3, 20, 9, tzinfo=ZoneInfo("Europe/Berlin"))
        job = self.queue(lambda run: str(
            run.step("at", lambda: at) + timedelta(days=14)))
        self.assertEqual(job.get(), "2027-04-03 09:00:00+02:00")

        def annotated() -> datetime:
            return at

        job = self.queue(lambda run: str(
            run.step("at", annotated) + timedelta(days=14)))
        self.assertEqual(job.get(), "2027-04-03 09:00:00+02:00")

    def test_an_enum_that_comes_back_as_its_value_warns(self):
        job = self.queue(lambda run: run.step(
            "get", lambda: {"status": [HTTPStatus.OK]}))
        self.assertEqual(job.get(), {"status": [200]})
        self.assertIn("step get has returned <HTTPStatus.OK: 200>",
                      self.runs(job)[0]["output"])

    def test_a_collection_that_comes_back_plain_warns(self):
        for value, plain in [(namedtuple("Point", "x")(1), [1]),
                             (Counter("a"), {"a": 1}), (defaultdict(list), {})]:
            job = self.queue(lambda run, v=value: run.step("get", lambda: [v]))
            self.assertEqual(job.get(), [plain])
            self.assertIn("get has returned a %s, and" % type(value).__name__,
                          self.runs(job)[0]["output"])

    def kept(self, fn):
        """Returns the value of a step in the first run and in a replay."""
        done.clear()
        self.queue(lambda run: [note(run.step("a", fn)),
                                run.sleep("s", 1)][1]).get()
        self.assertEqual(len(done), 2)
        return list(done)

    def test_a_dataclass_is_kept_with_or_without_an_annotation(self):
        paid = Payment({"fee": Decimal("1.10"), "lines": [
            Line(HTTPStatus.OK, ("a", time(9)), {1, 2})]})

        def pay() -> Payment:
            return paid

        for value in self.kept(pay) + self.kept(lambda: paid):
            self.assertEqual(value, paid)
            self.assertIs(value.details["lines"][0].status, HTTPStatus.OK)

    def test_a_step_completes_although_its_dataclass_cannot_be_kept(self):
        @dataclass
        class Local:
            n: int

        for value in Local(1), Payment({"connection": object()}):
            def pay(run, value=value):
                return run.step("pay", lambda: value)

            job = self.queue(lambda run, pay=pay: [pay(run), "paid"][1])
            self.assertEqual(job.get(), "paid")
            job = self.queue(lambda run, pay=pay: pay(run).details)
            self.assertIn("step pay was not stored", self.failure(job).error)

    def test_a_replay_gives_an_added_field_its_default(self):
        def pays(run):
            paid = run.step("pay", Payment, {})
            run.sleep("s", 1)
            return paid.tags

        job = self.queue(pays)
        self.t.run()
        with mock.patch(__name__ + ".Payment", make_dataclass("Payment", [
                "details", ("tags", list, field(default_factory=list))])):
            self.assertEqual(job.get(), [])

    def test_a_replay_without_the_class_has_only_the_fields(self):
        def pays(run):
            paid = run.step("pay", Payment, {"fee": 1})
            run.sleep("s", 1)
            return isinstance(paid, Line) if note(paid.details) else None

        job = self.queue(pays)
        self.t.run()
        with mock.patch(__name__ + ".Payment", lambda _: None):
            self.assertIn("has not loaded that class", self.failure(job).error)
        self.assertEqual(done, [{"fee": 1}])

    def test_a_step_completes_although_its_value_is_lost(self):
        async def pays(run):
            await run.step("charge", lambda: note("charge") and object())
            await run.step("mail", mock.AsyncMock())
            await run.sleep("s", 1)
            return "paid"

        job = self.queue(pays)
        self.assertEqual((job.get(), done), ("paid", ["charge"]))
        self.assertIn("the value of step charge could not be kept",
                      self.runs(job)[0]["output"])

    def test_any_use_of_a_lost_value_fails_the_task(self):
        for use in (bool, str, list, hash, lambda v: v.id, lambda v: v["id"],
                    lambda v: v == 1, lambda v: isinstance(v, set), format):
            job = self.queue(lambda run, use=use: note(use(run.step("a", set))),
                             retry_failed=3)
            e = self.failure(job)
            self.assertIn("step a was not stored: it holds a set", e.error)
            self.assertEqual((e.task["times_failed"], done), (1, []))

    def test_a_step_keeps_numbers_texts_and_keys_that_json_lacks(self):
        def keeps(run):
            done.append(repr(run.step("a", lambda: value)))
            run.sleep("s", 1)

        for value in float("nan"), {
                "id": 7, "rows": [-float("inf"), "\ud83d", "a\0", 2**70],
                "by": {1: [Decimal(1)], (2, "b"): {None: 1}, "\0": 2}}:
            done.clear()
            self.queue(keeps).get()
            self.assertEqual(done, [repr(value)] * 2)

    def test_a_generator_is_no_step(self):
        def sends():
            yield note("sent")

        job = self.queue(lambda run: [run.step("a", sends), note("on")][1],
                         retry_failed=3)
        self.assertIn("step a failed: TypeError: the result is a generator",
                      self.failure(job).error)
        self.assertEqual(done, [])

    def test_a_value_that_is_no_json_names_the_remedy(self):
        with mock.patch("sys.stderr", io.StringIO()) as said:
            self.failure(self.queue(lambda run: run.step("a", Decimal)))
        self.assertIn("annotation of the result", said.getvalue())
        job = self.queue(lambda run: run.start_over(Decimal()))
        self.assertIn("annotation of the parameter", self.failure(job).error)

    def test_a_wait_ends_at_a_time_and_a_far_one_names_the_clock(self):
        end = datetime(2027, 1, 1, tzinfo=timezone.utc)
        job = self.queue(lambda run: run.wait_for("upgrade", timeout=end))
        with self.assertLogs("stint") as logs:
            self.t.advance(end - timedelta(seconds=1))
        self.assertIn("testing(now=", logs.output[0])
        self.assertEqual(job.status()["status"], "QUEUED")
        self.t.advance(1)
        self.assertEqual(job.status()["status"], "COMPLETED")

    def test_a_sleep_takes_a_time_as_text_and_the_clock_a_span(self):
        job = self.queue(lambda run: run.sleep("s", "2000-01-05T00:00:00.000Z"))
        self.t.advance("3d")
        self.assertEqual(job.status()["status"], "QUEUED")
        self.t.advance("1d")
        self.assertEqual(job.status()["status"], "COMPLETED")

    def test_a_failure_that_is_not_caught_tells_how_to_catch_it(self):
        def misses(run):
            try:
                run.step("pay", decline)
            except Declined:
                run.step("undo", int)

        self.assertRegex(self.failure(self.queue(misses)).task["output"],
                         r"To handle \S*Declined, catch StepFailed")

        def saga(run):
            try:
                run.step("pay", decline)
            except StepFailed:
                run.step("undo", int)
                raise

        for fn in saga, lambda run: run.step("pay", decline):
            self.assertNotIn("To handle", self.failure(
                self.queue(fn)).task.get("output", ""))


class Timeouts(Case):
    def test_each_step_and_each_stretch_has_the_whole_timeout(self):
        def nine(run):
            for _ in range(9):
                run.step("slow", self.t.skip, 50)
                self.t.skip(50)
            return run.time_left()

        self.assertEqual(self.queue(nine).get(), 10)
        late = self.queue(lambda run: [run.step("a", int), self.t.skip(60)])
        self.assertEqual(self.failure(late).status, "TIMEOUT")
        self.assertEqual(self.steps(late), ["a COMPLETED"])

    def test_the_last_timeout_of_a_step_raises_step_failed(self):
        def saga(run):
            try:
                run.step("hotel", lambda: self.t.skip(note(60)))
            except StepFailed as e:
                return run.step("undo", list, [e.status, e.error, e.cause])

        job = self.queue(saga, retry_failed=1)
        self.assertEqual(job.get(), ["TIMEOUT", "timeout after 60 s", None])
        self.assertEqual(done, [60, 60])
        self.assertEqual([run["status"] for run in self.runs(job)],
                         ["TIMEOUT", "TIMEOUT", "COMPLETED"])

    def test_a_timeout_that_is_not_caught_ends_the_task_as_timeout(self):
        job = self.queue(lambda run: run.step("hotel", self.t.skip, note(60)),
                         retry_failed=1)
        failure = self.failure(job)
        self.assertEqual((failure.status, failure.error),
                         ("TIMEOUT", "step hotel failed: timeout after 60 s"))
        self.assertEqual(self.steps(job, "status", "attempts"), ["FAILED 2"])

    def test_what_a_step_returns_after_a_cancel_is_not_stored(self):
        def tool():
            try:
                self.t.skip(note(1 if done else 61))
            except stint.Cancelled:
                return "cut short"
            return "whole"

        job = self.queue(lambda run: run.step("a", tool), retry_failed=1)
        self.assertEqual(job.get(), "whole")

    def test_a_retry_without_a_try_left_names_retry_failed(self):
        def retry(*_):
            raise stint.Retry("busy", after=1)

        text = "retry_failed leaves no try for this Retry: busy"
        for fn, error in (
                (retry, text),
                (lambda run: run.step("a", retry), "step a failed: " + text),
                (lambda run: run.step("a", patient, retry),
                 "step a failed: " + text)):
            job = self.queue(fn, retry_failed=1)
            self.assertEqual(self.failure(job).error, error)
            self.assertEqual(self.runs(job)[0]["error"], "busy")

    def test_a_cancelled_step_does_not_keep_its_timeout(self):
        async def race(run):
            loser = asyncio.ensure_future(run.step("a", asyncio.Event().wait))
            await asyncio.sleep(0.01)
            loser.cancel()
            await asyncio.wait([loser])
            for _ in range(2):
                await run.step("b", self.t.skip, 50)

        self.assertIsNone(self.queue(race).get())

    def test_a_late_step_lets_the_step_beside_it_finish(self):
        async def charge():
            await asyncio.sleep(0.01)
            self.t.skip(note(100))

        async def both(run):
            await asyncio.gather(run.step("quote", asyncio.Event().wait),
                                 run.step("charge", unhurried, charge))

        job = self.queue(both)
        self.assertEqual(self.failure(job).error,
                         "step quote failed: timeout after 60 s")
        self.assertEqual(done, [100])
        self.assertEqual(sorted(self.steps(job)),
                         ["charge COMPLETED", "quote FAILED"])

    def test_steps_that_queue_within_them_do_not_time_out(self):
        async def fan_out(run):
            slot = asyncio.Lock()

            async def fetch(i):
                async with slot:
                    await asyncio.sleep(0.01)
                    self.t.skip(40)
                return i

            return await asyncio.gather(
                *(run.step("fetch-%d" % i, fetch, i) for i in range(4)))

        self.assertEqual(self.queue(fan_out).get(), [0, 1, 2, 3])

    def test_a_task_as_a_step_has_its_own_timeout_and_retries(self):
        self.queue(lambda run: run.step("a", patient,
                                        lambda: self.t.skip(599))).get()
        done.clear()
        job = self.queue(lambda run: run.step("a", patient, fail))
        self.failure(job)
        self.assertEqual(done, [False, "boom", False, "boom", True, "boom"])
        self.assertEqual(self.passed(), 599 + 10)
        self.assertIn("without its options priority", self.output(job))
        job = self.queue(lambda run: run.step("a", patient.options(timeout=1)))
        self.assertIn("give them to its @task", self.failure(job).error)
        for kind, n_tries in (KeyError, 2), (OSError, 1):
            done.clear()
            self.failure(self.queue(lambda run, kind=kind: run.step(
                "a", picky, kind), retry_failed=1))
            self.assertEqual(len(done), n_tries)


class Replays(Case):
    def causes(self, fn):
        def twice(run):
            try:
                run.step("pay", fn)
            except StepFailed as e:
                self.assertIs(e.__cause__, e.cause)
                note(pickle.loads(pickle.dumps(e)).cause)
            run.sleep("s", 1)

        self.queue(twice).get()
        self.assertEqual(len(done), 2)
        return [done.pop(), done.pop()]

    def test_the_cause_is_the_same_in_every_run(self):
        for cause in self.causes(decline):
            self.assertIsInstance(cause, Declined)
            self.assertEqual((str(cause), cause.code),
                             ("expired at unittest", "expired"))
            self.assertRaisesRegex(AttributeError, "lacks the field connection",
                                   getattr, cause, "connection")
        for cause in self.causes(lambda: open("/no/such/file")):
            self.assertIs(type(cause), FileNotFoundError)
            self.assertEqual(cause.errno, errno.ENOENT)

    def test_the_cause_keeps_what_handlers_branch_on_but_no_credentials(self):
        def pay():
            e = OSError("declined")
            e.values = [Reason.FUNDS, Decimal("1.10"), b"\0\xff"]
            e.response = SimpleNamespace(
                body="x" * 20000, status_code=402, headers={"a": "SECRET"},
                data={"code": 7, "cookies": "SECRET"})
            e.request = SimpleNamespace(body="SECRET")
            raise stint.NoRetry("no") from e

        for outer in self.causes(pay):
            cause = outer.__cause__
            self.assertEqual(cause.values,
                             [Reason.FUNDS, Decimal("1.10"), b"\0\xff"])
            self.assertEqual(vars(cause.response),
                             {"status_code": 402, "data": {"code": 7}})
            for owner, name in (cause, "request"), (cause.response, "body"):
                self.assertRaisesRegex(AttributeError, "the field " + name,
                                       getattr, owner, name)
        error = urllib.error.HTTPError("u", 404, "gone", {}, None)
        for cause in self.causes(mock.Mock(side_effect=error)):
            self.assertEqual(cause.code, 404)
            self.assertIn("404: gone", traceback.format_exception(
                type(cause), cause, None)[-1])

    def test_the_cause_keeps_the_body_of_a_response(self):
        class Response:
            text = property(lambda _: '{"code": 7}')

        error = OSError("declined")
        error.response = Response()
        self.assertEqual([cause.response.json() for cause in self.causes(
            mock.Mock(side_effect=error))], [{"code": 7}] * 2)

    def test_the_cause_keeps_exceptions_and_objects_in_its_fields(self):
        class Response:
            ok = property(lambda _: False)
            __bool__ = ok.fget

        error = ValueError("invalid")
        error.items = [mock.Mock(path="email"), 7]
        error.orig, error.response = OSError(17, "exists"), Response()
        for cause in self.causes(mock.Mock(side_effect=error)):
            self.assertEqual([cause.items[0].path, cause.items[1]],
                             ["email", 7])
            self.assertEqual((type(cause.orig), str(cause.orig)),
                             (FileExistsError, "[Errno 17] exists"))
            self.assertFalse(cause.response or cause.response.ok)

    def test_the_cause_keeps_the_fields_that_an_object_has_in_its_data(self):
        class Details:
            def __init__(self):
                self._data = {"decline_code": "funds", "client_secret": "x"}

            def __getattr__(self, name):
                return getattr(SimpleNamespace(**self._data), name)

        error = OSError("declined")
        error.error = Details()
        for cause in self.causes(mock.Mock(side_effect=error)):
            self.assertEqual(vars(cause.error), {"decline_code": "funds"})

    @unittest.skipUnless(hasattr(asyncio, "TaskGroup"), "needs Python 3.11")
    def test_the_cause_keeps_the_members_of_a_group(self):
        error = builtins.ExceptionGroup("two", [KeyError("a"), OSError("b")])
        for cause in self.causes(mock.Mock(side_effect=error)):
            self.assertEqual(list(map(repr, cause.exceptions)),
                             ["KeyError('a')", "OSError('b')"])

    def test_the_cause_is_an_instance_of_a_class_that_cannot_be_made(self):
        for cause in self.causes(mock.Mock(side_effect=Sealed("a", "b"))):
            self.assertIsInstance(cause, Sealed)

    def test_a_class_that_cannot_be_found_gives_way_to_its_base(self):
        class Local(KeyError):
            pass

        def raises():
            raise Local("k")

        self.assertEqual([(type(one), one.args) for one in self.causes(raises)],
                         [(KeyError, ("k",))] * 2)

    def test_progress_and_state_stay_and_never_go_back(self):
        def shown():
            status = job.status()
            return note([status.get("progress", {}).get("percent"),
                         status.get("state")])

        def counts(run):
            for i in 1, 2, 3:
                run.progress(i)
                run.save(i)
                shown()
                run.sleep("s", 10)

        job = self.queue(counts)
        self.t.advance(15)
        self.assertEqual((job.status()["status"], shown()), ("QUEUED", [2, 2]))
        job.get()
        self.assertEqual(done, sorted(done))
        self.assertEqual(done[-1], [3, 3])
        self.assertEqual(shown(), [None, 3])
        self.client.requeue_task(job.id, from_step="s#3")
        self.assertIsNone(job.status().get("state"))

    def test_the_failure_of_a_child_has_a_cause(self):
        def calls(as_step, run):
            try:
                run.call("c", declines, as_step)
            except StepFailed as e:
                return [isinstance(e.cause, Declined), str(e.cause)]

        for as_step in False, True:
            self.assertEqual(self.queue(partial(calls, as_step)).get(),
                             [True, "expired at unittest"])

    def test_the_cause_of_a_child_says_why_it_lacks_a_field(self):
        def calls(run):
            try:
                run.call("c", declines, False)
            except StepFailed as e:
                return e.cause.code

        self.assertIn("lacks the field code, because a task keeps only",
                      self.failure(self.queue(calls)).error)

    def test_a_save_before_a_new_step_counts_although_others_are_skipped(self):
        def machine(run):
            if run.state is None:
                run.step("first", int)
                raise stint.Again(state=1)
            run.save(2)
            return run.step("second", lambda: job.status()["state"])

        job = self.queue(machine)
        self.assertEqual(job.get(), 2)
        self.assertNotIn("Again", self.output(job))

    def test_again_without_a_new_step_warns(self):
        def spins(run):
            run.step("poll", bool)
            raise stint.Again(after=10)

        job = self.queue(spins)
        self.t.advance(5)
        self.assertEqual(self.output(job), "")
        self.t.advance(10)
        self.assertIn("run.start_over", self.output(job))


class StepsAtOnce(Case):
    def test_a_failure_waits_for_the_steps_beside_it(self):
        async def book(what):
            await asyncio.sleep(0.02)
            if done.count("busy") < n_busy:
                fail("busy")
            note(what)

        async def saga(run):
            try:
                await asyncio.gather(run.step("flight", picky, OSError),
                                     run.step("car", book, "car"))
            except StepFailed:
                note("caught")
                await run.step("undo", note, "undo")
            await run.sleep("s", 1)

        for n_busy in 0, 1:
            done.clear()
            self.queue(saga, retry_failed=1).get()
            self.assertEqual(done, ["picky", *["busy"] * n_busy, "car",
                                    "caught", "undo", "caught"])

    @unittest.skipUnless(hasattr(asyncio, "TaskGroup"), "needs Python 3.11")
    def test_no_step_begins_before_the_function_has_got_a_failure(self):
        async def reserve():
            await asyncio.sleep(0.02)
            if done.count("busy") < n_busy:
                fail("busy")
            note("reserve")

        async def books(run):
            await run.step("reserve", reserve)
            await run.step("charge", note, "charge")

        async def beside(run):
            await run.step("look", asyncio.sleep, 0.01)
            await run.call("ship", double, "ship")

        async def checks(run):
            try:
                async with asyncio.TaskGroup() as group:
                    group.create_task(run.step("fraud", picky, OSError))
                    group.create_task(books(run))
                    group.create_task(beside(run))
            except Exception:
                await run.step("undo", note, "undo")
            await run.sleep("s", 1)

        for n_busy in 0, 1:
            done.clear()
            self.queue(checks, retry_failed=1).get()
            self.assertEqual(done, ["picky", *["busy"] * n_busy, "reserve",
                                    "undo"])

    def test_a_loop_of_steps_sees_the_failure_beside_it(self):
        async def monitors(run):
            work = asyncio.ensure_future(run.step("work", fail))
            n = 0
            while not work.done():
                n += 1
                await run.step("status", asyncio.sleep, 0.01)
            note((n, work.exception().step))
            await run.sleep("s", 1)

        self.queue(monitors).get()
        self.assertEqual(done, ["boom", (2, "work"), (2, "work")])

    def test_a_handled_failure_does_not_keep_a_later_one(self):
        async def optional(run):
            try:
                await run.step("avatar", fail)
            except StepFailed:
                await run.step("default", int)

        async def bill():
            await asyncio.sleep(0.02)
            return "billed" if "outage" in done else fail("outage")

        async def main(run):
            await run.step("account", asyncio.sleep, 0.02)
            return await run.step("bill", bill)

        async def both(run):
            return await asyncio.gather(optional(run), main(run))

        job = self.queue(both)
        self.failure(job)
        with self.assertLogs("stint", "WARNING"):
            self.client.requeue_task(job.id)
        self.assertEqual(job.get(), [None, "billed"])

    def test_failures_keep_their_order_in_a_replay(self):
        async def late():
            await asyncio.sleep(0.02)
            self.t.skip(1)
            fail()

        async def both(run):
            try:
                await asyncio.gather(run.step("late", late),
                                     run.step("early", fail))
            except StepFailed as e:
                note(e.step)
            await run.sleep("s", 1)

        self.queue(both).get()
        self.assertEqual(done[2:], ["early", "early"])


class OrderOfTurns(unittest.TestCase):
    def test_the_last_taker_does_not_overtake_one_that_is_waking(self):
        async def race(n_turns):
            turns, order = Turns(asyncio.get_running_loop(), True), []

            async def take(name):
                await turns.take(None)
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
        self.assertRegex(self.output(job), "step book go on.*start_over")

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

    def test_deployments_can_change_the_signals_of_a_wait_with_a_name(self):
        def order(run):
            def wait():
                if others:
                    return run.wait_any(*others, "paid", timeout=9, step="paid")
                data = run.wait_for("paid", timeout=9)
                return data and ("paid", data)

            return [wait(), wait(), wait(), run.wait_any("paid", "void")]

        versions = [], ["void"], ["late", "void"]
        for old, new in itertools.permutations(versions, 2):
            job = self.queue(order)
            for n, others in enumerate([old, new], 1):  # noqa: B007
                self.client.signal_task(job.id, n, name="paid")
                self.t.advance(1)
            others = old  # The third wait has a deadline, and keeps it.
            self.t.advance(9)
            others = new
            self.client.signal_task(job.id, 3, name="void")
            self.assertEqual(job.get(),
                             [["paid", 1], ["paid", 2], None, ["void", 3]])

    def test_a_wait_that_does_not_fit_what_is_stored_fails_until_it_does(self):
        def order(run):
            wait = run.wait_any if len(names) > 1 else run.wait_for
            return [wait(*names, step=step), run.wait_for("shipped")]

        for changed, own, error in [
                (["void"], None, 'pass step="paid|void"'),
                (["late", "void", "paid"], None, 'pass step="paid|void"'),
                (["late", "void"], None, 'pass step="paid|void"'),
                (["late", "paid"], None, 'pass step="paid|void"'),
                (["late", "paid", "void"], "mine", 'pass step="paid|void"'),
                (["paid"], "paid|void", "has got the signal void")]:
            names, step = ["void", "paid"], None
            job = self.queue(order)
            self.client.signal_task(job.id, 1, name="void")
            self.t.advance(1)
            names, step = changed, own
            self.client.signal_task(job.id, 2, name="shipped")
            self.assertIn(error, self.failure(job).error)
            names, step = ['"late"', "void"], "paid|void"
            self.client.requeue_task(job.id)
            self.assertEqual(job.get(), [["void", 1], 2])

    def test_a_deployment_can_add_and_remove_waits_with_their_own_names(self):
        for wait in (lambda run, s: run.wait_for("ok", step=s),
                     lambda run, s: run.wait_any("no", "ok", step=s)[1],
                     lambda run, s: run.wait_any("ok", s, step=s)[1]):
            stages = ["boss", "team", "finance"]
            job = self.queue(lambda run, wait=wait, stages=stages: [
                wait(run, stage) for stage in stages])
            for n in 1, 2:
                self.client.signal_task(job.id, n, name="ok")
            self.t.advance(1)
            stages[:] = "legal", "team", "finance"
            for n in 3, 4:
                self.client.signal_task(job.id, n, name="ok")
            self.assertEqual(job.get(), [3, 2, 4])

    def test_a_wait_that_gets_a_name_keeps_what_is_stored(self):
        def order(run):
            return [*(run.wait_any("ok", "no", timeout=9, step=name)
                      for name in names), run.wait_for("shipped")]

        for named in ["a", "b", "c"], ["ok"] * 3:
            names = [None] * 3
            job = self.queue(order)
            self.client.signal_task(job.id, 1, name="ok")
            self.t.advance(5)
            names = named
            self.client.signal_task(job.id, 2, name="no")
            self.t.advance(1)
            self.client.signal_task(job.id, 3, name="shipped")
            self.assertEqual(job.get(), [["ok", 1], ["no", 2], None, 3])

    def test_a_new_wait_with_a_name_does_not_take_that_of_a_later_one(self):
        def order(run):
            early = is_new and run.wait_for("cancel", 0, step="early")
            run.step("ship", int)
            return [early, run.wait_for("cancel"), run.sleep("s", 9)]

        is_new = False
        job = self.queue(order)
        self.client.signal_task(job.id, 1, name="cancel")
        self.t.advance(1)
        is_new = True
        self.assertEqual(job.get(), [None, 1, None])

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

    def test_a_timer_beside_a_wait_warns_and_stint_does_not_fire_it(self):
        async def bounded(run):
            await asyncio.wait_for(run.wait_for("x"), 1000)

        async def sleeps(run):
            await asyncio.wait_for(run.sleep("x", 2001), 1000)

        async def within(run):
            async with asyncio.timeout(1000):
                await run.wait_for("x")

        for fn in [bounded, sleeps, within][:2 + hasattr(asyncio, "timeout")]:
            job = self.queue(fn)
            self.t.advance(2000)
            self.client.signal_task(job.id, name="x")
            job.get()
            self.assertRegex(self.output(job), "x waits beside a timer.* "
                             "Give run.wait_for a timeout")

    def test_a_span_may_be_a_text(self):
        job = self.queue(lambda run: (run.sleep("s", "1.5m"),
                                      run.wait_for("x", "+10s")))
        self.t.advance(99)
        self.assertEqual(job.status()["status"], "QUEUED")
        self.t.advance(2)
        self.assertEqual(job.status()["status"], "COMPLETED")


class Signals(Case):
    def test_wait_any_takes_the_oldest_or_times_out(self):
        job = self.queue(lambda run: [run.wait_any("error", "done", timeout=60)
                                      for _ in range(4)])
        self.client.signal_task(job.id, 1, name="error")
        self.client.signal_task(job.id, False, name="done")
        self.t.advance(5)
        self.assertEqual(self.client.signal_task(job.id, name="error"), "WOKEN")
        self.assertEqual(job.get(), [["error", 1], ["done", False],
                                     ["error", True], None])
        self.assertEqual(self.passed(), 65)
        self.assertIn("without |", self.failure(self.queue(
            lambda run: run.wait_any("a|b"))).error)
        self.assertIn("without #", self.failure(self.queue(
            lambda run: run.wait_any("a", "b#2"))).error)

    def test_signals_that_were_never_read_are_reported(self):
        def cart(run):
            run.step("pay", self.client.signal_task, run.id, name="item")

        job = self.queue(cart)
        job.get()
        self.assertEqual(job.status()["unread_signals"], ["item"])
        self.assertIn("has not read", job.status()["output"])
        self.assertIn("has not read the signal item",
                      str(self.client.why(job.id)))


class StartingOver(Case):
    def test_it_has_new_arguments_and_keys_and_keeps_its_signals(self):
        def counter(run, total):
            run.step("key", lambda: note(run.step_key))
            self.assertIn(run.state, (None, total))
            run.save(total)
            try:
                amount = run.wait_for("add")
            finally:
                if total == 0 and len(self.steps(job)) == 2 and not self.sent:
                    run.start_over(-1)  # at a pause, so it does not count
            return run.start_over(total + amount) if amount else total

        self.sent, job = False, self.queue(counter, 0, timeout=5, tags=["t"])
        self.t.run()
        self.sent = True
        for amount in 3, 4, 0:
            self.client.signal_task(job.id, amount, name="add")
        self.assertEqual(job.get(), 7)
        self.assertEqual(len(set(done)), 3)
        self.assertEqual([job.status()[key] for key in
                          ("args", "timeout", "tags")], [[7], 5, ["t"]])
        self.assertEqual(len(self.steps(job)), 2)

    def test_steps_under_way_end_first(self):
        async def slow():
            await asyncio.sleep(0.01)
            note("slow")

        async def branches(run, is_first):
            if is_first:
                asyncio.ensure_future(run.step("slow", slow))
                await asyncio.sleep(0)
                run.start_over(False)
            return done

        self.assertEqual(self.queue(branches, True).get(), ["slow"])

    def test_what_cannot_start_over(self):
        for text, fn in [
                ("inside step", lambda run: run.step("a", run.start_over)),
                ("set", lambda run: run.start_over({1})),
                ("too big", lambda run: run.start_over("x" * 2**20))]:
            self.assertIn(text, self.failure(self.queue(fn)).error)
        self.assertIn("a schedule", self.failure(self.queue(
            lambda run: run.start_over(), repeats=2)).error)
        self.assertRaisesRegex(RuntimeError, "plain call", flow)


class SmallerThings(Case):
    def test_a_job_is_stored_as_its_id(self):
        one, many = self.queue(lambda run: [
            run.step("one", double.delay, 1),
            run.step("many", lambda: {"jobs": [double.delay(2)]})]).get()
        self.assertEqual([stint.Job(id).get() for id in (one, *many["jobs"])],
                         [2, 4])

    def test_the_next_step_begins_with_its_first_attempt(self):
        def second(run):
            run.step("a", lambda: run.attempt > 1 or fail())
            return run.step("b", lambda: run.attempt)

        self.assertEqual(self.queue(second, retry_failed=1).get(), 1)

    def test_a_mock_of_a_task_can_be_a_step(self):
        fake = mock.create_autospec(double, return_value=5)
        job = self.queue(lambda run: run.step("a", fake, 1))
        self.assertEqual(job.get(), 5)

    def test_giving_up_names_the_clock(self):
        job = self.queue(lambda run: run.sleep("s", self.t.now.replace(2026)))
        self.assertRaisesRegex(stint.WaitTimeout,
                               r"at 2000-01-01.*testing\(now=", job.get)

    def test_a_rate_counts_no_wake_up(self):
        def pauses(run):
            note(self.passed())
            run.sleep("s", 1)
            run.call("c", double, "x")
            run.sleep("s", 1)
            return self.passed()

        self.client.set_limit("api", rate=1, per=100)
        body.side_effect = pauses
        jobs = [flow.options(limits=["api"]).delay() for _ in range(3)]
        self.assertEqual([job.get() for job in jobs], [2, 102, 202])

    def test_a_wake_up_stands_behind_no_retry(self):
        def work(run, fails):
            if fails:
                run.step("a", fail)
            run.sleep("s", 30)
            return self.passed()

        self.client.set_limit("api", rate=2, per=100)
        self.queue(work, True, limits=["api"], retry_failed=1)
        self.assertEqual(self.queue(work, False, limits=["api"]).get(), 30)


if __name__ == "__main__":
    unittest.main()
