# SPDX-License-Identifier: MIT
"""Puts the figures of a run into the manual, between the marks of its pages."""

import pathlib
import re
import shlex
import textwrap

import chart
import goals
import report

ROOT = pathlib.Path(__file__).resolve().parents[2]
MARKED = re.compile(r"(<!-- begin measured: bench/compare -->).*"
                    r"(<!-- end measured -->)", re.DOTALL)


def figures(results: dict) -> str:
    table = goals.table(results)
    return "\n".join([report.conditions(results) + ".", "",
                      *(["### Goals", "", *table, ""] if table else []),
                      report.summary(results)])


def headline(results: dict) -> str:
    """The README's sentences, with two digits of each figure."""
    run, sentences = goals.Run(results), []
    for language in "Python", "Node.js", "C":
        values = [run.value(goals.OURS[language], measure)
                  for measure in (goals.SINGLY, goals.DRAIN, goals.RESULT)]
        if all(values):
            singly, drain, result = (float(f"{v:.2g}") for v in values)
            sentences.append(
                f"In {language} these figures are {singly:,.0f}, {drain:,.0f} "
                f"and {result:g} ms." if sentences else
                f"On two shared cores, a {language} program queues "
                f"{singly:,.0f} tasks a second, one after the other. One "
                f"worker process completes {drain:,.0f} empty tasks a second, "
                f"and a result is back after {result:g} ms.")
    return "\n  ".join(textwrap.wrap(" ".join(sentences), 130))


def replace(path: pathlib.Path, text: str) -> None:
    page, n = MARKED.subn(lambda m: m[1] + text + m[2],
                          path.read_text(encoding="utf-8"))
    if n != 1:
        raise SystemExit(f"{path} lacks the marks for the figures")
    path.write_text(page, encoding="utf-8")


def write(results: dict, argv: list[str]) -> None:
    replace(ROOT / "docs/performance.md",
            f"\n\n    {shlex.join(argv)}\n\n"
            "![Stint beside the queues of Python and Node.js](compare.svg)\n\n"
            f"{figures(results)}\n\n")
    replace(ROOT / "README.md", headline(results))
    (ROOT / "docs/compare.svg").write_text(chart.svg(results), encoding="utf-8")
