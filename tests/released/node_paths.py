# SPDX-License-Identifier: MIT
"""Points the imports of a release's Node.js tests to today's private files.

A private name is imported from the file that exports it today, so moving or
splitting a file needs no entry here."""

from __future__ import annotations

import re
from pathlib import Path

# Old text of a test, and what stands for it today.
REPLACED = (
    ("moduleOf", "optionalPackage"),
    ("../lib/id.js?again", "./driver.mjs?again"),  # any module will do
    ("run.sleep('a', '1h')", "run.sleep('a', '1 hour')"),  # still no span
)
IMPORT = re.compile(r"import \{([^}]*)\} from '([./\w]*/lib/)\w+\.c?js';")
# Of the rooms of later releases, only this one has changed.
IN_ROOMS = re.compile(
    r"import \{([^}]*)\} from '([./\w]*/lib/)workflows/\w+\.js';"
)
EXPORTS = re.compile(r"^module\.exports = \{([^}]*)\};", re.M)


def homes(lib: Path) -> dict[str, list[str]]:
    """Returns the files that export each name."""
    found: dict[str, list[str]] = {}
    for file in sorted(lib.rglob("*.js")):
        for names in EXPORTS.findall(file.read_text()):
            for name in re.findall(r"\w+", names):
                found.setdefault(name, []).append(str(file.relative_to(lib)))
    return found


def redirect(tree: Path, is_flat: bool) -> None:
    """Rewrites the old tests in the tree. Their lines keep their numbers."""
    exported = homes(tree / "client/node/lib")

    def imports(old: re.Match[str]) -> str:
        # An unknown name fails its suite. So does one that two files export.
        return " ".join(
            f"import {{{name}}} from '{old[2]}{file}';"
            for name in re.findall(r"\w+", old[1])
            for file in exported.get(name, [f"nothing-exports-{name}"])
        ) + "\n" * old[0].count("\n")

    for folder in ("client/node/test", "tests/system"):
        for file in (tree / folder).glob("*.mjs"):
            text = file.read_text()
            for old, new in REPLACED if is_flat else ():
                text = text.replace(old, new)
            file.write_text(
                (IMPORT if is_flat else IN_ROOMS).sub(imports, text)
            )
