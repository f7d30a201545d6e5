# SPDX-License-Identifier: MIT
"""Writes the filters of schema/calls.toml for C, the command line, HTTP and the
types of Python and Node.js."""
from typing import Any

import calls
import prose
from calls import over_http
from source import Source

ROWS = {'statuses': 'LIST', 'words': 'LIST', 'time': 'TIME', 'flag': 'FLAG'}
TYPES = {'statuses': 'str | Iterable[str]', 'words': 'str | Iterable[str]',
         'time': 'datetime | timedelta | float | str', 'flag': 'bool',
         'id': 'str | int'}
TYPESCRIPT = {
    'statuses': 'Status | Lowercase<Status> | (Status | Lowercase<Status>)[]',
    'words': 'Kind | Kind[] | `${Kind},${string}`', 'time': 'Time',
    'flag': 'boolean', 'id': 'Id'}
WORDS = {'type': ['string', 'array'], 'items': {'type': 'string'}}
JSON: dict[str, dict[str, Any]] = {
    'statuses': WORDS, 'words': WORDS, 'time': {'type': ['string', 'number']},
    'flag': {'type': 'boolean'}}


def shared(source: Source) -> calls.Kinds:
    return {name: kind for name, kind in calls.filter_kinds(source).items()
            if name != 'ids'}


def text_names(source: Source) -> list[str]:
    return [name for name, kind in shared(source).items() if kind != 'flag']


def unformatted(text: str, indent: int) -> str:
    pad = ' ' * indent
    return f'{pad}/* clang-format off */\n{text}{pad}/* clang-format on */\n'


def for_python(source: Source) -> str:
    return ''.join(f'    {"since" if name == "from" else name}: '
                   f'{TYPES.get(kind, "str")} | None\n'
                   for name, kind in shared(source).items())


def texts(source: Source) -> str:
    return unformatted(''.join(f'        {{"{name}", o->{name}}},\n'
                               for name in text_names(source)), 8)


def cli_count(source: Source) -> str:
    return f'enum {{ FILTER_ROWS = {len(shared(source))} }};\n'


def cli_rows(source: Source) -> str:
    return ''.join(f'        {{"{name.replace("_", "-")}", '
                   f'OPTION_{ROWS.get(kind, "FILTER")}, &o->{name}}},\n'
                   for name, kind in shared(source).items())


def cli_given(source: Source) -> str:
    any_of = ' || '.join(f'o->{name}' for name in shared(source))
    text = prose.lines(f'return {any_of};', 80, '    ', ' ' * 11)
    return unformatted(text, 4)


def http_names(source: Source) -> str:
    names = ' '.join(map(over_http, shared(source)))
    return unformatted(f'#define API_FILTER "{names}"\n', 0)


def http_texts(source: Source) -> str:
    return ''.join(f'    {{"{over_http(name)}", '
                   f'offsetof(struct stint_search_options, {name})}},\n'
                   for name in text_names(source))


def typescript(source: Source) -> str:
    schema = source.toml('calls')
    unions = {name: ' | '.join(map(repr, words))
              for name, words in schema['choices'].items()}
    return ''.join(
        prose.block_comment(schema['filters'][name], 90, '    ', '/**') +
        f'    {name}?: {unions.get(name, TYPESCRIPT.get(kind, "string"))};\n'
        for name, kind in shared(source).items() if name != 'group')


def openapi_update(source: Source, document: dict[str, Any], mark: str) -> None:
    """Writes the filters as the schema Filter, and as parameters of a list."""
    schema, origin = source.toml('calls'), {mark: 'schema/calls.toml'}
    members, parameters = {}, []
    for name, kind in shared(source).items():
        about = {'description': schema['filters'][name]}
        text = ({'enum': schema['choices'][name]} if name in schema['choices']
                else {'type': 'string'})
        members[over_http(name)] = {**JSON.get(kind, text), **about}
        parameters.append({
            **origin, 'name': over_http(name), 'in': 'query', **about, 'schema':
            {'enum': ['0', '1'], 'default': '0'} if kind == 'flag' else text})
    document['components']['schemas']['Filter'] = {
        **origin, 'type': 'object', 'properties': members,
        'additionalProperties': False}
    listing = document['paths']['/api/v1/tasks']['get']
    listing['parameters'] = parameters + [
        own for own in listing['parameters']
        if mark not in own and own['name'] not in members]
