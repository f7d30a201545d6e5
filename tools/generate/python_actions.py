# SPDX-License-Identifier: MIT
"""Writes the actions for Python: their table and their methods."""
import actions
import prose
from source import Source

WIDTH = 80


def entry(action: actions.Action) -> str:
    members = f'{action.verb!r}, {tuple(action.done_in)}'
    return (f'    {action.name!r}: Action(\n' +
            prose.wrap(members + '),', WIDTH, ' ' * 8, ' ' * 8) + '\n')


def table(source: Source) -> str:
    return f'''\
"""The actions by name. schema/actions.toml explains their members."""
from __future__ import annotations

from typing import NamedTuple

from .._connection.verbs import Verb


class Action(NamedTuple):
    verb: Verb  # also the name of the client's method
    done_in: tuple[str, ...]


ACTIONS = {{
{''.join(map(entry, actions.load(source)))}}}
'''


def method(action: actions.Action) -> str:
    head = f'    def {action.verb}(self, id: TaskId, *,'
    tail = 'group: str | None = None) -> None:'
    gap = (' ' if len(head) + len(tail) < WIDTH
           else '\n' + ' ' * (head.index('(') + 1))
    about = prose.wrap(f'"""{action.about}"""', WIDTH, ' ' * 8, ' ' * 8)
    return (f'{head}{gap}{tail}\n{about}\n'
            f'        action = ACTIONS["{action.name}"]\n'
            '        self._change(action.verb, group, id, action.done_in'
            + (', random_digits())\n' if action.takes_mark else ')\n'))


def methods(source: Source) -> str:
    return '\n'.join(map(method, actions.plain(source)))


def awaited(source: Source) -> str:
    return ''.join(f'    {action.verb} = _awaited(_Sync.{action.verb})\n'
                   for action in actions.load(source))
