# SPDX-License-Identifier: MIT
"""Writes the actions for libstint: their table, and their public functions."""
import json

import actions
import prose
from source import Source

SYMBOLS = 'client/stint.sym'
PARAMETERS = 'stint *s, const char *group, const char *id'


def unformatted(code: str, indent: str = '') -> str:
    """Keeps clang-format from changing generated lines."""
    return (f'{indent}/* clang-format off */\n{code}'
            f'{indent}/* clang-format on */\n')


def string(text: str) -> str:
    return json.dumps(text, ensure_ascii=False)


def enum(action: actions.Action) -> str:
    return 'CHANGE_' + action.symbol.upper()


def names(source: Source) -> str:
    rows = actions.load(source)
    members = ''.join(f'    {enum(action)},\n' for action in rows)
    return unformatted(
        f'enum change_id {{\n{members}    CHANGES\n}};\n\n'
        '/* All names, for messages. */\n#define CHANGE_NAMES '
        f'{string(prose.either([action.name for action in rows]))}\n')


def row(action: actions.Action) -> str:
    members = {
        'id': enum(action), 'name': string(action.name),
        'script': 'SCRIPT_' + action.verb.upper(),
        'done': string(''.join(' ' + state for state in action.done_in)),
        'word': string(action.prints), 'became': string(action.past),
        'takes_mark': int(action.takes_mark)}
    return '    {' + ',\n     '.join(
        f'.{name} = {value}' for name, value in members.items()) + '},\n'


def table(source: Source) -> str:
    rows = actions.load(source)
    return unformatted(f'''\
const struct change changes[CHANGES] = {{
{''.join(map(row, rows))}}};
''')


def head(front: str, action: actions.Action) -> str:
    front += f'int stint_{action.verb}('
    return f'{front}{PARAMETERS},\n{" " * len(front)}struct stint_err *err)'


def declarations(source: Source) -> str:
    return unformatted(''.join(
        prose.wrap(action.about, 80, '/* ', ' * ') + ' */\n' +
        head('STINT_API STINT_CHECKED ', action) + ';\n'
        for action in actions.plain(source)))


def functions(source: Source) -> str:
    return unformatted('\n'.join(
        f'{head("", action)}\n{{\n'
        f'    return change_plainly(s, {enum(action)}, group, id, err);\n}}\n'
        for action in actions.plain(source)))


def symbols(source: Source) -> str:
    """Adds to the exported symbols. It removes none: programs may use them."""
    exported = {*source.text(SYMBOLS).split(),
                *(f'stint_{action.verb}' for action in actions.load(source))}
    return ''.join(f'{name}\n' for name in sorted(exported))
