# SPDX-License-Identifier: MIT
"""Writes the members of enum script_id."""
import verbs
from source import Source


def write(source: Source) -> str:
    return ''.join(f'    SCRIPT_{verb.name.upper()},\n'
                   for verb in verbs.load(source))
