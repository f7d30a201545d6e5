# SPDX-License-Identifier: MIT
"""The tables by which core/task checks, stores and shows options."""
import json
from typing import Any

import options
from options import Option
from source import Source

# How many stored units make one of the user's, by kind.
UNITS = {'seconds': 1000, 'factor': 100000, 'count': 1, 'flag': 1}
# The types that a member of the public struct may have, by form.
PUBLIC_TYPES = {'number': ['double'], 'count': ['int64_t', 'int'],
                'flag': ['int']}
HEAD = '''\
#include "option_table.h"

#include "bounds.h"
#include "task_fields.h"

#define PUBLIC(member) (((struct stint_task_options *)NULL)->member)
#define PUBLIC_IS(member, type) _Generic(PUBLIC(member), type: 1, default: 0)
#define PLACES(member, public_member) \\
    .at = offsetof(struct task_fields, member), \\
    .public_at = offsetof(struct stint_task_options, public_member), \\
    .public_size = sizeof(PUBLIC(public_member))
#define WORDS(...) (const char *const[]){__VA_ARGS__, NULL}

/* The key that encrypts a task is no option, but it is written like one. */
static const struct field seal_field = {
    .kind = FIELD_COUNT,
    .at = offsetof(struct task_fields, seal),
    .rule = "seal"};
'''


def member(option: Option) -> str:
    """Returns its name in struct task_fields."""
    return option.name + ('_ms' if option.kind == 'seconds' else '')


def public_member(option: Option) -> str:
    """Returns its name in struct stint_task_options."""
    return option.name + ('_s' if option.kind in ('seconds', 'timeout') else '')


def stored_value(option: Option, value: Any) -> str:
    if option.kind not in UNITS:
        return json.dumps(value)
    return str(-1 if value is None else round(value * UNITS[option.kind]))


def words(texts: tuple[str, ...]) -> str:
    return f'WORDS({", ".join(map(json.dumps, texts))})'


def row(o: Option) -> str:
    flags = {'is_shown': o.is_shown, 'is_editable': o.editable,
             'is_copied': o.copied, 'is_harmless': o.harmless,
             'is_as_given': o.is_as_given, 'is_inherited': o.inherited,
             'follows_cronline': o.default_with_cronline is not None}
    usual = '' if o.default is None else json.dumps(json.dumps(o.default))
    members = {
        'name': json.dumps(o.name),
        'flag': o.name != 'function' and json.dumps(o.flag),
        'kind': f'FIELD_{o.kind.upper()}',
        'form': f'FORM_{o.type.form.upper()}',
        'min': o.least, 'max': o.most, 'text': json.dumps(o.error),
        'usual': usual, 'choices': o.choices and words(o.choices),
        'needs': o.needs and words(o.needs),
        'needs_text': o.needs and json.dumps(o.needs_error),
        'rule': o.rule and json.dumps(o.rule),
        'announce': o.announce and json.dumps(o.announce),
        'declined': o.declined and json.dumps(o.declined),
        **{name: is_set and 'true' for name, is_set in flags.items()}}
    lines = [f'.{name} = {value}' for name, value in members.items() if value]
    lines.insert(1, f'PLACES({member(o)}, {public_member(o)})')
    return '    {' + ',\n     '.join(lines) + '},\n'


def type_check(option: Option) -> str:
    name = public_member(option)
    types = PUBLIC_TYPES.get(option.type.form, ['const char *'])
    holds = ' || '.join(f'PUBLIC_IS({name}, {one})' for one in types)
    return f'static_assert({holds}, "{name} must be {types[0]}");\n'


def order(name: str, names: list[str], every: list[Option]) -> str:
    places = {o.name: f'&option_table[{i}]' for i, o in enumerate(every)}
    rows = (f'    {places.get(one, f"&{one}_field")}, /* {one} */\n'
            for one in names)
    return f'const struct field *const {name}[] = {{\n{"".join(rows)}' \
        '    NULL};\n'


def tables(source: Source) -> str:
    every = options.load(source)
    defaults = ''.join(f'    .{member(o)} = {stored_value(o, o.default)},\n'
                       for o in every if o.kind in UNITS)
    with_cronline = ''.join(
        f'    if (json_object_get(given, "{o.name}") == NULL)\n'
        f'        f->{member(o)} = '
        f'{stored_value(o, o.default_with_cronline)};\n'
        for o in every if o.default_with_cronline is not None)
    return '\n'.join([
        HEAD,
        'const struct field option_table[FIELDS_N] = {\n'
        f'{"".join(map(row, every))}}};\n',
        order('task_rule_order', options.rule_order(source), every),
        order('task_json_order', options.json_order(source), every),
        f'const struct task_fields task_defaults = {{\n{defaults}'
        '    .durability = {1, 0}};\n',
        'void task_cronline_defaults_set(struct task_fields *f, '
        f'const json_t *given)\n{{\n{with_cronline}}}\n',
        '/* struct stint_task_options is written by hand. */\n'
        + ''.join(map(type_check, every)),
        '/* schema/limits.toml must agree with core/bounds.h. */\n'
        + ''.join(f'static_assert((int64_t){name} == {value}, "{name}");\n'
                  for name, value in source.toml('limits').items())])


def kinds(source: Source) -> str:
    names = ''.join(f'    FIELD_{name.upper()},\n'
                    for name in source.toml('kinds'))
    return (f'enum field_kind {{\n{names}}};\n'
            f'enum {{ FIELDS_N = {len(options.load(source))} }};\n')


def members(source: Source) -> str:
    return ''.join(f'    {o.type.c} {member(o)};\n'.replace('* ', '*')
                   for o in options.load(source))
