# SPDX-License-Identifier: MIT
"""The application of system/test_upgrade, as in app.mjs. Each run notes
its id and its release. As a program, it queues rounds of tasks and waits."""
import itertools
import os
import sqlite3
import sys

import stint

task = stint.task


def note(id):
    with open("../noted", "a") as noted:
        print(id, os.environ["ERA"], file=noted)
    return id


def connect():
    return sqlite3.connect("../outbox.db", timeout=60)


@task(group="py")
def py_plain(id):
    return note(id)


@task(group="py", retry_failed=1, retry_delay=0.05)
def py_flaky(id):
    if stint.current_run().attempt == 1:
        raise ValueError("not yet")
    return note(id)


@task(group="py", retry_failed=0)
def py_broken(id):
    raise ValueError(note(id))


@task(group="py")
def py_flow(id):
    run = stint.current_run()
    done = [run.step("first", note, id + "-step")]
    run.sleep("nap", 0.05)
    done.append(run.call("child", py_plain, id + "-child"))
    done += run.map("children", py_plain, [id + "-a", id + "-b"])
    return [*done, run.wait_for("approval")]


@task(group="py", period=1, repeats=0)
def py_tick():
    note("py-tick")


def round_of(client, id):
    ids = [f"{id}-plain{i}" for i in range(5)]
    jobs = {one: py_plain.delay(one) for one in ids}
    jobs[id + "-flaky"] = py_flaky.delay(id + "-flaky")
    for name, options in {
        "later": {"start_time": "+0.1s", "priority": 3},
        "unique": {"unique": True, "tags": ["customer-1"]},
        "member": {"batch": id},
        "callback": {"after_batch": id},
        "dependent": {"depends_on": [jobs[id + "-flaky"].id]},
        **{f"order{i}": {"limits": ["order/a", "rate"]} for i in range(3)},
    }.items():
        jobs[f"{id}-{name}"] = py_plain.options(**options).delay(f"{id}-{name}")
    client.close_batch(id)
    with connect() as db:
        jobs[id + "-row"] = py_plain.delay_in(db, id + "-row")
    flow, broken = py_flow.delay(id), py_broken.delay(id + "-broken")
    client.signal_task(flow.id, "yes", name="approval")

    for wanted, job in jobs.items():
        assert job.get(120) == wanted
    assert flow.get(120) == [
        id + "-step", id + "-child", id + "-a", id + "-b", "yes"]
    try:
        broken.get(120)
    except stint.TaskFailed as failure:
        assert id in str(failure)
    else:
        sys.exit("a failure is lost")


if __name__ == "__main__":
    import app

    for n in itertools.count(1):
        if os.path.exists("../enough"):
            break
        app.round_of(stint.Client(), f"py-{os.environ['ERA']}{n}")
        print(n, flush=True)
elif "ROUNDS" not in os.environ:
    stint.outbox(connect, group="py")
    stint.sync_schedules("py")
