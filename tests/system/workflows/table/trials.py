# SPDX-License-Identifier: MIT
"""Reads the scenarios of tests/vectors/workflows, and judges what they do."""

import collections
import json
import os
import random
from collections.abc import Iterator
from pathlib import Path
from typing import Any

type Json = dict[str, Any]

ROOT = Path(__file__).parents[4]
VECTORS = ROOT / "tests/vectors"
N_SAMPLED = 8  # scenarios for a warm player, without $MANY
OPEN = ("QUEUED", "ASSIGNED", "RUNNING")
# The players whose functions have keep_warm, each with its $TABLE_WARM.
WARM = {"warm": "always", "turns": "turns"}
SCENARIO_KEYS = {
    "name",
    "code",
    "versions",
    "options",
    "functions",
    "limits",
    "session",
    "needs",
    "stages",
}
STAGE_KEYS = {
    "check",
    "deploy",
    "do",
    "effects",
    "waits",
    "status",
    "result",
    "error",
    "running",
    "stored",
}


def objects_in(value: Any) -> Iterator[Json]:
    if isinstance(value, dict):
        yield value
        value = list(value.values())
    for one in value if isinstance(value, list) else ():
        yield from objects_in(one)


def n_hanging(stage: Json) -> int:
    return stage.get("running", int(stage.get("status") == "RUNNING"))


def shortened(value: Any) -> Any:
    if isinstance(value, list):
        if len(value) > 100 and all(one == value[0] for one in value):
            return {str(len(value)): shortened(value[0])}
        return [shortened(one) for one in value]
    if isinstance(value, dict):
        return {key: shortened(one) for key, one in value.items()}
    if isinstance(value, str) and len(value) > 100 and not value.strip("x"):
        return f"{len(value)} bytes"
    return value


def is_begun_by(wanted: list[Any], got: list[str]) -> bool:
    """Returns true if further effects could make `got` what is wanted."""
    for one in wanted:
        counts = collections.Counter([one] if isinstance(one, str) else one)
        part, got = got[: counts.total()], got[counts.total() :]
        if not collections.Counter(part) <= counts:
            return False
    return not got


class Trial:
    """One scenario, as one player plays it. `id` names its task, its function
    and its files."""

    def __init__(self, id: str, scenario: Json) -> None:
        self.id, self.scenario, self.stages = id, scenario, scenario["stages"]
        unknown = (
            scenario.keys() - SCENARIO_KEYS
            | {key for stage in self.stages for key in stage} - STAGE_KEYS
        )
        assert not unknown, f"{id} has the unknown keys {unknown}"
        self.versions = {
            "first": scenario["code"],
            **scenario.get("versions", {}),
        }
        self.version = "first"
        self.key = scenario.get("session")
        self.limits = [f"chat/{self.key}"] if self.key else []
        self.n_begun = 1  # of the stages
        self.fault: str | None = None

    @property
    def stage(self) -> Json:
        return self.stages[self.n_begun - 1]

    @property
    def coming(self) -> Json:
        """The next stage, which is empty after the last one."""
        return next(iter(self.stages[self.n_begun :]), {})

    def events(self) -> list[Json]:
        return [event for stage in self.stages for event in stage.get("do", ())]

    def needs(self) -> set[str]:
        """Returns the features that a player must have for this scenario."""
        found = {
            *self.scenario.get("needs", ()),
            *(name for event in self.events() for name in event),
        }
        for stage in self.stages:
            found.update(
                ["deploy"] * ("deploy" in stage),
                ["overlap"] * isinstance(stage.get("deploy"), list),
                ["running"] * bool(n_hanging(stage)),
            )
        for one in objects_in(self.scenario):
            found.update(
                one.get("options", ()), one.keys() & {"limits", "until"}
            )
        return found

    def functions(self) -> Json:
        return {
            self.id: {
                "undoes": False,
                "options": self.scenario.get("options", {}),
            },
            **{
                f"{self.id}.{name}": {"undoes": True, "options": options}
                for name, options in self.scenario.get("functions", {}).items()
            },
        }

    def _write(self, suffix: str, versions: list[str]) -> None:
        Path(self.id + suffix).write_text(
            json.dumps([self.versions[name] for name in versions])
        )

    def _deployment(self, stage: Json) -> list[str]:
        versions = stage.get("deploy", self.version)
        return versions if isinstance(versions, list) else [versions]

    def deploy(self) -> None:
        versions = self._deployment(self.stage)
        self._write(".code", versions)
        self.version = versions[-1]

    def offer_to_check(self) -> None:
        self._write(".checked", self._deployment(self.coming)[:1])

    def effects(self) -> list[str]:
        path = Path(self.id + ".effects")
        lines = path.read_text().split("\n")[:-1] if path.exists() else []
        return [
            ": ".join(
                one if isinstance(one, str) else json.dumps(one)
                for one in shortened(json.loads(line))
            )
            for line in lines
        ]

    def fail(self, text: str) -> None:
        self.fault = self.fault or (
            f"{self.id} ({self.scenario['name']}), stage {self.n_begun}: {text}"
        )

    def lack(self, seen: Json) -> str | None:
        """Returns what keeps a task from the end of this stage, or None. If
        that cannot change any more, the trial fails."""
        stage, got = self.stage, self.effects()
        wanted = [
            one
            for begun in self.stages[: self.n_begun]
            for one in begun.get("effects", ())
        ]
        n_wanted = sum(
            1 if isinstance(one, str) else sum(one.values()) for one in wanted
        )
        status = stage.get("status", "QUEUED")
        is_final = seen["status"] not in OPEN
        if not is_begun_by(wanted, got):
            is_final, lack = True, f"the effects {wanted}"
        elif seen["status"] != status:
            lack = f"the status {status}"
        elif len(got) < n_wanted:
            is_final, lack = False, f"the effects {wanted}"
        elif stage.get("waits", "") not in seen.get("why", ""):
            lack = f"a wait for {stage['waits']!r}"
        elif stage.get("error", "") not in (seen.get("error") or ""):
            lack = f"the error {stage['error']!r}"
        elif "result" in stage and stage["result"] != shortened(seen["result"]):
            lack = f"the result {stage['result']}"
        elif "stored" in stage and stage["stored"] != shortened(seen["stored"]):
            is_final, lack = False, f"the stored value {stage['stored']}"
        else:
            return None
        text = (
            f"wanted {lack}, but it has {shortened(got)} and {shortened(seen)}"
        )
        if is_final:
            self.fail(text)
        return text


def trials_of(player: str, only: str) -> list[Trial]:
    """Returns the scenarios whose id or name has `only`, but for those in which
    the manual lets this player differ."""
    lacks = {"overlap"} if player in WARM else set()  # of versions in a process
    for one in json.loads((VECTORS / "workflow_differences.json").read_text()):
        assert one["says"] in (ROOT / one["page"]).read_text(), one
        lacks.update(one["lack"] if player in one["players"] else ())
    every = [
        Trial(f"{path.stem}-{n}", scenario)
        for path in sorted(VECTORS.glob("workflows/*.json"))
        for n, scenario in enumerate(json.loads(path.read_text()), 1)
    ]
    fitting = [
        t
        for t in every
        if not t.needs() & lacks and only in f"{t.id} {t.scenario['name']}"
    ]
    if player in WARM and not (only or os.getenv("MANY")):
        drawn = random.Random(player).sample(fitting, N_SAMPLED)
        return [t for t in fitting if t in drawn or t.id == "sessions-1"]
    return fitting
