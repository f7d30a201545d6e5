#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Checks that the links between pages lead to a file, and to a heading in it.
Also checks the pages below docs/ that other files name, and that a page links
to each page of the manual.
Run: links.py SOURCE."""
import collections
import functools
import os
import pathlib
import re
import sys

NOT_OURS = (".", "build", "dist", "node_modules", "venv")
SOURCES = {"", ".c", ".h", ".py", ".js", ".mjs", ".cjs", ".lua", ".sh", ".toml",
           ".json", ".yaml", ".conf", ".service", ".html"}


def files(root):
    for folder, folders, names in os.walk(root):
        folders[:] = [name for name in folders if not name.startswith(NOT_OURS)]
        yield from (pathlib.Path(folder, name) for name in names)


def prose(page):
    return re.sub(r"^ *```.*?^ *```", "", page.read_text(), flags=re.S | re.M)


@functools.cache
def anchors(page):
    """The anchors that GitHub makes of the headings."""
    seen, found = collections.Counter(), set()
    for heading in re.findall(r"^#+ (.*)", prose(page), re.M):
        anchor = re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
        found.add(f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor)
        seen[anchor] += 1
    return found


def links(page):
    text = re.sub(r"`[^`\n]*`", "", prose(page))
    for link in re.findall(r"\]\(([^):]+)\)", text):
        path, _, anchor = link.partition("#")
        yield link, (page.parent / path).resolve() if path else page, anchor


def faults(root):
    linked = set()
    for path in files(root):
        if path.suffix == ".md":
            for link, target, anchor in links(path):
                if target != path:
                    linked.add(target)
                if not target.exists():
                    yield path, f"no such file: {link}"
                elif anchor and anchor not in anchors(target):
                    yield path, f"no such heading: {link}"
        elif path.suffix in SOURCES and path.is_file():
            text = path.read_text(errors="replace")
            for name in re.findall(r"(?<![\w/])docs/[\w/-]+\.md", text):
                if not (root / name).exists():
                    yield path, f"no such page: {name}"
    for page in files(root / "docs"):
        if page.suffix == ".md" and page not in linked:
            yield page, "no page links to it"


def main():
    root = pathlib.Path(sys.argv[1]).resolve()
    found = [f"{path.relative_to(root)}: {why}" for path, why in faults(root)]
    print("\n".join(found) or "all links resolve")
    return bool(found)


if __name__ == "__main__":
    sys.exit(main())
