# SPDX-License-Identifier: MIT
"""Django on PostgreSQL, with Sentry. Set STINT_URL, PGHOST, PGUSER, PGDATABASE
and, if you have one, SENTRY_DSN.

    pip install -r requirements.txt    # and Stint's package
    python manage.py migrate --run-syncdb
    stint worker --django &
    python manage.py shell -c 'from shop import orders; orders.place("tea")'
    pytest
"""
import os

import sentry_sdk

from stint.sentry import StintIntegration

SECRET_KEY = "only for this example"
INSTALLED_APPS = ["stint.django", "stint.django_outbox", "shop", "billing"]
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql",
                         "NAME": os.environ.get("PGDATABASE", "shop"),
                         "CONN_MAX_AGE": 600}}
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
LOGGING = {
    "version": 1,
    "disable_existing_loggers": False,
    "formatters": {"task": {
        "format": "%(levelname)s %(name)s task=%(stint_task_id)s %(message)s"}},
    "handlers": {"console": {"class": "logging.StreamHandler",
                             "formatter": "task"}},
    "root": {"handlers": ["console"], "level": "INFO"},
}

sentry_sdk.init(integrations=[StintIntegration()])
