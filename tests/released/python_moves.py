# SPDX-License-Identifier: MIT
"""Makes old tests use today's names of the private modules of `stint`."""

from __future__ import annotations

import re
from pathlib import Path

# Where each module is today. Of several places, the one that defines a name
# counts, and otherwise the first.
MOVES = {
    "_aio_pools": "_connection.aio_pools",
    "_branches": "_workflows.branches.outside_awaits",
    "_cron": "_queueing.cron",
    "_default": "_client.default_client",
    "_frames": "_worker.frames",
    "_generated": "_base.generated",
    "_hooks": "_runs.hooks",
    "_job": "_client.job",
    "_journal": "_workflows.journal.journal",
    "_outlet": "_worker.frames",
    "_parents": "_queueing.parents",
    "_quick": "_connection.driver",
    "_registry": "_functions.registry",
    "_seal": "_queueing.encryption",
    "_task": "_queueing.record",
    "_testing": "_testing.testing",
    "_text": "_base.ids _base.time",
    "_url": "_connection.url",
    "_workflow": "_workflows.workflow _workflows.steps.keys",
}
# The same for the releases with rooms: old text, and what stands for it today.
IN_ROOMS = (
    ("_workflows import step_values", "_workflows.values import step_values"),
    ("_workflows.branches.", "_workflows.branches.outside_awaits."),
    ("_workflows.journal", "_workflows.journal.journal"),
    ("_workflows.replay import Turns", "_workflows.journal.turns import Turns"),
    ("_workflows.workflow import step_key", "_workflows.steps.keys import "
     "step_key"),
)
# These cases of test_rows assert only warnings that are gone. A script runs
# them, so may_fail cannot name them.
LEFT_OUT = (
    "test_a_step_that_leaves_writes_in_a_global_session_warns",
    "test_a_failed_step_that_leaves_writes_warns",
    "test_a_step_that_changes_a_row_gets_a_warning",
    "test_a_row_that_the_workflow_loads_warns_only_if_unwritten",
    "test_a_merge_over_a_newer_value_warns",
    "test_a_new_row_that_is_changed_outside_a_session_warns",
)


def rewrite(text: str, package: Path, is_flat: bool) -> str:
    """Returns the text of a test with today's names. Each line keeps its
    number."""
    if not is_flat:
        for old, new in IN_ROOMS:
            text = text.replace(old, new)
        return re.sub(rf"def (?={'|'.join(LEFT_OUT)})", "def _", text)

    def today(old: str, name: str | None) -> str:
        places = MOVES[old].split()
        for place in places:
            source = (package / (place.replace(".", "/") + ".py")).read_text()
            if re.search(rf"(?m)^(def |class )?{name}\b", source):
                return "stint." + place
        return "stint." + places[0]

    imported: list[str] = []

    def without_modules(line: re.Match[str]) -> str:
        names = line[1].split(", ")
        imported.extend(name for name in names if name in MOVES)
        others = ", ".join(name for name in names if name not in MOVES)
        return "import stint" + (others and "; from stint import " + others)

    text = re.sub(r"(?m)^from stint import (.*\b_.*)", without_modules, text)
    for old in imported:
        # A parameter may have the name of a module.
        text = re.sub(
            rf"(?m)^(?! *def ).*\b{old}\b.*",
            lambda line, old=old: re.sub(
                rf"(?<![\w.]){old}\b", "stint." + old, line[0]
            ),
            text,
        )
    return re.sub(
        rf"\bstint\.({'|'.join(MOVES)})\b(?=(?:\.| import )(\w+)|)",
        lambda found: today(found[1], found[2]),
        text,
    )
