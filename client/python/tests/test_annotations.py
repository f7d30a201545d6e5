# SPDX-License-Identifier: MIT
"""Annotations with names that only type checkers know. Each case runs with
annotations as strings, and with those that Python evaluates on demand."""
import sys
import types
import unittest
from datetime import date

import stint

SOURCE = """
import dataclasses, functools, queue
from datetime import date
from typing import TYPE_CHECKING, TypedDict

import stint

if TYPE_CHECKING:
    from nowhere import Unknown

@dataclasses.dataclass
class Visit:
    day: date
    who: Unknown[str]

class Row(TypedDict):
    day: date
    who: Unknown

def passes_on(fn):
    @functools.wraps(fn)
    def wrapper(*args, **vars):
        return fn(*args, **vars)
    return wrapper

def beside(day: date, who: Unknown) -> date:
    return day if type(day) is date else None

def beside_others(day: date, a: queue.Unknown, b: Unknown[int],
                  c: len[int]) -> Unknown:
    return type(day) is date

def within(pair: tuple[date, Unknown], visit: Visit, row: Row):
    return [type(day) is date for day in (pair[0], visit.day, row["day"])]

def hook(run: Unknown):
    hooked.append(run.function)
    yield

hooked = []
"""
DAY = date(2026, 1, 2)


class AsText(unittest.TestCase):
    HEAD = "from __future__ import annotations"

    def setUp(self):
        self.app = types.ModuleType(self.id())
        sys.modules[self.id()] = self.app
        exec(self.HEAD + SOURCE, vars(self.app))
        testing = stint.testing()
        testing.__enter__()
        self.addCleanup(testing.__exit__, None, None, None)
        self.n_tasks = 0

    def task(self, fn):
        self.n_tasks += 1
        return stint.task(name="%s.%d" % (self.id(), self.n_tasks))(fn)

    def test_other_parameters_keep_their_types(self):
        app = self.app
        for fn in app.beside, app.passes_on(app.beside):
            task = self.task(fn)
            for day in DAY, "2026-01-02":
                self.assertEqual(task.delay(day, {"a": 1}).get(), DAY)
        self.assertTrue(self.task(app.beside_others).delay(DAY, 1, 2, 3).get())

    def test_the_call_is_checked(self):
        task = self.task(self.app.beside)
        self.assertRaises(stint.Refused, task.delay, DAY)
        with self.assertRaisesRegex(stint.Refused, "Unknown.*TYPE_CHECKING"):
            task.delay(DAY, DAY)

    def test_other_members_keep_their_types(self):
        job = self.task(self.app.within).delay(
            (DAY, 1), self.app.Visit(DAY, 1), {"day": DAY, "who": 1})
        self.assertEqual(job.get(), [True] * 3)

    def test_a_hook(self):
        stint.around(self.app.hook)
        task = self.task(self.app.beside)
        task.delay(DAY, 1).get()
        self.assertEqual(self.app.hooked, [task.name])


class Deferred(AsText):
    HEAD = ""
