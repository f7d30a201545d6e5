# SPDX-License-Identifier: MIT
"""The Lua module with the options of a task, for the verbs that speak the
public JSON."""
import json
from typing import Any

import limits
import options
import prose
import status
import synonyms
import verbs
from source import Source

LIMITS = ('ARGS_BYTES_MAX', 'CONTEXT_BYTES_MAX', 'DEPENDS_MAX',
          'JSON_DEPTH_MAX', 'TAGS_MAX', 'TASK_LIMITS_MAX')


def literal(value: Any) -> str:
    if isinstance(value, (list, tuple)):
        return '{' + ', '.join(map(literal, value)) + '}'
    if isinstance(value, str):
        return "'" + value.replace('\\', '\\\\').replace("'", "\\'") + "'"
    return json.dumps(value)


def wrapped(entries: list[str], first: str, rest: str, end: str) -> str:
    # A no-break space keeps an entry in one line.
    body = ', '.join(entry.replace(' ', '\xa0') for entry in entries)
    return prose.lines(body + end, 98, first, rest)


def row(o: options.Option) -> str:
    members = {
        'kind': o.kind, 'least': o.least if o.most else o.least or None,
        'most': o.most or None, 'choices': o.choices or None,
        'default': None if o.default == [] else o.default,
        'default_with_cronline': o.default_with_cronline,
        'usual': json.dumps(o.default), 'field': o.field or None,
        'rule': o.rule or None, 'announce': o.announce or None,
        'is_as_given': o.is_as_given or None, 'needs': o.needs or None,
        'declined': o.declined or None,
        'needs_error': o.needs_error if o.needs else None, 'error': o.error}
    return wrapped([f'{key} = {literal(value)}'
                    for key, value in members.items() if value is not None],
                   f"    ['{o.name}'] = {{", ' ' * 8, '},')


def names(name: str, comment: str, words: list[str]) -> str:
    return (f'-- {comment}\noptions.{name} = {{\n'
            + wrapped([literal(word) for word in words], '    ', '    ', '')
            + '}\n')


def write(source: Source) -> str:
    every, numbers = options.load(source), limits.load(source)
    known = [o.name for o in every]
    fields = list(source.toml('status'))
    at = fields.index('reason') + 1
    stats, = (verb for verb in verbs.load(source) if verb.name == 'stats')
    counts = ', '.join(f"{name} = '{field.name}'"
                       for name, field in status.counts(source).items())
    return '\n'.join([
        '-- The options of a task and the fields of its status. '
        'schema/options.toml explains the keys.\n'
        '-- `usual` is the JSON that a status shows without the option.\n'
        'local options = {}\n',
        ''.join(f'options.{name} = {numbers[name]}\n' for name in LIMITS),
        'options.BY_NAME = {\n' + ''.join(map(row, every)) + '}\n',
        names('NAMES', 'All options.', known),
        names('RULE_ORDER', 'The options that become rules of queue_task.',
              [name for name in options.rule_order(source) if name in known]),
        names('JSON_ORDER', 'The options that the stored JSON has.',
              options.json_order(source)),
        names('STATUS_ORDER', 'The fields of a status.',
              [*fields[:at], *(o.name for o in every if o.is_shown),
               *fields[at:]]),
        '-- The counts of a status, and their fields in a record.\n'
        f'options.COUNTS = {{{counts}}}\n',
        names('STATS_REPLY', "The reply of stats, after Redis's time.",
              [name.lower() for name in stats.reply_positions()]),
        f'-- {synonyms.COMMENT}\n'
        f'options.SYNONYMS =\n{synonyms.literals(source, " ..")}\n',
        'return options\n'])
