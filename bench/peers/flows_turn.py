# SPDX-License-Identifier: MIT
"""What the programs of DBOS, Absurd and Temporal share. Each is called with
ADDRESS COUNT AT_ONCE STEPS, and "setup" instead of the numbers prepares its
store."""

import concurrent.futures
import json
import sys
import time
from collections.abc import Callable

STEPS = 5  # of a short workflow


def address() -> str:
    return sys.argv[1]


def is_setup() -> bool:
    return sys.argv[2] == "setup"


def at_once() -> int:
    return int(sys.argv[3])


def on_threads(work: Callable[[int], object], count: int) -> None:
    """Calls work(0) to work(count - 1), on at_once() threads."""
    with concurrent.futures.ThreadPoolExecutor(at_once()) as pool:
        list(pool.map(work, range(count)))


def serve(run_short: Callable[[int], object],
          run_long: Callable[[int], object]) -> None:
    """run_short(n) completes n short workflows, and run_long(n) completes one
    with n steps. The time of a step is what that one takes more than a short
    one, divided by its further steps."""
    count, steps = int(sys.argv[2]), int(sys.argv[4])
    run_short(2 * at_once())
    print("ready", flush=True)
    sys.stdin.readline()
    run_short(count)
    print("{}", flush=True)
    sys.stdin.readline()
    took_s = []
    for n in STEPS, STEPS, STEPS + steps:
        start_s = time.monotonic()
        run_long(n)
        took_s.append(time.monotonic() - start_s)
    step_s = (took_s[2] - min(took_s[:2])) / steps
    print(json.dumps({"step_ms": step_s * 1000}), flush=True)
    sys.stdin.readline()
