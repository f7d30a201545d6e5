# SPDX-License-Identifier: MIT
"""Load for bench/broker: pages.py PORT PAGES RATE PATH STREAMS.

Signed-in pages of every kind ask as broker/web does when it has been open for
long and tasks keep failing. A program asks for PATH, so that there are RATE
requests a second in all. Their clock stands while the process is stopped.

Prints a line when all is open, and at SIGTERM: requests a second, those of
pages, answers other than 200, the largest Age, open streams, and their MB."""
import gzip
import heapq
import json
import random
import selectors
import signal
import socket
import sys
import time
from collections.abc import Callable, Generator
from functools import lru_cache, partial
from http.client import HTTPConnection
from typing import Any
from urllib.parse import urlencode

# Yields seconds to rest, or a path and then receives the answer's body.
Steps = Generator[float | str, bytes, Any]
Loop = tuple[float, Callable[[], Steps]]

API = "/api/v1"
GROUPS = ("bench", "bench.2", "main")
WAITS = "status=QUEUED,ASSIGNED"
COMING = f"{WAITS}&from=-1m&until=%2B24h"
TICK_S = 0.02
REST_S = 0.002  # for each task that a search has looked at, as in scan.js


@lru_cache(maxsize=500)
def read(body: bytes) -> tuple[int, int, str | None]:
    """Tasks found, tasks looked at, and the cursor."""
    told = json.loads(gzip.decompress(body) if body[0] == 0x1f else body)
    return len(told["tasks"]), told["scanned"], told.get("cursor")


def get(*paths: str) -> Steps:
    for path in paths:
        yield API + path


def search(query: str, most: int, calls: int = 1000) -> Steps:
    scanned, after = 0, ""
    for _ in range(calls):
        found, looked, cursor = read(
            (yield f"{API}/tasks?{query}&limit={min(most, 1000)}{after}"))
        most, scanned = most - found, scanned + looked
        if not cursor or most <= 0:
            break
        after = "&" + urlencode({"cursor": cursor})
    return scanned


def loops(page: int) -> list[Loop]:
    """What a page repeats, and after how many seconds."""
    def every(seconds: float, *paths: str) -> Loop:
        return seconds, partial(get, *paths)

    def listing(query: str) -> Loop:
        return 4, partial(search, query, 100, 8)

    group, task = "/groups/bench.2", f"/tasks/later-{page}"
    failed = (51000 * REST_S, partial(get, f"{group}/failed"))
    kinds: list[list[Loop]] = [
        [every(2, "/overview"), failed,
         every(10, *(f"/groups/{g}/history?span=hour" for g in GROUPS))],
        [every(2, "/groups"), failed],
        [every(2, group, f"{group}/breaker"), failed,
         every(5, f"{group}/functions", f"{group}/limits"),
         every(10, f"{group}/history?span=hour")],
        [listing("status=")],
        [listing("status=FAILED,TIMEOUT")],
        [listing(f"text=customer-{page % 50:02}")],
        [every(1, f"{task}?group_name=main&output=1&runs=1",
               f"{task}/why?group_name=main"),
         every(5, f"{task}/graph?group_name=main")],
        [every(5, "/errors")],
        [(71000 * REST_S, partial(search, "scheduled=1", 2000)),
         every(5, *(f"/tasks/cron-{i}?group_name=main" for i in range(5)))],
        [(2, partial(search, "status=RUNNING", 500)),
         every(10, "/groups", "/groups/main/functions",
               "/groups/bench/functions"),
         *((10, partial(search, f"{query}&group_name={g}", 25))
           for query in (f"{WAITS}&until=-1m", COMING)
           for g in ("main", "bench")),
         (20000 * REST_S, partial(search, f"{COMING}&scheduled=1", 500))],
        [every(2, "/workers")],
        [every(2, "/batches")],
        [every(1, "/events/newest?limit=300")],
    ]
    return [every(5, "/overview"), *kinds[page % len(kinds)]]


def repeat(seconds: float, look: Callable[[], Steps]) -> Steps:
    yield random.uniform(0, seconds)
    while True:
        yield from look()
        yield seconds


