#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Stops trees of workflows at random moments, while it kills workers and Redis.

    undo.py STINT [--trees N] [--kills N] [--terms N] [--restarts N] [--seed N]

A tree has seven workflows in two groups, each of which has several parts. Each
effect of a workflow that has not completed must be undone, newest first, and
after all that its children have done. No effect may follow its undo. A second
round has no faults, and repeats no undo. The application is workflow_shop.py.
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
from pathlib import Path

import stint
from workflows import PATIENCE_S, WORKERS, Site, expect, faults_draw

AT_ONCE = 6  # trees
EFFECTS = 21  # of a whole tree
FATES = ["stop"] * 3 + ["stop within", "stop within", "expire", "give up"]
ENDED = {"COMPLETED", "FAILED", "TIMEOUT", "STOPPED", "EXPIRED"}
Note = collections.namedtuple("Note", "what path step id group")


class Tree:
    def __init__(self, dice, number):
        self.number, self.id = number, "tree-%d" % number
        self.fate = dice.choice(FATES)
        self.stop_at = dice.randint(0, EFFECTS)  # after so many effects
        self.notes = []

    def queue(self, dice, client):
        expiry = {"stop_time": "+%.2fs" % dice.uniform(0.1, 2)}
        client.queue_task(
            "branch", [self.number, "r", self.fate == "give up"], id=self.id,
            retry_failed=5, retry_delay=0, max_crashes=-1,
            **(expiry if self.fate == "expire" else {}))

    def drive(self, dice, client):
        """Stops a task if the time has come, and then the root again and
        again. Returns True if the root has ended."""
        id, group = self.id, "main"
        if self.fate.startswith("stop") and len(self.notes) >= self.stop_at:
            if self.fate == "stop within" and self.notes:
                id, group = dice.choice(self.notes)[-2:]
                self.fate = "stop"
            with contextlib.suppress(stint.StateError):
                client.stop_task(id, group=group)
        return client.task_status(self.id, group="main")["status"] in ENDED


def run_all(dice, site, client, trees, faults):
    waiting, active, moved_s, rest = trees[::-1], [], time.monotonic(), ""
    with open(site.notes) as file:
        while True:
            *lines, rest = (rest + file.read()).split("\n")
            for line in lines:
                what, number, path, (step, group), id, _ = json.loads(line)
                trees[number].notes.append(Note(what, path, step, id, group))
                moved_s = time.monotonic()
            if not waiting and not active:
                return
            if faults and faults[0][0] <= 1 - len(waiting) / len(trees):
                faults.pop(0)[1]()
            if waiting and len(active) < AT_ONCE:
                active.append(waiting.pop())
                active[-1].queue(dice, client)
            active = [tree for tree in active if not tree.drive(dice, client)]
            expect(time.monotonic() < moved_s + PATIENCE_S,
                   "these do not end:", [tree.id for tree in active])
            time.sleep(0.03)


def check_workflow(client, tree, path):
    """Returns the steps that it has undone, with their repeats."""
    below = [note for note in tree.notes if note.path.startswith(path)]
    own = [note for note in below if note.path == path]
    ran = {note.step for note in own if note.what == "ran"}
    undone = [note.step for note in own if note.what == "undone"]
    status = client.task_status(own[0].id, group=own[0].group)["status"]
    expect(status in ENDED, tree.id, "has ended before", path)
    if status == "COMPLETED":
        expect(not undone, tree.id, path, "has completed, but is undone")
        return []
    expect(ran <= set(undone), tree.id, path, "owes undos:", own)
    expect(undone == sorted(undone, reverse=True), tree.id, path,
           "does not undo newest first:", own)
    first = [(note.what, note.path) for note in below].index(("undone", path))
    expect(all(note[:2] == ("undone", path) for note in below[first:]),
           tree.id, "works on after an undo of", path, below)
    return undone


def campaign(program, dice, n_trees, *n_faults):
    """Returns how many undos have run, and how many have run again."""
    trees = [Tree(dice, number) for number in range(n_trees)]
    with tempfile.TemporaryDirectory(prefix="st.") as folder, \
            contextlib.closing(Site(program, Path(folder))) as site:
        def command(*words):
            subprocess.run([program, *words, "--url", site.url], check=True,
                           stdout=subprocess.DEVNULL)

        try:
            site.start_redis()
            for group in "main", "shipping":
                command("group", group, "--parts", "2")
            for _ in range(WORKERS):
                site.start_worker()
            with stint.Client(site.url, timeout=PATIENCE_S) as client:
                run_all(dice, site, client, trees,
                        faults_draw(dice, site, *n_faults))
                undone = [check_workflow(client, tree, path) for tree in trees
                          for path in {note.path for note in tree.notes}]
            command("fsck")
        except BaseException:
            print((site.folder / "log").read_text()[-6000:], file=sys.stderr)
            raise
    n_undos = sum(len(set(steps)) for steps in undone)
    return n_undos, sum(map(len, undone)) - n_undos


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("stint", help="the program")
    parser.add_argument("--trees", type=int, default=300)
    parser.add_argument("--kills", type=int, default=20, help="of workers")
    parser.add_argument("--terms", type=int, default=10, help="SIGTERMs")
    parser.add_argument("--restarts", type=int, default=3, help="of Redis")
    parser.add_argument("--seed", type=int, default=1)
    args = parser.parse_args()
    dice, program = random.Random(args.seed), os.path.abspath(args.stint)
    n_undos, repeats = campaign(program, dice, args.trees, args.kills,
                                args.terms, args.restarts)
    print(f"{args.trees} trees ran {n_undos} undos under {args.kills} kills, "
          f"{args.terms} SIGTERMs and {args.restarts} restarts. {repeats} that "
          "a fault had interrupted ran again.")
    n_undos, repeats = campaign(program, dice, args.trees // 2, 0, 0, 0)
    expect(repeats == 0, repeats, "undos have run again without a fault")
    print(f"{args.trees // 2} trees ran {n_undos} undos without faults, and "
          "none ran again.")


if __name__ == "__main__":
    main()
