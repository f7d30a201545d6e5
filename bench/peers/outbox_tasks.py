# SPDX-License-Identifier: MIT
"""The task of bench/outbox, for Stint and for Procrastinate."""
import os
import time

import procrastinate
import stint
from psycopg import connect

outbox = stint.outbox(connect)
peer = procrastinate.App(connector=procrastinate.PsycopgConnector())


@stint.task
def note() -> None:
    with open(os.environ["NOTES"], "a") as notes:
        notes.write("%f\n" % time.time())


@peer.task
async def peer_note() -> None:
    note()
