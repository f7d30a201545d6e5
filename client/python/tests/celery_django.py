# SPDX-License-Identifier: MIT
"""A Celery application that is also the settings of a Django project, with
Sentry and OpenTelemetry set up as their manuals say. They report into notes."""
import os

import sentry_sdk
from celery import Celery, signals
from celery_app import URL, note
from opentelemetry import trace
from opentelemetry.instrumentation.celery import CeleryInstrumentor
from opentelemetry.sdk.trace import SpanProcessor, TracerProvider
from sentry_sdk.integrations.celery import CeleryIntegration
from sentry_sdk.transport import Transport

SECRET_KEY = "none"
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3",
                         "NAME": os.environ["DATABASE"]}}
CELERY_BROKER_URL = CELERY_RESULT_BACKEND = URL
CELERY_BROKER_TRANSPORT = "stint.celery:Transport"
CELERY_ACCEPT_CONTENT = ["json", "pickle"]
CELERY_STINT_BEAT = False
CELERY_BEAT_SCHEDULE = {"left to beat": {"task": "outer", "schedule": 1}}

os.environ["DJANGO_SETTINGS_MODULE"] = __name__
app = Celery("site")
app.config_from_object("django.conf:settings", namespace="CELERY")


class Events(Transport):
    def capture_envelope(self, envelope):
        if event := envelope.get_event():
            note("sentry", [event["exception"]["values"][-1]["type"],
                            event["tags"]["celery_task_id"]])
            note("whole events", str(event))


class Spans(SpanProcessor):
    def on_end(self, span):
        note("spans", [span.name, span.context.trace_id, span.status.is_ok])


@signals.celeryd_init.connect
def start_sentry(**_):
    sentry_sdk.init("http://key@127.0.0.1/1", transport=Events,
                    integrations=[CeleryIntegration()],
                    auto_enabling_integrations=False)


@signals.worker_process_init.connect
def start_tracing(**_):
    provider = TracerProvider()
    provider.add_span_processor(Spans())
    trace.set_tracer_provider(provider)
    CeleryInstrumentor().instrument()


@signals.task_revoked.connect
def connects_for_a_revocation(**_):
    note("was closed", connects.run(None)[0])


@signals.heartbeat_sent.connect
def connects_for_a_heartbeat(**_):
    note("was closed at a heartbeat", connects.run(None)[0])


@app.task(name="connects")
def connects(value):
    from django.db import connection
    was_closed = connection.connection is None
    connection.ensure_connection()
    return [was_closed, repr(value)]


@app.task(name="outer")
def outer():
    return inner.delay().id


@app.task(name="inner")
def inner():
    raise KeyError("seen")


@app.task(name="pays")
def pays():
    refuses.delay("zanzibar".upper(), owner="zanzibar".upper())


@app.task(name="refuses")
def refuses(card, owner):
    raise ValueError("refused")
