# SPDX-License-Identifier: MIT
"""The workflows of the golden data, as in flows.mjs. While ERA is "then", each
kind of them gets stuck at a place of its own."""

import os
import threading

import stint

ERA = os.environ["ERA"]
FOR_EVER = 10_000_000_000
NINE_YEARS = 9 * 365 * 86400


def note(id: str, what: str) -> str:
    with open("noted", "a") as noted:
        print(id, what, file=noted)
    return f"{what} {ERA}"


def hang() -> None:
    if ERA == "then":
        threading.Event().wait()


def flaky(id: str) -> str:
    note(id + "-key", str(stint.current_run().step_key))
    if ERA == "then":
        raise ValueError("not yet")
    return note(id, "flaky")


@stint.task(group="py", result_ttl=FOR_EVER, timeout=600)
def py_child(pair: list[str]) -> str:
    id, item = pair
    if item != "a":
        hang()
    return note(id, item)


def middle(id: str, kind: str) -> object:
    run = stint.current_run()
    if kind == "between":
        hang()
    elif kind in ("asleep", "rested", "early"):
        run.sleep("night", NINE_YEARS if kind == "asleep" else 60)
    elif kind in ("retried", "failed"):
        return run.step("flaky", flaky, id)
    elif kind == "map":
        return run.map("children", py_child, [[id, "a"], [id, "b"]])
    elif kind == "call":
        return run.call("child", py_child.options(group="py-later"), [id, "b"])
    elif kind == "caught":
        try:
            run.step("flaky", flaky, id)
        except stint.StepFailed as failure:
            is_known = ("not yet" in failure.error
                        and isinstance(failure.__cause__, ValueError))
            return [is_known, run.wait_for("approval")]
    return (
        run.wait_for("approval")
        if kind in ("signal", "early", "sealed")
        else None
    )


@stint.task
def py_flow(id: str, kind: str) -> list[object]:
    run = stint.current_run()
    pages = [run.step("page", note, id, page) for page in ("one", "twö")]
    return [*pages, middle(id, kind), run.step("last", note, id, "last")]


@stint.task(
    group="py",
    cronline="0 3 29 2 *",
    timezone="Europe/Rome",
    result_ttl=FOR_EVER,
)
def py_report() -> str:
    return note("py_report", "report")
