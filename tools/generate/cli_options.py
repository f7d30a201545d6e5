# SPDX-License-Identifier: MIT
"""The options of `stint queue-task` in --help and in the man page. The
completions of the shells are made of --help."""
import json
import re

import options
import prose
from options import Option
from source import Source

COLUMN = 24  # where --help begins a description


def flags_by_topic(source: Source) -> dict[str, list[Option]]:
    """The function is a word of the command, and not an option."""
    return {topic: [o for o in listed if o.name != 'function']
            for topic, listed in options.by_topic(source).items()}


def flag_names(source: Source) -> dict[str, str]:
    return {o.name: f'--{o.flag}' for o in options.load(source)}


def described(option: Option) -> str:
    again = ' Repeat the option, or use commas, to give several.'
    return options.summary(option) + again * (option.type.form == 'list')


def help_entry(option: Option, flags: dict[str, str]) -> str:
    text = re.sub('`(.*?)`', lambda m: flags.get(m[1], m[1]), described(option))
    head = f'  --{option.flag} {option.value}'.rstrip()
    if len(head) < COLUMN - 1:
        return prose.lines(text, 79, head.ljust(COLUMN), ' ' * COLUMN)
    return head + '\n' + prose.lines(text, 79, ' ' * COLUMN)


def help_text(source: Source) -> str:
    flags = flag_names(source)
    text = ''.join(f'\n{topic}:\n' + ''.join(help_entry(o, flags) for o in some)
                   for topic, some in flags_by_topic(source).items())
    lines = map(json.dumps, text.splitlines(keepends=True))
    return ('/* A part of the usage in cmd_queue_task.c. */\n'
            + ' \\\n    '.join(['#define TASK_OPTIONS_HELP', *lines]) + '\n')


def man_entry(option: Option, flags: dict[str, str]) -> str:
    def bold(code: re.Match[str]) -> str:
        return '\\fB' + flags.get(code[1], code[1]).replace('-', '\\-') + '\\fR'

    value = option.value if '|' in option.value else option.value.lower()
    lines = [f'.It Fl -{option.flag}' + (f' Ar {value}' if value else ''),
             *prose.sentences(f'{described(option)} {option.more}')]
    return re.sub('`(.*?)`', bold, '\n'.join([*lines, '']))


def man_page(source: Source) -> str:
    flags = flag_names(source)
    return ''.join(f'.Pp\n{topic}:\n.Bl -tag -width Ds\n'
                   + ''.join(man_entry(o, flags) for o in some) + '.El\n'
                   for topic, some in flags_by_topic(source).items())
