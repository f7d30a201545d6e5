# SPDX-License-Identifier: MIT
"""The public calls of schema/calls.toml: their tables for Python, Node.js and
the broker, and their page of the reference."""
import dataclasses
import json
import re
from dataclasses import field

import actions
import prose
from source import SchemaError, Source

Kinds = dict[str, str]  # the kind of each argument, by its name
Names = list[str]


@dataclasses.dataclass(frozen=True)
class Call:
    name: str
    packages: Names
    first: Names = field(default_factory=list)
    named: Names = field(default_factory=list)
    kinds: Kinds = field(default_factory=dict)
    command: str = ''
    route: str = ''
    query: Names = field(default_factory=list)
    more: dict[str, Names] = field(default_factory=dict)
    lacks: dict[str, Names] = field(default_factory=dict)

    def kinds_of(self, names: Names) -> Kinds:
        return {name: self.kinds.get(name, 'value') for name in names}

    def named_at(self, door: str) -> Names:
        return [name for name in self.named + self.more.get(door, [])
                if name not in self.lacks.get(door, [])]

    def takes_tasks(self) -> bool:
        """Returns True if options.toml declares most of its arguments."""
        return bool({'options', 'tasks'} & {*self.first})

    def segments(self) -> dict[str, str]:
        """Returns the argument that each {name} of the route stands for."""
        return {name: name if name in self.first + self.named else self.first[0]
                for name in re.findall(r'{(\w+)}', self.route)}

    def is_in_query(self, name: str) -> bool:
        return (self.route.startswith(('GET', 'DELETE')) or name in self.query
                or name == 'group' and '{id}' in self.route)


def camel(name: str) -> str:
    return re.sub('_(.)', lambda found: found[1].upper(), name)


def over_http(name: str) -> str:
    return 'group_name' if name == 'group' else name


def load(source: Source) -> list[Call]:
    schema = source.toml('calls')
    tables = {**schema['calls'], **{action.verb: {
        'first': ['id'], 'named': ['group'],
        'command': action.command + ' {id}',
        'route': f'{action.method} {action.path.removeprefix("/api/v1")}'}
        for action in actions.plain(source)}}
    with_key = ['POST ' + path.removeprefix('/api/v1')
                for path in actions.paths_with_key(source)]
    calls = []
    for name, table in {**tables, **schema['operators']}.items():
        kinds = {**schema['arguments'], **table.get('kinds', {})}
        named = [one for word in table.get('named', []) for one in
                 (schema['filters'] if word == 'FILTER' else [word])]
        more = dict(table.get('more', {}))
        if table.get('route') in with_key:
            more['http'] = [*more.get('http', []), 'key']
        try:
            if not set(kinds.values()) <= set(schema['kinds']):
                raise TypeError('an argument has an unknown kind')
            calls.append(Call(name, **{
                'packages': ['python', 'node'] if name in tables else [],
                **table, 'kinds': kinds, 'named': named, 'more': more}))
        except TypeError as error:
            raise SchemaError(f'schema/calls.toml: [{name}]: {error}') from None
    return calls


def filter_kinds(source: Source) -> Kinds:
    schema = source.toml('calls')
    return {name: schema['arguments'].get(name, 'value')
            for name in [*schema['filters'], 'ids']}


def routes(source: Source) -> dict[str, tuple[Names, Names | None]]:
    """Returns the names in the query and in the body of each route. A route
    has None if it has no body, or if its body is a task."""
    found: dict[str, tuple[Names, Names | None]] = {}
    for call in load(source):
        names = [name for name in ([] if call.takes_tasks() else call.first)
                 + call.named_at('http')
                 if name not in call.segments().values()]
        query = [over_http(name) for name in names if call.is_in_query(name)]
        body = None if call.takes_tasks() or call.is_in_query('') else [
            over_http(name) for name in names if not call.is_in_query(name)]
        for verb in source.toml('calls')['choices']['verb']:
            method, _, path = call.route.replace('{verb}', verb).partition(' ')
            route = f'{method} /api/v1{path}'
            shared = found.get(route, ([], None))[0]
            if method:
                found[route] = [*dict.fromkeys(shared + query)], body
    return found


