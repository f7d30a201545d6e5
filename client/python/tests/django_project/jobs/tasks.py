# SPDX-License-Identifier: MIT
"""The tasks of test_django.py. Receivers note the signals in Redis."""
import asyncio
import importlib
import json
import os
import sys
import time

import redis
from django.conf import settings
from django.db import connection, models
from django.test.utils import CaptureQueriesContext

import stint
from stint._runs.outcome import unrun

task = importlib.import_module(settings.PACKAGE).task
signals = importlib.import_module(settings.PACKAGE + ".signals")
notes = redis.Redis.from_url(os.environ["JOBS_URL"])


def note(signal, sender, task_result, **_):
    r = task_result
    notes.rpush("signals:" + r.id, json.dumps([
        sender.__name__, r.backend, r.status, r.attempts,
        [error.exception_class_path for error in r.errors],
        r.return_value if r.status == "SUCCESSFUL" else None,
        signal is signals.task_finished and bool(r.finished_at)]))


for one in signals.task_enqueued, signals.task_started, signals.task_finished:
    one.connect(note)


@task
def echo(*args, **kwargs):
    return args, kwargs


@task
def fails(how):
    if how == "exit":
        sys.exit(0)
    if how == "chain":
        print("Traceback (most recent call last): of something else")
        try:
            json.loads("{")
        except ValueError as why:
            raise OSError("outer") from why
    if how in ("big", "nan"):
        return "x" * 2**26 if how == "big" else float(how)
    if how == "crash":
        os._exit(3)
    return {"set"} if how == "result" else json.loads("{")


@task
async def later(how):
    await asyncio.sleep(0)
    return {"fine": 1}[how]


@task(takes_context=True)
def third_time(context):
    r = context.task_result
    if context.attempt < 3:
        raise KeyError(context.attempt)
    return [r.id, r.status, r.task.priority, r.enqueued_at.isoformat(),
            r.worker_ids, len(r.errors)]


@task(takes_context=True)
def goes_back(context):
    """Its first run is reported like one that got no process in time."""
    if notes.incr("goes_back") == 1:
        raise unrun(RuntimeError("no process"))
    return context.attempt


@task
def lines_up():
    return notes.incr("line")


@task
def sleeps():
    notes.rpush("sleeping", "yes")
    while True:
        time.sleep(0.02)


@task
def time_left():
    return stint.current_run().time_left()


class Number(models.Model):
    id = models.IntegerField(primary_key=True)
    half = models.ForeignKey("self", models.CASCADE, null=True)


@task
def calls():
    run = stint.current_run()
    return [run.call("a", echo, 1, key=2), run.map("b", later, ["fine"]),
            run.call("c", third_time.using(priority=7, retry_failed=2,
                                           retry_delay=0))[2]]


@stint.task
def lists():
    def create():
        with connection.schema_editor() as editor:
            editor.create_model(Number)
        Number.objects.bulk_create([Number(id=1), Number(id=2, half_id=1)])

    def logged(name, fn, *args):
        return run.step(name, lambda: fn(*args))

    run = stint.current_run()
    run.step("create", create)
    ids = run.step("ids", Number.objects.values_list, "id", flat=True)
    rows = run.step("rows", Number.objects.all)
    two = run.step("two", Number.objects.select_related("half").get, id=2)
    run.sleep("pause", 0.01)
    four = run.step("four", Number.objects.create, id=4, half=two)
    with CaptureQueriesContext(connection) as queries:
        is_related = four.half == two and four.half.half.id == 1
    try:
        run.step("save", two.save)
    except stint.StepFailed as e:
        is_refused = "refresh_from_db" in e.error
    four.half = None
    run.step("one field", four.save, update_fields=["half"])
    run.step("reload", rows[0].refresh_from_db)
    run.step("fresh", lambda: [two.refresh_from_db(), two.save()])
    loaded = Number.objects.get(id=1)
    run.step("saved", lambda: [setattr(loaded, "half_id", 2), loaded.save()])
    logged("wrapped", lambda row: [setattr(row, "half_id", 1), row.save()],
           loaded)
    run.step("unsaved", setattr, loaded, "half_id", 4)
    run.step("new", Number().save)
    return [sorted(ids), sorted(row.pk for row in rows), is_related,
            len(queries), is_refused, Number.objects.get(id=4).half_id]
