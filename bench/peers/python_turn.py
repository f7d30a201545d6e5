# SPDX-License-Identifier: MIT
"""What the peers on Python share: arguments, payload, counting, the answer.
The words between the programs are described in turns.py."""

import asyncio
import itertools
import json
import sys
import time
from collections.abc import Awaitable, Iterator
from typing import Callable, Optional

PAYLOAD = "x" * 96  # 100 bytes as ["..."]
POLL_S = 0.001      # for a peer that can only poll
WAIT_S = 30         # for a result

address, what = sys.argv[1:3]
tasks = int(sys.argv[3])
rate = float(sys.argv[4]) if len(sys.argv) > 4 else 0
is_worker = what in ("work", "listen", "serve")
has_results = what in ("serve", "ask")


def answer(start_ns: int, late_ms: list[float]) -> None:
    seconds = (time.monotonic_ns() - start_ns) / 1e9
    print(json.dumps({"tasks": tasks, "seconds": seconds, "late_ms": late_ms}),
          flush=True)


def chunks(size: int) -> Iterator[list[str]]:
    """Yields the payloads of `queue`, then answers."""
    start_ns = time.monotonic_ns()
    for first in range(0, tasks, size):
        yield [PAYLOAD] * min(size, tasks - first)
    answer(start_ns, [])


def paced() -> Iterator[str]:
    """Yields each payload of `send` or `ask` when it is due, then answers."""
    start_ns = at_ns = time.monotonic_ns()
    late_ms = []
    for _ in range(tasks):
        time.sleep(max(1 / rate - (time.monotonic_ns() - at_ns) / 1e9, 0))
        at_ns = time.monotonic_ns()
        yield f"{at_ns:020d}{PAYLOAD[20:]}"
        late_ms.append((time.monotonic_ns() - at_ns) / 1e6)
    answer(start_ns, late_ms)


def payloads() -> Iterator[str]:
    """The payloads of any client, for a peer without a bulk call."""
    if what == "queue":
        return itertools.chain.from_iterable(chunks(1000))
    return paced()


async def produce(send: Callable[[str], Awaitable[None]], at_once: int) -> None:
    """Any client, for a peer on asyncio without a bulk call."""
    if what == "queue":
        for chunk in chunks(at_once):
            await asyncio.gather(*map(send, chunk))
    else:
        for text in paced():
            await send(text)


def check(result: object) -> None:
    if result != 1:
        sys.exit(f"the result is {result!r}, not 1")


def go() -> None:
    print("ready", flush=True)
    sys.stdin.readline()


class Count:
    """The handler's state. It is global, as handlers are found by name."""

    numbers = itertools.count(1)
    start_ns = 0
    late_ms: list[float] = []


def handle(text: str) -> Optional[int]:
    at_ns = time.monotonic_ns()
    if what == "listen":
        Count.late_ms.append((at_ns - int(text[:20])) / 1e6)
    n = next(Count.numbers)
    if n == 1:
        Count.start_ns = at_ns
    if n == tasks:
        answer(Count.start_ns, Count.late_ms)
    return 1 if has_results else None