def once(path: str) -> Steps:
    yield path


class Load:
    """Few system calls, because it shares the machine with what is measured."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.links = selectors.DefaultSelector()
        self.idle: list[socket.socket] = []
        self.busy: dict[socket.socket, tuple[Steps, str, bytearray]] = {}
        self.resting: list[tuple[float, int, Steps, str]] = []
        self.streams: set[socket.socket] = set()
        self.room = memoryview(bytearray(1 << 20))
        self.now = 0.0
        self.sent = self.bad = self.age = self.streamed = 0

    def send(self, path: str, headers: str) -> socket.socket:
        if not self.idle:
            link = socket.create_connection(("127.0.0.1", self.port))
            self.links.register(link, selectors.EVENT_READ, link)
            self.idle.append(link)
        link = self.idle.pop()
        link.sendall(
            f"GET {path} HTTP/1.1\r\nHost: localhost\r\n{headers}\r\n".encode())
        return link

    def step(self, steps: Steps, headers: str,
             body: bytes | None = None) -> None:
        try:
            wish = next(steps) if body is None else steps.send(body)
        except StopIteration:
            return
        if isinstance(wish, str):
            self.busy[self.send(wish, headers)] = steps, headers, bytearray()
            self.sent += 1
        else:
            heapq.heappush(self.resting,
                           (self.now + wish, id(steps), steps, headers))

    def receive(self, link: socket.socket) -> None:
        n = link.recv_into(self.room)
        if n == 0:
            if link in self.busy:
                sys.exit("the broker has closed a connection without an answer")
            (self.streams if link in self.streams else self.idle).remove(link)
            self.links.unregister(link)
        if link not in self.busy:
            self.streamed += n
            return
        steps, headers, got = self.busy[link]
        got += self.room[:n]
        head, is_whole, body = bytes(got).partition(b"\r\n\r\n")
        if is_whole and len(body) == number(head, b"\nContent-Length: "):
            self.bad += not head.startswith(b"HTTP/1.1 200")
            self.age = max(self.age, number(head, b"\nAge: "))
            del self.busy[link]
            self.idle.append(link)
            self.step(steps, headers, body)

    def tick(self) -> None:
        began = time.monotonic()
        time.sleep(TICK_S)
        for key, _ in self.links.select(0):
            self.receive(key.data)
        while self.resting and self.resting[0][0] <= self.now:
            self.step(*heapq.heappop(self.resting)[2:])
        self.now += min(time.monotonic() - began, 0.25)


def number(head: bytes, name: bytes) -> int:
    return int(head.partition(name)[2].partition(b"\r")[0] or 0)


def sign_in(port: int) -> str:
    link = HTTPConnection("127.0.0.1", port)
    link.request("POST", "/login", '{"user": "bench", "password": "bench"}',
                 {"Content-Type": "application/json"})
    return link.getresponse().headers["Set-Cookie"].split(";")[0]


def main(port: int, pages: int, rate: int, path: str, streams: int) -> None:
    load, filled = Load(port), 0
    program = f"Authorization: Bearer {'bench' * 8}\r\n"
    browser = (f"Cookie: {sign_in(port)}\r\nAccept-Encoding: gzip\r\n"
               "Cache-Control: max-stale=3600\r\n") if pages else ""
    random.seed(1)
    for page in range(pages):
        for loop in loops(page):
            load.step(repeat(*loop), browser)
    for _ in range(streams):
        link = load.send(f"{API}/events/stream", program)
        if not link.recv(4096).startswith(b"HTTP/1.1 200"):
            sys.exit("the broker refused a stream")
        load.streams.add(link)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    print("open", flush=True)
    try:
        while True:
            load.tick()
            while load.sent < rate * load.now and len(load.busy) < 200:
                load.step(once(path), program)
                filled += 1
    finally:
        print(load.sent / load.now, (load.sent - filled) / load.now, load.bad,
              load.age, len(load.streams), load.streamed / 1e6)


main(int(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3]), sys.argv[4],
     int(sys.argv[5]))
