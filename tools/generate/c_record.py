# SPDX-License-Identifier: MIT
"""The members of struct task_state, the table that fills them, and the phases
of the fields for the simulator."""
import prose
import record
from source import Source


def members(source: Source) -> str:
    def declare(field: record.Field) -> str:
        about = field.about if field.kind != 'text' else \
            f'1 if the record has the field `{field.name}`.'
        c_type = 'int64_t' if field.kind == 'number' else 'int'
        return prose.block_comment(about, 80, '    ') + \
            f'    {c_type} {field.c};\n'

    return ''.join(declare(f) for f in record.load(source) if f.c)


def table(source: Source) -> str:
    return ''.join(f'    STATE_FIELD("{f.key}", {f.kind.upper()}, {f.c}),\n'
                   for f in record.load(source) if f.c)


def phases(source: Source) -> str:
    rows = ''.join(f'    {{" {f.key}=", " {" ".join(f.phases)}"}},\n'
                   for f in record.load(source) if f.phases)
    return f'    /* clang-format off */\n{rows}    /* clang-format on */\n'
