# SPDX-License-Identifier: MIT
"""The options, the actions and the limits of the Go package."""
import actions
import limits
import options
import prose
from options import Option
from source import Source

LIMITS = ('ARGS_BYTES_MAX', 'ASKED_RETRIES_MAX', 'CHUNK_BYTES_MAX',
          'CHUNK_TASKS_MAX', 'CONTEXT_BYTES_MAX', 'LARGE_BYTES_MAX',
          'LARGE_FRAME_BYTES_MAX',
          'JSON_DEPTH_MAX', 'KEYRING_MAX', 'RESULT_BYTES_MAX', 'SEAL_BYTES_MAX',
          'SEAL_PLAIN_BYTES', 'SIGNAL_BYTES_MAX', 'STEP_NAME_BYTES_MAX',
          'SESSION_BYTES_MAX', 'TAGS_MAX', 'VALUE_BYTES_MAX')
NAMES = {'id': 'ID', 'group_name': 'Group', 'result_ttl': 'ResultTTL',
         'failed_ttl': 'FailedTTL'}
# For each kind that is no string: the parameter, and the value that it gives.
SECONDS = ('d time.Duration', 'd.Seconds()')
WORDS = ('values ...string', 'append([]string{}, values...)')
KINDS = {
    'time': ('t time.Time', 't.UTC().Format(time.RFC3339Nano)'),
    'timeout': SECONDS, 'seconds': SECONDS,
    'count': ('n int', 'n'), 'factor': ('x float64', 'x'),
    'flag': ('on bool', 'on'), 'unique': ('on bool', 'on'),
    'ids': WORDS, 'tags': WORDS, 'limits': WORDS,
    'costs': ('costs map[string]int', 'costs'),
    'object': ('values map[string]any', 'values'),
}


def title(name: str) -> str:
    return ''.join(word.title() for word in name.split('_'))


def comment(text: str) -> str:
    return prose.lines(prose.line(text).replace('`', ''), 100, '// ')


def function(o: Option) -> str:
    name = 'With' + NAMES.get(o.name, title(o.name))
    parameter, value = KINDS.get(o.kind, ('value string', 'value'))
    return (comment(f'{name} sets the option {o.name}. {options.summary(o)}')
            + f'func {name}({parameter}) Option {{\n'
            f'\treturn Option{{"{o.name}", {value}}}\n}}\n')


def variable(a: actions.Action) -> str:
    name = title(a.symbol)
    return (comment(f'{name} {a.about[0].lower()}{a.about[1:]}')
            + f'var {name} = Action{{Name: "{a.name}"}}\n')


def write(source: Source) -> str:
    every, numbers = options.load(source), limits.load(source)
    declared = ', '.join(f'"{o.name}"' for o in every
                         if o.inherited or o.name == 'timeout')
    return '\n'.join([
        '\npackage stint\n', 'import "time"\n',
        ''.join(f'const {name[0].lower()}{title(name)[1:]} = {numbers[name]}\n'
                for name in LIMITS),
        '// The options that a worker declares for a function.\n'
        f'var declaredOptions = []string{{{declared}}}\n',
        *(function(o) for o in every
          if o.name not in ('function', 'args', 'vars', 'caller')),
        *(variable(a) for a in actions.load(source) if not a.operand)])
