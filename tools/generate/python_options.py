# SPDX-License-Identifier: MIT
"""The tables and the types of the Python package."""
import limits
import options
import prose
import status
import synonyms
from options import Option
from source import Source

FIELD = '''\
class Field(NamedTuple):
    """An option of a task."""

    kind: str
    error: str  # the message for a wrong value
    least: int = 0
    most: int = 0
    default: Any = None
    choices: tuple[str, ...] = ()  # a record stores the index of the word
    rule: str | None = None  # its key in a state record
    is_as_given: bool = False  # its default is stored like any other value
'''
OPTIONS = '''\
"""The options of a task, for type checkers and editors. options.py checks their
values."""
from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Any, Literal, TypedDict
from uuid import UUID


class Options(TypedDict, total=False):
    """The options of `stint queue-task`. Durations are seconds, a timedelta or
    a string such as "5h". As a time, a timedelta means "from now". None means
    not given."""

    group: str | None
    """The same as `group_name`."""
'''


def row(o: Option) -> str:
    given = {'least': o.least or None, 'most': o.most or None,
             'default': o.default, 'choices': o.choices or None,
             'rule': o.rule or None, 'is_as_given': o.is_as_given or None}
    rest = ''.join(f', {name}={value!r}' for name, value in given.items()
                   if value is not None)
    return f'    {o.name!r}: Field({o.kind.upper()!r}, {o.error!r}{rest}),\n'


def tables(source: Source) -> str:
    every = options.load(source)
    announce = {o.name: o.announce for o in every}
    announced = {name: announce[name] for name in options.rule_order(source)
                 if announce.get(name)}
    with_cronline = {o.name: o.default_with_cronline for o in every
                     if o.default_with_cronline is not None}
    needs = {o.name: (o.needs, o.needs_error) for o in every if o.needs}
    counts = {name: f.key for name, f in status.counts(source).items()}
    numbers = ''.join(f'{name} = {value}\n'
                      for name, value in limits.load(source).items())
    return f'''\
from __future__ import annotations

from typing import Any, NamedTuple

{numbers}

{FIELD}

FIELDS = {{
{"".join(map(row, every))}}}
# The defaults that differ for a task with a cronline.
CRONLINE_DEFAULTS = {with_cronline!r}
# Options that need one of some others, and the message if all are missing.
NEEDS = {needs!r}
# The options that the stored JSON has after the arguments, in their order.
STORED = {tuple(options.json_order(source))!r}
# Those of them that the script queue_task is told, and under which key.
ANNOUNCED = {announced!r}
# The options that a task has from its function, unless it names them.
INHERITED = {tuple(o.name for o in every if o.inherited)!r}
# The rules by which a task says that it names a default that is not stored.
DECLINED = {({o.name: o.declined for o in every if o.declined})!r}
# The options that a status shows after its own fields.
SHOWN = {tuple(o.name for o in every if o.is_shown)!r}
# The counts of a status, and their keys in a state record.
COUNTS = {counts!r}
# {synonyms.COMMENT}
SYNONYMS = (
{synonyms.literals(source, "")})
'''


def annotation(option: Option) -> str:
    words = ', '.join(f'"{word}"' for word in option.choices)
    hint = f'Literal[{words}]' if words else option.type.python
    return f'    {option.name}: {hint} | None\n' + \
        prose.lines(f'"""{options.summary(option)}"""', 80, '    ')


def types(source: Source) -> str:
    return OPTIONS + ''.join(annotation(o) for o in options.load(source)
                             if o.name not in ('function', 'args', 'vars'))
