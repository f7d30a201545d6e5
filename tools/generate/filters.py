# SPDX-License-Identifier: MIT
"""Writes the filters of schema/calls.toml for C, the command line, HTTP and the
types of Python."""
import calls
import prose
from source import Source

ROWS = {'statuses': 'LIST', 'words': 'LIST', 'time': 'TIME', 'flag': 'FLAG'}
TYPES = {'statuses': 'str | Iterable[str]', 'words': 'str | Iterable[str]',
         'time': 'datetime | timedelta | float | str', 'flag': 'bool',
         'id': 'str | int'}


def shared(source: Source) -> calls.Kinds:
    return {name: kind for name, kind in calls.filter_kinds(source).items()
            if name != 'ids'}


def text_names(source: Source) -> list[str]:
    return [name for name, kind in shared(source).items() if kind != 'flag']


def over_http(name: str) -> str:
    return 'group_name' if name == 'group' else name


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
                   f'OPTION_{ROWS.get(kind, "TEXT")}, &o->{name}}},\n'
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
