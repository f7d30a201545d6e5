# SPDX-License-Identifier: MIT
"""The actions of schema/actions.toml, which explains their keys."""
import dataclasses
from typing import Any

import prose
from source import SchemaError, Source

LIVE = ['QUEUED', 'ASSIGNED', 'RUNNING']
ENDED = ['COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED', 'EXPIRED']


@dataclasses.dataclass(frozen=True)
class Action:
    name: str
    verb: str
    summary: str
    details: str
    states: list[str]
    help: str
    prints: str
    past: str
    button: dict[str, Any]
    busy: list[str] = dataclasses.field(default_factory=list)
    done_in: list[str] = dataclasses.field(default_factory=list)
    skips: dict[str, int] = dataclasses.field(default_factory=dict)
    postpones: str = ''
    method: str = 'POST'
    returns: bool = False
    takes_mark: bool = False
    operand: str = ''
    options: dict[str, str] = dataclasses.field(default_factory=dict)
    flags: dict[str, str] = dataclasses.field(default_factory=dict)

    def __post_init__(self) -> None:
        wrong = (set(self.states) - {*LIVE, *ENDED} or
                 set(self.busy) - {*LIVE} or
                 set(self.done_in) - {*LIVE, *ENDED, 'GONE'} or
                 {self.postpones} - {'', 'doom', 'line'} or
                 set(self.button) - {'label', 'place', 'warning', 'past'})
        if wrong:
            self.refuse(f'"{min(wrong)}" is not allowed')
        if not {'label', 'place'} <= set(self.button):
            self.refuse('the button needs a label and a place')
        if self.is_plain and not (self.skips or self.done_in or
                                  self.takes_mark):
            self.refuse('it needs `skips`, or `done_in` or `takes_mark` if it '
                        "changes the task's status")

    def refuse(self, why: str) -> None:
        raise SchemaError(f'schema/actions.toml: [{self.name}]: {why}')

    @property
    def about(self) -> str:
        return prose.line(f'{self.summary} {self.details}')

    @property
    def command(self) -> str:
        return self.verb.replace('_', '-')

    @property
    def camel(self) -> str:
        """The name of the method in Node.js, and of the operation in HTTP."""
        first, *others = self.verb.split('_')
        return first + ''.join(word.title() for word in others)

    @property
    def symbol(self) -> str:
        """The name of the action as a part of a name in C."""
        return self.name.replace('-', '_')

    @property
    def path(self) -> str:
        task = '/api/v1/tasks/{id}'
        return f'{task}/{self.name}' if self.method == 'POST' else task

    @property
    def takes_more(self) -> bool:
        """Does the action take more than the id of a task?"""
        return bool(self.operand or self.options)

    @property
    def is_plain(self) -> bool:
        """Does the generator write its functions and methods?"""
        return not self.takes_more and not self.returns

    @property
    def states_text(self) -> str:
        """Returns the states, with one word for all ended or all live ones."""
        if self.states == LIVE:
            return 'not ended'
        if set(ENDED) <= set(self.states):
            return prose.either(
                [state for state in self.states if state in LIVE] + ['ended'])
        return prose.either(self.states)


def load(source: Source) -> list[Action]:
    return source.rows('actions', Action)


def paths_with_key(source: Source) -> list[str]:
    """Returns the paths at which a POST does an action, and takes a `key`."""
    return [one.path for one in load(source) if one.method == 'POST'] + [
        '/api/v1/tasks/actions', '/api/v1/tasks/requeue',
        '/api/v1/batches/{batch}/requeue']


def plain(source: Source) -> list[Action]:
    return [action for action in load(source) if action.is_plain]
