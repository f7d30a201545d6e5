#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Keeps a fleet busy, and checks that every task gets its turn.

    busy_day.py STINT [--seconds N] [--seed N] [--keep DIR]

The workers run Python and Node.js. The load changes between 120 and 80 % of
their slots. Tasks sleep from 0.2 to 60 s, and some start programs. There are
three groups, one of them with parts, small customers and a large one, a rate,
schedules, retries, a task that keeps being replaced, workflows, limits on steps
and rolling restarts. busy_check.py has the checks."""
from __future__ import annotations

import argparse
import contextlib
import os
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

import busy_check
import stint
from busy_fleet import GROUPS, PATIENCE_S, Fleet, expect
from busy_load import Load

TICK_S = 0.1
WAVE_S = 300  # The load is high in the first 40 % of each wave.
BACKLOG_S = 4  # of work, with which the day begins


def day(fleet: Fleet, load: Load, seconds: float
        ) -> tuple[list[dict[str, float]], float]:
    """Returns the samples of use, and the longest delay of this process."""
    samples: list[dict[str, float]] = []
    chores: list[tuple[float, Callable[[], None]]] = [
        (0.5, load.replace), (5, load.call_api), (5, load.call_model),
        (60, load.serve_large_customer), (25, fleet.restart_one),
        (5, lambda: samples.append(fleet.sample()))]
    due = [0.0, 0.0, 2.0, 0.0, 15.0, 0.0]
    wave, start, lag, last = min(seconds, WAVE_S), time.time(), 0.0, 0.0
    load.schedule()
    load.fill(BACKLOG_S, seconds)
    while (now := time.time() - start) < seconds:
        load.fill((now - last) * (1.2 if now % wave < 0.4 * wave else 0.8),
                  seconds - now)
        last = now
        for i, (period, chore) in enumerate(chores):
            if now >= due[i] and now < seconds - period / 2:
                due[i] += period
                chore()
        fleet.look()
        before = time.time()
        time.sleep(TICK_S)
        lag = max(lag, time.time() - before - TICK_S)
    return samples, lag


def drain(fleet: Fleet, load: Load) -> None:
    for schedule in load.schedules:
        load.client.stop_task(schedule, group="mail")
    size, until = -1, 0.0
    while any(next(load.client.search(group=group, status=status), None)
              for status in ("QUEUED", "ASSIGNED", "RUNNING") * 2
              for group in GROUPS):
        if size != (size := fleet.notes.stat().st_size):
            until = time.time() + PATIENCE_S
        expect(time.time() < until, "tasks are left, and none runs")
        fleet.look()
        time.sleep(0.5)
    fleet.shut_down()
    fleet.stint("fsck")


def campaign(fleet: Fleet, seconds: float, seed: int) -> bool:
    """Prints the verdict of each check, and returns whether all hold."""
    fleet.start()
    with stint.Client(fleet.url, timeout=PATIENCE_S) as client:
        load, start = Load(fleet, client, seed), time.time()
        samples, lag = day(fleet, load, seconds)
        drain(fleet, load)
    runs = busy_check.runs_read(fleet, load.tasks)
    checks: list[Callable[[], str]] = [
        lambda: busy_check.check_runs(runs, load.tasks, fleet.workers),
        lambda: busy_check.check_turns(runs),
        lambda: busy_check.check_limits(runs, lag),
        lambda: busy_check.check_slots(runs, fleet.workers, start,
                                       start + seconds, lag),
        lambda: busy_check.check_flat(samples, len(load.tasks))]
    print(f"{seconds:.0f} s with {fleet.n_restarts} restarts of workers.")
    is_clean = True
    for check in checks:
        try:
            print(check())
        except AssertionError as why:
            print("FAILED:", why)
            is_clean = False
    return is_clean


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("stint", help="the program")
    parser.add_argument("--seconds", type=float, default=120)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--keep", help="a new folder for logs and notes")
    args = parser.parse_args()
    if args.seconds < 60:
        parser.error("a day has at least 60 seconds")
    with tempfile.TemporaryDirectory(prefix="st.") as temporary:
        folder = Path(args.keep or temporary).resolve()
        folder.mkdir(exist_ok=not args.keep)
        fleet = Fleet(os.path.abspath(args.stint), folder)
        with contextlib.closing(fleet):
            sys.exit(0 if campaign(fleet, args.seconds, args.seed) else 1)


if __name__ == "__main__":
    main()
