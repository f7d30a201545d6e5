# SPDX-License-Identifier: MIT
"""stint.sentry, with the real SDK and a transport that keeps the events."""
import os
import sys
import unittest
from pathlib import Path
from unittest import mock

import sentry_sdk
from sentry_sdk.transport import Transport

import stint
from stint import task
from stint.sentry import StintIntegration

events = []


class Keeping(Transport):
    def capture_envelope(self, envelope):
        events.extend(filter(None, [envelope.get_event()]))


@stint.around
def picky(run):
    if run.args == ["hook"]:
        raise LookupError("of a hook")
    yield


@task
def marked(how):
    sentry_sdk.set_tag(how, "set")
    sentry_sdk.add_breadcrumb(message=how)
    if how == "steps" and stint.current_run().state is None:
        raise stint.Again(after=0, state=1)
    if how == "exit":
        sys.exit(0)
    if how == "result":
        return {1}
    if how == "fails":
        raise KeyError(how)


@task
async def later(how):
    marked(how)


@task
def refuse(card):
    raise ValueError("refused")


@task(collect=True)
def many(runs):
    return [ValueError(run.id) if run.args else None for run in runs]


def sentry_start(case):
    sentry_sdk.init("http://key@127.0.0.1/1", transport=Keeping,
                    integrations=[StintIntegration()],
                    auto_enabling_integrations=False)
    case.addCleanup(sentry_sdk.get_global_scope().set_client, None)


class Encryption(unittest.TestCase):
    def event_of_a_failure(self):
        events.clear()
        with stint.testing() as t:
            refuse.delay("zanzibar".upper())
            t.advance(1)
        event, = events
        return str(event)

    def test_an_event_lacks_the_arguments_of_an_encrypted_task(self):
        sentry_start(self)
        self.assertIn("zanzibar".upper(), self.event_of_a_failure())
        keys = Path(__file__).parents[3] / "tests/vectors/seal.keys"
        with mock.patch.dict(os.environ, STINT_KEY_FILE=str(keys)):
            self.assertNotIn("zanzibar".upper(), self.event_of_a_failure())


class Events(unittest.TestCase):
    def setUp(self):
        sentry_start(self)
        testing = stint.testing()
        self.t = testing.__enter__()
        self.addCleanup(testing.__exit__, None, None, None)
        events.clear()

    def told(self):
        self.t.advance(3600)
        return [(e["tags"]["stint.task_id"],
                 e["exception"]["values"][-1]["type"]) for e in events]

    def test_one_event_for_each_failed_run(self):
        for how in ("well", "steps", "exit", "result", "hook", "fails"):
            marked.options(id=how, retry_failed=int(how == "fails")).delay(how)
        self.assertEqual(sorted(self.told()), [
            ("fails", "KeyError"), ("fails", "KeyError"),
            ("hook", "LookupError"), ("result", "TypeError")])

    def test_each_run_has_its_own_scope(self):
        for function in marked, later:
            events.clear()
            function.delay("well").get()
            job = function.delay("fails")
            self.assertEqual(self.told(), [(job.id, "KeyError")])
            event, = events
            self.assertEqual(event["transaction"], function.name)
            self.assertIs(
                event["exception"]["values"][-1]["mechanism"]["handled"], False)
            self.assertEqual(event["tags"], {
                "fails": "set", "stint.function": function.name,
                "stint.task_id": job.id})
            self.assertEqual([one["message"] for one in
                              event["breadcrumbs"]["values"]], ["fails"])

    def test_an_event_is_in_the_trace_of_whoever_queued_the_task(self):
        with sentry_sdk.isolation_scope(), sentry_sdk.new_scope():
            sentry_sdk.continue_trace({"sentry-trace": "a" * 32 + "-" +
                                       "b" * 16})
            marked.delay("fails")
        self.told()
        self.assertEqual(events[0]["contexts"]["trace"]["trace_id"], "a" * 32)

    def test_collected_runs_have_their_own_events(self):
        many.options(id="good").delay()
        many.options(id="bad").delay(1)
        self.assertEqual(self.told(), [("bad", "ValueError")])
