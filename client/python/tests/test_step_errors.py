# SPDX-License-Identifier: MIT
"""What a workflow gets of the errors of its steps.
client/node/test/step_errors.test.mjs has the same cases."""
import asyncio
import enum
import errno
import gc
import pickle
import subprocess
import traceback
import unittest
import urllib.error
from decimal import Decimal
from functools import partial
from types import SimpleNamespace
from unittest import mock

import stint
from stint import StepFailed, current_run, task
from stint._base import stored_error
from stint._workflows.journal.journal import AWAITING
from workflow_case import Case, body, done, note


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


@task
def declines(as_step):
    return current_run().step("pay", decline) if as_step else decline()


class Causes(Case):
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
            self.assertRaisesRegex(TypeError, "lacks the field connection",
                                   bool, cause.connection)
        for cause in self.causes(lambda: open("/no/such/file")):
            self.assertIs(type(cause), FileNotFoundError)
            self.assertEqual(cause.errno, errno.ENOENT)

    def test_the_cause_keeps_what_handlers_branch_on_but_no_credentials(self):
        def pay():
            e = OSError("declined")
            e.values = [Reason.FUNDS, Decimal("1.10"), b"\0\xff"]
            e.response = SimpleNamespace(
                body="x" * 20000, status_code=402, headers={"Cookie": "SECRET"},
                data={"password": 7}, sent={"cookies": "SECRET"})
            e.detail = {"password": ["too short"]}
            e.request = SimpleNamespace(body="SECRET")
            raise stint.NoRetry("no") from e

        for outer in self.causes(pay):
            cause = outer.__cause__
            self.assertEqual(cause.values,
                             [Reason.FUNDS, Decimal("1.10"), b"\0\xff"])
            self.assertEqual(repr(cause.response),
                             "{'status_code': 402, 'data': {'password': 7}, "
                             "'sent': {'cookies': '<cookies is not stored>'}, "
                             "'headers': {'cookie': "
                             "<headers['cookie'] is not stored>}}")
            self.assertEqual(cause.detail, {"password": ["too short"]})
            for owner, name in (cause, "request"), (cause.response, "body"):
                self.assertRaisesRegex(TypeError, "the field " + name,
                                       bool, getattr(owner, name))
        error = urllib.error.HTTPError("u", 404, "gone", {}, None)
        for cause in self.causes(mock.Mock(side_effect=error)):
            self.assertEqual(cause.code, 404)
            self.assertIn("404: gone", traceback.format_exception(
                type(cause), cause, None)[-1])

    def test_a_handler_can_log_what_is_not_stored_but_not_branch_on_it(self):
        class Failed(OSError):
            def __repr__(self):
                return self.request.url if self.request else ""

        error = Failed("declined")
        error.request = SimpleNamespace(url="SECRET")
        error.response = SimpleNamespace(status=429, headers={"Auth": "SECRET"})
        for cause in self.causes(mock.Mock(side_effect=error)):
            hidden = cause.response.headers.get("Auth")
            with self.assertLogs("stint", "WARNING") as logs:
                self.assertEqual(
                    f"{cause!r} {cause.request.url[:9]} {hidden:>5}",
                    "Failed('declined') <request is not stored> "
                    "<headers['Auth'] is not stored>")
            self.assertIn("lacks the field request", logs.output[0])
            for use in bool, int, list, lambda one: one == "5":
                self.assertRaisesRegex(TypeError, "field headers", use, hidden)
            self.assertFalse(hasattr(cause.response, "status_code"))

    def test_the_cause_keeps_the_url_of_a_request_if_its_message_has_it(self):
        error = OSError("404 for http://shop/7")
        error.request = SimpleNamespace(url="http://shop/7", method="GET",
                                        headers={"a": "SECRET"})
        self.assertNotIn("SECRET", str(stored_error.stored(error)))
        for cause in self.causes(mock.Mock(side_effect=error)):
            self.assertEqual([cause.request.method, cause.request.url],
                             ["GET", "http://shop/7"])

    def test_the_cause_keeps_the_errors_of_each_field_of_a_form(self):
        error = ValueError("invalid")
        error.error_dict = {"password": [KeyError("too short")]}
        for cause in self.causes(mock.Mock(side_effect=error)):
            self.assertEqual(cause.error_dict["password"][0].args,
                             ("too short",))

    def test_the_cause_keeps_the_headers_of_a_response_only(self):
        given = {"Retry-After": "2", "Set-Cookie": "SECRET"}
        error = OSError("slow down")
        error.headers = {"Custom": "SECRET"}
        error.response = SimpleNamespace(status_code=429, headers=given)
        for one in error, urllib.error.HTTPError("u", 429, "no", given, None):
            self.assertNotIn("SECRET", str(stored_error.stored(one)))
            for cause in self.causes(mock.Mock(side_effect=one)):
                headers = (cause.response if one is error else cause).headers
                self.assertEqual(
                    [headers["retry-after"], "Set-Cookie" in headers,
                     headers.get("ETag", 5)], ["2", True, 5])

    def test_the_cause_keeps_both_ends_of_a_long_text(self):
        text = "first" + "x" * 50000 + "last"
        error = subprocess.CalledProcessError(1, "make", text.encode(), text)
        for cause in self.causes(mock.Mock(side_effect=error)):
            for one in cause.stdout.decode(), cause.stderr:
                self.assertRegex(one, r"^firstx{995} \.\.\. x{996}last$")

    def test_the_cause_keeps_the_body_of_a_response(self):
        class Response:
            text = property(lambda _: '{"code": 7}')

        error = OSError("declined")
        for response in Response(), mock.Mock(json=lambda: {"code": 7}):
            error.response = response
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
            def __init__(self, **data):
                self._data = data

            def __getattr__(self, name):
                return getattr(SimpleNamespace(**self._data), name)

        error = OSError("declined")
        error.error = Details(code="funds",
                              intent=Details(id=7, client_secret="SECRET"))
        self.assertNotIn("SECRET", str(stored_error.stored(error)))
        for cause in self.causes(mock.Mock(side_effect=error)):
            self.assertEqual([cause.error.code, cause.error.intent.id],
                             ["funds", 7])

    def test_the_cause_keeps_the_members_of_a_group(self):
        error = ExceptionGroup("two", [KeyError("a"), OSError("b")])
        for cause in self.causes(mock.Mock(side_effect=error)):
            self.assertEqual(list(map(repr, cause.exceptions)),
                             ["KeyError('a')", "OSError('b')"])

    def test_the_cause_is_an_instance_of_a_class_that_cannot_be_made(self):
        for cause in self.causes(mock.Mock(side_effect=Sealed("a", "b"))):
            self.assertIsInstance(cause, Sealed)

    def test_the_cause_is_an_instance_of_a_local_class(self):
        class Local(KeyError):
            pass

        for cause in self.causes(mock.Mock(side_effect=Local("k"))):
            self.assertIsInstance(cause, Local)
            self.assertEqual(cause.args, ("k",))

    def test_the_cause_is_an_instance_of_a_class_that_is_made_later(self):
        def made(name):  # as each session of boto3 does
            return type(name, (OSError,), {"__module__": "errorfactory"})

        def raises():
            raise made("NoSuchKey")("k")

        for cause in self.causes(raises):
            gc.collect()
            for kind in [made("NoSuchKey"), made("NoSuchKey"), OSError]:
                self.assertIsInstance(cause, kind)
            self.assertNotIsInstance(cause, made("NoSuchBucket"))

    def test_the_failure_of_a_child_has_a_cause(self):
        def calls(as_step, run):
            try:
                run.call("c", declines, as_step)
            except StepFailed as e:
                return [isinstance(e.cause, Declined), str(e.cause)]

        for as_step in False, True:
            self.assertEqual(self.queue(partial(calls, as_step)).get(),
                             [True, "expired at unittest"])

    def test_the_cause_keeps_tuples_sets_and_keys_that_are_no_texts(self):
        fields = {"pair": (1, 2), "skus": {"a"}, "by": {1: [(2,)]}}

        def refuse():
            error = ValueError()
            vars(error).update(fields)
            raise error

        def handles(run):
            for name, fn in ("a", refuse), ("b", iter(()).__next__):
                try:
                    run.step(name, fn)
                except StepFailed as e:
                    note((type(e.cause), vars(e.cause)))
            run.sleep("s", 1)

        self.queue(handles).get()
        self.assertEqual(done, [(ValueError, fields), (StopIteration, {})] * 2)

    def test_a_failure_of_the_first_release_still_cancels_its_rival(self):
        async def first_release(run):
            await run.step("start", int)
            await run._flow.journal.ask(
                AWAITING, "fail", "pay", "0 never",
                '{"error":"OSError: no","error_class":"builtins.OSError"}')
            await run.step("undo", note, "undo")
            await run.sleep("s", 1)

        async def books(run):
            await run.step("start", int)
            both = [asyncio.ensure_future(run.step(name, note, name))
                    for name in ("hotel", "pay")]
            try:
                await asyncio.gather(*both)
            except StepFailed as e:
                both[0].cancel()
                await run.step("undo", note, "undo")
                await run.sleep("s", 1)
                await run.sleep("again", 1)
                return [isinstance(e.cause, OSError), str(e.cause)]

        job = self.queue(first_release)
        self.t.run()
        body.side_effect = books
        self.assertEqual((job.get(), done), ([True, "no"], ["undo"]))

    def test_the_cause_of_a_child_has_its_fields(self):
        def code_of(run, as_step):
            try:
                run.call("c", declines, as_step)
            except StepFailed as e:
                return pickle.loads(pickle.dumps(e)).cause.code

        def twice(run):
            note([code_of(run, False), code_of(run, True)])
            run.sleep("s", 1)

        self.queue(twice).get()
        self.assertEqual(done, [["expired"] * 2] * 2)
        self.assertEqual(task(name="plain")(
            lambda: code_of(current_run(), False))(), "expired")

    def test_the_cause_of_a_map_is_that_of_its_first_failure(self):
        @task
        def charges(code):
            if code:
                raise Declined(code, unittest)

        def maps(run, items):
            try:
                run.map("m", charges, items)
            except StepFailed as e:
                last = e.failures[max(e.failures)]
                return e.cause.code, e.error, sorted(last)

        for items, first in (["", "b", "a"], "b"), ({"", *"dcba"}, "a"):
            self.assertEqual(self.queue(partial(maps, items=items)).get(), [
                first, "Declined: %s at unittest" % first,
                ["error", "error_class", "group", "id", "status"]])

    def test_a_copy_of_more_than_64_kib_is_dropped_as_by_a_worker(self):
        @task
        def opens():
            raise OSError(2, "\U0001F600" * 4000, "a.txt")

        def calls(run):
            try:
                run.call("c", opens)
            except StepFailed as e:
                return [type(e.cause).__name__, e.cause.filename]

        self.assertEqual(self.queue(calls).get(), ["FileNotFoundError", None])

    def test_a_child_without_a_copy_says_why_its_cause_lacks_a_field(self):
        def calls(run):
            try:
                run.call("c", declines, False)
            except StepFailed as e:
                return e.cause.code

        with mock.patch("stint._runs.outcome.cause_of", return_value=None):
            self.assertIn("lacks the field code, because only the class and",
                          self.failure(self.queue(calls)).error)
