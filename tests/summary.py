# SPDX-License-Identifier: MIT
"""summary.py SECONDS REPORT...: prints the last lines of tests/run, from the
JUnit reports of ctest, and exits with 1 if a test has failed.

A skip is never silent. It is found in a test's output, so it also counts if
only a part of the test was left out. With CI=true it is a failure, unless
may_skip names it.
"""
import os
import re
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

# How shell scripts, cmocka, unittest -v and Node.js report a skip.
SKIP_LINES = [
    re.compile(pattern, re.MULTILINE) for pattern in (
        r"^(?:# )?skipped: (.+)$",
        r"^\[  SKIPPED \] (\w+)$",
        r"(?:^|\.\.\. )skipped ['\"](.*)['\"]$",
        r"^\s*ok \d+ - .* # SKIP ?(.*)$")]
# The same for a failure, with the two lines that follow.
FAILURE_LINES = re.compile(
    r"^(?:FAILED: |\[  ERROR   \]|FAIL: |ERROR: | *not ok ).*(?:\n.+){0,2}",
    re.MULTILINE)
CAUSE_CHARS_MAX = 800


class Test(NamedTuple):
    name: str
    report: str
    outcome: str  # passed, failed or skipped
    skips: list[str]  # what the test says about each part that it left out
    cause: str = ""  # what it says about its first failure


class Allowance(NamedTuple):
    test: str  # both are regular expressions
    skip: str
    reason: str


def read_report(path: Path) -> Iterator[Test]:
    """A report that is missing or empty counts as a failed test."""
    try:
        cases = ElementTree.parse(path).findall("testcase")
    except (OSError, ElementTree.ParseError):
        cases = []
    if not cases:
        yield Test("ctest ran no test", path.stem, "failed", [])
    for case in cases:
        output = case.findtext("system-out", "")
        skips = sorted({text or "it gives no reason" for line in SKIP_LINES
                        for text in line.findall(output)})
        # ctest also says "skipped" if a test's program or fixture is missing.
        if case.find("skipped[@message='SKIP_RETURN_CODE=77']") is not None:
            outcome, skips = "skipped", skips or ["it gives no reason"]
        else:
            outcome = "passed" if case.get("status") == "run" else "failed"
        first = FAILURE_LINES.search(output)
        yield Test(case.get("name", ""), path.stem, outcome, skips,
                   first[0][:CAUSE_CHARS_MAX] if first
                   else output[-CAUSE_CHARS_MAX:])


def read_allowances(path: Path) -> list[Allowance]:
    return [Allowance(*(field.strip() for field in line.split(" : ")))
            for line in path.read_text().splitlines()
            if line and not line.startswith("#")]


def reason_for(test: str, skip: str, allowances: list[Allowance]) -> str | None:
    for one in allowances:
        if re.fullmatch(one.test, test) and re.fullmatch(one.skip, skip):
            return one.reason
    return None


def main() -> int:
    seconds, *reports = sys.argv[1:]
    is_ci = os.environ.get("CI", "").lower() not in ("", "0", "false")
    allowances = read_allowances(Path(__file__).with_name("may_skip"))
    outcomes: Counter[str] = Counter()
    reasons: Counter[str] = Counter()
    print()
    for test in (one for path in reports for one in read_report(Path(path))):
        outcome, title = test.outcome, f"{test.name} ({test.report})"
        if outcome == "failed":
            print(f"FAILED: {title}")
            for line in test.cause.splitlines():
                print(f"    {line}")
        for skip in test.skips:
            reason = reason_for(test.name, skip, allowances)
            if is_ci and reason is None:
                outcome = "failed"
                print(f"FAILED: {title}: tests/may_skip lacks: {skip}")
            else:
                print(f"skipped in {title}: {skip}")
                reasons[reason or skip] += 1
        outcomes[outcome] += 1
    why = "; ".join(f"{n}: {reason}" for reason, n in reasons.most_common())
    print(f"tests/run took {seconds} s: {outcomes['passed']} passed, "
          f"{outcomes['failed']} failed, {reasons.total()} skipped"
          + (f" in whole or in part ({why})" if why else ""))
    return 1 if outcomes["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
