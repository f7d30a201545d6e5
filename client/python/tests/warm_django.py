# SPDX-License-Identifier: MIT
"""The warm workflows of test_django.py."""
import collections
import os

import django
from asgiref.sync import sync_to_async
from django.conf import settings
from django.db import connection, transaction

import stint

settings.configure(INSTALLED_APPS=["stint.django"], DATABASES={"default": {
    "ENGINE": "django.db.backends.sqlite3", "NAME": os.environ["DATABASE"],
    "CONN_MAX_AGE": 600}})
django.setup()
starts = collections.Counter()


def begin():
    starts[stint.current_run().id] += 1
    connection.ensure_connection()


def seen():
    return {"starts": starts[stint.current_run().id],
            "was_open": connection.connection is not None}


def pauses():
    begin()
    stint.current_run().sleep("pause", 0.05)
    return seen()


@stint.task(name="plain", keep_warm=600)
def plain():
    return pauses()


@stint.task(name="awaits", keep_warm=600)
async def awaits():
    await sync_to_async(begin)()
    await stint.current_run().sleep("pause", 0.05)
    return await sync_to_async(seen)()


@stint.task(name="atomic", keep_warm=600)
def atomic():
    with transaction.atomic():
        return pauses()
