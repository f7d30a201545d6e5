# SPDX-License-Identifier: MIT
"""Writes the type by which mypy checks the names of verbs, and positions in
replies."""
import prose
import verbs
from source import Source


def positions(verb: verbs.Verb) -> str:
    return (f'\n\nclass {verb.name.title().replace("_", "")}Reply:\n'
            f'    """The positions in the reply of {verb.name}."""\n' +
            ''.join(f'    {name} = {i}\n'
                    for name, i in verb.reply_positions().items()))


def write(source: Source) -> str:
    rows = verbs.load(source)
    names = ', '.join(f'"{verb.name}"' for verb in rows)
    return ('"""The verbs: the functions that Stint has in Redis."""\n'
            'from typing import Literal\n\n'
            f'Verb = Literal[\n{prose.wrap(names, 79, "    ", "    ")}]\n' +
            ''.join(positions(v) for v in rows if 'python' in v.positions))
