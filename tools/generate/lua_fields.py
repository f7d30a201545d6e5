# SPDX-License-Identifier: MIT
"""The Lua module that names the fields of a state record."""
from collections.abc import Iterable

import options
import prose
import record
from source import Source


def table(name: str, comment: str, entries: Iterable[str]) -> str:
    # A no-break space keeps an entry in one line.
    body = ', '.join(entry.replace(' ', '\xa0') for entry in entries)
    return (prose.lines(comment, 88, '-- ') + f'fields.{name} = {{\n'
            + prose.lines(body, 88, '    ') + '}\n')


def stored_default(o: options.Option) -> int:
    return int(o.default * (1000 if o.kind == 'seconds' else 1))


def write(source: Source) -> str:
    fields = record.load(source)
    return '\n'.join([
        "-- The fields of a task's state record. schema/record.toml says what "
        'each one means.\n'
        '-- A field has a name in the source, and a shorter key in Redis.\n'
        'local fields = {}\n',
        table('KEYS', 'The keys, in the order in which a record holds them.',
              (f"'{f.key}'" for f in fields)),
        table('NAMES', 'The names, in the same order.',
              (f"'{f.name}'" for f in fields)),
        table('NAME_BY_KEY', 'The name for each key. A script for EVALSHA '
              'would spend much of its time on making this table and the next.',
              (f"['{f.key}'] = '{f.name}'" for f in fields)),
        table('INDEX_BY_NAME', 'The position of each name.',
              (f'{f.name} = {i}' for i, f in enumerate(fields, 1))),
        table('SIMPLE', 'The keys of the fields that task/simple.lua and fast/ '
              'can handle.',
              (f'{f.key} = true' for f in fields if f.simple)),
        table('RULES', 'The name of each field that a client may pass to '
              'queue_task, by its key.',
              (f"{f.key} = '{f.name}'" for f in fields if f.rule)),
        table('HANDED', 'The keys of the rules that do not affect whether and '
              'where the first run begins.',
              (f'{f.key} = true' for f in fields if f.handed)),
        table('EDITABLE', 'The names of the fields that an edit or a new '
              'declaration sets anew.',
              (f"'{f.name}'" for f in fields if f.changed_by == 'edit')),
        table('DECLARED', 'The names of the fields that only a new declaration '
              'sets anew.',
              (f"'{f.name}'" for f in fields if f.changed_by == 'declaration')),
        table('DEFAULTS', 'The stored default of each field that a task has '
              'even if it names only that default.',
              (f"{o.field} = '{stored_default(o)}'"
               for o in options.load(source)
               if o.is_as_given and o.default is not None)),
        table('INHERITED', 'The keys of the rules that a task may have from '
              'its function.',
              (f'{o.rule} = true' for o in options.load(source)
               if o.inherited and o.rule)),
        'return fields\n'])
