# SPDX-License-Identifier: MIT
"""Runs the calls of a scenario (tests/vectors/README.md) in Python.
interpreter.mjs and interpreter.go do the same. drive.py writes the files that
they read."""

import json
import os
import random
import time
from pathlib import Path
from typing import Any

import stint
from stint import (
    Blob,
    ChildFailed,
    NoRetry,
    Retry,
    StepFailed,
    current_run,
    task,
)
from stint._workflows.warm import Warm

type Call = dict[str, Any]

WARM = os.getenv("TABLE_WARM")
if WARM == "turns":  # A process drops its functions at random.
    adopt = Warm.adopt
    Warm.adopt = lambda *given: random.random() < 0.7 and adopt(*given)

chats = stint.session("chat", ttl=None)


def hang() -> None:
    while True:
        time.sleep(0.05)


def note(trial: str, *effect: Any) -> int:
    """Returns how often the trial has had an effect with this name."""
    line = json.dumps(
        [{"blob": e.get()} if isinstance(e, Blob) else e for e in effect]
    )
    with open(trial + ".effects", "a+") as file:
        file.write(line + "\n")
        file.seek(0)
        return sum(one.startswith(f'["{effect[0]}"') for one in file)


@task(name="work")
def work(trial: str, name: str, c: Call, *shown: Any) -> Any:
    tries = note(trial, c.get("effect", name), *shown)
    match c.get("does"):
        case "stop":
            stint.Client().stop_task(current_run().id)
        case "hang" if tries == 1:
            hang()
        case "store":
            chats.store(name)
        case "linger":
            time.sleep(0.1)
            note(trial, "end of " + name)
    if tries <= c.get("fails", 0):
        raise (NoRetry if c.get("final") else OSError)(name + " fails")
    if "integer" in c:
        return int(c["integer"])
    return "x" * c["bytes"] if "bytes" in c else c.get("value", name)


def undo(given: Call) -> None:
    c = given["call"]
    value = given["given"] if "with" in c else current_run().undone_value
    work(given["trial"], "undo " + c["undo"], c, value)


class Flow:
    def __init__(self, given: Call) -> None:
        self.run, self.trial = current_run(), given["trial"]
        self.known = {"given": given.get("given")}  # values by their names
        self.results: list[Any] = []
        self.cause: Exception = NoRetry("it gives up")  # or the last failure

    def keep(self, name: str, value: Any) -> None:
        self.known[name] = value
        self.results.append("blob" if isinstance(value, Blob) else value)

    def do(self, c: Call) -> None:
        run, trial, options = self.run, self.trial, c.get("options", {})
        shown = [self.known[c["with"]]] if "with" in c else []
        given = {"trial": trial, "given": shown[0] if shown else None}
        child = {"function": "child", **options}
        match c:
            case {"step": name} | {"blob": name}:
                store = run.step if "step" in c else run.blob
                self.keep(
                    name,
                    store(
                        name, work.options(**options), trial, name, c, *shown
                    ),
                )
            case {"plain": name}:
                self.keep(name, work(trial, name, c, *shown))
            case {"load": name}:
                self.keep(name, chats.load())
                assert c.get("is") in (None, self.known[name]), "another value"
            case {"store": value}:
                chats.store("x" * c["bytes"] if "bytes" in c else value)
            case {"sleep": name}:
                run.sleep(name, c["seconds"])
            case {"wait": str(name)}:
                self.keep(name, run.wait_for(name, c.get("seconds")))
            case {"wait": names}:
                self.results.append(
                    run.wait_any(names, timeout=c.get("seconds"))
                )
            case {"call": name}:
                self.keep(
                    name, run.call(name, child, given | {"code": c["code"]})
                )
            case {"map": name}:
                items = [
                    given | {"code": code}
                    for code in c["codes"] * c.get("times", 1)
                ]
                self.keep(
                    name,
                    run.map(
                        name,
                        child,
                        items,
                        until=c.get("until"),
                        timeout=c.get("seconds"),
                    ),
                )
            case {"undo": name}:
                function = (
                    f"{trial}.{c['function']}" if "function" in c else "undo"
                )
                call = {key: c[key] for key in c if key != "as"}
                run.undo(c.get("as", name), function, given | {"call": call})
            case {"patched": name}:
                is_new = run.patched(name, before=c["before"])
                self.do_all(c.get("then" if is_new else "else", []))
            case {"try": calls}:
                try:
                    self.do_all(calls)
                except StepFailed as why:
                    self.cause = why
                    self.results.append(caught(why))
                    self.do_all(c.get("catch", []))
            case {"raise": "final"}:
                raise NoRetry("it gives up")
            case {"raise": "bug"}:
                raise RuntimeError("it has a bug")
            case {"raise": "own"}:
                raise RuntimeError("the order has failed") from self.cause
            case {"raise": "retry"}:
                raise Retry() from self.cause
            case {"start_over": code}:
                run.start_over(given | {"code": code})
            case _:
                raise ValueError(f"unknown call {c}")

    def do_all(self, calls: list[Call]) -> None:
        for c in calls:
            self.do(c)


def caught(why: StepFailed) -> Call:
    if not isinstance(why, ChildFailed):
        return {"failed": why.step}
    return {
        "failed": why.step,
        "results": why.results,
        "failures": {str(i): f["status"] for i, f in why.failures.items()},
    }


def deployed(trial: str) -> list[Call]:
    """Returns the code for this run, which uses up a version but the last."""
    path = Path(trial + (".checked" if os.getenv("STINT_CHECK") else ".code"))
    code, *later = json.loads(path.read_text())
    if later:
        path.write_text(json.dumps(later))
    return code


def flow(given: Call) -> list[Any]:
    own = Flow(given)
    own.do_all(given["code"] if "code" in given else deployed(given["trial"]))
    return own.results


for name, declared in json.loads(Path("functions.json").read_text()).items():
    keep_warm = 600 if WARM and not declared["undoes"] else None
    task(name=name, keep_warm=keep_warm, **declared["options"])(
        undo if declared["undoes"] else flow
    )
