# SPDX-License-Identifier: MIT
"""The numbers that the clients of all languages share."""
import re

from source import SchemaError, Source


def library_version(source: Source) -> int:
    """Returns the version that the Lua library states."""
    for path in sorted(source.root.glob('lua/**/*.lua')):
        found = re.search(r"^local LIBRARY = '(\d+) ",
                          path.read_text(encoding='utf-8'), re.M)
        if found:
            return int(found[1])
    raise SchemaError('no file in lua/ defines LIBRARY')


def load(source: Source) -> dict[str, int]:
    return {**source.toml('limits'), 'SCRIPT_LIBRARY': library_version(source)}
