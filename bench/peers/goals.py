# SPDX-License-Identifier: MIT
"""Stint's goals, as ratios within one run, and whether that run meets them."""

from collections.abc import Iterator
from typing import NamedTuple, Optional

import report
from report import Measure
from turns import WAITING_PER_S

SINGLY, TOGETHER = report.CALLS
DRAIN, WAITING = report.SPEED[1], report.WAITING[0]
PICKUP, RESULT = report.LATENCY[0], report.RESULT[0]
OURS = {"C": "stint", "Python": "stint-python", "Node.js": "stint-node"}
BARE = {"C": "bare-c", "Python": "bare-python", "Node.js": "bare-node"}
DAY_CPU, DAY_COMMANDS = report.DAY[:2]
# The least rate of queueing one after the other, as a multiple of theirs.
SINGLY_GOALS = {
    "Python": {"dramatiq": 1.2, "celery": 1.2, "rq": 1.2, "huey": 1,
               "bare-python": 0.9},
    "Node.js": {"bullmq": 1.3, "bee-queue": None, "bare-node": 0.9}}


class Goal(NamedTuple):
    what: str
    beside: str
    ratio: float
    bound: Optional[float]  # None: the ratio only explains another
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

    def value(self, key: Optional[str], measure: Measure) -> Optional[float]:
        peer = self.peers.get(key)
        return peer and report.median_of(peer, measure)

    def best(self, language: str, measure: Measure) -> Optional[str]:
        keys = [key for key, peer in self.peers.items()
                if peer["language"] == language and peer["role"] == "peer"
                and self.value(key, measure)]
        return (min if measure is RESULT else max)(
            keys, key=lambda key: self.value(key, measure), default=None)

    def beside(self, language: str, what: str, measure: Measure,
               key: Optional[str], bound: Optional[float],
               their_measure: Optional[Measure] = None) -> Iterator[Goal]:
        ours = self.value(OURS[language], measure)
        theirs = self.value(key, their_measure or measure)
        if ours and theirs:
            is_time = measure in (PICKUP, RESULT)
            name = self.peers[key]["title"]
            if key == BARE[language]:
                name = ("the bare hand-over" if is_time
                        else "a bare call of its script")
            yield Goal(f"{language}: {what}", name, ours / theirs, bound,
                       is_time)

    def of_language(self, language: str) -> Iterator[Goal]:
        bare = BARE[language]
        for key, bound in SINGLY_GOALS[language].items():
            yield from self.beside(language, "queue one after the other",
                                   SINGLY, key, bound)
        for key, bound in (self.best(language, TOGETHER), 2), (bare, None):
            yield from self.beside(language, "queue from 100 callers", TOGETHER,
                                   key, bound)
        yield from self.beside(language, "drain", DRAIN,
                               self.best(language, DRAIN), 1.5)
        yield from self.beside(language, "time to the result", RESULT,
                               self.best(language, RESULT), 1)
        yield from self.beside(language, "time to the result", RESULT, bare,
                               2.5, PICKUP)

    def of_day(self) -> Iterator[Goal]:
        what, limited = "Node.js: an ordinary day", "stint-node-limit"
        theirs = self.value("bullmq", DAY_CPU)
        for key, how, bound in (("stint-node", "", 0.5),
                                (limited, " with a limit", 1)):
            ours = self.value(key, DAY_CPU)
            if ours and theirs:
                yield Goal(f"{what}{how}, Redis's CPU", "BullMQ",
                           ours / theirs, bound, True)
        commands = self.value(limited, DAY_COMMANDS)
        if commands:
            yield Goal(f"{what} with a limit, commands", "one task", commands,
                       45, True)

    def goals(self) -> Iterator[Goal]:
        yield from self.of_day()
        yield from self.of_language("Python")
        for key, how in (("stint-python", "threads"),
                         ("stint-preload", "preload")):
            rate = self.value(key, WAITING)
            if rate:
                yield Goal(f"Python: tasks that wait, `--{how}`", "the limit",
                           rate / WAITING_PER_S, 0.95)
        yield from self.of_language("Node.js")
        yield from self.beside("C", "pick-up", PICKUP, BARE["C"], 1.3)
        for option, cost in self.results["costs"].items():
            yield Goal(f"Redis's CPU with `{option}`", "a plain task",
                       cost["ratio"], cost["most"], True)


def table(results: dict) -> list[str]:
    rows = [goal.row() for goal in Run(results).goals()]
    return rows and ["| Stint | beside | ratio | goal | met |",
                     "|---|---|--:|---|---|", *rows]
