# SPDX-License-Identifier: MIT
"""python_cases.py NAME: like `python -m unittest NAME`, but it also writes the
outcome of each case to the file $RELEASED_CASES, as a line of JSON."""

from __future__ import annotations

import importlib.util
import json
import os
import sys
import unittest
from pathlib import Path
from typing import Any

MODULE = sys.argv[1].split(".")[0]


def record(test: unittest.TestCase, outcome: str, detail: str = "") -> None:
    name = getattr(test, "test_case", test).id()
    path = [name.removeprefix(MODULE + ".")]
    if name.startswith("unittest.loader."):
        path = ["(whole)"]
    elif test.id() != name:  # a subtest
        path.append(test.id().removeprefix(name).strip())
    with open(os.environ["RELEASED_CASES"], "a") as cases:
        print(json.dumps([path, outcome, detail]), file=cases)


class Result(unittest.TextTestResult):
    def addSuccess(self, test: unittest.TestCase) -> None:
        super().addSuccess(test)
        record(test, "passed")

    def addSubTest(
        self, test: unittest.TestCase, subtest: unittest.TestCase, err: Any
    ) -> None:
        super().addSubTest(test, subtest, err)
        if err is None:
            record(subtest, "passed")


class Loader(unittest.TestLoader):
    def getTestCaseNames(
        self, testCaseClass: type[unittest.TestCase]
    ) -> list[str]:
        """Counts the cases of $RELEASED_LEFT_OUT as failed. Returns others."""
        names = []
        for name in super().getTestCaseNames(testCaseClass):
            if (
                f"{testCaseClass.__name__}.{name}"
                in os.environ["RELEASED_LEFT_OUT"].split()
            ):
                record(testCaseClass(name), "failed", "it is left out")
            else:
                names.append(name)
        return names


def main() -> int:
    sys.path[0] = os.getcwd()
    package = importlib.util.find_spec("stint")
    wanted = Path.cwd().parent / "stint/__init__.py"
    if not package or package.origin != str(wanted):
        sys.exit(f"Python would not import today's package, but {package}")
    runner = unittest.TextTestRunner()
    runner.resultclass = Result  # type: ignore[assignment]
    result = unittest.main(
        None, exit=False, testLoader=Loader(), testRunner=runner
    ).result
    for test, trace in result.errors + result.failures:
        record(test, "failed", trace)
    for test, reason in result.skipped:
        record(test, "skipped", reason)
    return 0 if result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
