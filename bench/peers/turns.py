# SPDX-License-Identifier: MIT
"""One turn of one peer. Each peer, Stint too, is a program with the same words:

    PROGRAM ADDRESS queue TASKS       queues them in bulk
    PROGRAM ADDRESS each TASKS        queues them one at a time
    PROGRAM ADDRESS many TASKS        the same, from 100 callers at once
    PROGRAM ADDRESS send TASKS RATE   the same, at most RATE a second
    PROGRAM ADDRESS ask TASKS RATE    the same, and waits for each result
    PROGRAM ADDRESS day TASKS RATE    as `send`, and their results are kept
    PROGRAM ADDRESS mix TASKS         queues the mixed tasks
    PROGRAM ADDRESS flood TASKS       the same, one at a time on each connection
    PROGRAM ADDRESS fill TASKS        queues them from 100 callers, for `keep`
    PROGRAM ADDRESS spread TASKS      the same, in turns for ten functions
    PROGRAM ADDRESS work TASKS        one worker process
    PROGRAM ADDRESS solo TASKS        the same, with concurrency 1
    PROGRAM ADDRESS wait TASKS        the same, 64 at once, each waits 50 ms
    PROGRAM ADDRESS listen TASKS      a worker that times each pick-up
    PROGRAM ADDRESS serve TASKS       a worker that keeps results
    PROGRAM ADDRESS attend TASKS      the same for `day`; it polls as by default
    PROGRAM ADDRESS mixed TASKS       the same for `mix` and `flood`
    PROGRAM ADDRESS keep TASKS        the same with `async def`, 200 at once
    PROGRAM ADDRESS nap TASKS         the same, and each waits 50 ms

The mixed tasks take turns among ten functions, and keep their results. One in
eleven starts 1 to 50 ms later. With STINT_BENCH_LIMIT in its environment, a
client of Stint lets each of 100 customers run five tasks at once.

Each prints one JSON object {"tasks", "seconds"} after the last task. `listen`
and `ask` add "late_ms": a time for each task, from just before the client's
call. A task carries that moment as 20 digits of nanoseconds of CLOCK_MONOTONIC.
A worker's seconds are from the first task's start to the last one's end.

Workers, `each`, `many`, `day` and `flood` first print "ready" and wait for a
line on stdin, so that starting an interpreter is not counted. Before that,
`each` and `many` warm up with half as many tasks, and `day` with 1,000. They
may add "cpu_s" to their answer: the CPU time since that line. The turn ends the
workers.

In `day`, each new task displaces a finished one, as from the second day on. The
peers keep a result for a second, or the last hundred. Stint finds the tasks of
the day before, or with STINT_BENCH_TTL in its environment keeps a result for a
second, too."""

import contextlib
import math
import time

import yesterday
from child import Child, Failed

LIMIT_S = 30  # for any one answer
RATE = 100    # of lone tasks, a second
WARM_UP = 30  # lone tasks before those that count
DAY_RATE = 200    # tasks a second
DAY_WARM_UP = 1000  # tasks before those that count, until deletions have begun
CROWD = 16    # processes or connections that queue one at a time
SETTLE_S = 0.3  # for a worker to begin waiting
WAITING_PER_S = 1280  # the limit of `wait`: 64 at once, 50 ms each
WORKER_WORDS = ("work", "solo", "wait", "listen", "serve", "attend", "mixed",
                "keep", "nap")

# The rows for `async def`, with their titles. All who take part in them run on
# one server, of the kind ASYNC_SERVER.
ASYNC_ROWS = {"first": "a first backlog", "later": "a later backlog",
              "ten": "ten functions", "napping": "tasks that wait 50 ms"}
ASYNC_SERVER = "redis-new"
# What a turn can measure. Each is a method of Turn.
TURN_ROWS = ("day", "mixed", "flood", "singly", "together", "bulk", "drain",
             "waiting", "pickup", "result", "crowd", "solo", *ASYNC_ROWS)


def part(values, share):
    """The value that this share of all does not exceed."""
    return sorted(values)[math.ceil(len(values) * share) - 1]


