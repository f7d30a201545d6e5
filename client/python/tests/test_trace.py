# SPDX-License-Identifier: MIT
"""Spans, with OpenTelemetry's SDK in this process and in a worker's child."""
import asyncio
import os
import sqlite3
import subprocess
import sys
from functools import partial

import stint
from opentelemetry import baggage, context, propagate, trace
from opentelemetry.sdk.trace import TracerProvider, export
from opentelemetry.sdk.trace.export import in_memory_span_exporter
from redis_server import PROGRAM
from test_calling import worker_start
from stint._outbox.outbox import outboxes
from test_client import WithServer

spans = in_memory_span_exporter.InMemorySpanExporter()
provider = TracerProvider()
provider.add_span_processor(export.SimpleSpanProcessor(spans))
trace.set_tracer_provider(provider)


@stint.task
async def seen():
    span = trace.get_current_span()
    return [span.name, "%x" % span.context.trace_id, "%x" % span.parent.span_id,
            "%x" % span.links[0].context.span_id]


@stint.task
def two_steps():
    run = stint.current_run()
    run.step("first", int, "1")
    try:
        run.step("second", int, "x")
    except stint.StepFailed:
        pass
    own = trace.get_current_span()
    return [own.attributes["messaging.operation.name"],
            *([span.name, span.attributes.get("error.type")]
              for span in spans.get_finished_spans()
              if span.parent == own.context)]


@stint.task
def carried(_):
    state = trace.get_current_span().context.trace_state
    return [dict(baggage.get_all()), state.to_header(),
            [*stint.current_run().context]]


@stint.task
def ended_spans():
    return [span.name for span in spans.get_finished_spans()]


class Trace(WithServer):
    def test_preloading_makes_no_span(self):
        self.client.queue_task("ended_spans", id="first")
        subprocess.run(
            [PROGRAM, "worker", "--url", self.server.url, "--python",
             "test_trace", "--preload", "--concurrency", "1", "--drain"],
            cwd=os.path.dirname(__file__), check=True, timeout=120,
            env={**os.environ, "STINT_PYTHON": sys.executable})
        self.assertEqual(
            self.client.task_status("first", output=True)["result"], [])

    def test_a_run_is_linked_to_its_queueing(self):
        worker_start(self.addCleanup, self.server, "test_trace", ["seen"])
        self.addCleanup(stint.set_default_client,
                        stint.set_default_client(self.client))
        for call in (lambda: seen.delay().get(120),
                     lambda: asyncio.run(seen.adelay()).get(120),
                     lambda: self.client.queue_and_wait("seen")["result"]):
            with trace.get_tracer("app").start_as_current_span("request"):
                got = call()
            sent, request = spans.get_finished_spans()[-2:]
            self.assertEqual((sent.name, sent.parent),
                             ("queue seen", request.context))
            self.assertEqual(got, ["run seen", "%x" % request.context.trace_id,
                                   *["%x" % sent.context.span_id] * 2])

    def test_a_task_carries_baggage_and_tracestate_if_they_have_room(self):
        worker_start(self.addCleanup, self.server, "test_trace", ["carried"])
        self.addCleanup(stint.set_default_client,
                        stint.set_default_client(self.client))
        self.addCleanup(context.detach, context.attach(propagate.extract({
            "traceparent": "00-%s-%s-01" % ("a" * 32, "b" * 16),
            "tracestate": "v=1", "baggage": "user=Zo%C3%AB"})))
        self.assertEqual(carried.options(context={"a": 1}).delay(0).get(120),
                         [{"user": "Zoë"}, "v=1", ["a"]])
        full = carried.options(context={"a": "x" * 8180})
        self.assertEqual(full.delay(0).get(120), [{}, "", ["a"]])
        self.assertEqual(carried.delay("x" * 1_040_000).get(120), [{}, "", []])

    def test_a_row_of_the_outbox_keeps_its_trace(self):
        worker_start(self.addCleanup, self.server, "test_trace", ["seen"])
        self.addCleanup(stint.set_default_client,
                        stint.set_default_client(self.client))
        connect = partial(sqlite3.connect,
                          os.path.join(self.server.dir.name, "db"))
        with trace.get_tracer("app").start_as_current_span("request"), \
                connect() as db:
            db.execute(subprocess.check_output(
                [PROGRAM, "outbox", "schema", "sqlite"], text=True))
            job = seen.delay_in(db)
        db.close()
        sent, request = spans.get_finished_spans()[-2:]
        with trace.get_tracer("app").start_as_current_span("relay"):
            self.addCleanup(outboxes.clear)
            stint.outbox(connect)._relay(None)
        self.assertEqual(job.get(120), [
            "run seen", "%x" % request.context.trace_id,
            *["%x" % sent.context.span_id] * 2])

    def test_each_step_has_a_span(self):
        worker_start(self.addCleanup, self.server, "test_trace", ["two_steps"])
        self.assertEqual(
            self.client.queue_and_wait("two_steps")["result"],
            ["run", ["step first", None], ["step second", "ValueError"]])

    def test_a_refused_task_fails_its_span(self):
        with self.assertRaises(stint.Refused):
            self.client.queue_task("f", group="no group")
        attributes = spans.get_finished_spans()[-1].attributes
        self.assertEqual(attributes["messaging.operation.name"], "queue")
        self.assertRegex(attributes["error.type"], r"^stint\..*Refused$")

    def test_tasks_that_go_together_have_their_own_spans(self):
        async def main():
            async with stint.aio.Client(self.server.url) as c:
                return await asyncio.gather(*map(c.queue_task, "fg"))

        tasks = map(self.client.task_status, asyncio.run(main()))
        self.assertEqual(
            {"queue " + t["function"]: t["traceparent"][36:52] for t in tasks},
            {span.name: "%016x" % span.context.span_id
             for span in spans.get_finished_spans()[-2:]})
