# SPDX-License-Identifier: MIT
"""tally.py FOLDER: counts the tests that pass on Celery's worker and on Stint.
Exits with 1 if under 97 % of them pass with the worker in the same place."""
import pathlib
import sys
from xml.etree import ElementTree


def results(folder, way):
    """Returns whether each test has passed. Its last try counts."""
    passed = {}
    for file in sorted(folder.glob(way + ".*.xml")):
        for case in ElementTree.parse(file).iter("testcase"):
            name = "%s::%s" % (case.get("classname"), case.get("name"))
            passed[name] = not any(
                one.tag in ("failure", "error", "skipped") for one in case)
    return passed


def main():
    folder, status = pathlib.Path(sys.argv[1]), 0
    control = results(folder, "control")
    wanted = sorted(name for name, passed in control.items() if passed)
    print("control: %d of %d pass" % (len(wanted), len(control)))
    for way in "embedded", "program":
        got = results(folder, way)
        if not got or not wanted:
            continue
        failed = [name for name in wanted if not got.get(name)]
        share = 100 - 100 * len(failed) / len(wanted)
        print("%s: %d of those pass (%.1f %%)"
              % (way, len(wanted) - len(failed), share))
        print("".join("    %s\n" % name for name in failed), end="")
        if way == "embedded" and share < 97:
            status = 1
    return status


sys.exit(main())
