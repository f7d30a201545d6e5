# SPDX-License-Identifier: MIT
"""Writes the members of enum script_id, and positions in replies."""
import verbs
from source import Source


def write(source: Source) -> str:
    return ''.join(f'    SCRIPT_{verb.name.upper()},\n'
                   for verb in verbs.load(source))


def positions(source: Source) -> str:
    return '\n'.join(
        f'/* The positions in the reply of {verb.name}. */\nenum {{\n' +
        ''.join(f'    {verb.name.upper()}_REPLY_{name} = {i},\n'
                for name, i in verb.reply_positions().items()) + '};\n'
        for verb in verbs.load(source) if 'c' in verb.positions)
