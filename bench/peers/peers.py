# SPDX-License-Identifier: MIT
"""The peers: one table row each. A peer acknowledges a task after its run if
it can, and keeps results only in the rows `day`, `mixed`, `flood`, `result` and
those for `async def`. In Python and Node.js a task may be retried three times,
and one process runs the functions. Other options that cost time are off. A
comment above a row names other settings that were tried and were no faster."""

import os
import re
import sys
from dataclasses import asdict, astuple, dataclass, field, replace

import install
from child import Failed
from turns import CeilingTurn, Turn

HERE = os.path.dirname(os.path.abspath(__file__))
PYTHON = sys.executable
RUBY = "/usr/bin/ruby"
REDIS_PY = {"redis": "8.2.1", "hiredis": "3.5.0"}
UVLOOP = {"uvloop": "0.24.0"}
NODE_REDIS = {"redis": "6.4.0"}
PYTHON_PACKAGE = os.path.join(HERE, "..", "..", "client", "python")
LONE = ("pickup", "result")
EVERYDAY = (*LONE, "day", "waiting")
# Like the peers, it has all its processes before the turn begins.
PRELOAD = "--preload --concurrency 64 --processes 64"
ASYNC = "--processes 1 --concurrency 200"
ASYNC_COUNTS = {"first": 15000, "later": 15000, "ten": 15000, "napping": 6000}


