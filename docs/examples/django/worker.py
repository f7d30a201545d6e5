# SPDX-License-Identifier: MIT
"""The worker's module: sets Django up, and imports tasks.py of each app."""
import django
from django.utils.module_loading import autodiscover_modules

django.setup()
autodiscover_modules("tasks")
