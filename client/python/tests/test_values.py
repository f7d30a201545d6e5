# SPDX-License-Identifier: MIT
"""Typed arguments and results, with pydantic."""
from __future__ import annotations

import dataclasses
import enum
import subprocess
import sys
import unittest
from datetime import date, datetime, timedelta
from decimal import Decimal
from pathlib import Path
from typing import (TYPE_CHECKING, Any, ClassVar, Generic, Literal, Optional,
                    TypedDict, TypeVar, Union)
from unittest import mock
from uuid import UUID, uuid4
from zoneinfo import ZoneInfo

import httpx
import pydantic
import requests
from django.core.exceptions import ValidationError
from django.utils.functional import lazy
from django.utils.translation import lazy_number

import stint
from stint import task
from stint._workflows.values import step_values
from values_case import NOW, Case, echo_of, got

if TYPE_CHECKING:
    from nowhere import Unknown

T = TypeVar("T")


class Parsed(pydantic.BaseModel):
    parsed: None = None  # as the default of a type variable makes it


class Offer(pydantic.BaseModel):
    has_expired: ClassVar[bool] = False
    price: int

    @pydantic.model_validator(mode="after")
    def check(self):
        assert not self.has_expired
        return self


class Size(enum.Enum):
    SMALL = "s"


@dataclasses.dataclass
class Line:
    price: Decimal
    photo: bytes


class Order(pydantic.BaseModel):
    id: UUID = pydantic.Field(alias="orderId")
    due: date


class Plan(pydantic.BaseModel):
    month: int = 0
    lines: list[Line] = []
    due: Order | None = None

    @pydantic.model_validator(mode="before")
    @classmethod
    def migrate(cls, data):
        is_old = isinstance(data, dict) and "round" in data
        return {**data, "month": data["round"]} if is_old else data


class Login(pydantic.BaseModel):
    password: pydantic.SecretStr


class Account(Login):
    id: int


class Patch(pydantic.BaseModel):
    kind: Literal["patch"] = "patch"
    name: str | None = None
    email: str | None = pydantic.Field(None, alias="eMail")
    tags: list[str] = pydantic.Field(default_factory=list)
    key: UUID = pydantic.Field(default_factory=uuid4)


class Patches(pydantic.RootModel[list[Patch]]):
    pass


class Open(pydantic.BaseModel, extra="allow"):
    _token: str = ""
    _page: object = None


class Page(pydantic.BaseModel, Generic[T]):
    items: list[T]


class Eager(Patch):
    @classmethod
    def model_construct(cls, _fields_set=None, **values):
        return super().model_construct(**values)


class Row(TypedDict):
    a: int


ID = UUID(int=1)
CASES = [
    (datetime, NOW, "2026-01-02T03:04:05.000006Z"),
    (datetime, datetime(2026, 1, 2), "2026-01-02T00:00:00"),
    (date, date(2026, 1, 2), "2026-01-02"),
    (timedelta, timedelta(minutes=5), "PT5M"),
    (UUID, ID, str(ID)),
    (Decimal, Decimal("0.10"), "0.10"),
    (bytes, b"\0\xff", "AP8="),
    (Path, Path("/a b"), "/a b"),
    (Size, Size.SMALL, "s"),
    (Line, Line(Decimal(1), b"\xff"), {"price": "1", "photo": "_w=="}),
    (Order, Order(orderId=ID, due=date(2026, 1, 2)),
     {"orderId": str(ID), "due": "2026-01-02"}),
    (Optional[UUID], None, None),
    (Union[int, UUID], ID, str(ID)),
    (dict[int, list[date]], {1: [date(2026, 1, 2)]}, {"1": ["2026-01-02"]}),
]


@task
def mixed(a: Unknown, *days: date, n: int = None, **ids: UUID):
    got.append((a, days, n, ids))


@task(retry_failed=2)
def lies() -> date:
    got.append(1)
    return object()


