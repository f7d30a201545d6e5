# SPDX-License-Identifier: MIT
"""The results as text: tables in Markdown, and JSON.
`results` is what bench/compare has gathered; results_new says what is in it."""

import datetime
import json
import os
import platform
import statistics
from collections import namedtuple

from turns import ASYNC_ROWS, CROWD, RATE, WAITING_PER_S

# name: in the values of a turn. form: of a number.
Measure = namedtuple("Measure", "name title short form")

SPEED = (
    Measure("queue_per_s", "queue in bulk, tasks/s", "queue/s", "{:,.0f}"),
    Measure("drain_per_s", "drain, one worker process, tasks/s", "drain/s",
            "{:,.0f}"),
)
COSTS = (
    Measure("queue_server_cpu_us", "server CPU to queue, µs/task", "queue µs",
            "{:,.1f}"),
    Measure("drain_server_cpu_us", "server CPU to drain, µs/task", "drain µs",
            "{:,.1f}"),
    Measure("worker_cpu_us", "worker CPU to drain, µs/task", "worker µs",
            "{:,.1f}"),
    Measure("bytes_per_task", "bytes in Redis per queued task", "bytes",
            "{:,.0f}"),
)
LATENCY = (
    Measure("latency_p50_ms", "pick-up p50, ms", "p50 ms", "{:,.2f}"),
    Measure("latency_p99_ms", "p99, ms", "p99 ms", "{:,.2f}"),
)
RESULT = (
    Measure("result_p50_ms", "to the result, p50, ms", "result ms", "{:,.2f}"),
)
SINGLY = (
    Measure("each_per_s", f"queue one at a time, {CROWD} processes, tasks/s",
            "each/s", "{:,.0f}"),
    Measure("solo_per_s", "drain, concurrency 1, tasks/s", "solo/s", "{:,.0f}"),
)
CALLS = (
    Measure("singly_per_s", "queue one after the other, tasks/s", "singly/s",
            "{:,.0f}"),
    Measure("together_per_s", "queue from 100 callers, tasks/s", "together/s",
            "{:,.0f}"),
)
WAITING = (
    Measure("waiting_per_s", "drain tasks that wait, tasks/s", "waiting/s",
            "{:,.0f}"),
)
CALL_COSTS = tuple(
    Measure(f"{row}_{who}_cpu_us", f"{title}: {who}, µs/task",
            f"{row} {who} µs", "{:,.1f}")
    for row, title in (("singly", "one after the other"),
                       ("together", "100 callers"))
    for who in ("client", "server"))
DAY = (
    Measure("day_server_cpu_us", "Redis's CPU, µs/task", "day µs", "{:,.0f}"),
    Measure("day_commands", "Redis's commands/task", "day commands", "{:,.0f}"),
    Measure("day_client_cpu_us", "client's CPU, µs/task", "day client µs",
            "{:,.0f}"),
    Measure("day_worker_cpu_us", "worker's CPU, µs/task", "day worker µs",
            "{:,.0f}"),
)
MIXED = (
    Measure("mixed_drain_per_s", "tasks/s", "mixed/s", "{:,.0f}"),
    Measure("mixed_drain_server_cpu_us", "Redis's CPU, µs/task", "mixed µs",
            "{:,.0f}"),
)
FLOOD = (
    Measure("flood_per_s", "tasks/s", "flood/s", "{:,.0f}"),
    Measure("flood_server_cpu_us", "Redis's CPU, µs/task", "flood µs",
            "{:,.0f}"),
    Measure("flood_server_share", "of Redis's core", "flood share", "{:.0%}"),
)
ASYNC_RATE, ASYNC_REDIS, ASYNC_CPU = (
    tuple(Measure(f"{row}_{what}", title, f"{row} {short}", "{:,.0f}")
          for row, title in ASYNC_ROWS.items())
    for what, short in (("per_s", "/s"), ("redis_us", "Redis's µs"),
                        ("all_us", "all µs")))
# Each of these has a table of its own, with all languages.
HEADLINES = {"An ordinary day": DAY, "A mixed backlog": MIXED,
             "The highest rate": FLOOD, "async def, tasks/s": ASYNC_RATE,
             "async def, Redis's CPU, µs/task": ASYNC_REDIS,
             "async def, all CPU, µs/task": ASYNC_CPU}
MAIN = CALLS + SPEED + WAITING + LATENCY + RESULT + SINGLY
CPU = CALL_COSTS + COSTS[1:3]
LANGUAGES = {"Python": "Python", "Node.js": "Node.js", "C": "C",
             "other": "Other languages and servers"}


def cpu_model():
    try:
        with open("/proc/cpuinfo", encoding="utf-8") as file:
            for line in file:
                if line.startswith("model name"):
                    return line.split(":", 1)[1].strip()
    except OSError:
        pass
    return platform.machine()


