#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Holds the imports of the packages for Python and Node.js against the table in
the section "Rooms" of docs/architecture.md. Run: rooms.py SOURCE.

A file may import from its own room and from those below it, and no files may
import each other in a circle. An import inside a function counts. One that only
a type checker reads does not."""
import ast
import graphlib
import pathlib
import posixpath
import re
import sys
from collections.abc import Callable, Iterator
from typing import NamedTuple

from layers import PAGE, table

Files = dict[str, str]  # the text of each, by its path in the package


def executed(node: ast.AST) -> Iterator[ast.AST]:
    """Yields all nodes but those under `if TYPE_CHECKING`."""
    yield node
    is_for_types = (isinstance(node, ast.If)
                    and ast.unparse(node.test).endswith('TYPE_CHECKING'))
    for child in node.orelse if is_for_types else ast.iter_child_nodes(node):
        yield from executed(child)


def python_modules(path: str, text: str) -> Iterator[str]:
    """Yields the full name of all that a file imports."""
    folders = ['stint', *path.split('/')[:-1]]
    for node in executed(ast.parse(text)):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            start = folders[:node.level and len(folders) + 1 - node.level]
            module = '.'.join(filter(None, [*start, node.module]))
            yield from (f'{module}.{alias.name}' for alias in node.names)
        elif (isinstance(node, ast.Call) and node.args
              and isinstance(node.args[0], ast.Constant)
              and ast.unparse(node.func).endswith('import_module')):
            yield node.args[0].value


def python_imports(path: str, files: Files) -> Iterator[str]:
    for name in python_modules(path, files[path]):
        package, *words = name.split('.')
        if package == 'stint':
            stems = ['/'.join(words[:n]) for n in range(len(words), -1, -1)]
            yield next(file for stem in stems for file in (
                stem + '.py', posixpath.join(stem, '__init__.py'))
                if file in files)


def node_imports(path: str, files: Files) -> Iterator[str]:
    code = re.sub(r'(?ms)/\*\*.*?\*/|^\s*//.*?$', '', files[path])
    for name in re.findall(r'''\b(?:require\(|import\(|from )['"](\.[^'"]+)''',
                           code):
        stem = posixpath.normpath(posixpath.join(posixpath.dirname(path), name))
        yield from {stem, stem + '.js'} & files.keys()


class Package(NamedTuple):
    folder: str
    patterns: tuple[str, ...]  # of its files
    rooms_begin: str  # the path of a room is this and its name
    public: tuple[str, ...]  # folders that belong to the highest room
    imports: Callable[[str, Files], Iterator[str]]


PYTHON = Package('client/python/stint', ('**/*.py',), '_',
                 ('', 'celery', 'django_outbox', 'django_outbox/migrations'),
                 python_imports)
NODE = Package('client/node', ('*.*js', 'lib/**/*.*js'), 'lib/', ('',),
               node_imports)
PACKAGES = (PYTHON, NODE)


def faults(package: Package, rooms: list[str], folders: list[str],
           files: Files) -> Iterator[str]:
    """folders: those within rooms, each as ROOM/NAME."""
    room_of = {**{package.rooms_begin + folder: folder.partition('/')[0]
                  for folder in (*rooms, *folders)},
               **dict.fromkeys(package.public, rooms[0])}
    graph = {path: sorted(set(package.imports(path, files))) for path in files}
    for path, imported in graph.items():
        own = room_of.get(posixpath.dirname(path))
        if own is None:
            yield f'{path}: {PAGE} does not name its room'
            continue
        for other in imported:
            room = room_of.get(posixpath.dirname(other), own)
            if rooms.index(room) < rooms.index(own):
                yield f'{path} imports {other}, but {room} stands above {own}'
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as e:
        yield 'a circle: ' + ' imports '.join(reversed(e.args[1]))


def check_itself() -> None:
    """Plants each kind of wrong import in a small package."""
    python = {'__init__.py': '', '_high/a.py': '',
              '_low/b.py': 'from .c import x', '_low/c.py': ''}
    node = {'lib/high/a.js': '', 'lib/low/b.js': 'require("./c.js")',
            'lib/low/c.js': ''}
    for path, text, why in (
            ('_low/c.py', 'from .._high.a import x', 'above'),
            ('_low/c.py', 'from .. import Client', 'above'),
            ('_low/c.py', 'import stint._high.a', 'above'),
            ('_low/c.py', 'import_module("stint._high.a")', 'above'),
            ('_low/c.py', 'def f():\n from . import b', 'circle'),
            ('_low/c.py', 'if TYPE_CHECKING:\n from .._high import a', None),
            ('_attic/d.py', '', 'does not name'),
            ('_low/attic/d.py', '', 'does not name'),
            ('_low/nook/d.py', 'from ..c import x', None),
            ('_low/nook/d.py', 'from ..._high.a import x', 'above'),
            ('lib/low/c.js', "const f = () => require('../high/a')", 'above'),
            ('lib/low/c.js', "require('./b.js')", 'circle'),
            ('lib/low/c.js', "/** @type {import('../high/a.js').A} */", None),
            ('lib/d.js', '', 'does not name')):
        package, files = (PYTHON, python) if '.py' in path else (NODE, node)
        found = list(faults(package, ['high', 'low'], ['low/nook'],
                            {**files, path: text}))
        assert [why in one for one in found] == [True] if why else not found, (
            text, found)


def main() -> bool:
    root = pathlib.Path(sys.argv[1])
    page = (root / PAGE).read_text()
    rooms = [row[0][0] for row in table(page, 'room | holds')]
    folders = [row[0][0] for row in table(page, 'within a room | holds')]
    check_itself()
    found = []
    for package in PACKAGES:
        folder = root / package.folder
        files = {path.relative_to(folder).as_posix(): path.read_text()
                 for pattern in package.patterns
                 for path in sorted(folder.glob(pattern))}
        assert len(files) > 50, 'where are the sources?'
        found += [f'{package.folder}: {fault}'
                  for fault in faults(package, rooms, folders, files)]
    print(*found, f'{len(found)} faults', sep='\n')
    return bool(found)


if __name__ == '__main__':
    sys.exit(main())
