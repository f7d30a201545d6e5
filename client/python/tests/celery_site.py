# SPDX-License-Identifier: MIT
"""A Django project with django-celery-beat and django-celery-results. This
module is its settings and its Celery application. $SETTINGS has more settings
for Celery, and tasks and signals leave notes in the Redis $BROKER."""
import ast
import os
import signal

import redis
from celery import Celery, signals

SECRET_KEY = "none"
USE_TZ = True
INSTALLED_APPS = ["django_celery_beat", "django_celery_results"]
DATABASES = {"default": {
    "ENGINE": "django.db.backends.sqlite3", "NAME": os.environ["DATABASE"],
    "OPTIONS": {"timeout": 100, "transaction_mode": "IMMEDIATE",
                "init_command": "PRAGMA synchronous=OFF"}}}
CELERY_BROKER_URL = os.environ["BROKER"]
CELERY_RESULT_BACKEND = "django-db"
CELERY_RESULT_EXPIRES = None
CELERY_TASK_QUEUES = {"celery": {}, "mail": {"routing_key": "mail"}}
CELERY_BEAT_SCHEDULE = {"tick": {"task": "tick", "schedule": 1}}
globals().update(("CELERY_" + name.upper(), value) for name, value
                 in ast.literal_eval(os.environ["SETTINGS"]).items())

os.environ["DJANGO_SETTINGS_MODULE"] = __name__
app = Celery("site")
app.config_from_object("django.conf:settings", namespace="CELERY")
notes = redis.Redis.from_url(CELERY_BROKER_URL)


@signals.after_task_publish.connect
def note_the_sender(sender, headers, **_):
    notes.rpush("sent:%s:%s" % (sender, os.environ["ROLE"]), headers["id"])


@signals.beat_init.connect
def end_between_ticks(sender, **_):
    """Celery's own handler writes to the database. With SQLite, that waits for
    the lock of a query that the signal has interrupted."""
    signal.signal(signal.SIGTERM, lambda *_: sender.stop())


@signals.worker_ready.connect
@signals.beat_init.connect
def note_the_start(**_):
    notes.sadd("ready", os.environ["NUMBER"])


def _note(task):
    notes.rpush("ran", task.request.id)
    notes.sadd("ran:%s:%s" % (task.name, os.environ["ROLE"]), task.request.id)


@app.task(name="order", bind=True)
def order(self):
    _note(self)
    mail.apply_async(task_id="mail-" + self.request.id, countdown=0.3)


@app.task(name="mail", bind=True, queue="mail")
def mail(self):
    if not self.request.retries:
        raise self.retry(countdown=0)
    _note(self)


@app.task(name="tick", bind=True)
def tick(self):
    _note(self)


@app.task(name="stored_tick", bind=True)
def stored_tick(self):
    _note(self)


def prepare():
    """Makes the tables, and a periodic task that only the database has."""
    import django
    from django.core.management import call_command
    django.setup()
    call_command("migrate", verbosity=0)
    from django_celery_beat.models import IntervalSchedule, PeriodicTask
    PeriodicTask.objects.create(
        name="stored", task="stored_tick",
        interval=IntervalSchedule.objects.create(every=1, period="seconds"))
