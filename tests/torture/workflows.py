#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs workflows on real workers, while it kills workers and Redis at random.

    workflows.py STINT [--workflows N] [--kills N] [--terms N] [--restarts N]
                       [--seed N]

Redis syncs every write. All workflows must complete with the right result, no
step may run again after its value was stored, and no child may be queued twice.
A quarter of them are sagas, whose last step may raise, hang or crash. Each
must be booked or undone. A second round has only SIGTERMs, and repeats no step.
The faults follow the progress of the work, not the clock, so a slow machine
gets as many as a fast one. The application is workflow_shop.py."""
import argparse
import collections
import contextlib
import functools
import json
import os
import random
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import redis
import stint

HERE = Path(__file__).resolve().parent
WORKERS = 2
PATIENCE_S = 120  # without any progress
FATES = ["well"] * 5 + ["raise", "raise", "hang", "hang", "crash"]  # of sagas
WAVE = 50  # workflows that are queued together


def expect(holds, *what):
    if not holds:
        raise AssertionError(" ".join(map(str, what)))


class Site:
    """Redis and the workers."""

    def __init__(self, program, folder):
        self.program, self.folder = program, folder
        self.url = f"unix://{folder}/redis.sock"
        self.notes = folder / "notes"
        self.notes.touch()
        self.redis = redis.Redis(unix_socket_path=f"{folder}/redis.sock")
        self.server, self.workers = None, []
        self.n_started = 0
        self.leaving = []  # the workers that have got SIGTERM

    def start(self, *words, **options):
        with open(self.folder / "log", "a") as log:
            return subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log,
                                    stderr=log, **options)

    def start_redis(self):
        self.server = self.start(
            "redis-server", "--port", "0", "--unixsocket",
            self.folder / "redis.sock", "--dir", self.folder, "--save", "",
            "--appendonly", "yes", "--appendfsync", "always",
            "--auto-aof-rewrite-percentage", "0")
        while True:
            expect(self.server.poll() is None, "Redis does not start")
            with contextlib.suppress(redis.ConnectionError):
                self.redis.dbsize()
                return
            time.sleep(0.05)

    def start_worker(self):
        self.n_started += 1
        self.workers.append(self.start(
            self.program, "worker", "--url", self.url, "--python",
            "workflow_shop", "--group", "main,shipping", "--processes", "1",
            "--threads", "8", "--heartbeat", "0.5", "--name",
            "w%04d" % self.n_started, cwd=HERE,
            env=dict(os.environ, SHOP_NOTES=str(self.notes),
                     STINT_PYTHON=sys.executable)))

    def wait_for_start(self, worker):
        line = "status=ACTIVE worker=" + worker.args[-1]
        while line not in (self.folder / "log").read_text():
            expect(worker.poll() is None, "a worker does not start")
            time.sleep(0.05)

    def restart_redis(self):
        for worker in self.workers:  # without Redis, a new one exits
            self.wait_for_start(worker)
        self.server.kill()
        self.server.wait()
        self.start_redis()

    def replace_worker(self, index):
        worker = self.workers.pop(index)
        expect(worker.poll() is None, "a worker has ended by itself")
        worker.kill()
        worker.wait()
        self.start_worker()

    def terminate_worker(self, index):
        worker = self.workers.pop(index)
        self.leaving.append(worker)
        self.wait_for_start(worker)
        worker.terminate()
        self.start_worker()

    def ended(self, group):
        counts = self.redis.hgetall("{stint:%s}:ended" % group)
        return {key.decode(): int(n) for key, n in counts.items()
                if key.decode().isupper()}

    def close(self):
        for process in *self.workers, *self.leaving, self.server:
            if process:
                process.kill()
                process.wait()


def orders_draw(dice, count):
    """Half of the orders need an approval, which a quarter do not get."""
    return [{"id": number, "total": dice.choice([100, 1200]),
             "items": dice.sample(["desk", "lamp", "sofa"], dice.randint(1, 3)),
             "approval": dice.random() < 0.75, "is_early": dice.random() < 0.5,
             "fate": dice.choice(FATES) if number % 4 == 3 else None}
            for number in range(count)]


def is_refused(order):
    return order["total"] > 1000 and not order["approval"]


def children_of(order):
    return ([] if order["fate"] or is_refused(order)
            else [*order["items"], "ship"])


def id_of(order):
    return "order-%d" % order["id"]


def approve(client, orders, is_early):
    for order in orders:
        if (order["total"] > 1000 and order["is_early"] == is_early
                and not order["fate"]):
            client.signal_task(id_of(order), order["approval"], name="approval",
                               group="main")


def run_all(site, client, orders, faults):
    """Queues the workflows in waves. A late approval comes two waves later.
    `faults` says after how many ended tasks to call which function."""
    waves = [orders[at:at + WAVE] for at in range(0, len(orders), WAVE)]
    due = len(orders) + sum(len(children_of(order)) for order in orders)
    done, turn, moved_s, next_at = 0, 0, time.monotonic(), 0
    while done < due or faults:
        if faults and faults[0][0] * due <= done:
            faults.pop(0)[1]()
        elif turn < len(waves) + 2 and (done >= next_at or turn >= len(waves)):
            for wave in waves[turn:turn + 1]:
                client.queue_tasks(
                    {"function": "trip" if order["fate"] else "fulfil",
                     "id": id_of(order), "args": [order],
                     "retry_failed": 5, "retry_delay": 0, "max_crashes": -1}
                    for order in wave)
                approve(client, wave, True)
            if turn >= 2:
                approve(client, waves[turn - 2], False)
            next_at += 0 if turn < 2 else sum(
                1 + len(children_of(order)) for order in waves[turn - 2]) * 0.8
            turn += 1
        else:
            time.sleep(0.02)
        counts = [site.ended("main"), site.ended("shipping")]
        expect(all(set(one) <= {"COMPLETED"} for one in counts),
               "not all tasks complete:", counts)
        if (now := sum(one.get("COMPLETED", 0) for one in counts)) > done:
            done, moved_s = now, time.monotonic()
        expect(time.monotonic() < moved_s + PATIENCE_S,
               "only", done, "of", due, "tasks have ended")
    expect(done == due, done, "tasks have completed, not", due)


def check_step(order, name, notes):
    """Returns the value of the step, and how often it was repeated."""
    tries = [(value, key, fence)
             for (value, key), _, fence in notes["ran", order["id"], name]]
    values = {value for value, _, _ in notes["got", order["id"], name]}
    expect(len(values) == 1, "replays see other values:", order, name, values)
    expect(len({key for _, key, _ in tries}) == 1, "its key changes:", tries)
    # A run with a later fence began after this one had stored the value.
    stored, = [fence for value, _, fence in tries if value in values]
    expect(sum(fence >= stored for _, _, fence in tries) == 1,
           "a step ran again after its value was stored:", order, name, tries)
    return values.pop(), len(tries) - 1


def check_saga(order, notes):
    """Returns what must have come of it, and how many steps were repeated."""
    fate, names = order["fate"], ["hotel", "cancel", "refund"]
    outcome = "undone after " + ("TIMEOUT" if fate == "hang" else "FAILED")
    if fate == "well":
        names, outcome = ["hotel", "flight"], "booked"
        expect(not notes["ran", order["id"], "cancel"], order, "is undone")
    return outcome, sum(check_step(order, name, notes)[1] for name in names)


def check(site, client, orders):
    """Returns how many steps and children have run again after a fault."""
    notes = collections.defaultdict(list)
    for line in site.notes.read_text().splitlines():
        what, number, name, *rest = json.loads(line)
        notes[what, number, name].append(rest)
    repeats = 0
    for order in orders:
        payment, again = check_step(order, "charge", notes)
        repeats += again
        outcome = "shipped " + " and ".join(
            "%s of %d" % (item.upper(), order["id"]) for item in order["items"])
        if order["fate"]:
            outcome, again = check_saga(order, notes)
            repeats += again
        elif is_refused(order):
            outcome = "refunded"
            repeats += check_step(order, "refund", notes)[1]
        status = client.task_status(id_of(order), group="main", output=True)
        expect(status["result"] == [payment, outcome], order, "gives", status)
        for name in children_of(order):
            runs = notes["child", order["id"], name]
            expect(len({id for _, id, _ in runs}) == 1,
                   "a child was not queued once:", order, name, runs)
            repeats += len(runs) - 1
    subprocess.run([site.program, "fsck", "--url", site.url], check=True,
                   stdout=subprocess.DEVNULL)
    return repeats


def faults_draw(dice, site, n_kills, n_terms, n_restarts):
    """Each fault comes when a share of the tasks has ended."""
    ways = [site.replace_worker] * n_kills + [site.terminate_worker] * n_terms
    faults = [functools.partial(way, dice.randrange(WORKERS)) for way in ways]
    return sorted(((dice.uniform(0.02, 0.9), fault) for fault in
                   faults + [site.restart_redis] * n_restarts),
                  key=lambda pair: pair[0])


def campaign(program, dice, orders, *n_faults):
    """Returns how many steps and children have run again."""
    with tempfile.TemporaryDirectory(prefix="st.") as folder, \
            contextlib.closing(Site(program, Path(folder))) as site:
        try:
            site.start_redis()
            for _ in range(WORKERS):
                site.start_worker()
            with stint.Client(site.url, timeout=PATIENCE_S) as client:
                run_all(site, client, orders,
                        faults_draw(dice, site, *n_faults))
                return check(site, client, orders)
        except BaseException:
            print((site.folder / "log").read_text()[-6000:], file=sys.stderr)
            raise


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("stint", help="the program")
    parser.add_argument("--workflows", type=int, default=1000)
    parser.add_argument("--kills", type=int, default=30, help="of workers")
    parser.add_argument("--terms", type=int, default=20, help="SIGTERMs")
    parser.add_argument("--restarts", type=int, default=5, help="of Redis")
    parser.add_argument("--seed", type=int, default=1)
    args = parser.parse_args()
    dice = random.Random(args.seed)
    orders = orders_draw(dice, args.workflows)
    program = os.path.abspath(args.stint)
    repeats = campaign(program, dice, orders, args.kills, args.terms,
                       args.restarts)
    fates = collections.Counter(order["fate"] for order in orders)
    print(f"{args.workflows} workflows completed under {args.kills} kills, "
          f"{args.terms} SIGTERMs and {args.restarts} restarts. Of the sagas, "
          f"{fates['well']} were booked. {fates['raise']} were undone after an "
          f"error, {fates['hang']} after a hang and {fates['crash']} after a "
          f"crash. {repeats} steps and children that a fault had interrupted "
          "ran again.")
    calm = [dict(order, fate="well") for order in orders[:args.workflows // 2]]
    repeats = campaign(program, dice, calm, 0, args.terms, 0)
    expect(repeats == 0, "SIGTERM has made", repeats, "steps run again")
    print(f"{len(calm)} sagas were booked under {args.terms} SIGTERMs alone, "
          "and no step ran again.")


if __name__ == "__main__":
    main()
