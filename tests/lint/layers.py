#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Holds all includes of the C source against the two tables in the section
"Folders" of docs/architecture.md. Run: layers.py SOURCE.

The first table names the components, and what each may include of the others.
The second names every folder. A file may include the headers of its own folder,
and those of the folders below it in that table."""
import pathlib
import posixpath
import re
import sys
from collections.abc import Iterator

PAGE = 'docs/architecture.md'
INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*["<]([^">]+)[">]', re.M)


def table(page: str, head: str) -> list[list[list[str]]]:
    """Returns the rows of a table. A cell is the list of its `paths`."""
    rows = page[page.index(f'\n| {head} |'):].split('\n\n')[0].splitlines()[3:]
    return [[re.findall(r'`([^`]+)`', cell) for cell in row.split('|')[1:-1]]
            for row in rows]


def folder_of(path: str) -> str:
    return posixpath.dirname(path) + '/'


def covers(place: str, path: str) -> bool:
    """A place is a file, a folder/ with its own files, or a whole tree/**."""
    if place.endswith('/**'):
        return path.startswith(place[:-2])
    return place in (path, folder_of(path))


class Layers:
    def __init__(self, page: str) -> None:
        self.allowed = {row[0][0]: row[1] for row in table(page, 'component')}
        self.rank = {folder: -i for i, row in enumerate(table(page, 'folder'))
                     for folder in row[0]}

    def component(self, path: str) -> str | None:
        return next((c for c in self.allowed if covers(c, path)), None)

    def headers(self, path: str, name: str, files: dict[str, str]) -> list[str]:
        """Returns the files that an include may mean; none for the system's."""
        beside = posixpath.normpath(folder_of(path) + name)
        if beside in files:
            return [beside]
        roots = [c.removesuffix('/**') for c in self.allowed]
        found = (posixpath.normpath(f'{root}/{name}') for root in roots)
        return [header for header in found if header in files]

    def fault(self, path: str, header: str) -> str | None:
        """Says why a file may not include a header."""
        own, other = folder_of(path), folder_of(header)
        if own == other or other not in self.rank:
            return None
        if self.rank[other] >= self.rank[own]:
            return f'{other} does not stand below {own}'
        component = self.component(path)
        assert component is not None
        places = component, *self.allowed[component]
        if any(covers(place, header) for place in places):
            return None
        return f'{component} may not include it'

    def faults(self, files: dict[str, str]) -> Iterator[str]:
        folders = {folder_of(path) for path in files}
        for folder in sorted(self.rank.keys() - folders):
            yield f'{PAGE} names {folder}, which has no C files'
        for path, text in files.items():
            if folder_of(path) not in self.rank:
                yield f'{path}: {PAGE} does not name its folder'
                continue
            for include in INCLUDE.finditer(text):
                name, is_quoted = include[1], include[0].endswith('"')
                if not is_quoted and '/' not in name:
                    continue
                headers = self.headers(path, name, files)
                if is_quoted and not headers:
                    yield f'{path}: "{name}" is no path in a component'
                for header in headers:
                    if why := self.fault(path, header):
                        yield f'{path} includes {header}, but {why}'


def check_itself(layers: Layers, files: dict[str, str]) -> None:
    """Plants each kind of wrong include in the real source."""
    empty = dict.fromkeys(files, '')
    known = set(layers.faults(empty))
    for path, include, why in (
            ('core/text/new.c', '"task/task.h"', 'below'),
            ('core/text/new.c', '<task/task.h>', 'below'),
            ('reaper/new.c', '"../worker/calls/calls.h"', 'below'),
            ('worker/run/pool/new.c', '"run/program/template.h"', 'below'),
            ('client/lib/new.c', '"state/worker.h"', 'may not include'),
            ('broker/api/new.c', '"redis/script.h"', 'may not include'),
            ('worker/held/new.c', '"executor.h"', 'is no path'),
            ('worker/attic/new.c', '<stdio.h>', 'does not name')):
        planted = {**empty, path: f'#include {include}\n'}
        found = set(layers.faults(planted)) - known
        assert len(found) == 1 and why in min(found), (path, include, found)


def main() -> bool:
    root = pathlib.Path(sys.argv[1])
    layers = Layers((root / PAGE).read_text())
    files = {path.relative_to(root).as_posix(): path.read_text()
             for component in layers.allowed
             for path in sorted(root.glob(f'{component}/*.[ch]'))}
    assert len(files) > 400, 'where are the sources?'
    check_itself(layers, files)
    faults = list(layers.faults(files))
    print(*faults, f'{len(files)} files: {len(faults)} faults', sep='\n')
    return bool(faults)


if __name__ == '__main__':
    sys.exit(main())
