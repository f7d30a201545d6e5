# SPDX-License-Identifier: MIT
import json

from celery import Celery
from celery.schedules import crontab

app = Celery()  # $CELERY_BROKER_URL and $CELERY_RESULT_BACKEND


@app.task(autoretry_for=[Exception], max_retries=3, default_retry_delay=1)
def total(path):
    with open(path) as file:
        return sum(json.load(file))


app.add_periodic_task(crontab(hour=3, minute=0), total.s("sales.json"))
