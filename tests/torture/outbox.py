#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Commits and rolls back transactions with tasks in the outbox, while it kills
senders, workers and Redis in turn. Run it under tests/system/databases.sh.

    outbox.py STINT [--transactions N] [--faults N] [--seed N]

Redis syncs every second. A killed process would still leave all its writes in
the page cache, so the campaign cuts the last ones off, as a power failure does.
Before that, it fills the workers, pauses the group, and silences the relay's
connection. A snapshot stays open throughout, as that of pg_dump does.
Every committed task must run, no other may, and the table must end empty. The
faults follow the progress of the work, not the clock. The application is
outbox_shop.py and outbox_shop.mjs, which send, relay and run side by side."""
import argparse
import contextlib
import os
import random
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import psycopg
import redis
from workflows import HERE, PATIENCE_S, Site, expect

NOW = "extract(epoch from clock_timestamp()) * 1000"
SLOTS = 4  # of each worker
SENDERS = [sys.executable, "outbox_shop.py"], ["node", "outbox_shop.mjs"]
WORKERS = ["--python", "outbox_shop"], ["--node", "outbox_shop.mjs"]


def until(what, holds):
    end = time.monotonic() + PATIENCE_S
    while not holds():
        expect(time.monotonic() < end, "it takes too long until", what)
        time.sleep(0.02)


class Shop(Site):
    def __init__(self, program, folder):
        super().__init__(program, folder)
        self.db = psycopg.connect(autocommit=True)
        self.db.execute(subprocess.check_output(
            [program, "outbox", "schema", "postgresql"]))
        self.db.execute("""create table orders (n int); create sequence numbers;
                           create table gate as select 0 as upto""")
        self.env = dict(os.environ, SHOP_NOTES=str(self.notes),
                        STINT_URL=self.url, STINT_PYTHON=sys.executable)
        self.n_lost = 0  # tasks that Redis had acknowledged
        self.senders = []

    def ask(self, sql):
        return self.db.execute(sql).fetchone()[0]

    def start_redis(self):
        self.server = self.start(
            "redis-server", "--port", "0", "--unixsocket",
            self.folder / "redis.sock", "--dir", self.folder, "--save", "",
            "--appendonly", "yes", "--appendfsync", "everysec",
            "--auto-aof-rewrite-percentage", "0")
        until("Redis answers", self.answers)

    def answers(self):
        with contextlib.suppress(redis.ConnectionError):
            return self.redis.dbsize() >= 0

    def sender(self, i):
        return self.start(*SENDERS[i], cwd=HERE, env=self.env)

    def worker(self, i):
        self.n_started += 1
        worker = self.start(
            self.program, "worker", *WORKERS[i], "--concurrency", str(SLOTS),
            "--processes", "1", "--heartbeat", "0.5", "--name",
            "w%04d" % self.n_started, cwd=HERE,
            env=dict(self.env, PGAPPNAME="worker"))
        self.wait_for_start(worker)
        return worker

    def replace(self, processes, start):
        i = random.randrange(2)
        expect(processes[i].poll() is None, "a process has ended by itself")
        processes[i].kill()
        processes[i].wait()
        processes[i] = start(i)

    def allow(self, upto):
        """Lets the senders go on, and waits until they are under way."""
        begun = self.ask("select last_value from numbers")
        self.db.execute("update gate set upto = %s", [upto])
        some = random.randint(min(begun + 1, upto), upto)
        until("the senders go on",
              lambda: self.ask("select last_value from numbers") >= some)

    def crash_redis(self, upto):
        """Loses what Redis has written since before the last rows were sent."""
        file, = self.folder.glob("**/*.incr.aof")
        size, since = file.stat().st_size, self.ask("select " + NOW)
        self.db.execute("update gate set upto = %s", [upto])
        sent = "from stint_outbox where sent_ms > %d" % since
        until("rows are sent", lambda: self.ask("select count(*) " + sent) > 2)
        self.server.kill()
        self.server.wait()
        ids = self.ask("select array_agg(token) " + sent)
        os.truncate(file, size)
        self.start_redis()
        self.n_lost += self.redis.hmget("{stint:main}:task", ids).count(None)

    def stint(self, *words):
        return subprocess.check_output([self.program, *words], env=self.env,
                                       text=True).strip()

    def is_relayed_while(self, what):
        """Commits a row, and waits until the relay has sent it."""
        id = self.ask("""insert into stint_outbox (task) values ('{"function":
            "none", "group_name": "unserved"}') returning id""")
        until("a row is sent while " + what, lambda: not self.ask(
            "select count(*) from stint_outbox "
            "where sent_ms is null and id = %d" % id))

    def fill_workers(self):
        naps = [self.stint("queue-task", "nap") for _ in range(SLOTS * 2)]
        until("the workers are full", lambda: all(
            "RUNNING" in self.stint("task-status", id) for id in naps))
        self.is_relayed_while("the workers are full")
        for id in naps:
            self.stint("stop-task", id)

    def pause_group(self):
        self.stint("group", "main", "--pause")
        self.is_relayed_while("the group is paused")
        self.stint("group", "main", "--resume")

    def silence_relay(self):
        """Stops the servers of the workers' connections."""
        pids = self.ask("select array_agg(pid) from pg_stat_activity where "
                        "application_name = 'worker'")
        with contextlib.ExitStack() as stack:
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGSTOP)
                    stack.callback(os.kill, pid, signal.SIGCONT)
            self.is_relayed_while("the relay's connection is silent")

    def close(self):
        self.leaving += self.senders
        super().close()


def campaign(shop, n_transactions, n_faults):
    shop.start_redis()
    shop.workers += map(shop.worker, range(2))
    snapshot = psycopg.connect()
    snapshot.execute("set transaction isolation level repeatable read")
    snapshot.execute("select from stint_outbox")
    shop.fill_workers()
    shop.pause_group()
    shop.silence_relay()
    shop.senders += map(shop.sender, range(2))
    for i in range(1, n_faults + 1):
        upto = n_transactions * i // n_faults
        if i % 3 == 0:
            shop.crash_redis(upto)
            continue
        shop.allow(upto)
        shop.replace(*((shop.senders, shop.sender) if i % 3 == 1
                       else (shop.workers, shop.worker)))
    until("all transactions have begun", lambda: shop.ask(
        "select last_value from numbers") >= n_transactions)
    for sender in shop.senders:
        sender.kill()
        sender.wait()
    until("the table is empty",
          lambda: not shop.ask("select count(*) from stint_outbox"))
    snapshot.close()
    committed = {*shop.ask("select array_agg(n) from orders")}

    def runs():
        return [*map(int, shop.notes.read_text().split())]

    until("every committed task has run", lambda: committed <= {*runs()})
    expect(committed == {*runs()}, "without a commit:", {*runs()} - committed)
    expect(len(committed) > n_transactions / 2, "too few have committed")
    expect(shop.n_lost > 0, "Redis has lost no task")
    print("%d transactions, %d committed, %d faults; Redis lost %d tasks; "
          "every committed task ran and no other, and %d runs were repeats" % (
              shop.ask("select last_value from numbers"), len(committed),
              n_faults, shop.n_lost, len(runs()) - len(committed)))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("--transactions", type=int, default=20000)
    parser.add_argument("--faults", type=int, default=60)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    random.seed(options.seed)
    with tempfile.TemporaryDirectory() as folder, contextlib.closing(
            Shop(options.program, Path(folder))) as shop:
        try:
            campaign(shop, options.transactions, options.faults)
        except BaseException:
            print((shop.folder / "log").read_text()[-6000:], file=sys.stderr)
            raise


if __name__ == "__main__":
    main()
