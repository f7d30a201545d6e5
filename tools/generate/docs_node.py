# SPDX-License-Identifier: MIT
"""Writes the reference of Node.js from the package's type declarations.

The comment directly above an export or a member describes it. An export or a
method without one is an error."""
import re
import textwrap
from collections.abc import Iterator

import prose
from source import SchemaError, Source

FILES = {'stint': 'client/node/index.d.cts',
         'stint/ai': 'client/node/ai.d.cts',
         'stint/nestjs': 'client/node/nestjs.d.cts'}
INTRODUCTION = '''\
# Reference of Node.js

This page has everything that the package `stint` exports, with its types for
TypeScript. [The tutorial](../tutorial/node.md) and
[Stint for Node.js](../packages/node.md) show how to use it.
'''
# Interfaces whose members have a page of their own.
PAGES = {'TaskOptions': 'options.md', 'TaskStatus': 'status.md',
         'RunStatus': 'status.md'}
TOKEN = re.compile(r'/\*\*.*?\*/|//[^\n]*|\}\n(?=\n|/|\w|\Z)|.', re.S)
WITH_BODY = re.compile(r'export (class|interface) ')


def statements(text: str) -> Iterator[tuple[str, str]]:
    """Yields the comment and the code of each declaration or member."""
    about, code, depth = '', '', 0
    for token in TOKEN.findall(text):
        if depth == 0 and token.startswith('/**'):
            about = prose.line(re.sub(r'^ *\*', '', token[3:-2], flags=re.M))
        elif not token.startswith('//'):
            code += token
            depth += (token[0] in '({[') - (token[0] in ')}]')
            if depth == 0 and (token == ';' or token == '}\n' and
                               WITH_BODY.match(code.strip())):
                code = re.sub(r'\A(\s*\n)+', '', code.rstrip())
                yield about, textwrap.dedent(code)
                about, code = '', ''


def described(name: str, about: str, code: str) -> list[str]:
    if not about:
        raise SchemaError(f'client/node: {name} has no comment in its .d.cts')
    return [f'```ts\n{code}\n```\n', prose.lines(about, 120, '')]


def members(owner: str, body: str) -> list[str]:
    rows, methods = [], []
    for about, code in statements(body):
        name = re.split(r'\W', code.removeprefix('readonly '))[0]
        if code[len(name)] not in '(<':
            rows.append((f'`{code.rstrip(";")}`', about))
        elif name == 'constructor':
            methods.append(f'```ts\nnew {owner}{code[len(name):]}\n```\n')
        elif not about and methods[-3:-2] == [f'#### {owner}.{name}\n']:
            # An overload joins the code of the first.
            methods[-2] = methods[-2].removesuffix('```\n') + f'{code}\n```\n'
        else:
            methods += [f'#### {owner}.{name}\n', *described(name, about, code)]
    return [prose.table(['member', 'meaning'], rows) if rows else '', *methods]


def exports(text: str) -> dict[str, list[str]]:
    """Returns the text about each export, by its name."""
    found: dict[str, list[str]] = {}
    for about, code in statements(text):
        if not code.startswith('export '):
            continue
        name = re.split(r'\W', code)[2]
        head, body = code.removeprefix('export '), ''
        if WITH_BODY.match(code):
            head, body = head[:-1].split(' {\n', 1)
        if name in found:  # an overload joins the code of the first
            found[name][0] = found[name][0].removesuffix('```\n')
            found[name][0] += f'{head}\n```\n'
        elif name in PAGES:
            found[name] = [*described(name, about, head),
                           f'[This page]({PAGES[name]}) has its members.\n']
        else:
            found[name] = described(name, about, head) + members(name, body)
    return found


def write(source: Source) -> str:
    blocks = [INTRODUCTION]
    for module, path in FILES.items():
        found = exports(source.text(path))
        prefix = '' if module == 'stint' else module.split('/')[1] + ': '
        blocks += [f'## {module}\n',
                   prose.links(prefix + name for name in found)]
        for name, text in found.items():
            blocks += [f'### {prefix}{name}\n', *text]
    return '\n'.join(filter(None, blocks))
