#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""docs/reference/maximums.md is made of the files that define the limits.
Run: limits.py SOURCE [--write]."""
import pathlib
import re
import sys

FILES = ("core/bounds.h", "broker/http/http_limits.h")
PAGE = "docs/reference/maximums.md"
HEAD = """\
# Maximum sizes and counts

Stint refuses input that exceeds one of these numbers, and its error names the number. For the rules with which you restrict your own tasks, see
[limits for customers](../guides/limits.md). `tests/lint/limits.py` makes this page from the source.
"""  # noqa: E501
DEFINE = re.compile(r"#define ([A-Z_]+) +((?:[^/\n]|/(?!\*))+?) *"
                    r"(?:/\*(.*?)\*/)?\n", re.S)


def number(text, known):
    """Of a C expression."""
    for name in re.findall(r"[A-Z_]{2,}", text):
        text = re.sub(r"\b%s\b" % name, str(known[name]), text)
    if not re.fullmatch(r"[-+*/() .0-9e]+", text):
        raise ValueError(text)
    return int(eval(text, {"__builtins__": {}}))


def limits(text):
    """NAME → value. What is no number is left out."""
    found, left = {}, [m.group(1, 2) for m in DEFINE.finditer(text)]
    for _ in range(2): # some are made of later ones
        for name, value in left:
            try:
                found[name] = number(value, found)
            except (KeyError, ValueError, SyntaxError):
                pass
    return found


def is_size(name):
    return "_BYTES" in name or name in ("HTTP_BODY_MAX", "HTTP_LINES_MAX",
                                        "AUTH_FILE_MAX")


def shown(name, value):
    if is_size(name):
        for unit, size in (("MiB", 1 << 20), ("KiB", 1 << 10)):
            if value % size == 0:
                return f"{value // size} {unit}"
        return f"{value:,} bytes"
    if name.endswith("_S"):
        return f"{value:,} s (ten years)" if "TEN" in name else f"{value:,} s"
    return f"{value / 1000:g} s" if "_MS" in name else f"{value:,}"


def rows(text):
    """The sections for users: (title, [(what, limit)])."""
    known = limits(text)
    for part in re.split(r"^/\* ---- ", text, flags=re.M)[1:]:
        title, _, body = part.partition(" -")
        if not title.startswith("Manual: "):
            continue
        table = []
        for name, _, comment in DEFINE.findall(body + "\n"):
            what = re.sub(r"\s+", " ", comment).strip().split(": ")[0]
            if is_size(name):
                what = what.removeprefix("bytes of ")
            table.append((what, shown(name, known[name])))
        yield title[8:], table


def page(root):
    out = [HEAD]
    for file in FILES:
        for title, table in rows((root / file).read_text()):
            out.append(f"\n## {title[0].upper()}{title[1:]}\n\n"
                       "| what | maximum |\n|---|--:|\n")
            out += [f"| {what} | {limit} |\n" for what, limit in table]
    return "".join(out)


def main():
    root = pathlib.Path(sys.argv[1])
    made, path = page(root), root / PAGE
    if "--write" in sys.argv:
        path.write_text(made)
    if not path.exists() or path.read_text() != made:
        print(f"{PAGE} is old: tests/lint/limits.py . --write")
        return 1
    assert made.count("\n| ") > 40, "where are the limits?"
    return 0


if __name__ == "__main__":
    sys.exit(main())
