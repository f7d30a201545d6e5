# SPDX-License-Identifier: MIT
"""Writes the files that are generated from schema/*.toml, and the reference
that is generated from headers, docstrings and man pages.

Run `python3 tools/generate` after you change one of these, and commit what it
writes. With --check it writes nothing, and fails if a file is stale.
It needs nothing but the standard library."""
import argparse
import pathlib
import sys

from output import Output
from outputs import OUTPUTS
from source import SchemaError, Source


def render(source: Source, outputs: list[Output]) -> dict[str, str]:
    """Returns the whole text that each file must have, by its path."""
    files: dict[str, str] = {}
    source = Source(source.root, drafts=files)
    for output in outputs:
        if output.region is None:
            files[output.path] = output.whole_file(source)
        else:
            old = source.text(output.path)
            files[output.path] = output.with_region(source, old)
    return files


def main() -> int:
    parser = argparse.ArgumentParser(prog='tools/generate', description=__doc__)
    parser.add_argument('--check', action='store_true',
                        help='write nothing, and fail if a file is stale')
    check = parser.parse_args().check
    source = Source(pathlib.Path(__file__).resolve().parents[2])
    try:
        files = render(source, OUTPUTS)
    except SchemaError as error:
        print(error, file=sys.stderr)
        return 2
    stale = [path for path, text in files.items()
             if not (source.root / path).exists() or source.text(path) != text]
    for path in stale:
        if check:
            print(f'{path} is stale: run python3 tools/generate')
        else:
            (source.root / path).parent.mkdir(parents=True, exist_ok=True)
            (source.root / path).write_text(files[path], encoding='utf-8')
            print(f'wrote {path}')
    return 1 if check and stale else 0


if __name__ == '__main__':
    sys.exit(main())