class Turn:
    """Measures one peer once; `values` holds the figures by name."""

    def __init__(self, children, peer, seconds):
        self.children = children
        self.server = None  # of the present row
        self.peer = peer
        self.lone = math.ceil(RATE * seconds)
        self.n_day = math.ceil(DAY_RATE * seconds)
        self.values = {}
        self.n_queued = 0  # that `bulk` has left for `drain`

    def take(self, rows, server_of):
        """server_of returns the server of a kind."""
        for row in rows:
            if row in self.peer.rows():
                self.server = server_of(
                    ASYNC_SERVER if row in ASYNC_ROWS else self.peer.server)
                getattr(self, row)()
            if row != "bulk":
                self.n_queued = 0

    def argv(self, *words):
        is_worker = words[0] in WORKER_WORDS
        workers = self.peer.workers if is_worker else {}
        program = workers.get(words[0]) or workers.get("work") or self.peer.argv
        return [*program, self.server.address, *map(str, words)]

    def call(self, *words):
        return self.children.run(self.argv(*words), LIMIT_S)

    @contextlib.contextmanager
    def ready(self, what, *numbers, processes=1):
        """Starts processes that wait for go(), and ends them afterwards."""
        started = []
        try:
            for i in range(processes):
                started.append(self.children.start(self.argv(what, *numbers),
                                                   f"{what}-{i}.log"))
            for child in started:
                child.ready(LIMIT_S)
            yield started
        finally:
            for child in started:
                self.children.end(child, grace_s=0)

    def queue(self, n):
        server = self.server
        server.fresh()
        bytes_before, cpu_s = server.memory(), server.cpu_s()
        values = {"queue_per_s": n / self.call("queue", n)["seconds"],
                  "queue_server_cpu_us": (server.cpu_s() - cpu_s) * 1e6 / n}
        if bytes_before is not None:
            values["bytes_per_task"] = (server.memory() - bytes_before) / n
        if self.peer.left and not server.left(self.peer.left):
            raise Failed(f"no tasks are in {', '.join(self.peer.left)}")
        return values

    def last_acknowledgement(self) -> None:
        until_s = time.monotonic() + LIMIT_S
        while self.server.left(self.peer.left):
            if time.monotonic() > until_s:
                raise Failed("tasks were left that nobody acknowledged")
            time.sleep(0.01)

    def work(self, what, n):
        if self.n_queued != n:
            self.queue(n)
        with self.ready(what, n) as (worker,):
            return self.drained(worker, n)

    def drained(self, worker: Child, n: int) -> dict[str, float]:
        """Lets a worker that is ready run n tasks."""
        server = self.server
        server_s, worker_s = server.cpu_s(), worker.cpu_s()
        worker.go()
        seconds = worker.answer(LIMIT_S)["seconds"]
        self.last_acknowledgement()
        return {"drain_per_s": n / seconds,
                "drain_server_cpu_us": (server.cpu_s() - server_s) * 1e6 / n,
                "worker_cpu_us": (worker.cpu_s() - worker_s) * 1e6 / n}

    def backlog(self, row: str, client_word: str, worker_word: str) -> None:
        """Only in the row `first` are the tasks there before the worker."""
        n = getattr(self.peer.counts, row)
        self.server.fresh()
        if row == "first":
            self.call(client_word, n)
        with self.ready(worker_word, n) as (worker,):
            if row != "first":
                self.call(client_word, n)
            per_s, server_us, worker_us = self.drained(worker, n).values()
        self.values |= {f"{row}_per_s": per_s, f"{row}_redis_us": server_us,
                        f"{row}_all_us": server_us + worker_us}

    def first(self) -> None:
        self.backlog("first", "fill", "keep")

    def later(self) -> None:
        self.backlog("later", "fill", "keep")

    def ten(self) -> None:
        self.backlog("ten", "spread", "keep")

    def napping(self) -> None:
        self.backlog("napping", "fill", "nap")

    def exchange(self, client_word, worker_word, n):
        """Sends lone tasks; returns the answers of client and worker."""
        self.server.fresh()
        with self.ready(worker_word, WARM_UP + n) as (worker,):
            worker.go()
            return (self.call(client_word, WARM_UP + n, RATE),
                    worker.answer(LIMIT_S))

    def client(self, row, what, n):
        server = self.server
        server.fresh()
        with self.ready(what, n) as (client,):
            server_s = server.cpu_s()
            client.go()
            answer = client.answer(LIMIT_S)
            server_s = server.cpu_s() - server_s
        self.values[f"{row}_per_s"] = n / answer["seconds"]
        self.values[f"{row}_server_cpu_us"] = server_s * 1e6 / n
        if "cpu_s" in answer:
            self.values[f"{row}_client_cpu_us"] = answer["cpu_s"] * 1e6 / n

    def day(self) -> None:
        server, n = self.server, self.n_day
        server.fresh()
        if self.peer.has_yesterday:
            yesterday.fill(server, DAY_RATE, n / DAY_RATE + LIMIT_S)
        with self.ready("attend", DAY_WARM_UP + n) as (worker,):
            worker.go()
            with self.ready("day", n, DAY_RATE) as (client,):
                worker_s = worker.cpu_s()
                commands, server_s = server.commands(), server.cpu_s()
                client.go()
                client_s = client.answer(LIMIT_S)["cpu_s"]
                worker.answer(LIMIT_S)
                self.last_acknowledgement()
                self.values.update(
                    day_server_cpu_us=(server.cpu_s() - server_s) * 1e6 / n,
                    day_commands=(server.commands() - commands) / n,
                    day_client_cpu_us=client_s * 1e6 / n,
                    day_worker_cpu_us=(worker.cpu_s() - worker_s) * 1e6 / n)

    def mixed(self) -> None:
        self.server.fresh()
        self.n_queued = self.peer.counts.mixed
        self.call("mix", self.n_queued)
        for name, value in self.work("mixed", self.n_queued).items():
            self.values[f"mixed_{name}"] = value

    def flood(self) -> None:
        """The time lasts until the worker has caught up, so queueing faster
        than it can follow gains nothing. Node.js has all its connections in
        one process."""
        server = self.server
        processes = CROWD if self.peer.language == "C" else 1
        each = math.ceil(self.peer.counts.flood / processes)
        n = each * processes
        server.fresh()
        with self.ready("mixed", n) as (worker,), \
                self.ready("flood", each, processes=processes) as clients:
            worker.go()
            time.sleep(SETTLE_S)
            server_s = server.cpu_s()
            for client in clients:
                client.go()
            seconds = worker.answer(LIMIT_S)["seconds"]
            self.last_acknowledgement()
            server_s = server.cpu_s() - server_s
        self.values.update(flood_per_s=n / seconds,
                           flood_server_cpu_us=server_s * 1e6 / n,
                           flood_server_share=server_s / seconds)

    def singly(self):
        self.client("singly", "each", self.peer.counts.singly)

    def together(self):
        self.client("together", "many", self.peer.counts.together)

    def bulk(self):
        self.values.update(self.queue(self.peer.counts.bulk))
        self.n_queued = self.peer.counts.bulk

    def drain(self):
        self.values.update(self.work("work", self.peer.counts.drain))

    def solo(self):
        solo = self.work("solo", self.peer.counts.solo)
        self.values["solo_per_s"] = solo["drain_per_s"]

    def waiting(self):
        """The tasks of one second, so a slow start shows."""
        waiting = self.work("wait", WAITING_PER_S)
        self.values["waiting_per_s"] = waiting["drain_per_s"]

    def pickup(self):
        _, worker = self.exchange("send", "listen", self.lone)
        late = worker["late_ms"][WARM_UP:]
        self.values["latency_p50_ms"] = part(late, 0.5)
        self.values["latency_p99_ms"] = part(late, 0.99)

    def result(self):
        """A median needs fewer tasks than a p99."""
        client, _ = self.exchange("ask", "serve", math.ceil(self.lone * 2 / 3))
        self.values["result_p50_ms"] = part(client["late_ms"][WARM_UP:], 0.5)

    def crowd(self):
        self.server.fresh()
        each = math.ceil(self.peer.counts.crowd / CROWD)
        with self.ready("each", each, processes=CROWD) as clients:
            start_s = time.monotonic()
            for client in clients:
                client.go()
            for client in clients:
                client.answer(LIMIT_S)
            seconds = time.monotonic() - start_s
        self.values["each_per_s"] = CROWD * each / seconds


class CeilingTurn(Turn):
    """The bare hand-over in C, whose program is both client and worker."""

    def pickup(self):
        self.server.fresh()
        answer = self.children.run(
            [*self.peer.argv, f"unix://{self.server.address}", "latency",
             str(self.lone), "100", str(1000000 // RATE)], LIMIT_S)
        self.values["latency_p50_ms"] = answer["p50_ms"]
        self.values["latency_p99_ms"] = answer["p99_ms"]
