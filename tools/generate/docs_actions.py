# SPDX-License-Identifier: MIT
"""Writes the actions into the man pages and the manual."""
import re

import actions
import prose
from source import Source


def sentences(text: str) -> str:
    """A man page has each sentence on a line of its own."""
    return re.sub(r'(?<=\.) (?=[A-Z])', '\n', prose.line(text)) + '\n'


def synopsis(source: Source) -> str:
    by_operand: dict[str, list[str]] = {}
    for action in actions.load(source):
        by_operand.setdefault(action.operand.lower(), []).append(action.command)
    return ''.join(
        f'.Nm\n.Cm {" | ".join(names)}\n' + f'.Ar id ... {operand}'.strip() +
        '\n' for operand, names in by_operand.items())


def commands(source: Source) -> str:
    rows = actions.load(source)
    items = ''.join(
        f'.It Cm {action.command} Ar id ... {action.operand.lower()}'.strip() +
        f'\n{sentences(action.about)}' for action in rows)
    return (f'.Ss {", ".join(action.command for action in rows)}\n'
            f'.Bl -tag -width Ds\n{items}.El\n')


def table(source: Source) -> str:
    return '\n' + prose.table(
        ['command', 'action', 'for tasks that are', 'effect'],
        ((f'`{action.command}`', f'`{action.name}`', action.states_text,
          re.sub(r'\b[a-z]+_[a-z_]+\b', r'`\g<0>`', action.about))
         for action in actions.load(source))) + (
        '\nThe second column has the name that HTTP and `act` take. Python '
        'has a method for each command, such as `run_now`. Node.js calls it\n'
        '`runNow`, and C `stint_run_now`.\n\n')
