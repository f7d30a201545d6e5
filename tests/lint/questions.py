#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Checks that the source still has each message of the frequent questions.
Run: questions.py SOURCE."""
import pathlib
import re
import sys

FOLDERS = ("client/python/stint", "client/node/lib", "client/cli", "core",
           "lua", "worker")
OF_PYTHON = "No module named 'stint'"


def squeezed(text):
    """A message may be split over several strings."""
    return re.sub(r"""[\s"'\\]""", "", text)


def main():
    root = pathlib.Path(sys.argv[1])
    files = [root / "client/python/stint_build.py", *(
        path for folder in FOLDERS for path in (root / folder).rglob("*")
        if path.suffix in (".c", ".js", ".lua", ".py"))]
    source = squeezed("".join(path.read_text() for path in files))
    cells = re.findall(r"^\| `[^|]+",
                       (root / "docs/guides/questions.md").read_text(), re.M)
    messages = re.findall(r"`([^`]+)`", "".join(cells))
    gone = [message for message in messages if message != OF_PYTHON and not all(
        squeezed(part) in source for part in message.split("…"))]
    for message in gone:
        print("docs/guides/questions.md: the source lacks:", message)
    return bool(gone or not messages)


if __name__ == "__main__":
    sys.exit(main())