def system_name():
    try:
        return platform.freedesktop_os_release()["PRETTY_NAME"]
    except (OSError, KeyError):
        return platform.system()


def results_new(rounds, seconds, quick, redis_version):
    now = datetime.datetime.now(datetime.UTC)
    return {
        "date": now.isoformat(timespec="seconds"),
        "machine": {"cores": len(os.sched_getaffinity(0)),
                    "cpu": cpu_model(), "system": system_name(),
                    "kernel": platform.release()},
        "redis": redis_version,
        "rounds": rounds,      # that were run
        "seconds": seconds,    # of pick-ups, in each turn
        "quick": quick,        # small counts, for trying out
        "peers": {},           # key: title, version, settings, values, ...
        "costs": {},           # option: ratio
        "memory": {},          # kind of task: bytes
        "left_out": {},        # key: reason
    }


def values_of(peer, measure):
    return [turn[measure.name] for turn in peer["values"]
            if measure.name in turn]


def median_of(peer, measure):
    """Of all rounds; None: not measured."""
    values = values_of(peer, measure)
    return statistics.median(values) if values else None


def cell(peer, measure, spread):
    values = values_of(peer, measure)
    if not values:
        return "–"
    text = measure.form.format(statistics.median(values))
    if spread and len(values) > 1:
        least, most = (measure.form.format(v)
                       for v in (min(values), max(values)))
        text += f" ({least}–{most})"
    return text


def name_of(peer):
    words = (peer["title"], peer["version"], peer["remark"])
    return " ".join(word for word in words if word)


def conditions(results):
    machine = results["machine"]
    rounds = results["rounds"]
    times = "one round" if rounds == 1 else f"{rounds} rounds"
    return (f"{results['date'][:10]}, {machine['cores']} cores "
            f"({machine['cpu']}), {machine['system']}, Linux "
            f"{machine['kernel']}, Redis {results['redis']} without "
            f"persistence, {times} in turns"
            + (", quick form: too few tasks to quote"
               if results["quick"] else ""))


def peers_in(results, language):
    return [peer for peer in results["peers"].values()
            if peer["language"] == language]


def markdown_table(peers, measures, spread=False):
    """Has only the rows and columns with a figure, and a blank line."""
    measures = [m for m in measures if any(values_of(p, m) for p in peers)]
    if not measures:
        return []
    rows = ["| | " + " | ".join(m.title for m in measures) + " |",
            "|---|" + "--:|" * len(measures)]
    for peer in peers:
        if any(values_of(peer, m) for m in measures):
            rows.append(f"| {name_of(peer)} | " + " | ".join(
                cell(peer, m, spread) for m in measures) + " |")
    return [*rows, ""]


def by_language(results: dict, measures: tuple, spread: bool = False
                ) -> list[str]:
    """One table of all queues that have such a figure, without bare calls."""
    peers = [{**peer, "title": f"{language}: {peer['title']}"}
             for language in LANGUAGES for peer in peers_in(results, language)
             if peer["role"] != "bare"]
    return markdown_table(peers, measures, spread)


def headlines(results: dict) -> list[str]:
    tables = {title: by_language(results, measures, True)
              for title, measures in HEADLINES.items()}
    return [line for title, table in tables.items() if table
            for line in (f"### {title}", "", *table)]


def summary(results):
    """The medians and the CPU times of each language, and who was left out."""
    lines = headlines(results)
    for language, title in LANGUAGES.items():
        peers = peers_in(results, language)
        speed, cpu = (markdown_table(peers, some) for some in (MAIN, CPU))
        if speed:
            lines += [f"### {title}", "", *speed]
        if cpu:
            lines += ["The CPU time behind these figures:", "", *cpu]
    lines += [f"- {kind}: {size:,.0f} bytes"
              for kind, size in results["memory"].items()]
    lines += [f"- {title} is left out: {reason}"
              for title, reason in results["left_out"].items()]
    return "\n".join(lines).strip()


def markdown(results):
    """Spreads, costs and settings."""
    lines = [conditions(results) + ".", "",
             "Medians (least–most), of no-op tasks with 100 bytes of "
             "arguments. Pick-up and result count from just before the "
             f"client's call, at up to {RATE} tasks a second to an idle "
             f"worker. Tasks that wait are limited to {WAITING_PER_S:,} a "
             "second.", "", *headlines(results)]
    for language, title in LANGUAGES.items():
        peers = peers_in(results, language)
        if not peers:
            continue
        lines += [f"## {title}", ""]
        for measures in (CALLS, SPEED + WAITING, LATENCY + RESULT, SINGLY,
                         CALL_COSTS, COSTS):
            lines += markdown_table(peers, measures, True)
        lines += ["| | settings |", "|---|---|",
                  *(f"| {name_of(peer)} | {peer['settings']} |"
                    for peer in peers), ""]
    return "\n".join(lines)


def to_json(results):
    return json.dumps(results, indent=1, ensure_ascii=False) + "\n"
