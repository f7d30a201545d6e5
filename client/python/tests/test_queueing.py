# SPDX-License-Identifier: MIT
"""What `delay` makes of a call: its check, its unique key, its times, and the
values of the on_queue hooks."""
import asyncio
import contextvars
import functools
import json
import os
import tempfile
from datetime import timedelta
from unittest import mock

import stint
from stint import task
from test_calling import worker_start
from test_client import WithServer

request = contextvars.ContextVar("request", default=None)


@stint.on_queue
def add_request(task):
    return request.get() and {"request": request.get(), "of": task["function"]}


@task
def context():
    return stint.current_run().context


@task(unique=True)
def report(user, full=False, pages=(1, 2), *, tone="dry"):
    pass


@task(unique_for=3600)
def spread(a=1, b=2, /, c=3, *rest, **more):
    pass


def with_session(fn):
    @functools.wraps(fn)
    def call(*args, **named):
        return fn("session", *args, **named)
    return call


@task(unique=True)
@with_session
def injected(session, a=1, b=2):
    pass


class Case(WithServer):
    def setUp(self):
        super().setUp()
        self.addCleanup(stint.set_default_client,
                        stint.set_default_client(self.client))


class Calls(Case):
    def count(self, *jobs):
        return len({job.id for job in jobs})

    def test_wrong_arguments_fail_in_the_caller(self):
        for call, said in ((report.delay, "missing a required argument"),
                           (lambda: report.delay(1, ful=1), "'ful'"),
                           (lambda: report.delay(1, user=1), "multiple"),
                           (lambda: report.delay({1}), "holds a set"),
                           (lambda: report.schedule("a", "@daily"), "missing"),
                           (lambda: asyncio.run(report.adelay()), "missing")):
            with self.assertRaisesRegex(stint.Refused, said) as got:
                call()
            self.assertIsInstance(got.exception, TypeError)
        self.assertEqual(list(self.client.list()), [])

    def test_all_spellings_of_a_call_are_one_task(self):
        self.assertEqual(self.count(
            report.delay(user=7), report.delay(7), report.delay(7, full=False),
            report.delay(7, False, [1, 2], tone="dry"),
            asyncio.run(report.adelay(pages=(1, 2), user=7))), 1)
        self.assertEqual(self.count(
            report.delay(7, False, [3]), report.delay(7, pages=[3])), 1)
        self.assertEqual(self.count(
            spread.delay(), spread.delay(1), spread.delay(1, 2, c=3)), 1)

    def test_the_task_keeps_the_spelling(self):
        got = report.delay(user=7, full=False).status()
        self.assertEqual((got["args"], got["vars"]),
                         ([], {"user": 7, "full": False}))

    def test_other_calls_are_other_tasks(self):
        jobs = [report.delay(7), report.delay(8), report.delay(7, 0),
                report.delay(7, True), report.delay(7, tone="wet"),
                spread.delay(), spread.delay(1, 5), spread.delay(5),
                spread.delay(1, 2, 3, 4), spread.delay(1, 2, 4),
                spread.delay(a=1), spread.delay(1, 2, 3, 3),
                injected.delay(5), injected.delay(5, 1), injected.delay()]
        self.assertEqual(self.count(*jobs), len(jobs))

    def test_keys_of_clients_that_do_not_know_the_function_match(self):
        for args, named in (([1], {}), ([], {"user": 2}), ([3, False], {})):
            id = self.server.stint(
                "queue-task", "report", "--unique", "--args", json.dumps(args),
                "--vars", json.dumps(named)).strip()
            self.assertEqual(report.delay(*args, **named).id, id)
            self.client.stop_task(id)
            self.assertEqual(self.count(report.delay(*args, **named),
                                        report.delay(*args[:1], **named)), 1)
        id = self.client.queue_task("spread", [1], unique_for=3600)
        self.client.stop_task(id)
        self.assertEqual(spread.delay(1).id, id)

    def test_times(self):
        got = context.options(start_time=timedelta(hours=2, seconds=30),
                              timeout=timedelta(minutes=5),
                              retry_delay=timedelta(milliseconds=1500)
                              ).delay().status()
        self.assertEqual([got["reason"], got["timeout"], got["retry_delay"]],
                         ["due in 2 h 0 min", 300, 1.5])
        self.assertEqual(
            len(list(self.client.search(since=timedelta(hours=1)))), 1)
        self.assertRaisesRegex(stint.Refused, "write a date", context.options,
                               start_time=20261225)


class Context(Case):
    def within(self, value, fn):
        context = contextvars.copy_context()
        context.run(request.set, value)
        return context.run(fn)

    def stored(self, id):
        return self.server.redis.hget("{stint:main}:task", id).decode()

    def test_each_way_to_queue_carries_it(self):
        worker_start(self.addCleanup, self.server, "test_queueing", ["context"])
        for queue in (
                lambda: context.delay().get(60),
                lambda: asyncio.run(context.adelay()).get(60),
                lambda: self.client.queue_and_wait("context")["result"],
                lambda: stint.Job(self.client.queue_tasks(
                    [{"function": "context"}])[0]).get(60)):
            self.assertEqual(self.within("r1", queue),
                             {"request": "r1", "of": "context"})
        self.assertEqual(context.delay().get(60), {})

    def test_it_is_no_part_of_a_key_or_a_declaration(self):
        for call, second in ((lambda: report.delay(1).id, None),
                             (lambda: context.schedule("a", "@daily"),
                              "unchanged")):
            first = self.within("r1", call)
            self.assertEqual(self.within("r2", call), second or first)

    def test_it_is_encrypted(self):
        keys = os.path.join(self.enterContext(tempfile.TemporaryDirectory()),
                            "keys")
        with open(os.open(keys, os.O_CREAT | os.O_WRONLY, 0o600), "w") as f:
            f.write("unique %s\n1 %s\n" % ("ab" * 32, "cd" * 32))
        with mock.patch.dict(os.environ, STINT_KEY_FILE=keys):
            job = self.within("a secret", context.delay)
            self.assertNotIn("a secret", self.stored(job.id))
            worker_start(self.addCleanup, self.server, "test_queueing",
                         ["context"])
            self.assertEqual(job.get(60)["request"], "a secret")

    def test_what_cannot_travel_is_refused(self):
        for value, said in (("x" * 8192, "context: too big: more than 8192"),
                            ({1}, "context: holds a set")):
            self.assertRaisesRegex(stint.Refused, said, self.within, value,
                                   context.delay)
        self.assertEqual(list(self.client.list()), [])