@dataclass
class Counts:
    """Tasks for about a second of a row of turns.py; 0: not measured."""
    bulk: int = 0
    drain: int = 0
    crowd: int = 0
    solo: int = 0
    singly: int = 0
    together: int = 0
    mixed: int = 0
    flood: int = 0
    first: int = 0
    later: int = 0
    ten: int = 0
    napping: int = 0

    def quick(self):
        return Counts(*(n and max(n // 20, 100) for n in astuple(self)))


@dataclass
class Peer:
    key: str           # for --only
    title: str
    server: str        # of servers.KINDS
    counts: Counts
    settings: str
    argv: list = ()
    remark: str = ""   # beside its name, wherever that stands
    runtime: str = ""  # a program whose --version is worth knowing
    left: tuple = ()   # keys in Redis that exist while a task is not done
    apt: tuple = ()    # the first is the one whose version is shown
    npm: dict = field(default_factory=dict)
    client: str = ""   # of our own, compiled
    pip: dict = field(default_factory=dict)
    go: str = ""       # the module that the folder of its key uses
    more_rows: tuple = LONE  # besides those that have a count
    language: str = "other"  # or C, Python, Node.js: compared among themselves
    role: str = "peer"  # or stint, variant (of Stint), bare
    workers: dict = field(default_factory=dict)  # word: argv; default "work"
    turn: type = Turn
    program: str = ""  # of the build directory, which it needs
    has_yesterday: bool = False  # `day` begins with Stint's tasks of a day ago

    def rows(self):
        counted = [row for row, n in asdict(self.counts).items() if n]
        return [*counted, *self.more_rows]

    def named(self) -> dict[str, str]:
        """Returns what the tables need, except for its version and figures."""
        return {"title": self.title, "remark": self.remark,
                "language": self.language, "role": self.role}

    def install(self, may_install):
        if self.program and not os.path.exists(self.program):
            raise Failed(f"{self.program} is not there: build it, or give -b")
        if self.apt:
            services = [s for s in install.SERVICES if s in self.apt]
            install.packages(self.apt, services, may_install)
        if self.npm:
            install.npm(self.npm, may_install)
        if self.pip:
            folder = self.key if self.role == "peer" else "stint"
            install.pip(folder, self.pip, may_install)
        if self.go:
            install.go(self.key, may_install)
        if self.client:
            install.client(self.client)

    def version(self):
        if self.role != "peer":
            return ""
        if self.go:
            return install.go_version(self.key, self.go)
        if self.npm or self.pip:
            return next(iter((self.npm or self.pip).values()))
        found = install.package_version(self.apt[0]) if self.apt else None
        return install.upstream(found) if found else ""

    def settings_shown(self):
        if not self.runtime:
            return self.settings
        text = install.run([self.runtime, "--version"], self.runtime)
        name = os.path.basename(self.runtime)
        found = re.search(r"\d+(\.\d+)+", text)
        return f"{self.settings}; {name} {found.group() if found else text}"


def script(interpreter, name):
    return [interpreter, os.path.join(HERE, name)]


def on_python(key: str, server: str = "redis", **more) -> Peer:
    more.setdefault("more_rows", EVERYDAY)
    return Peer(key=key, server=server, runtime=PYTHON, language="Python",
                argv=["env", f"PYTHONPATH={install.pip_directory(key)}",
                      *script(PYTHON, f"{key}_turn.py")], **more)


def on_node(key: str, name: str, **more) -> Peer:
    more.setdefault("more_rows", EVERYDAY)
    return Peer(key=key, server="redis", runtime="node", language="Node.js",
                argv=script("node", name), **more)


def own_table(build: str) -> list[Peer]:
    """Stint in each language, and the bare calls beside it."""
    stint = os.path.join(build, "stint")
    in_c = os.path.join(build, "bench", "stint-bench-peer")
    ceiling = os.path.join(build, "bench", "stint-bench-ceiling")
    queued = ("{stint:bench}:queued",)
    path = f"PYTHONPATH={PYTHON_PACKAGE}:{install.pip_directory('stint')}"

    def python(key: str, name: str) -> dict:
        return {"key": key, "server": "redis", "language": "Python",
                "runtime": PYTHON, "pip": {**REDIS_PY, **UVLOOP},
                "argv": ["env", path, *script(PYTHON, name)], "program": stint}

    def worker(options: str) -> list[str]:
        return ["env", path, *script(PYTHON, "stint_worker.py"), stint,
                *options.split()]

    def python_worker(options: str) -> list[str]:
        return worker(f"--python stint_tasks {options}")

    def node_worker(options: str) -> list[str]:
        return worker(f"--node stint_tasks.mjs --processes 1 {options}")

    bare = {"title": "bare calls", "role": "bare", "more_rows": ("pickup",),
            "settings": "Stint's script queue_task with one task and with "
            "100; for pick-up a script of five commands"}
    return [
        Peer(
            key="stint", title="Stint", role="stint", language="C",
            server="redis", counts=Counts(50000, 50000, 12000, 10000, 6000,
                                          mixed=8000, flood=12000),
            argv=[in_c], program=in_c, left=queued,
            settings="stint_queue_tasks of 10,000; a C function on threads, "
            "concurrency 64; stint_queue_and_wait"),
        Peer(
            key="stint-go", title="Stint", remark="in Go", role="variant",
            server="redis", counts=Counts(30000, 30000), left=queued,
            go="stint.invalid/stint", program=stint,
            argv=["env", f"STINT={stint}", install.client_path("stint-go")],
            settings="32 goroutines queue; concurrency 32"),
        Peer(
            key="bare-c", title="bare calls", role="bare", language="C",
            server="redis", counts=Counts(), more_rows=("pickup",),
            argv=[ceiling], program=ceiling, turn=CeilingTurn,
            settings="a script of five commands hands the task to a thread"),
        # Also tried: no threads, with and without --prefetch 200; 16 threads.
        Peer(
            **python("stint-python", "stint_turn.py"), title="Stint",
            role="stint", left=queued, more_rows=EVERYDAY, has_yesterday=True,
            counts=Counts(10000, 10000, singly=4000, together=25000,
                          mixed=5000, **ASYNC_COUNTS),
            workers={"work": python_worker("--processes 1 --threads 64"),
                     "listen": python_worker("--processes 1"),
                     "serve": python_worker("--processes 1"),
                     "attend": python_worker("--processes 1"),
                     "keep": python_worker(ASYNC), "nap": python_worker(ASYNC)},
            settings="delay and get; adelay on uvloop; queue_tasks of 1,000; "
            "--processes 1; --threads 64 for a drain; uvloop for async def"),
        Peer(
            **python("stint-preload", "stint_turn.py"), title="Stint",
            remark="with `--preload`", role="variant", left=queued,
            counts=Counts(), more_rows=("waiting",),
            workers={"work": python_worker(PRELOAD)},
            settings=PRELOAD),
        Peer(**python("bare-python", "bare_turn.py"), **bare,
             counts=Counts(singly=4000, together=40000)),
        on_node(
            "stint-node", "stint.mjs", title="Stint", role="stint",
            left=queued, program=stint, npm=NODE_REDIS, has_yesterday=True,
            counts=Counts(25000, 25000, singly=8000, together=50000,
                          mixed=12000, flood=8000),
            workers={"work": node_worker("--concurrency 200"),
                     "wait": node_worker("--concurrency 64")},
            settings="delay and result; queueTasks of 1,000; --processes 1 "
            "--concurrency 200"),
        on_node("bare-node", "bare.mjs", **bare, program=stint, npm=NODE_REDIS,
                counts=Counts(singly=8000, together=50000)),
    ]


def with_limit(peer: Peer) -> Peer:
    """Stint with a limit by customer, in the rows that can have one."""
    return replace(
        peer, key=f"{peer.key}-limit", role="variant",
        remark="with a limit by customer",
        argv=["env", "STINT_BENCH_LIMIT=1", *peer.argv],
        counts=Counts(mixed=peer.counts.mixed * 2 // 3,
                      flood=peer.counts.flood * 2 // 3),
        more_rows=tuple(row for row in peer.more_rows if row == "day"))


def with_short_ttl(peer: Peer) -> Peer:
    """Stint keeps the id of a task that it deletes within an hour."""
    return replace(
        peer, key=f"{peer.key}-ttl", role="variant", counts=Counts(),
        remark="with a short `result_ttl`", more_rows=("day",),
        argv=["env", "STINT_BENCH_TTL=1", *peer.argv], has_yesterday=False)


def table(build):
    """All of them, in the order of the turns. build: the build directory."""
    order = ("C", "Python", "Node.js", "other")
    peers = []
    for peer in own_table(build) + peer_table():
        peers += [peer, with_limit(peer)] if peer.role == "stint" else [peer]
        if peer.key == "stint-node":
            peers.append(with_short_ttl(peer))
    return sorted(peers, key=lambda peer: order.index(peer.language))


def peer_table():
    return [
        # Also tried: concurrency 30, 50, 100, 400 and 500; calls of 500,
        # 1,000, 2,000 and 5,000; two calls at once.
        on_node(
            "bullmq", "bullmq.mjs", title="BullMQ",
            counts=Counts(10000, 10000, 8000, 5000, 8000, 20000, 6000, 5000),
            left=("bull:bench:wait", "bull:bench:active"),
            npm={"bullmq": "6.9.14", "ioredis": "6.2.0"},
            settings="addBulk of 250; one worker, concurrency 200, "
            "removeOnComplete; waitUntilFinished"),
        # Also tried: concurrency 20, 50, 100, 300, 400 and 1,000; calls of
        # 100, 250, 1,000, 2,000 and 5,000; two calls at once.
        on_node(
            "bee-queue", "bee-queue.mjs", title="bee-queue",
            counts=Counts(25000, 25000, singly=8000, together=50000,
                          mixed=12000, flood=8000),
            remark="(stores no results)",
            left=("bq:bench:waiting", "bq:bench:active"),
            npm={"bee-queue": "2.0.0"},
            settings="saveAll of 500; concurrency 200, removeOnSuccess; "
            "events only for results"),
        # Also tried: concurrency 2, 7, 10, 15 and 25; calls of 500 and 2,000;
        # the driver in Ruby (a quarter slower).
        Peer(
            key="sidekiq", title="Sidekiq", server="redis",
            remark="(no acknowledgement)", runtime=RUBY,
            counts=Counts(80000, 15000, 12000, 8000), more_rows=("pickup",),
            argv=script(RUBY, "sidekiq.rb"), left=("queue:bench",),
            apt=("ruby-sidekiq", "ruby-hiredis"),
            settings="push_bulk of 1,000; concurrency 5, hiredis driver; "
            "its open-source fetch does not acknowledge"),
        # Also tried, with 5.2: pool threads, prefork with 1, 2 and 3
        # processes, prefetch 10, 100 and 1,000.
        on_python(
            "celery", title="Celery",
            counts=Counts(800, 800, singly=1000, mixed=500),
            left=("bench", "unacked"), pip={"celery": "5.7.0", **REDIS_PY},
            settings="one producer, no bulk call; pool solo, prefetch "
            "without limit, acks_late"),
        # Also tried, with 1.13: its JSON serializer.
        on_python(
            "rq", title="RQ", counts=Counts(2000, 150, singly=800, mixed=150),
            more_rows=(*LONE, "day"),
            left=("rq:queue:bench",), pip={"rq": "3.1.0", **REDIS_PY},
            settings="enqueue_many of 500; SimpleWorker (no fork), "
            "result_ttl 0; blocking latest_result"),
        on_python(
            "dramatiq", title="Dramatiq",
            counts=Counts(2000, 2000, singly=2500, mixed=1000),
            left=("dramatiq:bench.msgs",),
            pip={"dramatiq": "2.2.1", **REDIS_PY},
            settings="no bulk call; one thread, prefetch 200, no middleware "
            "but Retries; the worker polls every ms"),
        on_python(
            "huey", title="Huey", remark="(no acknowledgement)",
            counts=Counts(2500, 2500, singly=4000, mixed=2500),
            left=("huey.redis.bench",),
            pip={"huey": "3.6.3", **REDIS_PY},
            settings="no bulk call; one thread, blocking pop; notify_result"),
        on_python(
            "arq", title="arq", left=("arq:queue",),
            counts=Counts(1200, 1200, singly=1200, together=3000, mixed=1200),
            pip={"arq": "0.28.0", **UVLOOP},
            settings="20 calls at once; max_jobs 100, uvloop; worker and "
            "client poll every ms"),
        # Its broker cannot delay a task, so it has no row `mixed`.
        on_python(
            "taskiq", title="taskiq",
            counts=Counts(1500, 1500, singly=1500, together=4000),
            pip={"taskiq": "0.13.0", "taskiq-redis": "1.2.4", **REDIS_PY,
                 **UVLOOP},
            settings="20 calls at once; RedisStreamBroker, 100 a read, 40 "
            "tasks at once, no validation, uvloop; the client polls every ms"),
        # Also tried, with concurrency 200: 50 and 100 a read, JSON, asyncio's
        # own loop, eager tasks.
        on_python(
            "blitzq", title="BlitzQ", remark="(Redis 8, TCP)",
            server="redis-new", left=("blitzq:s:bench",),
            counts=Counts(15000, 10000, singly=2500, together=4000, mixed=5000,
                          **ASYNC_COUNTS),
            pip={"blitzq": "1.1.0", **REDIS_PY, **UVLOOP},
            settings="reliable mode; enqueue_many of 500; concurrency 1,000, "
            "500 a read, uvloop; RESP2 without health checks and timeouts"),
        # Also tried, with concurrency 200: 64 and 1,000 a read, asyncio's own
        # loop, one thread for Tokio. It has no option for its acknowledgements.
        on_python(
            "chasquimq", title="ChasquiMQ", remark="(Redis 8, TCP)",
            server="redis-new",
            counts=Counts(15000, 10000, singly=2500, together=10000, mixed=5000,
                          **ASYNC_COUNTS),
            left=("{chasqui:bench}:stream",),
            pip={"chasquimq": "1.3.0", **UVLOOP},
            settings="add_bulk of 500; concurrency 256, 256 a read, no events "
            "or scheduler, uvloop; the client polls every ms"),
        Peer(
            key="asynq", title="asynq", server="redis",
            counts=Counts(8000, 8000), go="github.com/hibiken/asynq",
            argv=[install.client_path("asynq")],
            left=("asynq:{default}:pending", "asynq:{default}:active"),
            settings="32 goroutines queue; concurrency 32; worker and client "
            "poll every ms"),
        Peer(
            key="beanstalkd", title="beanstalkd", server="beanstalkd",
            counts=Counts(120000, 120000, 50000, 60000), more_rows=("pickup",),
            argv=[install.client_path("beanstalkd")], client="beanstalkd",
            apt=("beanstalkd",),
            settings="our C client on a unix socket, pipelined: 100 puts a "
            "write, 20 reserves ahead; kept in memory only"),
        Peer(
            key="gearmand", title="gearmand", server="gearmand",
            counts=Counts(500000, 500000),
            argv=[install.client_path("gearmand")], client="gearmand",
            apt=("gearman-job-server",),
            settings="our C client over TCP, pipelined: 200 jobs a write, "
            "100 jobs ahead; a million buckets; kept in memory only"),
    ]
