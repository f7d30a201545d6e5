# SPDX-License-Identifier: MIT
"""Copies what a Dockerfile copies or mounts, by Docker's rules for patterns.

    image_context.py DOCKERFILE TO     in the application's folder
"""
from __future__ import annotations

import re
import shutil
import sys
from pathlib import Path

WILDCARDS = {"**/": "(.*/)?", "*": "[^/]*"}


def is_excluded(path: Path, patterns: list[str]) -> bool:
    """The last pattern decides that fits the file or one of its folders."""
    for pattern in reversed(patterns):
        parts = re.split(r"(\*\*/|\*)", pattern.lstrip("!"))
        expression = "".join(WILDCARDS.get(p, re.escape(p)) for p in parts)
        if re.fullmatch(expression + "(/.*)?", str(path)):
            return not pattern.startswith("!")
    return False


def main(dockerfile: str, to: str) -> None:
    own = Path(dockerfile + ".dockerignore")
    ignored = (own if own.exists() else Path(".dockerignore")).read_text()
    text = Path(dockerfile).read_text()
    excluded = re.findall(r"--exclude=(\S+)", text)
    mounted = re.findall(r"--mount=source=([^,]+)", text)
    for path in Path(*mounted).rglob("*"):
        if path.is_file() and not (is_excluded(path, ignored.splitlines())
                                   or is_excluded(path, excluded)):
            (to / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(path, to / path)


main(*sys.argv[1:])
