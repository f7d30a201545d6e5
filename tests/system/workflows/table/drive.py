# SPDX-License-Identifier: MIT
"""drive.py LANGUAGE PLAYER [ONLY]: plays the scenarios of
tests/vectors/workflows.

All scenarios go through their stages together. When each has reached the end of
its stage, nothing moves, so one `stint check` and one kill serve them all."""

import contextlib
import json
import subprocess
import sys
import time
from pathlib import Path

from players import GROUPS, NodeTesting, Player, PythonTesting, Worker, ask
from trials import OPEN, WARM, Json, Trial, n_hanging, objects_in, trials_of

import stint


def begin(player: Player, t: Trial) -> None:
    for name, settings in t.scenario.get("limits", {}).items():
        player.client.set_limit(name, **settings)
    t.deploy()
    own = {"limits": t.limits} if t.limits else {}
    player.client.queue_task(
        t.id, [{"trial": t.id}], id=t.id, tags=[t.id], **own
    )


def happen(player: Player, t: Trial, event: Json) -> None:
    client, other = player.client, t.id + "-other"
    match event:
        case {"signal": name}:
            client.signal_task(t.id, event.get("data", True), name=name)
        case {"stop": options}:
            client.stop_task(t.id, **options)
        case {"requeue": options}:
            client.requeue_task(t.id, **options)
        case {"run_now": _}:
            client.run_now(t.id)
        case {"pause": limit}:
            client.pause_limit(limit)
        case {"resume": limit}:
            client.resume_limit(limit)
        case {"queue_other": code}:
            client.queue_task(
                "child",
                [{"trial": t.id, "code": code}],
                id=other,
                tags=[t.id],
                **event.get("options", {}),
            )
        case {"stop_other": options}:
            client.stop_task(other, **options)
        case {"kill": _}:
            pass  # `play` kills the worker once for all.
        case _:
            raise ValueError(f"unknown event {event}")


def look(player: Player, t: Trial) -> Json:
    task = player.client.task_status(t.id, output=True)
    seen = {key: task[key] for key in ("status", "result", "error")}
    if task.get("result_bytes") and task["status"] == "COMPLETED":
        (seen["result"],) = player.client.results([t.id])
    if t.key:
        seen["stored"] = player.stored(t.key)
    if task["status"] != "COMPLETED":
        seen["why"] = player.client.why(t.id)["reason"]
    return seen


def reach_ends(player: Player, trials: list[Trial]) -> None:
    """Waits until each trial is at the end of its stage, or has failed."""
    deadline, n_looks = time.monotonic() + player.patience_s, 0
    while trials:
        player.work()
        n_looks += 1
        lacks = {t: lack for t in trials if (lack := t.lack(look(player, t)))}
        if n_looks > 20 and time.monotonic() > deadline:
            for t, lack in lacks.items():
                t.fail(lack)
        trials = [t for t in lacks if not t.fault]


def check(worker: Worker, trials: list[Trial]) -> None:
    """Holds the verdicts of `stint check` against those of the next stages."""
    deadline = time.monotonic() + worker.patience_s
    while worker.n_running() > sum(n_hanging(t.stage) for t in trials):
        assert time.monotonic() < deadline, "a task does not stop running"
        worker.work()
    for t in trials:
        t.offer_to_check()
    report = worker.check()
    left = report["findings"]
    for t in trials:
        own = [f for f in left if f["function"].partition(".")[0] == t.id]
        left = [f for f in left if f not in own]
        got = ", ".join(
            " ".join(filter(None, (f["kind"], f["step"]))) for f in own
        )
        wanted = t.coming.get("check", "ok")
        if (got or "ok") != wanted.replace("unchecked", "ok"):
            t.fail(f"wanted the verdict {wanted!r} at its end, but got {own}")
    for finding in left:
        print("stint check has found", finding, file=sys.stderr)
    n_unchecked = sum(t.coming.get("check") == "unchecked" for t in trials)
    if left or report["unchecked"] != n_unchecked:
        trials[0].fail(
            f"among all trials, wanted {n_unchecked} unchecked and no further "
            f"finding, but got {report['unchecked']} and {left}"
        )


def clear(player: Player, t: Trial) -> None:
    """Deletes the tasks of a trial, so that no later check meets them."""
    for group in GROUPS:
        found = [
            task["id"]
            for task in player.client.list(
                group=group, tag=t.id, status=",".join(OPEN)
            )
        ]
        if found and t.stage.get("status", "QUEUED") not in OPEN:
            t.fail(f"the children {found} have outlived it")
        if found:  # A task that runs cannot be deleted.
            player.client.act("stop", {"group": group, "tag": t.id}, now=True)
        player.client.act("delete", {"group": group, "tag": t.id}, now=True)


