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


def compare(folder, control_way, way):
    """Prints the figures, and returns the share of the tests that pass."""
    control, got = results(folder, control_way), results(folder, way)
    wanted = sorted(name for name, passed in control.items() if passed)
    print("%s: %d of %d pass" % (control_way, len(wanted), len(control)))
    if not got or not wanted:
        return None
    failed = [name for name in wanted if not got.get(name)]
    share = 100 - 100 * len(failed) / len(wanted)
    print("%s: %d of those pass (%.1f %%)"
          % (way, len(wanted) - len(failed), share))
    print("".join("    %s\n" % name for name in failed), end="")
    return share


def main():
    folder = pathlib.Path(sys.argv[1])
    shares = [compare(folder, "control", "embedded"),
              compare(folder, "control-program", "program")]
    return any(share is not None and share < 97 for share in shares)


sys.exit(main())
