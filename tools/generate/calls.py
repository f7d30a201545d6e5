# SPDX-License-Identifier: MIT
"""The public calls of schema/calls.toml: their tables for Python and Node.js,
and their page of the reference."""
import dataclasses
import json
import re

import actions
import prose
from source import SchemaError, Source

Kinds = dict[str, str]  # the kind of each argument, by its name


@dataclasses.dataclass(frozen=True)
class Call:
    name: str
    first: list[str] = dataclasses.field(default_factory=list)
    named: list[str] = dataclasses.field(default_factory=list)
    python: list[str] = dataclasses.field(default_factory=list)
    node: list[str] = dataclasses.field(default_factory=list)
    kinds: Kinds = dataclasses.field(default_factory=dict)
    only: str = ''
    command: str = ''
    route: str = ''

    def kinds_of(self, names: list[str]) -> Kinds:
        return {name: self.kinds.get(name, 'value') for name in names}


def camel(name: str) -> str:
    return re.sub('_(.)', lambda found: found[1].upper(), name)


def load(source: Source) -> list[Call]:
    schema = source.toml('calls')
    tables = {**schema['calls'], **{action.verb: {
        'first': ['id'], 'named': ['group'],
        'command': action.verb.replace('_', '-') + ' {id}',
        'route': 'DELETE /tasks/{id}' if action.name == 'delete'
        else 'POST /tasks/{id}/' + action.name}
        for action in actions.plain(source)}}
    calls = []
    for name, table in tables.items():
        kinds = {**schema['arguments'], **table.get('kinds', {})}
        named = [one for word in table.get('named', []) for one in
                 (schema['shared']['filter'] if word == 'FILTER' else [word])]
        try:
            if not set(kinds.values()) <= set(schema['kinds']):
                raise TypeError('an argument has an unknown kind')
            calls.append(
                Call(name, **{**table, 'kinds': kinds, 'named': named}))
        except TypeError as error:
            raise SchemaError(f'schema/calls.toml: [{name}]: {error}') from None
    return calls


def filter_kinds(source: Source) -> Kinds:
    schema = source.toml('calls')
    return {name: schema['arguments'].get(name, 'value')
            for name in [*schema['shared']['filter'], 'ids']}


def wrapped(text: str, width: int) -> str:
    return prose.lines(text.replace('": ', '":\xa0'), width, '    ', ' ' * 8)


def for_python(source: Source) -> str:
    rows = ''
    for call in load(source):
        kinds = call.kinds_of(call.first + call.named + call.python)
        if 'filter' in kinds:
            kinds.update(filter_kinds(source))
        if call.only != 'node':
            rows += wrapped(f'"{call.name}": {json.dumps(kinds)},', 80)
    names = json.dumps([*filter_kinds(source)])
    return ('"""The methods of Client, with the kind of each argument."""\n'
            f'CALLS: dict[str, dict[str, str]] = {{\n{rows}}}\n'
            f'FILTER = [\n{wrapped(names[1:], 80)}'
            f'ALIASES = {json.dumps(source.toml("calls")["aliases"])}\n')


def for_node(source: Source) -> str:
    rows = ''.join(wrapped(f'"{camel(call.name)}": ' + json.dumps({
        'first': list(call.kinds_of(call.first).values()),
        'named': call.kinds_of(call.named + call.node)}) + ',', 98)
        for call in load(source))
    return f'''\
/** The methods of Client, with the kinds of their first and named arguments.
 * @type {{Record<string, {{first: string[],
 *     named: Record<string, string>}}>}} */
const CALLS = {{
{rows}}};

/** @type {{Record<string, string>}} */
const FILTER = {{
{wrapped(json.dumps(filter_kinds(source))[1:-1], 98)}}};

/** @type {{Record<string, string>}} */
const ALIASES = {json.dumps(source.toml("calls")["aliases"])};
'''


INTRODUCTION = '''\
# Calls and their arguments

A call means the same on the command line, over HTTP, in Python and in Node.js.

- An unknown argument is refused, and the message names the nearest one.
- `None` and `null` mean that an argument is not given. Only as the `limit` of
  a list in Python and Node.js do they mean all.
- `stop`, `stop-run` and `delete` refuse an empty filter, and a filter without a
  value. To change every task, name the group or the statuses.
- The command line writes `from_step` as `--from-step`. Node.js takes both
  `from_step` and `fromStep`, also for the [options of a task](options.md).
- HTTP calls the group `group_name`. Python and Node.js take both names, and
  `since` for `from`.

'''


def page(source: Source) -> str:
    def code(*words: str) -> str:
        return ', '.join(f'`{word}`' for word in words if word)

    schema, calls = source.toml('calls'), load(source)
    return '\n'.join([
        INTRODUCTION + prose.table(
            ['call', 'first arguments', 'named arguments', 'command', 'route'],
            [(code(c.name), code(*c.first), code(*c.named), code(c.command),
              code(c.route)) for c in calls
             if 'options' not in c.first and 'tasks' not in c.first]),
        'Only Node.js has the methods `parts` and `setParts`. '
        '[HTTP](../http.md) says which arguments each route takes.\n',
        '## Values\n',
        prose.table(['argument', 'value'], [
            (code(*names), about) for kind, about in schema['kinds'].items()
            if (names := [name for name, its in schema['arguments'].items()
                          if its == kind])])])
