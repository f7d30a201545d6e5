# SPDX-License-Identifier: MIT
"""The SQL of the outbox, for `stint outbox schema` and for both packages."""
import json
import re

from source import Source


def statements(source: Source) -> dict[str, dict[str, str]]:
    """Returns the statements of each database, by their names."""
    schema = source.toml('outbox')

    def filled(text: str, keys: dict[str, str]) -> str:
        return re.sub(r'{(\w+)}', lambda m: keys.get(m[1], m[0]), text)

    return {database: {name: filled(text, keys) for name, text in
                       {'create': keys['create'],
                        **schema['statements']}.items() if name != 'insert'}
            for database, keys in schema['databases'].items()}


def _constants(source: Source) -> dict[str, str]:
    insert = source.toml('outbox')['statements']['insert']
    return {'INSERT': json.dumps(insert),
            'STATEMENTS': json.dumps(statements(source), indent=4)}


def for_c(source: Source) -> str:
    def row(database: str, create: str) -> str:
        lines = map(json.dumps, f'{create};\n'.splitlines(keepends=True))
        return '\n     '.join([f'    {{"{database}",', *lines]) + '},\n'

    return ''.join(row(database, texts['create'])
                   for database, texts in statements(source).items())


def for_python(source: Source) -> str:
    return ''.join(f'{name} = {value}\n'
                   for name, value in _constants(source).items())


def for_node(source: Source) -> str:
    return ''.join(f'const {name} = {value};\n'
                   for name, value in _constants(source).items())
