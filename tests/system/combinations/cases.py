# SPDX-License-Identifier: MIT
"""Draws the trials: each option of schema/options.toml alone, and each pair."""

import itertools
import pathlib
import random
import tomllib
from collections.abc import Iterator
from typing import Any, NamedTuple

ROOT = pathlib.Path(__file__).resolve().parents[3]
OPTIONS = tomllib.loads((ROOT / "schema/options.toml").read_text())
# A trial replaces this word, so that it shares no id, key or batch with others.
FRESH = "FRESH"
SESSION = "chat/acme"  # A task with this limit counts its runs in the value.

# The values for each kind of option. A choice takes its own words.
VALUES: dict[str, list[Any]] = {
    "object": [{"a": [1, "ü"]}],
    "id": [FRESH],
    "label": ["a name"],
    "time": ["+1h", "-1h"],
    "timeout": [500],
    "seconds": [500],
    "count": [2],
    "factor": [2],
    "flag": [True],
    "ids": [["parent" + FRESH]],
    "cron": ["0 0 29 2 *"],
    "zone": ["Europe/Rome"],
    "durability": [1],
    "tags": [["red", "blue"]],
    "batch": ["batch" + FRESH],
    "trace": ["00-%s-%s-01" % ("1" * 32, "2" * 16)],
    "limits": [["slots/acme"], ["paced/acme", "slots/acme@ü x"]],
    "costs": [{"paced": 2}],
    "unique": [True, "acme@key"],
}
# Every trial has these kinds, or its interface sets them.
NOT_DRAWN = {"function", "array", "group", "caller"}
# These options have no effect alone. The schema has further `needs`.
COMPANIONS = {
    "costs": {"limits": ["paced/acme"]},
    "missed": {"cronline": "0 0 29 2 *"},
    "on_duplicate": {"unique": True},
    "on_failure": {"repeats": 2},
}
DECIDE_THE_PART = ["limits", "unique"]
# A function has all options of such a set, or none.
TOGETHER = [{"unique", "unique_for", "on_duplicate"}, {"limits", "costs"}]
# The `period` of a function passes only as the delay of a retry.
ON_FUNCTION = {"timeout"} | {
    name for name, option in OPTIONS.items() if option.get("inherited")
} - {"period"}

# What the function does: see functions.py.
WORKS = ["return", "fail", "emit", "steps"]
# What is done to the task, and whether it has to wait for a full worker then.
DEEDS = {
    "nothing": False,
    "requeue": False,
    "stop": True,
    "delete": True,
    "pause": True,
    "queue again": True,
}


class Case(NamedTuple):
    """All trials of one case must have the same outcome."""

    options: dict[str, Any]
    work: str
    deed: str


class Setting(NamedTuple):
    interface: str
    on_function: tuple[str, ...]  # the options that are not in the call
    waits: bool
    is_full: bool  # The worker is busy when the task is queued.
    parts: int
    link: str  # plain, encrypted, or lossy, which loses replies


def values_of(name: str) -> list[Any]:
    option = OPTIONS[name]
    if option["kind"] == "choice":
        return option["choices"][1:]
    if option["kind"] not in VALUES.keys() | NOT_DRAWN:
        raise SystemExit(f"{__file__}: add values for the kind of {name}")
    return [
        f"{value}-{name}" if option["kind"] == "batch" else value
        for value in VALUES.get(option["kind"], [])
    ]


def completed(options: dict[str, Any]) -> dict[str, Any]:
    more: dict[str, Any] = {}
    for name in options:
        more.update(COMPANIONS.get(name, {}))
        for needed in OPTIONS[name].get("needs", [])[:1]:
            more[needed] = values_of(needed)[0]
    return {**more, **options}


def places_of(options: dict[str, Any]) -> list[tuple[str, ...]]:
    """Returns each set of the options that may be written on the function."""
    names = sorted(ON_FUNCTION & options.keys())
    return [
        some
        for n in range(len(names) + 1)
        for some in itertools.combinations(names, n)
        if all(
            len({name in some for name in those & {*names}}) < 2
            for those in TOGETHER
        )
    ]


def every_setting(case: Case, interfaces: list[str]) -> list[Setting]:
    places, both = places_of(case.options), [False, True]
    every = itertools.product(interfaces, places, both, both, [1, 3])
    return [Setting(*one, "plain") for one in every]


def some_settings(every: list[Setting], dice: random.Random) -> list[Setting]:
    """Returns each interface with each place, and each way in which a task can
    reach Redis through some interface. An inherited option also meets each
    interface with a client that waits. The packages name that client in the
    call that queues the task, which with one part takes a shortcut. So they
    always meet it there, with an idle and with a full worker."""
    dice.shuffle(every)
    ways = {s[1:]: s for s in every}
    doors = {
        (s.interface, s.on_function, s.on_function and s.waits): s
        for s in every
    }
    shortcuts = [
        s
        for s in every
        if s.interface in ("python", "node")
        and s.on_function
        and s.waits
        and s.parts == 1
    ]
    return [*ways.values(), *doors.values(), *shortcuts]


def trials(
    seed: int, interfaces: list[str], is_long: bool
) -> Iterator[tuple[Case, list[Setting]]]:
    dice = random.Random(seed)
    pick = dice.choice

    def drawn(case: Case, link: str = "") -> Setting:
        return Setting(
            pick(interfaces),
            pick(places_of(case.options)),
            pick([False, True]),
            DEEDS[case.deed] or pick([False, True]),
            pick([1, 3]),
            link or pick(["plain", "plain", "encrypted", "lossy"]),
        )

    names = [name for name in OPTIONS if values_of(name)]
    alone = [{name: value} for name in names for value in values_of(name)]
    rivals = {name: values_of(name)[0] for name in DECIDE_THE_PART}
    for options in {}, rivals, *alone:
        # Only these tasks take the shortcuts.
        case = Case(completed(options), "return", "nothing")
        settings = every_setting(case, interfaces)
        if not is_long and options is not rivals:
            settings = some_settings(settings, dice)
        for link in ["encrypted", "lossy"] * (7 if is_long else 1):
            settings.append(drawn(case, link))
        yield case, settings
        for deed in DEEDS if is_long else dice.sample([*DEEDS], 2):
            case = Case(case.options, pick(WORKS[1:]), deed)
            yield case, [drawn(case), drawn(case, "lossy")]
    for pair in itertools.combinations(names, 2):
        options = completed({name: pick(values_of(name)) for name in pair})
        case = Case(options, pick(WORKS), pick([*DEEDS]))
        if {"broadcast", "retry_failed"} <= options.keys():
            # No command can shorten the delay before a worker's own retry.
            case = case._replace(work="return")
        yield case, [drawn(case) for _ in range(4 if is_long else 2)]
    # A session meets each other option, and each deed.
    session = {"limits": [SESSION]}
    for name in sorted({*names} - {"limits", "costs"}):
        options = completed({name: pick(values_of(name))} | session)
        case = Case(options, pick(WORKS), pick([*DEEDS]))
        yield case, [drawn(case) for _ in range(4 if is_long else 2)]
    for deed in DEEDS:
        case = Case(session, "steps", deed)
        yield case, [drawn(case, x) for x in ("plain", "encrypted", "lossy")]
