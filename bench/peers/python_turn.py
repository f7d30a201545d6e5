# SPDX-License-Identifier: MIT
"""What the peers on Python share: arguments, payload, counting, the answer.
The words between the programs are described in turns.py."""

import asyncio
import itertools
import json
import sys
import time
from collections.abc import Awaitable, Iterator
from collections.abc import Callable

PAYLOAD = "x" * 96  # 100 bytes as ["..."]
POLL_S = 0.001      # for a peer that can only poll
WAIT_S = 30         # for a result
RETRIES = 3         # that each task may have
CALLERS = 100       # of `many`
AT_ONCE = 64        # runs of `wait`
SLEEP_S = 0.05      # in each of them, and of `nap`
ASYNC_AT_ONCE = 200  # runs of `keep` and `nap`
DAY_WARM_UP = 1000
FUNCTIONS = [f"noop{k}" for k in range(10)]  # of the mixed tasks

address, what = sys.argv[1:3]
tasks = int(sys.argv[3])
rate = float(sys.argv[4]) if len(sys.argv) > 4 else 0
is_worker = what in ("work", "wait", "listen", "serve", "attend", "mixed",
                     "keep", "nap")
has_results = what in ("serve", "ask", "day", "attend", "mix", "mixed", "fill",
                       "spread", "keep", "nap")
asks = what == "ask"
is_day = what in ("day", "attend")
kept_s = 1 if is_day else 60  # a result
may_poll_fast = what != "attend"  # which would cost Redis more than the tasks


def answer(start_ns: int, late_ms: list[float]) -> None:
    seconds = (time.monotonic_ns() - start_ns) / 1e9
    print(json.dumps({"tasks": tasks, "seconds": seconds, "late_ms": late_ms,
                      "cpu_s": time.process_time() - Count.cpu_s}), flush=True)


def chunks(size: int) -> Iterator[list[str]]:
    """Yields the payloads of `queue`, `each` or `many`, then answers."""
    if what != "queue":
        for _ in range(0, tasks // 2, size):
            yield [PAYLOAD] * size
        go()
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


def day() -> Iterator[str]:
    """Yields each payload of `day` when it is due, then answers."""
    def steadily(n: int) -> Iterator[str]:
        start_s = time.monotonic()
        for i in range(n):
            time.sleep(max(start_s + i / rate - time.monotonic(), 0))
            yield PAYLOAD

    yield from steadily(DAY_WARM_UP)
    go()
    start_ns = time.monotonic_ns()
    yield from steadily(tasks)
    answer(start_ns, [])


def mix() -> Iterator[tuple[str, float]]:
    """Yields the function and the delay of each mixed task, then answers."""
    start_ns = time.monotonic_ns()
    for i in range(tasks):
        delay_ms = 0 if i % 11 else 1 + i % 50
        yield FUNCTIONS[i % len(FUNCTIONS)], delay_ms / 1000
    answer(start_ns, [])


def payloads() -> Iterator[str]:
    """The payloads of any client, for a peer without a bulk call."""
    if what in ("queue", "each"):
        return itertools.chain.from_iterable(chunks(100))
    return day() if what == "day" else paced()


async def produce(send: Callable[..., Awaitable[None]],
                  at_once: int = 1) -> None:
    """Any client on asyncio. at_once: calls that stand in for a bulk call. For
    `fill` and `spread`, send gets the name of a function, too."""

    async def caller(texts: Iterator[str]) -> None:
        for text in texts:
            await send(text)

    async def callers(n: int) -> None:
        texts = itertools.repeat(PAYLOAD, n)
        await asyncio.gather(*(caller(texts) for _ in range(CALLERS)))

    if what == "queue":
        for chunk in chunks(at_once):
            await asyncio.gather(*map(send, chunk))
    elif what in ("fill", "spread"):
        names = itertools.cycle(FUNCTIONS if what == "spread" else ["noop"])
        for some in itertools.batched(itertools.islice(names, tasks), CALLERS,
                                      strict=False):
            await asyncio.gather(*(send(PAYLOAD, name) for name in some))
        answer(time.monotonic_ns(), [])
    elif what == "many":
        await callers(tasks // 2)
        go()
        start_ns = time.monotonic_ns()
        await callers(tasks)
        answer(start_ns, [])
    else:
        for text in payloads():
            await send(text)


def check(result: object) -> None:
    if result != 1:
        sys.exit(f"the result is {result!r}, not 1")


def go() -> None:
    print("ready", flush=True)
    sys.stdin.readline()
    Count.cpu_s = time.process_time()


class Count:
    """The handler's state. It is global, as handlers are found by name."""

    numbers = itertools.count(1)
    start_ns = 0
    cpu_s = 0.0  # of the process at go()
    late_ms: list[float] = []


def begin(text: str) -> None:
    at_ns = time.monotonic_ns()
    if what == "listen":
        Count.late_ms.append((at_ns - int(text[:20])) / 1e6)
    Count.start_ns = Count.start_ns or at_ns


def end() -> int | None:
    if next(Count.numbers) == tasks:
        answer(Count.start_ns, Count.late_ms)
    return 1 if has_results else None


def handle(text: str) -> int | None:
    begin(text)
    if what == "wait":
        time.sleep(SLEEP_S)
    return end()


async def ahandle(text: str) -> int | None:
    begin(text)
    if what in ("wait", "nap"):
        await asyncio.sleep(SLEEP_S)
    return end()


def concurrency(best: int) -> int:
    """best: for tasks that do nothing."""
    return {"wait": AT_ONCE, "keep": ASYNC_AT_ONCE,
            "nap": ASYNC_AT_ONCE}.get(what, best)
