# SPDX-License-Identifier: MIT
"""Writes the results of flows.py as Markdown, and into the manual."""

from typing import Any

import manual
from flows import AT_ONCE, ENGINES
from flows_pairs import AT_ONCE as CALLERS, LANGUAGES, SHAPES, cell

# Times the best of DBOS, Absurd and Temporal, and times Restate's rate.
RATE_GOAL, STEP_GOAL, RESTATE_GOAL = 5, 0.5, 2
Found = dict[str, Any]  # each engine's values, or why it is left out


def engine_table(found: Found) -> list[str]:
    return [f"| five empty steps in Python, {AT_ONCE} at a time | on | "
            "workflows a second | CPU for a workflow, with the store's | "
            "a step of a lone workflow |", "|---|---|--:|--:|--:|",
            *(f"| {e.title} | {e.store} | {v['rate']:,.0f} | "
              f"{v['cpu_ms']:.2f} ms | {v['step_ms']:.2f} ms |"
              for e in ENGINES if e.language == "python"
              and isinstance(v := found[e.name], dict)), ""]


def pairs(found: Found) -> dict[str, tuple[Found, Found]]:
    """Returns the values of Stint and Restate for each language."""
    return {title: (found[f"stint-{key}"], found[f"restate-{key}"])
            for key, title in LANGUAGES.items()
            if isinstance(found[f"restate-{key}"], dict)}


def pair_table(found: Found) -> list[str]:
    def row(title: str, at_once: int, name: str) -> str:
        return f"| {title} | {at_once} |" + "".join(
            f" {own[name]:,.0f} | {peer[name]:,.0f} | "
            f"{own[name] / peer[name]:.1f} |" for own, peer in both.values())

    both = pairs(found)
    return ["| workflows a second | at a time |" + "".join(
                f" Stint, {one} | Restate, {one} | ratio |" for one in both),
            "|---|--:|" + "--:|" * 3 * len(both),
            *(row(title, n, cell(title, n))
              for title in SHAPES for n in CALLERS),
            row("steps a second, in long workflows", CALLERS[-1], "steps"),
            ""] if both else []


def ratios(found: Found, title: str) -> list[float]:
    """Returns Stint's rates of one shape, divided by Restate's."""
    return [own[cell(title, n)] / peer[cell(title, n)]
            for own, peer in pairs(found).values() for n in CALLERS]


def goal_table(found: Found) -> list[str]:
    own = found["stint-python"]
    peers = [found[e.name] for e in ENGINES
             if e.server and isinstance(found[e.name], dict)]
    rows = [(f"{title}, of Restate at worst", min(some), "least", RESTATE_GOAL)
            for title in SHAPES if (some := ratios(found, title))]
    if peers:
        rows += [("workflows a second, of the best other peer", own["rate"]
                  / max(v["rate"] for v in peers), "least", RATE_GOAL),
                 ("time of a step, of the best other peer", own["step_ms"]
                  / min(v["step_ms"] for v in peers), "most", STEP_GOAL)]
    return ["| Stint | times | goal | met |", "|---|--:|---|---|", *(
        f"| {title} | {times:.2f} | at {side} {goal} | "
        f"{'yes' if (times >= goal) == (side == 'least') else 'no'} |"
        for title, times, side, goal in rows), ""]


def figures(results: dict[str, Any], with_goals: bool) -> str:
    """Returns the results as Markdown."""
    lines = []
    if found := results.get("speed"):
        lines += [f"This disk syncs a write in {results['sync_ms']:.2f} ms.",
                  "", *engine_table(found), *pair_table(found)]
        lines += [f"{e.title} in {LANGUAGES[e.language]} is left out: "
                  f"{found[e.name]}\n" for e in ENGINES
                  if isinstance(found[e.name], str)]
        lines += goal_table(found) if with_goals else []
    if v := results.get("sleepers"):
        lines += [f"{v['count']:,} workflows that sleep after one step take "
                  f"{v['bytes']:,.0f} bytes each in Redis. Meanwhile Redis and "
                  f"a worker use {v['busy']:.1%} of a core, and "
                  f"{v['idle']:.1%} without them.", ""]
    return "\n".join(lines)


def write(head: str, results: dict[str, Any]) -> None:
    manual.replace("docs/performance.md", "workflows",
                   f"\n\n{head}{figures(results, False)}\n")
