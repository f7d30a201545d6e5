# SPDX-License-Identifier: MIT
"""Puts the figures of a run into the manual. Each place begins with the comment
`begin measured: NAME`, and ends with the comment `end measured`."""

import pathlib
import re

import chart
import goals
import peers
import report
from turns import DAY_RATE

ROOT = pathlib.Path(__file__).resolve().parents[2]
DAY_CPU, BACKLOG = report.DAY[0], report.MIXED[0]
FLOOD_CPU = report.FLOOD[1]
EQUAL = (report.CALLS[0], *report.SPEED, *report.RESULT)
TABLES = {"day": report.DAY[:2], "mixed": report.MIXED, "flood": report.FLOOD,
          "equal": EQUAL, "async rate": report.ASYNC_RATE,
          "async Redis": report.ASYNC_REDIS, "async CPU": report.ASYNC_CPU}
PAGE = "docs/performance.md"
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


def headline(run: goals.Run) -> list[str]:
    def row(title: str, measure: report.Measure, ours: str, *keys: str) -> str:
        others = ", ".join(f"{run.peers[key]['title']} {about(value)}"
                           for key in keys
                           if (value := run.value(key, measure)))
        return f"| {title} | {about(run.value(ours, measure))} | {others} |"

    streams = "blitzq", "chasquimq"
    return [
        "| one worker process, empty tasks | Stint | others |", "|---|--:|---|",
        row("tasks a second in Python", BACKLOG, "stint-python", "celery"),
        row("the same with `async def`", report.ASYNC_RATE[1], "stint-python",
            *streams),
        row("tasks a second in Node.js", BACKLOG, "stint-node", "bullmq"),
        row("Redis's CPU for a task in a backlog, in µs",
            report.ASYNC_REDIS[1], "stint-python", *streams),
        row("Redis's CPU for a task that arrives alone, in µs", DAY_CPU,
            "stint-node", "bullmq", *streams), ""]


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


def split(page: str, name: str) -> list[str]:
    """Returns the text of a page before, at and behind a place."""
    parts = re.split(f"(?s)(?<=<!-- begin measured: {re.escape(name)} -->)"
                     "(.*?)(?=<!-- end measured -->)",
                     (ROOT / page).read_text(encoding="utf-8"))
    if len(parts) != 3:
        raise SystemExit(f"{page} lacks the marks for the figures of {name}")
    return parts


def replace(page: str, name: str, text: str) -> None:
    before, _, behind = split(page, name)
    (ROOT / page).write_text(before + text + behind, encoding="utf-8")


def shown(peer: peers.Peer) -> tuple[str, dict[str, float]]:
    """Returns the version and the figures that the manual has of a peer."""
    label = re.compile(
        re.escape(f"{peer.language}: {peer.title}") + r"(?: (\d\S*))?"
        + re.escape(peer.remark and f" {peer.remark}"))
    version, values = "", {}
    for name, measures in TABLES.items():
        rows = [line[1:-1].split("|")
                for line in split(PAGE, name)[1].splitlines() if line]
        for first, *cells in rows[2:]:
            if found := label.fullmatch(first.strip()):
                version = found[1] or ""
                by_title = dict(zip(map(str.strip, rows[0][1:]), cells))
                for m in measures:
                    text = by_title.get(m.title, "–").strip(" –")
                    if text:
                        values[m.name] = float(
                            text.replace(",", "").replace("%", "e-2"))
    return version, values


def with_shown(results: dict) -> dict:
    """Adds the figures of the manual that this run has not measured."""
    merged = {}
    for peer in peers.table(""):
        version, values = shown(peer)
        new = results["peers"].get(
            peer.key, {**peer.named(), "version": version, "values": [{}]})
        merged[peer.key] = {
            **new, "values": [values | turn for turn in new["values"]]}
    return {**results, "peers": merged}


def write(results: dict, is_part: bool) -> None:
    """If the run is only a part, all other figures stay."""
    def lines(page: str, name: str, some: list[str]) -> None:
        replace(f"docs/{page}.md", name, "\n".join(["", "", *some, ""]))

    renewed = [name for name, measures in TABLES.items()
               if report.by_language(results, measures)]
    conditions = " ".join([report.conditions(results) + ".", *(
        f"{key} is left out: {why}."
        for key, why in results["left_out"].items())])
    if is_part:
        conditions = split(PAGE, "conditions")[1].strip() + (
            f"\n\nThe figures of `--only {','.join(results['peers'])} --rows "
            f"{','.join(results['rows'])}` are newer: {conditions}"
            if renewed else "")
        results = with_shown(results)
    for name in renewed:
        lines("performance", name, report.by_language(results, TABLES[name]))
    lines("performance", "conditions", [conditions, ""])
    run = goals.Run(results)
    replace("README.md", "bench/compare",
            "\n".join(["", "", *headline(run), ""]))
    if {"day", "mixed", "flood"} & set(renewed):
        (ROOT / "docs/compare.svg").write_text(chart.svg(results),
                                               encoding="utf-8")
        lines("operations", "cpu", sizing_cpu(run))
    if results["memory"]:
        lines("operations", "memory", sizing_memory(results))
