# SPDX-License-Identifier: MIT
"""The manual's tables of options, of a task's status and of its record."""
import options
import prose
import record
import status
from options import Option
from source import Source

OPTIONS = '''\
# Options of a task

An option has the same name in Python, Node.js, HTTP and files of tasks. The \
other two interfaces spell it differently:

- On the command line, `start_time` is `--start-time`. `tags` and `limits` are \
`--tag` and `--limit`, and the function is the first word.
- In C, an option is a member of `struct stint_task_options`. A number of \
seconds has `_s` behind its name, and a list is a JSON array.

You can change an option that is marked *editable* while the task waits, with \
`PATCH /api/v1/tasks/ID` or `stint_edit_task`. [The status of a \
task](status.md) shows the options that it has.
'''
STATUS = '''\
# The status of a task

`stint task-status --json`, `GET /api/v1/tasks/ID`, and the Python and Node.js \
clients return a task as an object with these fields. Times are RFC 3339 in \
UTC. In C, the same facts are members of `struct stint_status`.

The object also has every other [option](options.md) of the task, with its \
default if it was not given. An option that has no fixed default is null then, \
but `unique_for` is 0. `unique` is the task's unique key, even if Stint has \
made that key, or false if the task has none.

'''


def option_row(o: Option) -> list[str]:
    kind = prose.either([f'`{word}`' for word in o.choices])
    default = options.default_text(o) or \
        ('false' if o.type.form == 'flag' else 'none')
    needs = prose.either([f'`{name}`' for name in o.needs])
    meaning = [o.about, o.more, needs and f'It needs {needs}.',
               '*Editable.*' if o.editable else '']
    return [f'`{o.name}`', kind or o.type.manual, default,
            ' '.join(filter(None, meaning))]


def options_page(source: Source) -> str:
    return OPTIONS + ''.join(
        f'\n## {topic}\n\n' + prose.table(
            ['option', 'value', 'default', 'meaning'], map(option_row, some))
        for topic, some in options.by_topic(source).items())


def status_table(fields: list[status.Field]) -> str:
    return prose.table(['field', 'value', 'meaning'], [
        [f'`{f.name}`', status.TYPES[f.type].manual, f.summary()]
        for f in fields])


def status_page(source: Source) -> str:
    return (STATUS + status_table(status.load(source))
            + '\n## A run\n\nEach element of `runs` has these fields.\n\n'
            + status_table(status.load(source, 'run')))


def record_tables(source: Source) -> str:
    fields = record.load(source)
    return ''.join(
        f'\n### {title}\n\n' + prose.table(
            ['key', 'name in the source', 'meaning'],
            [[f'`{f.key}`' + ' (rule)' * f.rule, f'`{f.name}`', f.about]
             for f in fields if f.topic == topic])
        for topic, title in record.TOPICS.items()) + '\n'
