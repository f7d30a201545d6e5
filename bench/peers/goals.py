# SPDX-License-Identifier: MIT
"""Stint's goals, as ratios within one run, and whether that run meets them."""

from collections.abc import Iterator
from typing import NamedTuple

import report
from report import Measure

OURS = {"Python": "stint-python", "Node.js": "stint-node", "Go": "stint-go"}
RESULT, DAY_CPU = report.RESULT[0], report.DAY[0]
AHEAD_IN = {"drain": report.SPEED[1], "queue in bulk": report.SPEED[0],
            "queue one after the other": report.CALLS[0],
            "time to the result": RESULT}
NO_RIVAL = "bee-queue"  # It keeps no results.
# For each row of turns.ASYNC_ROWS, as ratios to BlitzQ.
BESIDE_BLITZQ = {"Redis's CPU": (report.ASYNC_REDIS, (1.1, 1, 1.2, 1.2)),
                 "all CPU": (report.ASYNC_CPU, (0.5, 0.5, 0.5, 0.8)),
                 "rate": (report.ASYNC_RATE, (2, 2, 2, 1))}


class Goal(NamedTuple):
    what: str
    beside: str
    ratio: float
    bound: float | None  # None: the ratio only informs
    is_most: bool = False

    def row(self) -> str:
        cells = [self.what, self.beside, f"{self.ratio:.2f}", "", ""]
        if self.bound is not None:
            is_met = (self.ratio <= self.bound if self.is_most
                      else self.ratio >= self.bound)
            word = "most" if self.is_most else "least"
            cells[3] = f"at {word} {self.bound:g}"
            cells[4] = "yes" if is_met else "**no**"
        return "| " + " | ".join(cells) + " |"


class Run:
    """Yields no goal for which a figure is missing."""

    def __init__(self, results: dict) -> None:
        self.results, self.peers = results, results["peers"]

    def value(self, key: str | None, measure: Measure) -> float | None:
        peer = self.peers.get(key)
        return peer and report.median_of(peer, measure)

    def best(self, language: str, measure: Measure) -> str | None:
        keys = [key for key, peer in self.peers.items()
                if peer["language"] == language and peer["role"] == "peer"
                and key != NO_RIVAL and self.value(key, measure)]
        return (min if measure is RESULT else max)(
            keys, key=lambda key: self.value(key, measure), default=None)

    def beside(self, language: str, what: str, measure: Measure,
               key: str | None, bound: float) -> Iterator[Goal]:
        ours = self.value(OURS[language], measure)
        theirs = self.value(key, measure)
        if ours and theirs:
            yield Goal(f"{language}: {what}", self.peers[key]["title"],
                       ours / theirs, bound, not measure.name.endswith("_s"))

    def goals(self) -> Iterator[Goal]:
        yield from self.beside("Node.js", "an ordinary day, Redis's CPU",
                               DAY_CPU, "bullmq", 0.5)
        yield from self.beside("Go", "drain", AHEAD_IN["drain"], "asynq", 2)
        yield from self.beside("Go", "queue from 32 goroutines",
                               AHEAD_IN["queue in bulk"], "asynq", 1)
        for language in "Python", "Node.js":
            for what, measure in AHEAD_IN.items():
                yield from self.beside(language, what, measure,
                                       self.best(language, measure), 1)
        for what, (measures, bounds) in BESIDE_BLITZQ.items():
            for measure, bound in zip(measures, bounds):
                yield from self.beside("Python", f"{measure.title}, {what}",
                                       measure, "blitzq", bound)
        for option, ratio in self.results["costs"].items():
            yield Goal(f"Redis's CPU with `{option}`", "a plain task", ratio,
                       None)


def table(results: dict) -> list[str]:
    rows = [goal.row() for goal in Run(results).goals()]
    return rows and ["| Stint | beside | ratio | goal | met |",
                     "|---|---|--:|---|---|", *rows]