def drop(player: Player, t: Trial) -> None:
    """A deployment would replace the processes. An edit drops the function of
    only this trial, and so does the requeue of one that has ended."""
    with contextlib.suppress(stint.StateError):
        player.client.set_priority(t.id, t.n_begun)


def wants_kill(t: Trial) -> bool:
    return any("kill" in event for event in t.coming.get("do", ()))


def play(player: Player, trials: list[Trial]) -> None:
    for t in trials:
        begin(player, t)
    while trials:
        reach_ends(player, trials)
        for t in trials:
            if t.fault:
                clear(player, t)
        trials = [t for t in trials if not t.fault]
        if trials and isinstance(player, Worker) and not player.is_warm:
            check(player, trials)
        for t in trials:
            if t.fault or not t.coming:
                clear(player, t)
        trials = [t for t in trials if t.coming and not t.fault]
        # A kill would hit the others, so it waits until they are over.
        moving = [t for t in trials if not wants_kill(t)] or trials
        is_kill = any(map(wants_kill, moving))
        for t in moving:
            t.n_begun += 1
            t.deploy()
            if player.is_warm and "deploy" in t.stage:
                drop(player, t)
        if is_kill:
            player.kill()
        for t in moving:
            try:
                for event in t.stage.get("do", ()):
                    happen(player, t, event)
            except stint.Error as why:
                t.fail(str(why))


def stop_after(t: Trial) -> str:
    """Returns the step after which stinttest has to stop the workflow: the one
    that stops it, or else the last one before its last wait."""
    calls = list(objects_in(t.scenario["code"]))
    stoppers = [c["step"] for c in calls if c.get("does") == "stop"]
    if stoppers or not any("stop" in event for event in t.events()):
        return next(iter(stoppers), "")
    calls = t.scenario["code"]
    last_wait = max(i for i, c in enumerate(calls) if "wait" in c)
    names = [
        c[kind]
        for c in calls[:last_wait]
        for kind in ("step", "blob", "call", "map")
        if kind in c
    ]
    count = names.count(names[-1])
    return names[-1] + (f"#{count}" if count > 1 else "")


def play_in_stinttest(trials: list[Trial]) -> None:
    """Nothing pauses there, so a trial gets all its events at the start."""
    with subprocess.Popen(
        ["../app", "stinttest"],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    ) as process:
        for t in trials:
            t.deploy()
            signals = [
                {"Name": event["signal"], "Data": event.get("data")}
                for event in t.events()
                if "signal" in event
            ]
            seen = ask(
                process,
                {
                    "Trial": t.id,
                    "Limits": t.limits,
                    "Run": {"Signals": signals, "StopAfter": stop_after(t)},
                },
            )
            t.n_begun = len(t.stages)
            seen["stored"] = (seen["sessions"] or {}).get(f"chat/{t.key}")
            if lack := t.lack(seen | {"why": t.stage.get("waits", "")}):
                t.fail(lack)


def main(language: str, name: str, only: str = "") -> bool:
    """Returns true if a scenario has failed."""
    trials, started = trials_of(name, only), time.monotonic()
    assert trials or only, "there are no scenarios"
    functions = {
        "child": {"undoes": False, "options": {}},
        "undo": {"undoes": True, "options": {}},
    }
    for t in trials:
        functions |= t.functions()
    n_most = sum(max(map(n_hanging, t.stages)) for t in trials)
    for one in functions.values():  # A step may hang until all others are over.
        one["options"] = {"timeout": 900} | one["options"]
    Path("functions.json").write_text(json.dumps(functions))
    if name == "stinttest":
        play_in_stinttest(trials)
    else:
        testing = PythonTesting if language == "python" else NodeTesting
        with (
            Worker(language, n_most, name)
            if name in ("worker", *WARM)
            else testing(name == "replay") as player
        ):
            play(player, trials)
    faults = [t.fault for t in trials if t.fault]
    print(
        *faults,
        f"{language}, {name}: {len(faults)} of {len(trials)} scenarios "
        f"have failed, in {time.monotonic() - started:.1f} s",
        sep="\n",
    )
    return bool(faults)


sys.exit(main(*sys.argv[1:]))
