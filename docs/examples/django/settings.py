# SPDX-License-Identifier: MIT
"""Django: shop/orders.py queues tasks from a transaction, in two ways.

    export DJANGO_SETTINGS_MODULE=settings
    python -m django migrate --run-syncdb
    stint worker --python worker &
    python -m django shell -c 'from shop import orders; orders.place("tea")'
    python -m django relay
"""
SECRET_KEY = "only for this example"
INSTALLED_APPS = ["shop"]
DATABASES = {
    "default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"}}
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