def for_broker(source: Source) -> str:
    def text(names: Names | None) -> str:
        return 'NULL' if names is None else f'"{" ".join(names)}"'

    rows = ''.join('    {"%s", "%s", %s, %s},\n'
                   % (*route.split(), text(query), text(body))
                   for route, (query, body) in routes(source).items())
    return ('#include "routes.h"\n\n'
            'const struct route_arguments route_arguments[] = {\n'
            f'{rows}    {{NULL, NULL, NULL, NULL}},\n}};\n')


def wrapped(text: str, width: int) -> str:
    return prose.lines(text.replace('": ', '":\xa0'), width, '    ', ' ' * 8)


def for_python(source: Source) -> str:
    rows = ''
    for call in load(source):
        kinds = call.kinds_of(call.first + call.named_at('python'))
        if 'filter' in kinds:
            kinds.update(filter_kinds(source))
        if 'python' in call.packages and not call.takes_tasks():
            rows += wrapped(f'"{call.name}": {json.dumps(kinds)},', 80)
    names = json.dumps([*filter_kinds(source)])
    return ('"""The methods of Client, with the kind of each argument."""\n'
            f'CALLS: dict[str, dict[str, str]] = {{\n{rows}}}\n'
            f'FILTER = [\n{wrapped(names[1:], 80)}'
            f'ALIASES = {json.dumps(source.toml("calls")["aliases"])}\n')


def for_node(source: Source) -> str:
    rows = ''.join(wrapped(f'"{camel(call.name)}": ' + json.dumps({
        'first': list(call.kinds_of(call.first).values()),
        'named': call.kinds_of(call.named_at('node'))}) + ',', 98)
        for call in load(source) if 'node' in call.packages)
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

- An unknown argument is refused, and the message names the nearest one if
  any is near. For a word of Celery or BullMQ, such as `countdown` or
  `attempts`, it names Stint's word.
- `None` and `null` mean that an argument other than a filter is not given.
  As the `limit` of a list, they mean all.
- An action on many tasks needs a filter. A filter without a value, and one that
  is given twice, are refused in searches and actions. `from` with 0 matches
  every task.
- A `function`, `id`, `tag` or `batch` that no task can have matches none.
- The command line writes `from_step` as `--from-step`. Node.js takes both
  `from_step` and `fromStep`, also for the [options of a task](options.md).
- HTTP calls the group `group_name`. Python and Node.js take both names, and
  `since` for `from`.

'''
DOORS = {'python': 'Python', 'node': 'Node.js', 'command': 'the command',
         'http': 'HTTP'}


def code(*words: str) -> str:
    return ', '.join(f'`{word}`' for word in words if word)


def table(calls: list[Call], filters: Names) -> str:
    def named(call: Call) -> str:
        has_all = {*filters} <= {*call.named}
        common = [code(name) for name in call.named
                  if not has_all or name not in filters]
        return '; '.join(filter(None, [
            ', '.join(['the [filters](#filters)'] * has_all + common),
            *(f'{DOORS[door]} {word} {code(*names)}' for word, doors in
              (('also has', call.more), ('lacks', call.lacks))
              for door, names in doors.items())]))

    return prose.table(
        ['call', 'first arguments', 'named arguments', 'command', 'route'],
        [(code(c.name) + ' (only Node.js)' * (c.packages == ['node']),
          code(*c.first), named(c), code(c.command), code(c.route))
         for c in calls])


def page(source: Source) -> str:
    schema, calls = source.toml('calls'), load(source)
    filters = schema['filters']
    return '\n'.join([
        INTRODUCTION + table([c for c in calls if c.packages], [*filters]),
        '## Calls for operators\n',
        'The packages do not have these.\n',
        table([c for c in calls if not c.packages], [*filters]),
        '## Filters\n',
        'A task must fit all that are given.\n',
        prose.table(['filter', 'meaning'], [
            (code(name), about) for name, about in filters.items()]),
        '## Values\n',
        prose.table(['argument', 'value'], [
            (code(*names), about) for kind, about in schema['kinds'].items()
            if (names := [name for name, its in schema['arguments'].items()
                          if its == kind])])])
