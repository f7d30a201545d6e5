# SPDX-License-Identifier: MIT
"""The peers: one table row each. A peer acknowledges a task after its run if
it can, and keeps results only in the turn that waits for them. Options that
cost time are off. A comment above a row names other settings that were tried
and were no faster."""

import os
import re
import sys
from dataclasses import astuple, dataclass, field

import install
from child import Failed

HERE = os.path.dirname(os.path.abspath(__file__))
PYTHON = sys.executable
RUBY = "/usr/bin/ruby"
REDIS_PY = {"redis": "8.2.1", "hiredis": "3.5.0"}
UVLOOP = {"uvloop": "0.24.0"}


@dataclass
class Counts:
    """Tasks for about a second of each word of turns.py; 0: not measured."""
    queue: int
    drain: int
    each: int = 0
    solo: int = 0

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
    results: bool = True  # a client can wait for a task's result
    redis: tuple = (7, 0)  # the oldest that it accepts

    def install(self, may_install):
        if self.apt:
            services = [s for s in install.SERVICES if s in self.apt]
            install.packages(self.apt, services, may_install)
        if self.npm:
            install.npm(self.npm, may_install)
        if self.pip:
            install.pip(self.key, self.pip, may_install)
        if self.go:
            install.go(self.key, may_install)
        if self.client:
            install.client(self.client)

    def version(self):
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


class Stint(Peer):
    """A program of the build directory."""

    def install(self, _may_install):
        if not os.path.exists(self.argv[0]):
            raise Failed(f"{self.argv[0]} is not there: build it, or give -b")

    def version(self):
        stint = os.path.join(os.path.dirname(self.argv[0]), "..", "stint")
        return install.run([stint, "--version"], "stint").split()[-1]


def script(interpreter, name):
    return [interpreter, os.path.join(HERE, name)]


def on_python(key: str, server: str = "redis", **more) -> Peer:
    return Peer(key=key, server=server, runtime=PYTHON,
                argv=["env", f"PYTHONPATH={install.pip_directory(key)}",
                      *script(PYTHON, f"{key}_turn.py")], **more)


def table(build):
    """All of them, in the order of the turns. build: the build directory."""
    return [
        Stint(
            key="stint", title="Stint", server="redis",
            counts=Counts(150000, 150000, 12000, 10000),
            argv=[os.path.join(build, "bench", "stint-bench-peer")],
            left=("{stint:bench}:queued",),
            settings="stint_queue_tasks of 10,000; a C function on threads, "
            "concurrency 64; stint_queue_and_wait"),
        # Also tried: concurrency 30, 50, 100, 400 and 500; calls of 500,
        # 1,000, 2,000 and 5,000; two calls at once.
        Peer(
            key="bullmq", title="BullMQ", server="redis", runtime="node",
            counts=Counts(30000, 30000, 8000, 5000),
            argv=script("node", "bullmq.mjs"),
            left=("bull:bench:wait", "bull:bench:active"),
            npm={"bullmq": "6.7.6", "ioredis": "6.1.0"},
            settings="addBulk of 250; one worker, concurrency 200, "
            "removeOnComplete; waitUntilFinished"),
        # Also tried: concurrency 20, 50, 100, 300, 400 and 1,000; calls of
        # 100, 250, 1,000, 2,000 and 5,000; two calls at once.
        Peer(
            key="bee-queue", title="bee-queue", server="redis",
            runtime="node",
            counts=Counts(60000, 60000),
            argv=script("node", "bee-queue.mjs"),
            left=("bq:bench:waiting", "bq:bench:active"),
            npm={"bee-queue": "2.0.0"},
            settings="saveAll of 500; concurrency 200, removeOnSuccess; "
            "events only for results"),
        # Also tried: concurrency 2, 7, 10, 15 and 25; calls of 500 and 2,000;
        # the driver in Ruby (a quarter slower).
        Peer(
            key="sidekiq", title="Sidekiq", server="redis",
            remark="(no acknowledgement)", runtime=RUBY,
            counts=Counts(80000, 15000, 12000, 8000), results=False,
            argv=script(RUBY, "sidekiq.rb"), left=("queue:bench",),
            apt=("ruby-sidekiq", "ruby-hiredis"),
            settings="push_bulk of 1,000; concurrency 5, hiredis driver; "
            "its open-source fetch does not acknowledge"),
        # Also tried, with 5.2: pool threads, prefork with 1, 2 and 3
        # processes, prefetch 10, 100 and 1,000.
        on_python(
            "celery", title="Celery", counts=Counts(1500, 1500),
            left=("bench", "unacked"), pip={"celery": "5.7.0", **REDIS_PY},
            settings="one producer, no bulk call; pool solo, prefetch "
            "without limit, acks_late"),
        # Also tried, with 1.13: its JSON serializer.
        on_python(
            "rq", title="RQ", counts=Counts(4000, 400),
            left=("rq:queue:bench",), pip={"rq": "3.1.0", **REDIS_PY},
            settings="enqueue_many of 500; SimpleWorker (no fork), "
            "result_ttl 0; blocking latest_result"),
        on_python(
            "dramatiq", title="Dramatiq", counts=Counts(4000, 4000),
            left=("dramatiq:bench.msgs",),
            pip={"dramatiq": "2.2.1", **REDIS_PY},
            settings="no bulk call; one thread, prefetch 200, no middleware; "
            "the worker polls every ms"),
        on_python(
            "huey", title="Huey", remark="(no acknowledgement)",
            counts=Counts(4000, 4000), left=("huey.redis.bench",),
            pip={"huey": "3.5.5", **REDIS_PY},
            settings="no bulk call; one thread, blocking pop; notify_result"),
        on_python(
            "arq", title="arq", counts=Counts(1200, 1200), left=("arq:queue",),
            pip={"arq": "0.28.0", **UVLOOP},
            settings="20 calls at once; max_jobs 100, uvloop; worker and "
            "client poll every ms"),
        on_python(
            "taskiq", title="taskiq", counts=Counts(3000, 3000),
            pip={"taskiq": "0.13.0", "taskiq-redis": "1.2.4", **REDIS_PY,
                 **UVLOOP},
            settings="20 calls at once; RedisStreamBroker, 100 a read, 40 "
            "tasks at once, no validation, uvloop; the client polls every ms"),
        on_python(
            "chasquimq", title="ChasquiMQ", remark="(Python, TCP)",
            server="redis-tcp", redis=(8, 6), counts=Counts(15000, 15000),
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
            counts=Counts(120000, 120000, 50000, 60000), results=False,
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
