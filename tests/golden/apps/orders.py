# SPDX-License-Identifier: MIT
"""An application with an outbox in SQLite.
`orders.py ID...` commits a row for each id."""
import os
import sqlite3
import sys

import stint


def connect():
    return sqlite3.connect("orders.db", timeout=60)


stint.outbox(connect)


@stint.task(retry_failed=2, result_ttl=10_000_000_000)
def ship(order):
    with open("noted", "a") as noted:
        print(order, "shipped", file=noted)
    return [order, os.environ["ERA"]]


if __name__ == "__main__":
    from orders import ship

    for order in sys.argv[1:]:
        group = "later" if order.endswith("-waits") else "main"
        with connect() as db:
            ship.options(id=order, group=group).delay_in(db, order)
