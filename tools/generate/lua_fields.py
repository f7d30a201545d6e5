# SPDX-License-Identifier: MIT
"""The Lua module that names the fields of a state record."""
import textwrap

import record
from source import Source

HEAD = """\
-- The fields of a task's state record, in the order in which a record holds them.
--
-- The scripts call a field by its `name`, and Redis stores it under the key `stored`.
-- schema/record.toml explains the other members.
local fields = {}

fields.ALL = {
"""


def entry(field: record.Field) -> str:
    members = [f"name = '{field.name}'", f"stored = '{field.key}'"]
    flags = {'is_rule': field.rule, 'is_simple': field.simple,
             'is_handed': field.handed,
             'is_editable': field.changed_by == 'edit',
             'is_declared': field.changed_by == 'declaration'}
    members += [f'{flag} = true' for flag, is_set in flags.items() if is_set]
    lines = textwrap.wrap(field.about, 90, initial_indent='    -- ',
                          subsequent_indent='    -- ')
    # A no-break space keeps a member in one line.
    row = ', '.join(member.replace(' ', '\xa0') for member in members)
    lines += textwrap.wrap(f'{{{row}}},', 90, initial_indent='    ',
                           subsequent_indent='     ')
    return '\n'.join([*lines, '']).replace('\xa0', ' ')


def write(source: Source) -> str:
    return HEAD + ''.join(map(entry, record.load(source))) + \
        '}\n\nreturn fields\n'
