# SPDX-License-Identifier: MIT
"""Writes the users of Redis, and their table in the manual."""
import re

import prose
from source import SchemaError, Source

# A command that the Lua sends, or collects in a writer.
SENT = re.compile(r"\b(?:redis\.p?call\(|(?:put|list)\([\w.]+, *)'(\w+)'")


def grants(commands: str) -> list[str]:
    return ['+' + command.lower() for command in commands.split()]


def rules(commands: str | dict[str, str]) -> list[str]:
    """Commands with keys get a selector, which Redis checks by itself."""
    if isinstance(commands, str):
        return grants(commands)
    return ['(%s)' % ' '.join([
        *('~' + key.replace('{G}', '{stint:*}').replace('{F}', '{stint}')
          for key in keys.split()), *grants(names)])
        for keys, names in commands.items()]


def check_lua(source: Source, granted: set[str]) -> None:
    for path in sorted((source.root / 'lua').rglob('*.lua')):
        for command in set(SENT.findall(path.read_text('utf-8'))) - granted:
            raise SchemaError(f'{path.relative_to(source.root)} sends '
                              f'{command}, which schema/users.toml lacks')


def users(source: Source) -> str:
    schema = source.toml('users')
    sets = schema['commands']
    # lua/base/memory.lua does without INFO if the user may not send it.
    check_lua(source,
              {'TIME', 'INFO', *' '.join(sets['data'].values()).split()})
    return ''.join(' '.join([
        f'user {name} on #{"0" * 64} resetkeys resetchannels -@all',
        *(rule for wanted in ['connect', *user['commands']]
          for rule in rules(sets[wanted]))]) + '\n'
        for name, user in schema['users'].items())


def table(source: Source) -> str:
    rows = [(f'`{name}`', user['who'], user['may'])
            for name, user in source.toml('users')['users'].items()]
    rows.append(('`operator`', 'administrators of Redis', 'everything'))
    return '\n' + prose.table(['user', 'for', 'may'], rows) + '\n'
