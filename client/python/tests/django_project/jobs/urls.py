# SPDX-License-Identifier: MIT
"""Has a task outside tasks.py, for another backend."""
from .tasks import task

urlpatterns = []


@task(backend="now")
def elsewhere():
    return "found"
