# SPDX-License-Identifier: MIT
"""Judges a busy day by the times that its tasks have noted. Each check returns
a sentence with its figures. Waiting is counted in starts, and an allowance of
time grows with the delays that the machine has shown."""
from __future__ import annotations

import bisect
import collections
import dataclasses
import itertools
import json
import math

from busy_fleet import HEARTBEAT_S, SLOTS, STEADY, Fleet, Worker, expect
from busy_load import PERIOD_S, RATE, RUNNING, Task

TURN_SLOTS = 3  # So many starts for each slot may pass a task that is first.
IDLE_MAX = 0.02
STEP_S = 0.1  # between two looks at the slots


@dataclasses.dataclass
class Run:
    name: str
    worker: str
    begin: float
    end: float
    task: Task
    due: float = math.inf  # when it has got its place in its queue, if known
    free: float = math.inf  # since when no limit has held it, if known


def runs_read(fleet: Fleet, tasks: dict[str, Task]) -> list[Run]:
    """Returns all runs, in the order in which they began."""
    runs = sorted((Run(name, worker.split(".")[0], begin, end,
                       tasks[name.split()[0]]) for name, worker, begin, end in
                   map(json.loads, fleet.notes.read_text().splitlines())),
                  key=lambda run: run.begin)
    last: dict[str, Run] = {}
    rated: list[Run] = []
    for run in runs:
        kind, queued = run.task.kind, run.task.queued
        before = last.get(run.name)
        if before is None and " " not in run.name and kind != "large":
            run.due = run.free = queued[0]
        elif before and kind in ("schedule", "flaky"):
            run.due = run.free = before.end + PERIOD_S
        elif before and kind == "replaced":
            later = bisect.bisect(queued, before.end + 1)
            run.due = run.free = min(queued[later:later + 1], default=math.inf)
        if kind == "rate":
            rated.append(run)
            if len(rated) > RATE:
                run.free = max(run.free, rated[-1 - RATE].begin + 1)
        last[run.name] = run
    return runs


def check_runs(runs: list[Run], tasks: dict[str, Task],
               workers: list[Worker]) -> str:
    """A SIGTERM to all processes ends programs, and excuses the failures of the
    runs under way. Only such runs may be repeated."""
    stopped = {worker.name: worker.stopped for worker in workers}
    counts = collections.Counter(run.name for run in runs)
    excused = collections.Counter(
        run.name for run in runs if run.task.kind in ("program", "flaky")
        and run.end > stopped[run.worker] - HEARTBEAT_S)
    for name, task in tasks.items():
        least = 2 if task.kind == "flaky" else 1
        most = (math.inf if task.kind in ("schedule", "replaced")
                else least + excused[name])
        parts = {"workflow": ["", " child", " last"],
                 "agent": [" asks", " asks again"]}.get(task.kind, [""])
        for part in parts:
            expect(least <= counts[name + part] <= most, name + part, "has run",
                   counts[name + part], "times")
    return f"{len(tasks):,} tasks had {len(runs):,} runs."


def check_turns(runs: list[Run]) -> str:
    """Counts the starts that pass a task once it is first in its group, and two
    heartbeats have gone by."""
    most = 0
    for language, slots in SLOTS.items():
        own = [run for run in runs if run.task.language == language]
        begins = [run.begin for run in own]
        for at, run in enumerate(own):
            since, before = run.free, at - 1
            while before >= 0 and begins[before] > since:
                other = own[before]
                if other.task.group == run.task.group and other.due <= run.due:
                    since = other.begin
                before -= 1
            n = at - bisect.bisect(begins, since + 2 * HEARTBEAT_S)
            expect(n <= TURN_SLOTS * slots, run.name, "was passed by", n,
                   "starts, in %.0f s" % (run.begin - since))
            most = max(most, at - bisect.bisect(begins, since))
    return f"At most {most} starts passed a task that was first in its group."


def check_limits(runs: list[Run], lag: float) -> str:
    for kind in "large", "agent":
        changes = sorted(change for run in runs if run.task.kind == kind
                         for change in ((run.begin, 1), (run.end, -1)))
        at_once = max(itertools.accumulate(step for _, step in changes))
        expect(at_once <= RUNNING, at_once, "runs at once of the kind", kind)
    rated = [[run.begin for run in runs if run.task.kind == kind]
             for kind in ("rate", "agent")]
    least = {n: min(b - a for begins in rated
                    for a, b in zip(begins, begins[n * RATE:]))
             for n in (1, 2)}
    # A process may be slow to begin a run, so this allows for one period more.
    expect(least[2] >= 1 - 2 * lag, 2 * RATE + 1,
           "runs with a rate began within", least[2], "s")
    return (f"Under a rate of {RATE} a second, {RATE + 1} runs never began "
            f"within less than {least[1]:.2f} s.")


def curve(spans: list[tuple[float, float]], start: float, n: int) -> list[int]:
    """Returns how many of the spans cover each of n looks."""
    steps = [0] * (n + 1)
    for begin, end in spans:
        if begin < end:
            for time, step in (begin, 1), (end, -1):
                at = min(max((time - start) / STEP_S, 0), n)
                steps[math.ceil(at)] += step
    return list(itertools.accumulate(steps))[:n]


def idle_share(runs: list[Run], workers: list[Worker], start: float, end: float,
               allowance: float) -> float:
    """Returns the share of the slots' time in which a slot had been idle and a
    task had been due, both for longer than the allowance."""
    n, idle, whole = int((end - start) / STEP_S), 0, 0
    back = int(allowance / STEP_S)
    for language in SLOTS:
        own = {one.name: one for one in workers if one.language == language}
        slots = curve([(one.serves, one.stopped) for one in own.values()
                       for _ in range(one.slots)], start, n)
        busy = curve([(run.begin, min(run.end, own[run.worker].stopped))
                      for run in runs if run.worker in own], start, n)
        due = curve([(run.free + allowance, run.begin) for run in runs
                     if run.worker in own], start, n)
        free = [max(a - b, 0) for a, b in zip(slots, busy)]
        idle += sum(min(due[i], *free[i - back:i + 1]) for i in range(back, n))
        whole += sum(slots)
    return idle / whole


def check_slots(runs: list[Run], workers: list[Worker], start: float,
                end: float, lag: float) -> str:
    loading = max(one.serves - one.started for one in workers
                  if one.serves < math.inf)
    share = idle_share(runs, workers, start, end, loading + lag)
    expect(share <= IDLE_MAX, "slots were idle for long, %.1f %% of the time"
           % (100 * share))
    return ("Slots were idle beside due tasks for %.1f %% of their time."
            % (100 * idle_share(runs, workers, start, end, 0)))


def check_flat(samples: list[dict[str, float]], n_tasks: int) -> str:
    """Holds the least use in the last third of the day against the most in the
    first. Each allowance is what full slots, or the day's kept ids, may add."""
    slots = max(slots for _, slots, _ in STEADY)
    allowances = {"keys": 100, "MB of Redis": 3 + n_tasks / 10000,
                  "MB of the largest": 40, "MB": 4, "processes": 2 * slots,
                  "descriptors": 4 * slots}
    third, lines = len(samples) // 3, []
    for name in samples[0]:
        first = max(one[name] for one in samples[:third])
        last = [one[name] for one in samples[-third:]]
        allowance = next(n for start, n in allowances.items()
                         if name.startswith(start))
        expect(min(last) <= first + allowance, name, "have grown from", first,
               "to", min(last))
        lines.append("  %s: %.0f, %.0f" % (name, first, max(last)))
    return "\n".join(["The most use in the first and the last third:", *lines])
