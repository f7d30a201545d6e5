# SPDX-License-Identifier: MIT
"""The task, the client and the judge of test_limits_on_shards.sh:

    parted_load.py queue    queues RATE tasks a second, until `stop` exists
    parted_load.py judge    prints what is wrong

Half of the tasks belong to five of the 500 customers, so that their limits are
reached. Each run notes its begin and its end in the file `runs`."""
import collections
import datetime
import itertools
import os
import sys
import time

import stint

CUSTOMERS, BUSY, STEP = 500, 5, 10
STARTS, PER_MS = 4, 250
stint.limit("tenant", running=1)
stint.limit("calls", rate=STARTS, per=PER_MS / 1000)


def write(name, *words):
    with open(name, "a") as file:
        file.write(" ".join(map(str, words)) + "\n")


@stint.task
def note(customer, number):
    write("runs", customer, number, "begins")
    time.sleep(0.005)
    write("runs", customer, number, "ends")


def task_of(number):
    customer = "c%d" % (number // 2 % (BUSY if number % 2 else CUSTOMERS))
    return {"function": "note", "args": [customer, number],
            "limits": ["tenant/" + customer, "calls/%s@api" % customer]}


def queue(client):
    for first in itertools.count(0, STEP):
        if os.path.exists("stop"):
            return
        tasks = [task_of(first + i) for i in range(STEP)]
        client.queue_tasks(tasks[:1])
        client.queue_tasks(tasks[1:])
        for task in tasks:
            write("queued", *task["args"])
        time.sleep(STEP / float(os.environ["RATE"]))


def by_customer(name):
    found = collections.defaultdict(list)
    with open(name) as file:
        for customer, *rest in map(str.split, file):
            found[customer].append(" ".join(rest))
    return found


def judge(client):
    queued, runs = by_customer("queued"), by_customer("runs")
    starts = collections.defaultdict(list)
    for task in client.list(status="COMPLETED"):
        at = datetime.datetime.fromisoformat(task["last_run_time"][:-1])
        starts[task["args"][0]].append(round(at.timestamp() * 1000))
    for customer, numbers in queued.items():
        if runs[customer] != [n + what for n in numbers
                              for what in (" begins", " ends")]:
            print(customer, "has not run once and in order:", runs[customer])
        times = sorted(starts[customer])
        if len(times) != len(numbers):
            print(customer, "has completed", len(times), "of", len(numbers))
        if any(b - a < PER_MS for a, b in zip(times, times[STARTS:])):
            print(customer, "has exceeded its rate:", times)


if __name__ == "__main__":
    {"queue": queue, "judge": judge}[sys.argv[1]](stint.Client(timeout=120))
