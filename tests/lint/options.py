#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The table of core/task/task_fields.c names the options of a task. This script
writes it, with the limits of core/bounds.h, into the packages for Python and
Node.js, and checks that every other interface has the same options.
Run: options.py SOURCE [--write]."""
import json
import pathlib
import re
import sys

from limits import limits

TABLE = 'core/task/task_fields.c'
BOUNDS = 'core/bounds.h'
PRELUDE = 'lua/prelude.lua'  # the number of the library
LIMITS = '''WORD_BYTES_MAX ARGS_BYTES_MAX JSON_DEPTH_MAX CRON_TEXT_LEN
    DEPENDS_MAX TAGS_MAX TASK_LIMITS_MAX RESULT_BYTES_MAX OUTPUT_BYTES_MAX
    ERROR_BYTES_MAX KEYRING_MAX SEAL_PLAIN_BYTES SEAL_BYTES_MAX
    STATE_BYTES_MAX SIGNAL_BYTES_MAX CONTEXT_BYTES_MAX
    FRAME_BYTES_MAX PARTS_MAX BATCH_TASKS_MAX BATCH_BYTES_MAX
    BATCH_PARENTS_MAX BATCH_NAMES_MAX BATCH_TIED_MAX CYCLE_NODES_MAX
    CALL_DEADLINE_MS SCRIPT_LIBRARY'''.split()
HEAD = f'''\
SPDX-License-Identifier: MIT
tests/lint/options.py --write makes this file from {BOUNDS},
{TABLE} and {PRELUDE}. A field: kind, least, most,
the text for a wrong value, the default, and its key in a state record.
'''


def table_read(text, known):
    """The rows: name → [kind, least, most, text, default, rule]."""
    text = text.replace('\\\n', ' ')
    macros = dict(re.findall(r'^#define (\w+) +(".*")', text, re.M))
    macros.update({name: str(value) for name, value in known.items()},
                  NULL='null')
    rows = {}
    for name, kind, rest in re.findall(
            r'^    \{"(\w+)", FIELD_(\w+), AT\(\w+\),\s(.*?)\},\n', text,
            re.M | re.S):
        rest = re.sub(r'\b[A-Z_]{4,}\b', lambda m: macros.get(m[0], m[0]), rest)
        rest = re.sub(r'(?<!\\)"\s+"', '', rest)  # C joins literals
        least, most, sentence, usual, rule = json.loads(f'[{rest}]')
        rows[name] = [kind, least, most, sentence,
                      usual and json.loads(usual), rule]
    return rows


def python_write(rows, known):
    out = ['# ' + line for line in HEAD.splitlines()]
    out += ['from __future__ import annotations', '', 'from typing import Any',
            '']
    out += [f'{name} = {known[name]}' for name in LIMITS]
    out += ['', 'FIELDS: dict[str, tuple[str, int, int, str, Any, Any]] = {']
    out += [f'    {json.dumps(name)}: {tuple(row)!r},'
            for name, row in rows.items()]
    return '\n'.join([*out, '}', ''])


def node_write(rows, known):
    out = ['// ' + line for line in HEAD.splitlines()]
    out += [f'export const {name} = {known[name]};' for name in LIMITS]
    out += ['', '/** @type {Record<string, [string, number, number, string, '
            'any, string?]>} */', 'export const FIELDS = {']
    out += [f'    {name}: {json.dumps(row)},' for name, row in rows.items()]
    return '\n'.join([*out, '};', ''])


COPIES = {'client/python/stint/_generated.py': python_write,
          'client/node/lib/generated.js': node_write}


def vectors_options(text):
    """Of the tasks that are taken."""
    found = set()
    for v in json.loads(text):
        if 'errors' not in v:
            found.update(v.get('task') or json.loads(v['json']))
    return found


def types_options(text):
    text = text.split('interface TaskOptions', 1)[1].split('type Status', 1)[0]
    return re.findall(r'^    (\w+)\??: ', text, re.M)


def api_options(text):
    text = re.sub(r'@\w+@', '', text)
    return json.loads(text)['components']['schemas']['NewTask']['properties']


def program_options(text):
    """The function is a word; --tag and --limit are given for each one."""
    names = re.findall(r'\{"([\w-]+)", OPTION_\w+, &q\.', text)
    found = {name.replace('-', '_') for name in names}
    found -= {'file', 'wait', 'replace', 'tag', 'limit'}
    return found | {'function', 'tags', 'limits'}


READERS = {
    'client/cli/commands/cmd_queue_task.c': program_options,
    'client/node/index.d.cts': types_options,
    'broker/api/openapi.json': api_options,
    'tests/vectors/queue_task.json': vectors_options,
}


def main():
    root, bad = pathlib.Path(sys.argv[1]), 0
    known = limits((root / BOUNDS).read_text())
    known['SCRIPT_LIBRARY'] = int(re.search(
        r"^local LIBRARY = '(\d+) ", (root / PRELUDE).read_text(), re.M)[1])
    rows = table_read((root / TABLE).read_text(), known)
    assert len(rows) > 30, 'where is the table?'
    for path, write in COPIES.items():
        text = write(rows, known)
        if '--write' in sys.argv:
            (root / path).write_text(text)
        elif (root / path).read_text() != text:
            print(f'{path} is old: tests/lint/options.py . --write')
            bad += 1
    for path, read in READERS.items():
        for name in sorted(rows.keys() ^ set(read((root / path).read_text()))):
            print(f'{path}: {name} is', 'missing' if name in rows else
                  f'no option of {TABLE}')
            bad += 1
    print(f'{len(rows)} options in {len(COPIES) + len(READERS)} files: '
          f'{bad} faults')
    return bad > 0


if __name__ == '__main__':
    sys.exit(main())
