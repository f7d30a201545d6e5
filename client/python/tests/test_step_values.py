# SPDX-License-Identifier: MIT
"""What a workflow gets of the values of its steps.
client/node/test/step_values.test.mjs has the same cases."""
import enum
import io
import logging
import pickle
import sqlite3
from collections import Counter, defaultdict, deque, namedtuple
from dataclasses import dataclass, field, make_dataclass
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from functools import partial
from http import HTTPStatus
from pathlib import Path
from types import SimpleNamespace
from unittest import mock
from uuid import uuid4
from zoneinfo import ZoneInfo

from stint import WaitTimeout, task
from workflow_case import Case, done, note

Plan = enum.Enum("Plan", "FREE PRO")


class Reason(enum.Enum):
    FUNDS = "funds"


@dataclass
class Payment:
    details: dict


@dataclass(frozen=True, slots=True)
class Line:
    status: HTTPStatus
    pair: tuple
    tags: set


@dataclass(init=False)
class ExpiredRow:
    name: str

    def __getattr__(self, name):
        raise (RuntimeError if name == "name" else AttributeError)(name)


class Values(Case):
    def test_a_value_that_cannot_be_read_does_not_repeat_its_step(self):
        rows = []

        def insert():
            rows.append(1)
            return ExpiredRow()

        def creates(run):
            run.step("insert", insert)
            run.sleep("s", 1)

        job = self.queue(creates, retry_failed=3)
        job.get()
        self.assertEqual(rows, [1])
        self.assertIn("raises RuntimeError when it is read (name)",
                      self.output(job))

    def test_the_pickles_of_an_earlier_release_open(self):
        for name in ("orm_rows\n_save", "orm_rows\n_refresh", "orm_rows\n_load",
                     "stand_ins\nAttributes"):
            found = pickle.loads(b"cstint._workflows.%s\n." % name.encode())
            self.assertEqual(found.__name__, name.split()[1])

    def test_a_step_touches_nothing_that_it_is_given(self):
        touched = []

        class Record:
            def __getattribute__(self, name):
                touched.append(name)
                return object.__getattribute__(self, name)

        def passes(run):
            for record in Record(), Record():
                run.step("argument", id, record)
                run.step("closure", lambda: id(record))  # noqa: B023
            run.sleep("s", 1)

        self.queue(passes).get()
        self.assertEqual(touched, [])

    def test_usual_types_come_back_as_they_were(self):
        row = {"id": uuid4(), "at": datetime.now(UTC), "key": b"\0",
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

    def test_an_exception_in_a_value_comes_back_as_a_copy(self):
        def keeps(run):
            sent, gone, bad = run.step("all", lambda: [
                "sent", OSError(2, "gone"), {"error": ValueError("bad")}])
            note((sent, type(gone), gone.errno, repr(bad)))
            run.step("many", lambda: [ValueError("x" * 99)] * 5000)
            run.sleep("s", 1)

        self.queue(keeps).get()
        self.assertEqual(done, 2 * [
            ("sent", FileNotFoundError, 2, "{'error': ValueError('bad')}")])

    def test_a_row_of_sqlite_comes_back_as_it_was(self):
        database = sqlite3.connect(":memory:")
        self.addCleanup(database.close)
        database.row_factory = sqlite3.Row
        rows = database.execute(
            """SELECT 1 id, 2 id, count(*), x'00' 'a"b', NULL""").fetchall()
        job = self.queue(lambda run: bool(
            [note(run.step("rows", rows.copy)), run.sleep("s", 1)]))
        job.get()
        self.assertEqual(done, [rows, rows])
        self.assertEqual((done[1][0]["ID"], self.output(job)), (1, ""))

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
                (lambda run: run.step("a", object), "plain data: the"),
                (lambda run: run.step("a", lambda: circle), "nested deeper"),
                (lambda run: run.call("a", mock.MagicMock()), "in the place")]:
            with self.subTest(text):
                self.assertIn(text, self.failure(self.queue(fn)).error)

    def test_a_workflow_gets_the_mock_that_its_step_returns(self):
        get = mock.MagicMock()
        get.return_value.json.return_value = {"id": 7}

        def fetches(run):
            note(run.step("a", get).json())
            note(run.step("b", lambda: {"all": [get()]})["all"][0].json())
            run.sleep("s", 1)

        self.queue(fetches).get()
        self.assertEqual(done, [{"id": 7}] * 4)

    def test_a_replay_knows_a_member_of_an_enum_by_its_name_first(self):
        def plans(run):
            plan = run.step("plan", lambda: Plan.PRO)
            run.sleep("s", 1)
            return plan.name

        for later, name in ("FREE BASIC PRO", "PRO"), ("FREE PLUS", "PLUS"):
            job = self.queue(plans)
            self.t.run()
            with mock.patch(__name__ + ".Plan", enum.Enum("Plan", later)):
                self.assertEqual(job.get(), name)

    def test_a_response_keeps_its_status_and_a_body_that_has_room(self):
        class Response:
            ok = property(lambda _: True)
            text = property(lambda self: self._content.decode())

            def __init__(self, content):
                self.status_code, self._content = 201, content
                self.url, self.links = "SECRET", {"next": {"url": "/8"}}
                self.headers = {"Location": "/7", "Set-Cookie": "SECRET"}

        def get(content) -> Response:
            return Response(content)

        def reads(content, run):
            response = run.step("get", get, content)
            note([response.raise_for_status().status_code, response.ok,
                  response.headers["location"], response.links["next"]["url"]])
            run.sleep("s", 1)
            return response.json()

        job = self.queue(partial(reads, b'{"id": 7}'))
        self.assertEqual(job.get(), {"id": 7})
        self.assertNotIn("SECRET", str(self.client.task_steps(job.id)))
        for content in b"x" * 262000, b"\0" * 100000, None:
            self.assertIn("can only read status_code", self.failure(
                self.queue(partial(reads, content))).error)
        self.assertEqual(done, [[201, True, "/7", "/8"]] * 8)

    def test_any_other_object_keeps_its_public_data(self):
        user = SimpleNamespace(id=7, since=date(2020, 1, 2), password="SECRET",
                               dsn="SECRET", _hash="SECRET")
        user.team = logging.Logger("SECRET")  # neither a row nor a namespace

        def reads(use, run):
            first, = run.step("users", lambda: [user])
            note([bool(first), first.id, first.since])
            run.sleep("s", 1)
            use(first)

        for use in (lambda one: one.team, lambda one: one.password, len,
                    lambda one: one.save(), lambda one: setattr(one, "id", 8)):
            job = self.queue(partial(reads, use))
            self.assertIn("can only read id, since.", self.failure(job).error)
            self.assertNotIn("SECRET", str(self.client.task_steps(job.id)))
        self.assertEqual(done, [[True, 7, user.since]] * 10)

    def test_a_namespace_keeps_those_within_it_as_far_as_they_fit(self):
        reply = SimpleNamespace(id=7)
        reply.choices = [SimpleNamespace(text="hi", reply=reply,
                                         password="SECRET")]
        job = self.queue(
            lambda run: run.step("a", lambda: reply).choices[0].text)
        self.assertEqual(job.get(), "hi")
        self.assertNotIn("SECRET", str(self.client.task_steps(job.id)))
        everyone = [SimpleNamespace(id=7) for _ in range(30)]
        for one in everyone:
            one.friends = everyone
        reply.choices[0].text *= 200000
        for value in reply, everyone[0]:
            self.assertEqual(self.queue(lambda run, value=value: run.step(
                "a", lambda: value).id).get(), 7)

    def test_a_stand_in_prints_as_its_value_unless_that_has_credentials(self):
        def logs(run):
            row = run.step("row", SimpleNamespace, id=7)
            self.assertIsInstance(row, SimpleNamespace)
            with self.assertLogs("shop") as logs:
                logging.getLogger("shop").info("%s", row)
            self.assertEqual(logs.records[0].message, note(f"{row}"))
            secret = run.step("user", SimpleNamespace, id=7, password="SECRET")
            self.assertNotIn("SECRET", repr(secret))
            run.sleep("s", 1)
            return str(secret)

        self.assertIn("the value of step user was not stored",
                      str(self.failure(self.queue(logs))))
        self.assertEqual(done, ["namespace(id=7)"] * 2)

    def test_a_later_step_may_return_a_stand_in(self):
        def passes_on(run):
            row = run.step("row", SimpleNamespace, id=7)
            row = run.step("again", lambda: row)
            run.sleep("s", 1)
            return [row.id, isinstance(row, SimpleNamespace)]

        self.assertEqual(self.queue(passes_on).get(), [7, True])

    def test_a_dict_whose_keys_are_attributes_keeps_them(self):
        class Intent(dict):
            __getattr__ = dict.get

        def pays(run):
            paid, = run.step("pay", lambda: [Intent(card=Intent(last=4))])
            note([paid.card.last, paid, hasattr(paid, "id")])
            run.sleep("s", 1)

        job = self.queue(pays)
        job.get()
        self.assertEqual(done, [[4, {"card": {"last": 4}}, False]] * 2)
        self.assertEqual(self.client.task_steps(job.id)[0]["result"],
                         [{"card": {"last": 4}}])

    def test_an_object_whose_data_is_too_large_does_not_fail_its_step(self):
        job = self.queue(lambda run: [run.step(
            "a", SimpleNamespace, stdout="x" * 300000), 1][1])
        self.assertEqual(job.get(), 1)
        self.assertIn("its data is too large", self.output(job))

    def test_an_object_of_stripe_keeps_its_data(self):
        class Intent:
            def __init__(self, **data):
                self._data = data

            def __getattr__(self, name):
                raise AttributeError(name)

        def pays(run):
            paid = run.step("pay", Intent, id=7, charges=[Intent(net=5)])
            note([paid.id, paid["charges"][0]["net"]])
            run.sleep("s", 1)
            paid.cancel()

        self.assertIn("it holds a Intent", self.failure(self.queue(pays)).error)
        self.assertEqual(done, [[7, 5]] * 2)

    def test_data_that_looks_like_a_tag_stays_data(self):
        def keeps(run):
            note(run.step("a", lambda: value))
            run.sleep("s", 1)

        like_tags = [{"$stint": ["value", 1]}, {"$stint": ["lost", "x"]},
                     {"$stint": ["date", "2020-01-01"]}]
        for value in *like_tags, [date(2000, 1, 1), *like_tags]:
            done.clear()
            self.queue(keeps).get()
            self.assertEqual(done, [value] * 2)
        echo = task(name="echo")(lambda one: one)
        job = self.queue(lambda run: run.call("c", echo, like_tags[0]))
        self.assertEqual(job.get(), like_tags[0])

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
            job = self.queue(
                lambda run, use=use: note(use(run.step("a", object))),
                retry_failed=3)
            e = self.failure(job)
            self.assertIn("step a was not stored: it holds a object", e.error)
            self.assertEqual((e.task["times_failed"], done), (1, []))

    def test_a_lazy_collection_comes_back_as_a_list(self):
        for value in {0: 1, 1: 2}.keys(), range(2), deque([0, 1]):
            job = self.queue(lambda run, value=value: repr(
                run.step("a", lambda: {"all": value})))
            self.assertEqual(job.get(), "{'all': [0, 1]}")
        self.assertIn("a range of more than", self.failure(self.queue(
            lambda run: run.step("a", range, 10**12))).error)

    def test_a_set_is_sorted_and_so_are_those_that_are_made_of_it(self):
        letters = "abcdefghijklmnop"

        def loops(run):
            found = run.step("a", lambda: {"all": set(letters), "n": [{8, 1}],
                                           "fixed": frozenset(letters)})
            every = found["all"]
            note(["".join(one) for one in (
                every, found["fixed"], every - {"z"}, {"a"} | every,
                (every.pop() for _ in letters))] + [list(found["n"][0])])
            run.sleep("s", 1)

        self.queue(loops).get()
        self.assertEqual(done, [[letters] * 5 + [list({8, 1})]] * 2)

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

    def test_nor_is_other_work_that_has_not_run(self):
        async def send():
            note("sent")

        mail = send()
        self.addCleanup(mail.close)
        for error, fn in {"is a map": lambda: map(note, "ab"),
                          "holds a coroutine": lambda: {"a": [mail]}}.items():
            job = self.queue(lambda run, fn=fn: note(run.step("a", fn)))
            self.assertIn(error, self.failure(job).error)
        self.assertEqual(done, [])

    def test_a_value_that_is_no_json_names_the_remedy(self):
        with mock.patch("sys.stderr", io.StringIO()) as said:
            self.failure(self.queue(lambda run: [run.step("a", int), object()]))
        self.assertIn("annotation of the result", said.getvalue())
        for value in Decimal(), {7: 1}:
            job = self.queue(lambda run, value=value: run.start_over(value))
            self.assertIn("annotation of the parameter",
                          self.failure(job).error)
        job = self.queue(lambda run: run.save([date(2000, 1, 1)]))
        self.assertIn("Convert it, as with", self.failure(job).error)

    def test_a_wait_ends_at_a_time_and_a_far_one_names_the_clock(self):
        end = datetime(2027, 1, 1, tzinfo=UTC)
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

    def test_a_wait_for_a_job_goes_on_to_a_time_of_the_real_clock(self):
        end = datetime(2031, 1, 1, tzinfo=UTC)

        def waits(run, is_endless):
            return run.wait_for("never") if is_endless else run.sleep("s", end)

        endless, job = self.queue(waits, True), self.queue(waits, False)
        with self.assertLogs("stint"):
            job.get()
        self.assertEqual(self.t.now, end)
        self.assertRaises(WaitTimeout, endless.get)
        self.assertEqual(self.t.now, end)
