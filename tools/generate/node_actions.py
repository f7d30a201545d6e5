# SPDX-License-Identifier: MIT
"""Writes the actions for Node.js: their table, methods and types."""
from typing import Any

import actions
import prose
from source import Source

WIDTH = 90
MARK = 'String(randomBytes(6).readUIntBE(0, 6))'


def literal(value: Any) -> str:
    if isinstance(value, dict):
        return '{' + ', '.join(f'{key}: {literal(item)}'
                               for key, item in value.items()) + '}'
    if isinstance(value, list):
        return '[' + ', '.join(map(literal, value)) + ']'
    if isinstance(value, str):
        return "'" + value.replace('\\', '\\\\').replace("'", "\\'") + "'"
    return str(value).lower()


def entry(name: str, members: dict[str, Any]) -> str:
    """Returns a member of an object. It leaves out values that are None."""
    return f'    {literal(name)}: {{\n' + ''.join(
        f'        {key}: {literal(value)},\n'
        for key, value in members.items() if value is not None) + '    },\n'


def table(source: Source) -> str:
    entries = ''.join(entry(action.name, {
        'verb': action.verb, 'doneIn': action.done_in})
        for action in actions.load(source))
    return f'''\
/** The actions by name. schema/actions.toml explains their members.
 * @type {{Record<string, {{verb: import('../connection/verbs.js').Verb,
 *     doneIn: string[]}}>}} */
const ACTIONS = {{
{entries}}};
'''


def methods(source: Source) -> str:
    return '\n'.join(
        f'    // {action.summary}\n'
        f'    async {action.camel}(id, options = {{}}) {{\n'
        f"        await this.#change('{action.verb}', id, options, "
        f"[{MARK if action.takes_mark else ''}],\n{' ' * 27}"
        f"ACTIONS['{action.name}'].doneIn);\n    }}\n"
        for action in actions.plain(source))


def types(source: Source) -> str:
    return ''.join(
        prose.wrap(action.about, WIDTH, '    /** ', '     * ') + ' */\n'
        f'    {action.camel}(id: Id, options?: OfGroup): Promise<void>;\n'
        for action in actions.plain(source))


def names(source: Source) -> str:
    union = ' | '.join(literal(action.name) for action in actions.load(source))
    return ('/** What `act` can do to tasks. */\n' +
            prose.wrap(f'export type Action = {union};', WIDTH, rest='    ') +
            '\n')
