# SPDX-License-Identifier: MIT
"""What the tests of typed values and of rows share."""
import unittest
from datetime import UTC, datetime

import stint
from stint import task

NOW = datetime(2026, 1, 2, 3, 4, 5, 6, UTC)
got = []


def echo_of(kind):
    def echo(value):
        got.append(value)
        return value
    echo.__annotations__ = {"value": kind, "return": kind}
    return task(name="echo%d" % len(stint._functions.registry.handlers))(echo)


class Case(unittest.TestCase):
    def setUp(self):
        testing = stint.testing()
        self.t = testing.__enter__()
        self.addCleanup(testing.__exit__, None, None, None)
        got.clear()
