#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Deploys, overlaps and rolls back a patch, while orders run and workers die.

    patches.py STINT [--rollouts N] [--orders N] [--kills N] [--seed N]

The old code pays in the step `pay`, and the new code in `pay2`. No order may
pay in both ways, unless its worker was killed within one of the two steps.
After a rollback, `doctor` must name the patch. All orders must complete once
the new code is back. The applications are patched_shop.py and patched_shop.mjs.
"""
import argparse
import collections
import contextlib
import json
import os
import random
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

import stint
from workflows import HERE, Site, expect

SERVES = {"Python": ["--python", "patched_shop", "--threads", "8"],
          "Node.js": ["--node", "./patched_shop.mjs", "--concurrency", "8"]}
# The releases of the two workers, from one phase of a rollout to the next.
ROLLOUT = [("old", "old"), ("new", "old"), ("new", "new"), ("old", "old"),
           ("old", "new")]
WAYS = {"pay", "pay2"}
PATIENCE_S = 420  # more than the longest wait for a patch


class Fleet(Site):
    def __init__(self, program: str, folder: Path, serves: list[str]) -> None:
        super().__init__(program, folder)
        self.serves, self.releases = serves, ["", ""]
        self.workers = [None, None]
        self.killed: set[str] = set()

    def replace(self, index: int, release: str, *, kills: bool) -> None:
        """Ends a worker, and starts one with this release in its place."""
        if worker := self.workers[index]:
            self.wait_for_start(worker)
            if kills:
                self.killed.add(worker.args[-1])
            (worker.kill if kills else worker.terminate)()
            worker.wait()
        self.n_started += 1
        name, self.releases[index] = "w%04d" % self.n_started, release
        self.workers[index] = self.start(
            self.program, "worker", "--url", self.url, *self.serves,
            "--processes", "1", "--heartbeat", "0.5", "--name", name, cwd=HERE,
            env=dict(os.environ, SHOP_NOTES=str(self.notes), SHOP_WORKER=name,
                     SHOP_RELEASE=release, STINT_PYTHON=sys.executable))

    def command(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([self.program, *words, "--url", self.url],
                              capture_output=True, text=True)

    def payments(self) -> dict[int, list[tuple[str, str]]]:
        """Returns the step and the worker of each payment, by its order."""
        found = collections.defaultdict(list)
        for line in self.notes.read_text().split("\n")[:-1]:
            number, step, worker = json.loads(line)
            found[number].append((step, worker))
        return found


def until(holds: Callable[[], bool], what: str) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while not holds():
        expect(time.monotonic() < deadline, "waited in vain until", what)
        time.sleep(0.02)


class Campaign:
    def __init__(self, fleet: Fleet, client: stint.Client, dice: random.Random,
                 args: argparse.Namespace) -> None:
        self.fleet, self.client = fleet, client
        self.dice, self.args = dice, args
        self.n_orders = 0
        self.unpacked: list[int] = []

    def pack(self, numbers: list[int]) -> None:
        for number in numbers:
            self.client.signal_task(f"order-{number}", True, name="packed")
            self.unpacked.remove(number)

    def stored(self, number: int) -> set[str]:
        """Returns the ways of paying whose steps the order has stored."""
        return WAYS & {step["name"] for step in
                       self.client.task_steps(f"order-{number}")}

    def phase(self, releases: tuple[str, str]) -> None:
        """Changes the workers, and queues orders. It ends while some are under
        way, and leaves half of them waiting for a later phase."""
        fleet, dice, first = self.fleet, self.dice, self.n_orders
        for index, release in enumerate(releases):
            if fleet.releases[index] != release:
                fleet.replace(index, release, kills=dice.random() < 0.5)
        for worker in fleet.workers:
            fleet.wait_for_start(worker)
        self.pack(list(self.unpacked))
        self.n_orders += self.args.orders
        numbers = range(first, self.n_orders)
        self.unpacked += numbers
        self.client.queue_tasks(
            {"function": dice.choice(["order", "branched_order"]),
             "id": f"order-{number}", "args": [number], "max_crashes": -1}
            for number in numbers)
        self.pack(dice.sample(numbers, len(numbers) // 2))
        shares = sorted(dice.uniform(0, 0.7) for _ in range(self.args.kills))
        for share in [*shares, 0.7]:
            until(lambda share=share: sum(n >= first for n in fleet.payments())
                  > share * len(numbers), "orders pay")
            if share < 0.7:
                index = dice.randrange(2)
                fleet.replace(index, fleet.releases[index], kills=True)

    def run(self) -> None:
        for _ in range(self.args.rollouts):
            for before, releases in zip([None, *ROLLOUT], ROLLOUT):
                is_rollback = before == ("new", "new")
                if is_rollback:
                    until(lambda: any("pay2" in self.stored(number)
                                      for number in self.unpacked),
                          "an order waits behind the new way")
                self.phase(releases)
                if is_rollback:
                    until(lambda: "has the patch provider"
                          in self.fleet.command("doctor").stdout,
                          "doctor names the patch")
        self.phase(("new", "new"))
        self.pack(list(self.unpacked))
        until(lambda: sum(self.fleet.ended("main").values()) == self.n_orders,
              "all orders end")
        expect(self.fleet.ended("main") == {"COMPLETED": self.n_orders},
               "not all orders complete:", self.fleet.ended("main"))

    def judge(self) -> str:
        counts: collections.Counter[str] = collections.Counter()
        payments = self.fleet.payments()
        for number in range(self.n_orders):
            id, paid = f"order-{number}", payments[number]
            stored = self.stored(number)
            expect(len(stored) == 1 and paid and paid[-1][0] in stored,
                   id, "has stored", stored, "after the payments", paid)
            expect(all(worker in self.fleet.killed for _, worker in paid[:-1]),
                   id, "has paid again, although no kill explains it:", paid)
            runs = self.client.task_status(id, runs=True)["runs"]
            counts[paid[-1][0]] += 1
            counts["both"] += len({step for step, _ in paid}) > 1
            counts["waited"] += any("lacks the patch" in (run["output"] or "")
                                    for run in runs)
        expect(counts["pay"] and counts["pay2"] and counts["waited"], counts)
        return (f"{counts['pay']} orders paid the old way, and "
                f"{counts['pay2']} the new way. "
                f"{counts['waited']} waited for the new code. "
                f"{len(self.fleet.killed)} workers were killed, and "
                f"{counts['both']} orders of theirs paid both ways.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("stint", help="the program")
    parser.add_argument("--rollouts", type=int, default=10)
    parser.add_argument("--orders", type=int, default=40, help="in each phase")
    parser.add_argument("--kills", type=int, default=1, help="in each phase")
    parser.add_argument("--seed", type=int, default=1)
    args = parser.parse_args()
    dice, program = random.Random(args.seed), os.path.abspath(args.stint)
    for language, serves in SERVES.items():
        with (tempfile.TemporaryDirectory(prefix="st.") as folder,
              contextlib.closing(Fleet(program, Path(folder), serves)) as fleet
              ):
            try:
                fleet.start_redis()
                with stint.Client(fleet.url, timeout=PATIENCE_S) as client:
                    campaign = Campaign(fleet, client, dice, args)
                    campaign.run()
                    print(f"{language}: {campaign.judge()}")
                checked = fleet.command("fsck")
                expect(checked.returncode == 0, checked.stdout, checked.stderr)
            except BaseException:
                log = (fleet.folder / "log").read_text()
                print(log[-6000:], file=sys.stderr)
                raise


if __name__ == "__main__":
    main()
