# SPDX-License-Identifier: MIT
"""The application of workflows.py: the example of docs/guides/workflows.md, and
the saga of its recipes. Each step and each child notes in the file $SHOP_NOTES
that it runs."""
import json
import os
import signal
import time
import uuid

import stint
from stint import task

STURDY = {"retry_failed": 5, "retry_delay": 0, "max_crashes": -1}
notes = os.open(os.environ["SHOP_NOTES"], os.O_WRONLY | os.O_APPEND)


def note(what, order, name, value):
    run = stint.current_run()
    os.write(notes, json.dumps([what, order, name, value, run.id,
                                run.task["fence"]]).encode() + b"\n")


def effect(order, name):
    """Returns a value that no other try of the step returns."""
    value = uuid.uuid4().hex
    note("ran", order, name, [value, stint.current_run().step_key])
    time.sleep(0.01)  # so that kills find steps under way
    return value


def step(run, order, name):
    value = run.step(name, effect, order, name)
    note("got", order, name, value)
    return value


@task(result_ttl=0, **STURDY)
def print_label(item):
    order, name = item
    note("child", order, name, None)
    return "%s of %d" % (name.upper(), order)


@task(group="shipping", **STURDY)
def ship(order, labels):
    note("child", order, "ship", None)
    return "shipped " + " and ".join(labels)


@task(**STURDY)
def fulfil(order):
    run, number = stint.current_run(), order["id"]
    payment = step(run, number, "charge")
    run.sleep("cooling-off", 0.2)
    if order["total"] > 1000 and not run.wait_for("approval", timeout=86400):
        step(run, number, "refund")
        return [payment, "refunded"]
    labels = run.map("labels", print_label,
                     [[number, item] for item in order["items"]])
    return [payment, run.call("ship", ship, number, labels)]


def stumble(order, how):
    note("stumbled", order, "flight", how)
    if how == "crash":
        os.kill(os.getpid(), signal.SIGKILL)
    while how == "hang":
        time.sleep(0.01)
    raise OSError("no seat")


# Only the step that is meant to hang has a short timeout.
hang = task(name="hang", timeout=0.2, retry_failed=1)(stumble)
fail = task(name="fail", retry_failed=1)(stumble)


@task(**STURDY)
def trip(order):
    run, number, fate = stint.current_run(), order["id"], order["fate"]
    payment = step(run, number, "charge")
    step(run, number, "hotel")
    try:
        if fate == "well":
            step(run, number, "flight")
        else:
            run.step("flight", hang if fate == "hang" else fail, number, fate)
    except stint.StepFailed as e:
        step(run, number, "cancel")
        step(run, number, "refund")
        return [payment, "undone after " + e.status]
    return [payment, "booked"]


# ---- The trees of undo.py ----

@task(**STURDY)
def touch(what, tree, path, name):
    """The effect lands late, as a request does that is under way."""
    time.sleep(0.02)
    note(what, tree, path, [name, stint.current_run().group])


@task(**STURDY)
def branch(tree, path, gives_up=False):
    run = stint.current_run()
    for name in "abc":
        run.undo(name, touch, "undone", tree, path, name)
        run.step(name, touch, "ran", tree, path, name)
        if name == "b" and len(path) < 3:
            group = "shipping" if len(path) == 1 else "main"
            run.map("branches", twig.options(group=group),
                    [[tree, path + side] for side in "01"])
        elif name == "b":
            run.sleep("rest", 0.2)
    if gives_up:
        raise stint.NoRetry("no luck")
    if path == "r":
        run.wait_for("never")


@task(**STURDY)
def twig(item):
    branch(*item)
