# SPDX-License-Identifier: MIT
"""Each span and each time in schema/ takes all of its forms."""
import asyncio
import tomllib
from datetime import UTC, datetime, timedelta
from pathlib import Path

import stint
from stint import task
from stint._client import arguments
from stint._functions.registry import registry
from workflow_case import Case, double

SCHEMA = Path(__file__).parents[3] / "schema"
OPTIONS, CALLS = (tomllib.loads((SCHEMA / name).read_text())
                  for name in ("options.toml", "calls.toml"))
FIVE_HOURS = timedelta(hours=5), "5h", "300m", "+5h"


def named(*kinds):
    return [name for name, one in OPTIONS.items() if one["kind"] in kinds]


class Spans(Case):
    def stored(self, name, value):
        id = self.client.queue_task("nobody", **{name: value}, repeats=2,
                                    retry_failed=1, retry_backoff=2)
        stored = self.client.task_status(id)[name]
        self.client.delete_task(id)
        return stored

    def test_options(self):
        for name in named("seconds", "timeout"):
            for span in FIVE_HOURS:
                self.assertEqual(self.stored(name, span), 18000, (name, span))
            self.assertEqual(self.stored(name, "1500ms"), 1.5)
            for wrong in "5", "5 hours", "-5h", "5H", "h", "9" * 20 + "w":
                self.assertRaises(stint.Refused, self.stored, name, wrong)
        for name in named("time"):
            for time in self.start + FIVE_HOURS[0], FIVE_HOURS[0], "+5h":
                stored = datetime.fromisoformat(self.stored(name, time))
                self.assertEqual(stored, self.start + FIVE_HOURS[0])

    def test_arguments_of_calls(self):
        spans = [(call, name) for call, kinds in arguments.CALLS.items()
                 for name in kinds if CALLS["arguments"].get(name) == "seconds"]
        self.assertIn(("set_breaker", "window"), spans)
        for call, name in spans:
            for span in FIVE_HOURS:
                self.assertEqual(arguments._read(call, [(name, span)], ()),
                                 {name: 18000})
        job = double.delay(1)
        self.assertEqual([one["id"] for one in self.client.search(
            since=self.start, until=self.start + FIVE_HOURS[0])], [job.id])

    def test_waits(self):
        for span in FIVE_HOURS:
            job = double.options(start_time="+4h").delay(1)
            self.assertRaises(stint.WaitTimeout, job.get, "1h")
            self.assertEqual(job.get(span), 2)
            self.assertEqual(asyncio.run(job.aget(span)), 2)
            self.assertEqual(list(job.follow(timeout=span)), [])
            self.assertEqual(self.client.results([job.id], span), [2])
            self.assertEqual(self.client.queue_and_wait(
                "double", [2], wait=span)["result"], 4)
            stint.Client(timeout=span).stats()

    def test_declarations(self):
        self.addCleanup(registry.limits.clear)
        for span in FIVE_HOURS:
            task(name="spans", timeout=span, grace=span,
                 collect={"tasks": 2, "wait": span})(len)
            settings = registry.handlers.pop("spans").settings
            self.assertEqual((settings["timeout"], settings["grace"],
                              settings["collect"]["wait"]), (18000,) * 3)
            stint.limit("api", rate=1, per=span)
            self.assertEqual(registry.limits["api"]["per"], 18000)
            self.assertEqual(stint.Again(after=span).frame["after"], 18000)

    def test_retry_takes_a_span_or_a_time(self):
        def once(run, _):
            if run.attempt == 1:
                raise stint.Retry(after=after)

        for form in *FIVE_HOURS, 18000, "18000", lambda at: at, str:
            at = self.t.now + FIVE_HOURS[0]
            after = form(at) if callable(form) else form
            self.queue(once, 0).get()
            self.assertEqual(self.t.now, at, after)
        past = datetime(1999, 1, 1, tzinfo=UTC)
        self.assertEqual(stint.Retry(after=past).after, 0)
        for wrong in datetime(2090, 1, 1), "soon", timedelta(hours=-1):
            self.assertRaises(ValueError, stint.Retry, after=wrong)
            self.assertRaises(ValueError, stint.Again, after=wrong)
        for delay in 30, 0.5, past, timedelta(hours=1):
            self.assertRaisesRegex(TypeError, "after=", stint.Retry, delay)
        self.assertEqual(stint.Retry(429, after=30).after, 30)
