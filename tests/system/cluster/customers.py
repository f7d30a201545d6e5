# SPDX-License-Identifier: MIT
"""Queues tasks for eight customers in turns, until the file `stop` is there:

    customers.py GROUP

Appends "CUSTOMER NUMBER" to the file `queued` for each acknowledged task, and
goes on from its last number."""
import itertools
import os
import sys
import time

import stint

client = stint.Client(timeout=120)
with open("queued", "r+", buffering=1) as queued:
    for number in itertools.count(len(queued.readlines())):
        if os.path.exists("stop"):
            break
        customer = number % 8
        client.queue_task(
            "note", args=[f"{customer} {number}"], limits=[f"api/{customer}"],
            group_name=sys.argv[1])
        print(customer, number, file=queued)
        time.sleep(1 / float(os.environ["RATE"]))
