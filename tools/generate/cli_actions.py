# SPDX-License-Identifier: MIT
"""Writes the commands of the actions. Shell completion reads their help."""
import actions
import prose
from c_actions import enum, string
from source import Source

WIDTH = 76


def about(action: actions.Action) -> str:
    negative = ' Write a negative number behind --.' if action.operand else ''
    return (f'{action.about}{negative} The exit status is 1 if any task could '
            'not be changed; the others are changed all the same.')


def usage(action: actions.Action) -> list[str]:
    """Returns the pieces of C that make the text of --help."""
    operand = action.operand and action.operand + ' '
    front = [f'usage: stint {action.command} ID... {operand}[options]',
             f'       stint {action.command} --matching {operand}[options]', '',
             *(f'  --{name:<16}{text}' if len(name) < 15
               else f'  --{name}\n{"":20}{text}'
               for name, text in (action.options | action.flags).items()),
             '  --group-name G    The group of the tasks. Default: any.']
    back = ['', *prose.wrap(about(action), WIDTH).splitlines()]
    return [*(string(line + '\n') for line in front), 'MATCHING_USAGE',
            *(string(line + '\n') for line in back)]


def usages(source: Source) -> str:
    return ('/* What --help prints for the commands of the actions. */\n'
            '#include "change_commands.h"\n'
            '#include "commands/matching.h"\n' + ''.join(
                f'\nconst char cmd_{action.verb}_usage[] =\n    ' +
                '\n    '.join(usage(action)) + ';\n'
                for action in actions.load(source)))


def commands(source: Source) -> str:
    rows = actions.load(source)
    texts = ''.join(f'extern const char cmd_{action.verb}_usage[];\n'
                    for action in rows)
    table = ', \\\n'.join(
        f'    {{"{action.command}", cmd_change_run, {string(action.help)}, '
        f'cmd_{action.verb}_usage, NULL, {enum(action)}}}' for action in rows)
    return f'''\
/* The commands of the actions, as rows of the table in main.c. */
#ifndef STINT_CLI_CHANGE_COMMANDS_H
#define STINT_CLI_CHANGE_COMMANDS_H

{texts}
#define CHANGE_COMMANDS \\
{table}

#endif
'''
