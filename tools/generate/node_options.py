# SPDX-License-Identifier: MIT
"""The tables and the types of the Node.js package."""
import json

import limits
import options
import prose
import status
import synonyms
from options import Option
from source import Source

FIELD = '''\
/** An option of a task.
 * @typedef {object} Field
 * @property {string} kind
 * @property {string} error The message for a wrong value.
 * @property {number} least
 * @property {number} most
 * @property {any} usual The default.
 * @property {string[]} choices A record stores the index of the word.
 * @property {string} rule Its key in a state record, or ''.
 * @property {boolean} isAsGiven Its default is stored like any other value. */
'''


def row(o: Option) -> str:
    # All rows have all members, so that V8 gives them one shape.
    members = {'kind': o.kind.upper(), 'error': o.error, 'least': o.least,
               'most': o.most, 'usual': o.default, 'choices': o.choices,
               'rule': o.rule, 'isAsGiven': o.is_as_given}
    text = ', '.join(f'{k}: {json.dumps(v)}' for k, v in members.items())
    return f'    {o.name}: {{{text}}},\n'


def tables(source: Source) -> str:
    every = options.load(source)
    announce = {o.name: o.announce for o in every}
    announced = [[name, announce[name]] for name in options.rule_order(source)
                 if announce.get(name)]
    with_cronline = {o.name: o.default_with_cronline for o in every
                     if o.default_with_cronline is not None}
    needs = [{'name': o.name, 'others': o.needs, 'error': o.needs_error}
             for o in every if o.needs]
    declined = [[o.name, o.declined] for o in every if o.declined]
    counts = [[name, f.key] for name, f in status.counts(source).items()]
    numbers = ''.join(f'const {name} = {value};\n'
                      for name, value in limits.load(source).items())
    return f'''\
{numbers}
{FIELD}
/** @type {{Record<string, Field>}} */
const FIELDS = {{
{"".join(map(row, every))}}};
// The defaults that differ for a task with a cronline.
const CRONLINE_DEFAULTS = {json.dumps(with_cronline)};
// Options that need one of some others, and the message if all are missing.
const NEEDS = {json.dumps(needs)};
// The options that the stored JSON has after the arguments, in their order.
const STORED = {json.dumps(options.json_order(source))};
// Those of them that the script queue_task is told, and under which key.
const ANNOUNCED = {json.dumps(announced)};
// The options that a task has from its function, unless it names them.
const INHERITED = {json.dumps([o.name for o in every if o.inherited])};
// The rules by which a task says that it names a default that is not stored.
const DECLINED = {json.dumps(declined)};
// The options that a status shows after its own fields.
const SHOWN = {json.dumps([o.name for o in every if o.is_shown])};
// The counts of a status, and their keys in a state record.
const COUNTS = {json.dumps(counts)};
// {synonyms.COMMENT}
const SYNONYMS =
{synonyms.literals(source, " +")};
'''


def member(comment: str, declaration: str) -> str:
    return prose.block_comment(comment, 90, '    ', '/**') + \
        f'    {declaration};\n'


def type_of(option: Option) -> str:
    return ' | '.join(f"'{word}'" for word in option.choices) or \
        option.type.typescript


def stored_type_of(option: Option) -> str:
    return 'number' if type_of(option) == 'Span' else type_of(option)


def task_options(source: Source) -> str:
    return ''.join(
        member('@deprecated Use `group`.' if o.name == 'group_name'
               else options.summary(o), f'{o.name}?: {type_of(o)}')
        for o in options.load(source) if o.name not in ('function', 'args'))


def status_members(fields: list[status.Field]) -> str:
    return ''.join(
        member(f.summary(), f'{f.name}{"?" if f.when else ""}: '
               f'{status.TYPES[f.type].typescript}')
        for f in fields if not f.only_http)


def task_status(source: Source) -> str:
    return status_members(status.load(source)) + ''.join(
        member(options.summary(o), f'{o.name}: {stored_type_of(o)}'
               + ' | null' * (o.default is None))
        for o in options.load(source) if o.is_shown)


def run_status(source: Source) -> str:
    return status_members(status.load(source, 'run'))
