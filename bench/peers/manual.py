# SPDX-License-Identifier: MIT
"""Puts the figures of a run into the manual. Each place begins with the comment
`begin measured: NAME`, and ends with the comment `end measured`."""

import pathlib
import re
import textwrap

import chart
import goals
import report
from turns import DAY_RATE

ROOT = pathlib.Path(__file__).resolve().parents[2]
DAY_CPU, BACKLOG = report.DAY[0], report.MIXED[0]
FLOOD, FLOOD_CPU = report.FLOOD[:2]
EQUAL = (report.CALLS[0], *report.SPEED, *report.RESULT)
MEMORY = {
    "queued": "queued",
    "queued with retries": "queued, if it may be retried",
    "completed": "completed, with a small result",
    "failed at once": "failed without a retry, with a traceback of ten frames",
    "failed after 3 retries": "the same after 3 retries",
    "failed after 20 retries": "the same after 20 retries",
    "on disk": "completed, in the append-only file until Redis rewrites that",
}


def about(value: float | None) -> str:
    """Returns two digits of a figure."""
    return f"{float(f'{value:.2g}'):,.0f}" if value else "–"


def headline(run: goals.Run) -> str:
    def figure(key: str, measure: report.Measure) -> str:
        return about(run.value(key, measure))

    return "\n  ".join(textwrap.wrap(
        "On two shared cores, a task that arrives alone from Node.js costs "
        f"Redis {figure('stint-node', DAY_CPU)} µs of CPU (BullMQ: "
        f"{figure('bullmq', DAY_CPU)} µs). One worker process works off a "
        f"mixed backlog at {figure('stint-python', BACKLOG)} tasks a second in "
        f"Python (Celery: {figure('celery', BACKLOG)}), and at "
        f"{figure('stint-node', BACKLOG)} in Node.js (BullMQ: "
        f"{figure('bullmq', BACKLOG)}). With clients and a worker in C, one "
        f"Redis sustains {figure('stint', FLOOD)} such tasks a second, or "
        f"{figure('stint-limit', FLOOD)} with a limit by customer.", 130))


def sizing_cpu(run: goals.Run) -> list[str]:
    def row(title: str, key: str, measure: report.Measure, form) -> str:
        values = (run.value(one, measure) for one in (key, f"{key}-limit"))
        cells = (form(value) if value else "–" for value in values)
        return f"| {title} | {' | '.join(cells)} |"

    return [
        "| CPU of Redis | without a limit | with a limit by customer |",
        "|---|--:|--:|",
        row(f"an ordinary day, at {DAY_RATE} tasks a second", "stint-node",
            DAY_CPU, lambda us: f"{us * DAY_RATE / 1e6:.0%} of a core"),
        row("a core is full at about", "stint", FLOOD_CPU,
            lambda us: f"{about(1e6 / us)} tasks a second"), ""]


def sizing_memory(results: dict) -> list[str]:
    return ["| a task with 100 bytes of arguments | bytes |", "|---|--:|",
            *(f"| {title} | {about(results['memory'][kind])} |"
              for kind, title in MEMORY.items()), ""]


def replace(page: str, name: str, text: str) -> None:
    marked = re.compile(f"(<!-- begin measured: {re.escape(name)} -->).*?"
                        "(<!-- end measured -->)", re.DOTALL)
    path = ROOT / page
    new, n = marked.subn(lambda m: m[1] + text + m[2],
                         path.read_text(encoding="utf-8"))
    if n != 1:
        raise SystemExit(f"{page} lacks the marks for the figures of {name}")
    path.write_text(new, encoding="utf-8")


def write(results: dict) -> None:
    def lines(page: str, name: str, some: list[str]) -> None:
        replace(f"docs/{page}.md", name, "\n".join(["", "", *some, ""]))

    run = goals.Run(results)
    (ROOT / "docs/compare.svg").write_text(chart.svg(results), encoding="utf-8")
    for name, measures in (("day", report.DAY[:2]), ("mixed", report.MIXED),
                           ("flood", report.FLOOD), ("equal", EQUAL)):
        lines("performance", name, report.by_language(results, measures))
    lines("performance", "conditions", [
        " ".join([report.conditions(results) + ".", *(
            f"{key} is left out: {why}."
            for key, why in results["left_out"].items())]), ""])
    lines("operations", "cpu", sizing_cpu(run))
    lines("operations", "memory", sizing_memory(results))
    replace("README.md", "bench/compare", headline(run))
