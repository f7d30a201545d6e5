# SPDX-License-Identifier: MIT
"""Writes the type by which tsc checks the names of verbs, and positions in
replies."""
import prose
import verbs
from source import Source


def positions(verb: verbs.Verb) -> str:
    return (f'\n// The positions in the reply of {verb.name}.\n'
            f'const {verb.name.upper()}_REPLY = {{\n' +
            ''.join(f'    {name}: {i},\n'
                    for name, i in verb.reply_positions().items()) + '};\n')


def write(source: Source) -> str:
    rows = verbs.load(source)
    names = ' | '.join(f"'{verb.name}'" for verb in rows)
    return ('/** The verbs: the functions that Stint has in Redis.\n' +
            prose.wrap(f'@typedef {{{names}}} Verb */', 88, ' * ', ' *     ') +
            '\n' + ''.join(positions(v) for v in rows if 'node' in v.positions))
