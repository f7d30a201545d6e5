# SPDX-License-Identifier: MIT
"""The tasks of test_outbox, and what its worker relays."""
import os
import time

import psycopg
import stint


class SlowCursor(psycopg.Cursor):
    """The process that has the lease is the last to be ready."""

    def execute(self, sql, *args):
        time.sleep(0.3 if "token, task" in sql else 0)
        return super().execute(sql, *args)


if "STINT_WORKER" in os.environ:
    stint.outbox(lambda: psycopg.connect(cursor_factory=SlowCursor),
                 period=float(os.environ["PERIOD"]))

    @stint.around
    def needs_a_tenant(run):
        run.context["tenant"]  # noqa: B018
        yield


@stint.task(retry_failed=3, priority=5)
def ship(*args, **vars):
    return [args, vars, stint.current_run().context]


@stint.task
def nap():
    time.sleep(600)
