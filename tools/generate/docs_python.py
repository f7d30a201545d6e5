# SPDX-License-Identifier: MIT
"""Writes the reference of Python from the package's docstrings.

It parses the source and imports nothing. A public function or class without a
docstring is an error. Comments that begin with "#:" describe attributes."""
import ast
import re

import prose
from source import SchemaError, Source

PACKAGE = 'client/python/stint'
INTRODUCTION = '''\
# Reference of Python

This page has every public class and function of the package `stint`.
[The tutorial](../tutorial/python.md) and
[Stint for Python](../packages/python.md) show how to use them.
`**options` stands for the [options of a task](options.md).
A *group* is a queue.
'''
# What users need although `stint` does not export it: heading, module, name.
FURTHER = [('Settings of @task', '_tasks/settings', 'Settings'),
           ('stint.aio.Client', 'aio', 'Client'),
           ('stint.sentry.StintIntegration', 'sentry', 'StintIntegration'),
           ('stint.pydantic_ai.StintDurability', 'pydantic_ai',
            'StintDurability'),
           ('stint.django.Backend', '_integrations/django_backend', 'Backend'),
           ('stint.celery.Transport', 'celery/_transport', 'Transport'),
           ('stint.celery.Worker', 'celery/_embedded', 'Worker')]
# Classes whose members have a page of their own, or are not for users.
WITHOUT_MEMBERS = {'Options', 'StintDurability', 'StintIntegration',
                   'Transport'}
# Classes that users get from Stint, and never make themselves.
WITHOUT_CONSTRUCTOR = {'Backend', 'ChildFailed', 'Run', 'Session',
                       'StepFailed', 'Testing', 'Transport'}

Function = ast.FunctionDef | ast.AsyncFunctionDef


def about(node: Function | ast.ClassDef) -> str:
    text = ast.get_docstring(node)
    if text is None:
        raise SchemaError(f'{PACKAGE}: {node.name} has no docstring')
    return text + '\n'


def is_property(node: Function) -> bool:
    return any(ast.unparse(decorator).endswith('property')
               for decorator in node.decorator_list)


def signature(name: str, node: Function) -> str:
    def parameter(argument: ast.arg, default: ast.expr | None) -> str:
        text = ast.unparse(argument)
        return text if default is None else f'{text} = {ast.unparse(default)}'

    a = node.args
    positional = a.posonlyargs + a.args
    defaults = [*[None] * (len(positional) - len(a.defaults)), *a.defaults]
    words = [parameter(argument, default) for argument, default
             in zip(positional, defaults, strict=True)
             if argument.arg != 'self']
    if a.vararg or a.kwonlyargs:
        words.append('*' + (ast.unparse(a.vararg) if a.vararg else ''))
    words += map(parameter, a.kwonlyargs, a.kw_defaults)
    if a.kwarg:
        words.append('**' + ast.unparse(a.kwarg))
    result = ast.unparse(node.returns) if node.returns else 'None'
    tail = ')' if node.name == '__init__' else f') -> {result}'
    head = ('async ' if isinstance(node, ast.AsyncFunctionDef) else '') + name
    unbroken = ', '.join(word.replace(' ', '\xa0') for word in words)
    text = f'{name}: {result}\n' if is_property(node) else prose.lines(
        f'{head}({unbroken}' + tail.replace(' ', '\xa0'), 100, '', '    ')
    return f'```python\n{text}```\n'


def attributes(node: ast.ClassDef, lines: list[str]) -> str:
    rows = []
    for child in ast.walk(node):
        if not isinstance(child, ast.AnnAssign):
            continue
        above = re.search(r'(^ *#:.*\n)*\Z',
                          ''.join(lines[node.lineno:child.lineno - 1]), re.M)
        if above and above[0]:
            name = ast.unparse(child.target).removeprefix('self.')
            rows.append((f'`{name}`', f'`{ast.unparse(child.annotation)}`',
                         above[0].replace('#:', '')))
    return prose.table(['attribute', 'type', 'meaning'], rows) if rows else ''


def section(source: Source, heading: str, module: str, name: str) -> list[str]:
    text = source.text(f'{PACKAGE}/{module}.py')
    *_, node = (  # the last one, behind its overloads
        node for node in ast.parse(text).body
        if isinstance(node, Function | ast.ClassDef) and node.name == name)
    if not isinstance(node, ast.ClassDef):
        return [f'## {heading}\n', signature(name, node), about(node)]
    methods = [] if name in WITHOUT_MEMBERS else [
        child for child in node.body if isinstance(child, Function)]
    blocks = [f'## {heading}\n']
    blocks += [signature(name, method) for method in methods
               if method.name == '__init__' and name not in WITHOUT_CONSTRUCTOR]
    blocks += [about(node), attributes(node, text.splitlines(keepends=True))]
    for method in methods:
        is_repeated = any(
            ast.unparse(one).endswith(('overload', '.setter', '.deleter'))
            for one in method.decorator_list)
        if not method.name.startswith('_') and not is_repeated:
            blocks += [f'### {heading.removeprefix("stint.")}.{method.name}\n',
                       signature(method.name, method), about(method)]
    return blocks


def write(source: Source) -> str:
    exported = [
        (f'stint.{alias.name}', node.module.replace('.', '/'), alias.name)
        for node in ast.parse(source.text(f'{PACKAGE}/__init__.py')).body
        if isinstance(node, ast.ImportFrom) and node.module
        for alias in node.names if alias.asname is None] + FURTHER
    index = prose.links(heading for heading, _, _ in exported)
    blocks = [block for row in exported for block in section(source, *row)]
    return '\n'.join(filter(None, [INTRODUCTION, index, *blocks]))
