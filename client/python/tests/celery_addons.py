# SPDX-License-Identifier: MIT
"""The application of the tests, with Sentry, celery-batches and a scheduler."""
import sentry_sdk
from celery import Task, beat
from celery_app import app, note
from celery_batches import Batches
from sentry_sdk.integrations.celery import CeleryIntegration

sentry_sdk.init(integrations=[CeleryIntegration(monitor_beat_tasks=True)],
                default_integrations=False)
app.conf.task_annotations = {"needs_none": {"Strategy": Task.Strategy}}


@app.task(name="counts", base=Batches, flush_every=2, flush_interval=600)
def counts(requests):
    note("counted", [one.args[0] for one in requests])


@app.task(name="needs_none", Strategy="own:strategy")
def needs_none():
    return "ran"


class Scheduler(beat.Scheduler):
    """Sends its entries without the methods of Celery's scheduler."""

    def setup_schedule(self):
        self.merge_inplace(app.conf.beat_schedule)

    def apply_entry(self, entry, producer=None):
        app.send_task(entry.task, entry.args, entry.kwargs)
