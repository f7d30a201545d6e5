# SPDX-License-Identifier: MIT
"""The C code that fills a task's status, and turns it into JSON."""
import status
from source import Source


def puts(fields: list[status.Field]) -> str:
    calls = (status.TYPES[f.type].c.replace('NAME', f.name)
             for f in fields if not f.when)
    return ''.join(f'    {call}\n' for call in calls if call)


def task_json(source: Source) -> str:
    return puts(status.load(source))


def run_json(source: Source) -> str:
    return puts(status.load(source, 'run'))


def counts(source: Source) -> str:
    return ''.join(f'    p->{name} = st->{field.c};\n'
                   for name, field in status.counts(source).items())
