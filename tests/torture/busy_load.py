# SPDX-License-Identifier: MIT
"""The tasks that busy_day.py queues, and its record of them."""
from __future__ import annotations

import collections
import dataclasses
import random
import time
from typing import Any

import stint
from busy_fleet import SLOTS, Fleet

RUNNING = 3  # for each customer
RATE = 2  # starts a second
PERIOD_S = 2  # of the schedules, and the delay of retries
FUNCTIONS = {"python": ["python_sleep", "python_await"], "node": ["node_await"]}
# The kinds of tasks that fill the slots, with their weights.
KINDS = {"bulk": 58, "main": 14, "mail": 4, "small": 10, "program": 6,
         "flaky": 4, "workflow": 4}


@dataclasses.dataclass
class Task:
    kind: str
    language: str
    group: str
    queued: list[float]  # A replaced task is queued many times.


class Load:
    def __init__(self, fleet: Fleet, client: stint.Client, seed: int) -> None:
        self.client, self.dice = client, random.Random(seed)
        self.tasks: dict[str, Task] = {}
        # For each language, the seconds of work that are still to be queued.
        self.owed: dict[str, float] = collections.defaultdict(float)
        self.schedules: list[str] = []
        fleet.stint(f"limit customer --running {RUNNING}")
        fleet.stint(f"limit api --rate {RATE}/1")
        fleet.stint(f"limit model --running {RUNNING} --rate {RATE}/1")

    def queue(self, kind: str, language: str, seconds: float, *,
              name: str = "", **options: Any) -> str:
        name = name or "%s-%d" % (kind, len(self.tasks))
        group = {"bulk": "bulk", "program": "bulk", "mail": "mail",
                 "schedule": "mail"}.get(kind, "main")
        function = (f"{language}_{kind}"
                    if kind in ("program", "flaky", "workflow", "agent")
                    else self.dice.choice(FUNCTIONS[language]))
        if kind == "replaced":
            function = FUNCTIONS[language][0]
        task_id = self.client.queue_task(function, [name, seconds], timeout=900,
                                         group_name=group, **options)
        self.tasks.setdefault(name, Task(kind, language, group, []))
        self.tasks[name].queued.append(time.time())
        self.owed[language] -= seconds * (2 if kind == "flaky" else 1)
        return task_id

    def draw_seconds(self, most: float) -> float:
        bounds, = self.dice.choices([(0.2, 1), (1, 5), (5, 60)], [80, 18, 2])
        return round(min(self.dice.uniform(*bounds), max(most, 0.2)), 3)

    def fill(self, slot_share: float, most_seconds: float) -> None:
        """Queues work for so many seconds of each slot."""
        for language, slots in SLOTS.items():
            self.owed[language] += slots * slot_share
            while self.owed[language] > 0:
                kind, = self.dice.choices(list(KINDS), list(KINDS.values()))
                if kind == "workflow" and language != "python":
                    continue
                options: dict[str, Any] = {}
                if kind == "small":
                    options["limits"] = ["customer/%d" % len(self.tasks)]
                elif kind == "flaky":
                    options.update(retry_failed=1, retry_delay=PERIOD_S)
                self.queue(kind, language, self.draw_seconds(
                    most_seconds / (2 if kind == "flaky" else 1)), **options)

    def schedule(self) -> None:
        self.schedules = [self.queue("schedule", language, 0.2, repeats=0,
                                     period=PERIOD_S) for language in SLOTS]

    def replace(self) -> None:
        self.queue("replaced", "python", 0.2, name="index", unique="index",
                   on_duplicate="replace")

    def call_api(self) -> None:
        for _ in range(3 * RATE):
            self.queue("rate", "python", 0.2, limits=["api"])

    def call_model(self) -> None:
        """Queues workflows whose two steps have a limit."""
        for _ in range(RATE + 1):
            self.queue("agent", "python", 0.4)

    def serve_large_customer(self) -> None:
        for _ in range(120):
            self.queue("large", "node", 0.3, limits=["customer/large"])
