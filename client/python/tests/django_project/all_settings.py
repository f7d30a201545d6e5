# SPDX-License-Identifier: MIT
"""Adds the app `jobs` and more backends to the settings of the guide."""
import os

import django
import settings

PACKAGE = "django.tasks" if django.VERSION >= (6,) else "django_tasks"
print("settings may print")
INSTALLED_APPS = [*settings.INSTALLED_APPS, "jobs",
                  *{PACKAGE} & {"django_tasks"}]
OURS = {"BACKEND": "stint.django.Backend"}
TASKS = {
    "default": {**settings.TASKS["default"],
                "OPTIONS": {"url": os.environ["JOBS_URL"]}},
    "patient": {**OURS, "QUEUES": ["slow"], "OPTIONS": {
        "url": os.environ["JOBS_URL"], "retry_failed": 1, "retry_delay": 0}},
    "any": {**OURS, "QUEUES": []},
    "now": {"BACKEND": PACKAGE + ".backends.immediate.ImmediateBackend"}}
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3",
                         "NAME": ":memory:"}}
ROOT_URLCONF = "jobs.urls"
TIME_ZONE = "Europe/Rome"
