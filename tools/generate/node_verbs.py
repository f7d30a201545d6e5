# SPDX-License-Identifier: MIT
"""Writes the type by which tsc checks the names of verbs."""
import prose
import verbs
from source import Source


def write(source: Source) -> str:
    names = ' | '.join(f"'{verb.name}'" for verb in verbs.load(source))
    return ('/** The verbs: the functions that Stint has in Redis.\n' +
            prose.wrap(f'@typedef {{{names}}} Verb */', 88, ' * ', ' *     ') +
            '\nexport {};\n')
