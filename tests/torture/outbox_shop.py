# SPDX-License-Identifier: MIT
"""The application of outbox.py in Python. As a program, it is a sender."""
import asyncio
import os
import random
import time

import psycopg
import stint

# Gives a transaction its number, unless the campaign holds it back.
NEXT = """select nextval('numbers') from gate
          where (select last_value from numbers) < upto"""

outbox = stint.outbox(psycopg.connect)


@stint.task(retry_failed=3, max_crashes=-1)
def ship(n):
    with open(os.environ["SHOP_NOTES"], "a") as notes:
        notes.write("%d\n" % n)


@stint.task
async def nap():
    await asyncio.sleep(3600)


def send(db):
    while True:
        row = db.execute(NEXT).fetchone()
        if row:
            db.execute("insert into orders values (%s)", row)
            ship.delay_in(db, *row)
        time.sleep(random.random() * 0.01)  # So commits overtake each other.
        if row and row[0] % 4:
            db.commit()
            outbox.wake()
        else:
            db.rollback()


if __name__ == "__main__":
    send(psycopg.connect())