class Values(Case):
    def test_there_and_back_as_plain_json(self):
        for kind, value, plain in CASES:
            with self.subTest(kind):
                job = echo_of(kind).delay(value)
                back = job.get()
                self.assertEqual([got[-1], back], [value] * 2)
                self.assertEqual({type(got[-1]), type(back)}, {type(value)})
                status = job.status()
                self.assertEqual([*status["args"], status["result"]],
                                 [plain] * 2)

    def test_a_state_and_a_signal_have_the_json_of_a_model(self):
        @task(name="shows")
        def shows():
            run = stint.current_run()
            run.save({"all": [patch, Line(Decimal(1), b"\xff")]})
            return run.wait_for("order")

        patch, job = Patch(key=ID), shows.delay()
        signal = self.t.client.signal_task
        circle = []
        circle += [circle, circle, patch]
        for unfit, why in [(Login(password="x"), "Login.*Convert it"),
                           ([patch, NOW], "datetime"), (circle, "deeper")]:
            self.assertRaisesRegex(stint.Error, why, signal, job.id, unfit)
        signal(job.id, Order(orderId=ID, due=date(2026, 1, 2)), name="order")
        self.assertEqual(job.get(), {"orderId": str(ID), "due": "2026-01-02"})
        self.assertEqual(job.status()["state"]["all"], [
            {"kind": "patch", "name": None, "eMail": None, "tags": [],
             "key": str(ID)}, {"price": "1", "photo": "_w=="}])

    def test_a_step_keeps_a_model_without_an_annotation(self):
        @task(name="replays")
        def replays():
            run = stint.current_run()
            got.append(run.step("a", lambda: value))
            run.sleep("s", 1)

        for value in (Order(orderId=ID, due=date(2026, 1, 2)), Open(own=(1,)),
                      Page[pydantic.HttpUrl](items=["https://example.org/a"]),
                      [Patches([Patch(eMail=None)])]):
            got.clear()
            replays.delay().get()
            self.assertEqual(got, [value, value])
        self.assertEqual(got[1][0].root[0].model_fields_set, {"email"})
        value = Eager(name="a")
        replays.delay().get()
        self.assertEqual(got[-1].model_fields_set, {"name"})
        private = Open()
        private._token = "t"
        for value in private, Login(password="p"):  # noqa: B007
            replays.delay().get()
            self.assertRaisesRegex(TypeError, "was not stored", bool, got[-1])

    def test_an_annotated_set_of_a_step_or_a_child_is_sorted(self):
        letters = "abcdefghijklmnop"

        @task(name="groups")
        def groups() -> dict[str, list[frozenset[str]]]:
            return {"all": [frozenset(letters)]}

        @task(name="members")
        def members() -> set[str]:
            return set(letters)

        @task(name="loops")
        def loops() -> set[str]:
            run = stint.current_run()
            for get in run.step, run.call:
                got.append("".join(get("a", groups)["all"][0]))
                got.append("".join(last := get("b", members)))
            return last

        self.assertEqual(loops.delay().get(), set(letters))
        self.assertEqual(set(got), {letters})

    def test_a_set_that_an_earlier_release_has_stored_keeps_its_order(self):
        codec = step_values.Codec(set[str])
        beside = {"form": step_values.form_of(codec).digest}
        self.assertEqual([
            type(step_values.decoded(None, codec, "a", ["b"], one)) is set
            for one in (beside, {**beside, "sets": True})], [True, False])

    def test_a_stored_response_raises_for_its_status(self):
        @task(name="checks")
        def checks():
            try:
                stint.current_run().step("a", lambda: given).raise_for_status()
            except (requests.HTTPError, httpx.HTTPStatusError) as e:
                return [e.response.status_code, e.response.json()]

        other = requests.Response()
        other.status_code, other._content = 402, b"[7]"
        for given in httpx.Response(402, json=[7]), other:  # noqa: B007
            self.assertEqual(checks.delay().get(), [402, [7]])

    def test_a_stored_response_has_its_bytes(self):
        @task(name="downloads")
        def downloads(hexed):
            return stint.current_run().step(
                "a", httpx.Response, 200, content=bytes.fromhex(hexed)
            ).content.hex()

        for body in "Müller".encode(), b"\x89PNG\0\xff":
            self.assertEqual(downloads.delay(body.hex()).get(), body.hex())

    def test_a_mock_need_not_fit_the_annotation_of_its_step(self):
        def charge() -> Offer:
            raise NotImplementedError

        patched = mock.create_autospec(charge)
        patched.__annotations__ = charge.__annotations__
        patched.return_value.price = 7
        job = task(name="autospec")(
            lambda: stint.current_run().step("a", patched).price).delay()
        self.assertEqual(job.get(), 7)

    def test_a_model_with_a_secret_keeps_its_other_fields(self):
        def create() -> Account:
            return Account(id=7, password="hush")

        job = task(name="accounts")(
            lambda: stint.current_run().step("a", create).id).delay()
        self.assertEqual(job.get(), 7)
        self.assertNotIn("hush", str(self.t.client.task_steps(job.id)))

    def test_a_replay_gets_the_defaults_that_a_stored_model_has_had(self):
        def deployed(vat):
            kind = pydantic.create_model("Quote", net=(int, ...),
                                         vat=(int, vat))

            def quote():
                return [kind(net=100), kind(net=100, vat=7)]
            quote.__annotations__ = {"return": list[kind]}
            return task(name="quote%d" % vat)(quote)

        @task
        def bills(method):
            run = stint.current_run()
            got.append(getattr(run, method)("quote", quote))
            run.wait_for("go")

        quote, later = deployed(19), deployed(21)
        jobs = [bills.delay("step"), bills.delay("call")]
        self.t.run()
        quote = later
        for job in jobs:
            self.t.client.signal_task(job.id, name="go")
            job.get()
            self.assertNotIn("defaults", self.t.client.task_steps(job.id)[0])
        self.assertEqual(
            [[(one.vat, one.model_fields_set) for one in two] for two in got],
            [[(19, {"net"}), (7, {"net", "vat"})]] * 4)

    def test_a_model_that_its_annotation_cannot_write_is_kept_without_it(self):
        def parse() -> Parsed:
            return Parsed.model_construct(parsed=Offer(price=5))

        @task
        def asks():
            got.append(stint.current_run().step("parse", parse).parsed)
            stint.current_run().sleep("s", 1)

        asks.delay().get()
        self.assertEqual(got, [Offer(price=5)] * 2)

    def test_a_time_within_an_annotated_value_keeps_its_zone(self):
        def slots() -> list[datetime]:
            return [datetime(2027, 3, 27, 9, tzinfo=ZoneInfo("Europe/Berlin"))]

        @task
        def reminds():
            first, = stint.current_run().step("slots", slots)
            got.append((first + timedelta(days=2)).isoformat())
            stint.current_run().sleep("s", 1)

        reminds.delay().get()
        self.assertEqual(got, ["2027-03-29T09:00:00+02:00"] * 2)

    def test_what_an_annotation_drops_is_stored_beside_the_result(self):
        at = datetime(2027, 3, 27, 9, tzinfo=ZoneInfo("Europe/Berlin"))

        def deployed():  # Its class cannot be found by its name.
            class Visit(pydantic.BaseModel, frozen=True):
                hours: dict[int, tuple[datetime, datetime]]
                _room: int = 0

            def book():
                visit = Visit(hours={1: (NOW, at)})
                visit._room = 7
                return visit

            book.__annotations__["return"] = Visit
            return book

        @task
        def visits():
            visit = stint.current_run().step("book", deployed())
            got.append(([str(one.tzinfo) for one in visit.hours[1]],
                        visit._room))
            stint.current_run().sleep("s", 1)

        job = visits.delay()
        job.get()
        self.assertEqual(got, [(["UTC", "Europe/Berlin"], 7)] * 2)
        self.assertEqual(self.t.client.task_steps(job.id)[0]["result"], {
            "hours": {"1": ["2026-01-02T03:04:05.000006Z", at.isoformat()]}})

    def test_a_replay_gets_the_id_that_a_model_has_generated(self):
        def parse() -> Patches:
            return [{"eMail": "a@b"}]

        @task
        def patches(patch: Patch):
            run = stint.current_run()
            got.append([(one.key, one.model_fields_set) for one in (
                patch, *run.step("parse", parse).root)])
            run.sleep("s", 1)

        patches.delay({"name": "n"}).get()
        first, replayed = got
        self.assertEqual(first, replayed)
        self.assertEqual([given for _, given in first], [{"name"}, {"email"}])

    def test_a_replay_gets_a_generated_private_attribute(self):
        class Cart(pydantic.BaseModel):
            _key: UUID = pydantic.PrivateAttr(default_factory=uuid4)
            _lock: object = pydantic.PrivateAttr(default_factory=object)

        def carts(cart):
            got.append(cart._key)
            stint.current_run().sleep("s", 1)

        carts.__annotations__["cart"] = Cart
        job = task(carts).delay({})
        job.get()
        self.assertEqual(got, [got[0]] * 2)
        self.assertNotIn("warning",
                         str(self.t.client.task_status(job.id, runs=True)))

    def test_start_over_converts_a_field_that_was_assigned_another_type(self):
        @task
        def refills(plan: Plan, price=None):
            if price is None:
                return got.append(plan)
            plan.lines = [Line(price, b""), {"price": "1.5", "photo": b""}]
            return stint.current_run().start_over(plan, None)

        refills.delay(Plan(), sum([])).get()
        self.assertEqual([repr(line.price) for line in got[0].lines],
                         ["Decimal('0')", "Decimal('1.5')"])
        self.assertRaisesRegex(stint.TaskFailed, "does not fit its annotation",
                               refills.delay(Plan(), "much").get)

    def test_start_over_refuses_arguments_that_contain_themselves(self):
        @task
        def circles(plan: Plan):
            plan.lines = [plan, plan]
            stint.current_run().start_over(plan)

        self.assertRaisesRegex(stint.TaskFailed, "refer to each other",
                               circles.delay(Plan()).get)

    def test_start_over_warns_of_a_private_attribute(self):
        @task
        def pages(value: Open, is_first=True):
            value._page = 2
            return is_first and stint.current_run().start_over(value, False)

        job = pages.delay(Open())
        job.get()
        self.assertIn("the private attribute _page in the arguments of",
                      str(self.t.client.task_status(job.id, runs=True)))

    def test_a_key_that_a_typed_dict_leaves_out_warns(self):
        def load():
            return {"due": date(2030, 1, 1), "discount": 10}

        load.__annotations__ = {
            "return": TypedDict("Bill", {"due": date})}
        job = task(name="loads_bill")(
            lambda: list(stint.current_run().step("load", load))).delay()
        self.assertEqual(job.get(), ["due"])
        self.assertIn("the undeclared key discount in the value of step load",
                      str(self.t.client.task_status(job.id, runs=True)))

    def test_zones_without_room_warn_and_the_step_completes(self):
        at = datetime(2027, 3, 27, 9, tzinfo=ZoneInfo("Europe/Berlin"))

        def slots() -> list[datetime]:
            return [at] * 8000

        @task
        def plans():
            return stint.current_run().step("slots", slots) == [at] * 8000

        job = plans.delay()
        self.assertIs(job.get(), True)
        self.assertIn("the time zone Europe/Berlin in the value of step slots",
                      str(self.t.client.task_status(job.id, runs=True)))

    def test_start_over_keeps_the_members_that_the_annotation_lacks(self):
        @task
        def renews(plan: Plan, is_first=True):
            plan.month += 1
            for line in plan.lines[1:]:
                line.price += 1
            return is_first and stint.current_run().start_over(
                plan=plan.model_copy(), is_first=False)

        def after(plan):
            job = stint.Job(self.t.client.queue_task("renews", [plan]))
            job.get()
            runs = self.t.client.task_status(job.id, runs=True)["runs"]
            return job.status()["vars"]["plan"], runs[-1]["output"] or ""

        line = {"price": "1", "photo": "", "size": "L"}
        plan = {"coupon": "HALF", "lines": [line],
                "due": {"orderId": str(ID), "due": "2026-01-02", "hour": 9}}
        self.assertEqual(after(plan), ({**plan, "month": 1}, ""))
        plan, output = after({"lines": [line, {**line, "price": "5"}]})
        self.assertEqual(plan["lines"], [line, {"price": "6", "photo": ""}])
        self.assertIn("drops the member size", output)
        self.assertEqual(after({"round": 3})[0], {"month": 4})

    def test_the_result_of_a_workflow_needs_no_annotation(self):
        @task
        def books():
            return stint.current_run().step("a", lambda: {
                "at": NOW, "lines": [Line(Decimal(1), b"\xff")]})

        @task
        def trusts():
            return stint.current_run().call("c", books)

        job = books.delay()
        self.assertEqual(job.get(), {
            "at": "2026-01-02T03:04:05.000006Z",
            "lines": [{"price": "1", "photo": "_w=="}]})
        self.assertIn("gets dicts and texts", job.status()["output"])
        self.assertRaisesRegex(stint.TaskFailed, "holds a datetime",
                               trusts.delay().get)

    def test_a_validator_that_refuses_in_a_replay_is_named_as_the_cause(self):
        def offer() -> Offer:
            return Offer(price=5)

        @task
        def of_argument(given: Offer):
            stint.current_run().wait_for("go")

        @task
        def of_step():
            stint.current_run().step("offer", offer)
            stint.current_run().wait_for("go")

        jobs = [of_argument.delay(offer()), of_step.delay()]
        self.t.run()
        with mock.patch.object(Offer, "has_expired", True):
            for job in jobs:
                self.t.client.signal_task(job.id, name="go")
                self.assertRaisesRegex(stint.TaskFailed,
                                       "Each replay checks it again", job.get)
        for job in jobs:
            self.t.client.requeue_task(job.id)
            self.assertIsNone(job.get())

    def test_the_copy_of_an_error_of_django_has_its_messages(self):
        def cleans():
            raise ValidationError({"password": [
                ValidationError(text, params={"n": 8}) for text in (
                    lazy(str, str)("at least %(n)d"),
                    lazy_number(lambda number: "%(n)d %% or more", str, "n"))]})

        @task
        def signs_up():
            try:
                stint.current_run().step("clean", cleans)
            except stint.StepFailed as e:
                return e.cause.message_dict

        self.assertEqual(signs_up.delay().get(),
                         {"password": ["at least 8", "8 % or more"]})

    def test_the_copy_of_a_validation_error_has_its_errors(self):
        @task
        def validates():
            try:
                stint.current_run().step("read", Order.model_validate, 7)
            except stint.StepFailed as e:
                return [e.cause.error_count(), e.cause.errors()[0]["type"],
                        "input" in e.cause.errors()[0]]

        with stint.testing():
            self.assertEqual(validates.delay().get(), [1, "model_type", False])

    def test_a_step_keeps_private_attributes_or_warns(self):
        def annotated() -> dict[str, list[Open]]:
            return {"all": [value]}

        @task(name="private")
        def private(is_annotated):
            run = stint.current_run()
            got.append(run.step("a", annotated if is_annotated
                                else lambda: annotated())["all"][0])
            run.sleep("s", 1)

        value = Open(own=1)
        value._page = (2, ID)
        for is_annotated in True, False:
            got.clear()
            private.delay(is_annotated).get()
            self.assertEqual([one._page for one in got], [(2, ID)] * 2)
        for name, hidden in ("_token", "hush"), ("_page", object()):
            value = Open(own=1)
            setattr(value, name, hidden)
            job = private.delay(True)
            job.get()
            self.assertEqual(got[-2:], [Open(own=1)] * 2)
            self.assertIn("the private attribute %s in" % name,
                          str(stint.Client().task_status(job.id, runs=True)))
            self.assertNotIn("hush", str(job.status()))

    def test_closures_with_one_code_have_their_own_annotations(self):
        def returning(value):
            def get():
                return value
            get.__annotations__ = {"return": type(value)}
            return get

        values = [{}, {"a"}, Patch(), Line(Decimal(1), b"a")]
        task(name="closures")(lambda: got.extend(
            stint.current_run().step("a", returning(value))
            for value in values)).delay().get()
        self.assertEqual(got, values)

    def test_a_model_keeps_which_fields_were_set(self):
        for kind, wrap, unwrap in (
                (Patch, lambda p: p, lambda p: p),
                (Patches, lambda p: Patches([p]), lambda p: p.root[0]),
                (dict[UUID, tuple[int, Patch]], lambda p: {ID: (1, p)},
                 lambda p: p[ID][1])):
            for patch in Patch(name="n"), Patch(eMail=None, tags=[]):
                back = echo_of(kind).delay(wrap(patch)).get()
                for one in unwrap(got[-1]), unwrap(back):
                    self.assertEqual(dict(one), dict(patch))
                    self.assertEqual(one.model_fields_set,
                                     patch.model_fields_set | {"kind", "key"})

    def test_a_default_that_was_changed_in_place_travels(self):
        patch = Patch()
        patch.tags.append("a")
        self.assertEqual(echo_of(Patch).delay(patch).get().tags, ["a"])

    def test_an_hour_that_comes_twice(self):
        at = datetime(2026, 10, 25, 2, 30, fold=1,
                      tzinfo=ZoneInfo("Europe/Rome"))
        self.assertEqual(echo_of(datetime).delay(at).get().timestamp(),
                         at.timestamp())

    def test_other_languages_send_plain_json(self):
        self.t.client.queue_task("mixed", [1, "2026-01-02"], {"x": str(ID)})
        wrong = self.t.client.queue_task("mixed", [1, "soon"])
        self.t.run()
        self.assertEqual(got, [(1, (date(2026, 1, 2),), None, {"x": ID})])
        self.assertRegex(stint.Job(wrong).status()["error"],
                         r"valid date.*\(days of mixed\)")

    def test_no_type_changes_silently(self):
        for kind, value in ((Any, NOW), (dict, {"a": NOW}), ("Unknown", NOW),
                            (dict[UUID, Any], {ID: NOW}), (str, ID),
                            (Optional[pydantic.SecretStr],
                             pydantic.SecretStr("x")),
                            (Login, Login(password="x")),
                            (unittest.TestCase, self)):
            with self.subTest(kind):
                self.assertRaises(stint.Refused, echo_of(kind).delay, value)

    def test_wrong_values_fail_in_the_caller_and_stay_secret(self):
        for kind, value in ((datetime, "a secret"), (Size, "a secret"),
                            (list[date], ["a secret"]),
                            (Order, {"orderId": "a secret"}), (UUID, NOW),
                            (UUID, None)):
            with self.subTest(kind), self.assertRaisesRegex(
                    stint.Refused, "does not fit its annotation") as why:
                echo_of(kind).delay(value)
            self.assertNotIn("a secret", str(why.exception))

    def test_plain_annotations_change_nothing(self):
        for kind, value in ((int, "7"), (str, 7), (float, 1), (str, None),
                            (int, 1.5), (int, "seven"), (list[int], ["a"]),
                            (tuple[int, int], [1, 2]), (Row, {"a": 1, "b": 2})):
            back = echo_of(kind).delay(value).get()
            self.assertEqual((back, type(back)), (value, type(value)))
        mixed.delay(1, n=None).get()

    def test_plain_json_stays_if_the_annotation_takes_it_as_it_is(self):
        for kind, value in ((Union[str, Path], "a"), (Union[Path, str], "a"),
                            (Union[bytes, str], "abcd"),
                            (Union[date, str], "2026-01-02"),
                            (Union[UUID, str], str(ID)),
                            (Union[Size, str], "s"), (Union[Decimal, int], 1),
                            (Union[Decimal, float], 0.5),
                            (Union[Line, dict], {"price": 1, "photo": ""})):
            with self.subTest(kind):
                back = echo_of(kind).delay(value).get()
                self.assertEqual((back, type(back)), (value, type(value)))

    def test_a_value_that_would_arrive_as_another_type_is_told_so(self):
        for kind in Union[str, Path], Union[Path, str]:
            self.assertRaisesRegex(
                stint.Refused, "a PosixPath that would arrive as a str: conv",
                echo_of(kind).delay, Path("a"))

    def test_a_value_that_would_change_is_told_where(self):
        @dataclasses.dataclass
        class Page:
            cursor: str = None

        for kind, value, words in (
                (Page, Page(), "its JSON does not fit.*cursor"),
                (list[Login], [Account(id=1, password="")],
                 "value.0 would change its class from Account to Login"),
                (dict[str, Login], {"a": Login(password="x")},
                 "value.a.password would arrive as another value")):
            self.assertRaisesRegex(stint.Refused, words, echo_of(kind).delay,
                                   value)

    def test_text_is_not_taken_for_bytes(self):
        for kind, value in ((bytes, "abcd"), (list[bytes], [b"a", "abcd"]),
                            (set[bytes], ["abcd"]),
                            (dict[bytes, int], {"abcd": 1}),
                            (Line, {"price": 1, "photo": "abcd"})):
            with self.subTest(kind):
                self.assertRaisesRegex(stint.Refused, "text where its",
                                       echo_of(kind).delay, value)

        @task
        def text() -> bytes:
            return "abcd"

        self.assertRaisesRegex(stint.TaskFailed, "text where its",
                               text.delay().get)

    def test_a_result_that_does_not_fit_fails_once(self):
        self.assertRaisesRegex(stint.TaskFailed, "the result does not fit",
                               lies.delay().get)
        self.assertEqual(got, [1])

    def test_a_unique_key_is_of_the_json(self):
        once = echo_of(UUID).options(unique=True)
        self.assertEqual(once.delay(ID).id, once.delay(value=str(ID)).id)

    def test_a_unique_key_leaves_out_the_defaults_of_a_model(self):
        once = echo_of(list[Patch]).options(unique=True)
        ids = [once.delay([one]).id for one in (
            Patch(key=ID), Patch(key=ID, name=None, eMail=None, tags=[]),
            {"kind": "patch", "key": str(ID), "name": None},
            Patch(key=ID, name="a"), Patch(key=ID, eMail="a"), Patch())]
        self.assertEqual([ids.index(id) for id in ids], [0, 0, 0, 3, 4, 5])

    def test_types_can_be_switched_off(self):
        for switch, said in (
                ("pass", "Kind"), ("stint.configure(types=False)", "str"),
                ("os.environ['STINT_TYPES'] = 'no'", "str")):
            self.assertEqual(subprocess.check_output([
                sys.executable, "-c", """if 1:
                import enum, os, stint
                class Kind(str, enum.Enum): A = "a"
                @stint.task
                def path(kind: Kind): return type(kind).__name__
                %s
                with stint.testing():
                    print(path.delay(Kind.A).get())
                """ % switch], text=True), said + "\n")

    def test_pydantic_is_imported_only_when_it_is_needed(self):
        said = subprocess.run([sys.executable, "-c", """if 1:
            import datetime, sys, stint
            @stint.task
            def plain(a: int, b: str = "") -> list[int]: return [a]
            @stint.task
            def typed(day: datetime.date): pass
            with stint.testing():
                plain.delay(1, "x").get()
                print("pydantic" in sys.modules)
                sys.modules["pydantic"] = None
                typed.delay("2026-01-02").get()
                typed.delay(datetime.date.today())
            """], capture_output=True, text=True)
        self.assertEqual(said.stdout, "False\n")
        self.assertIn("stay plain JSON", said.stderr)
        self.assertIn("holds a date, which JSON cannot represent. "
                      "Its annotation needs a "
                      "package: pip install", said.stderr)
