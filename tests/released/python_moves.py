# SPDX-License-Identifier: MIT
"""Makes old tests use today's names of the private modules of `stint`."""

from __future__ import annotations

import re
from pathlib import Path

# Where each module is today. Of several places, the one that defines a name
# counts, and otherwise the first.
MOVES = {
    "_aio_pools": "_connection.aio_pools",
    "_branches": "_workflows.branches",
    "_cron": "_queueing.cron",
    "_default": "_client.default_client",
    "_frames": "_worker.frames",
    "_generated": "_base.generated",
    "_hooks": "_runs.hooks",
    "_job": "_client.job",
    "_journal": "_workflows.journal",
    "_outlet": "_worker.frames",
    "_parents": "_queueing.parents",
    "_quick": "_connection.driver",
    "_registry": "_functions.registry",
    "_seal": "_queueing.encryption",
    "_task": "_queueing.record",
    "_testing": "_testing.testing",
    "_text": "_base.ids _base.time",
    "_url": "_connection.url",
    "_workflow": "_workflows.workflow",
}


def rewrite(text: str, package: Path) -> str:
    """Returns the text of a test with today's names. Each line keeps its
    number."""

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
