# SPDX-License-Identifier: MIT
"""One thing that the generator writes: a whole file, or a region of a file."""
import dataclasses
import pathlib
import re
from collections.abc import Callable

from source import SchemaError, Source

# How a line of comment is written, by the suffix of the file. JSON has none.
COMMENTS = {
    '.c': '/* %s */', '.h': '/* %s */',
    '.js': '// %s', '.cjs': '// %s', '.cts': '// %s', '.mts': '// %s',
    '.go': '// %s', '.py': '# %s', '.lua': '-- %s', '.md': '<!-- %s -->',
    '.1': '.\\" %s', '.3': '.\\" %s', '.5': '.\\" %s',
}


@dataclasses.dataclass(frozen=True)
class Output:
    """`write` returns the text, which ends with a newline.

    Without `region`, the text is the whole file, and gets a head that says
    that it is generated. With `region`, the file is written by hand, and the
    text replaces what stands between two lines of comment in it:
    "begin generated: REGION" and "end generated: REGION"."""
    path: str
    write: Callable[[Source], str]
    region: str | None = None
    origin: str = 'schema/'  # what the head tells the reader to edit instead

    def whole_file(self, source: Source) -> str:
        suffix = pathlib.PurePath(self.path).suffix
        if suffix not in COMMENTS:
            return self.write(source)
        head = [f'Generated from {self.origin} by tools/generate. Do not edit.']
        if suffix != '.md':
            head.insert(0, 'SPDX-License-Identifier: MIT')
        comment = ''.join(COMMENTS[suffix] % line + '\n' for line in head)
        if COMMENTS[suffix].startswith('/*'):
            comment += '/* clang-format off */\n'
        return comment + self.write(source)

    def with_region(self, source: Source, old: str) -> str:
        name = re.escape(self.region or '') + r'(?![\w-])'
        begin = re.search(rf'begin generated: {name}.*\n', old)
        end = re.search(rf'^.*end generated: {name}', old, re.M)
        if begin is None or end is None or end.start() < begin.end():
            raise SchemaError(f'{self.path} has no region "{self.region}"')
        return old[:begin.end()] + self.write(source) + old[end.start():]
