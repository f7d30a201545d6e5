# SPDX-License-Identifier: MIT
"""Writes the checks of schema/conflicts.toml for each language."""
import dataclasses
import json
import re
import textwrap

import options
from c_options import member
from source import SchemaError, Source

CONDITION = re.compile(
    r'(not )?(\w+)(?: (is missing)| (!?=) (\w+)| is over (\d+))?')


@dataclasses.dataclass(frozen=True)
class Conflict:
    name: str
    when: list[str]
    error: str = ''


@dataclasses.dataclass(frozen=True)
class Language:
    """`forms` has the code for each form of condition. NAME, VALUE and USUAL
    stand for the option, the right side and the default. The form `set` may be
    followed by the form of an option, if such options need other code."""
    forms: dict[str, str]
    check: str  # has the placeholders TEST, NAME and ERROR
    both: str
    either: str
    between_texts: str  # joins the lines of a message


C = Language({
    'set': 'f->NAME', 'set list': 'json_array_size(f->NAME) > 0',
    'not': '!(%s)', 'missing': 'json_object_get(object, "NAME") == NULL',
    'number': 'f->NAME == VALUE',
    'word': 'strcmp(f->NAME ? f->NAME : USUAL, VALUE) == 0',
    'same': 'f->NAME && f->VALUE && strcmp(f->NAME, f->VALUE) == 0',
    'over': 'f->NAME && strlen(f->NAME) > VALUE'},
    '    if (TEST)\n        errors_add(errors, "NAME", ERROR);\n',
    ' &&\n        ', ' || ', '')
PYTHON = Language({
    'set': 'f.get("NAME")', 'not': 'not %s', 'missing': '"NAME" not in given',
    'number': 'f.get("NAME", USUAL) == VALUE',
    'word': 'f.get("NAME", USUAL) == VALUE',
    'unlike': 'f.get("NAME", USUAL) != VALUE',
    'same': '"NAME" in f and f["NAME"] == f.get("VALUE")',
    'over': 'len(f.get("NAME", "")) > VALUE'},
    '    if TEST:\n        errors["NAME"] = (\n            ERROR)\n',
    ' and \\\n            ', ' or ', '\n' + ' ' * 12)
NODE = Language({
    'set': 'f.NAME', 'set list': 'f.NAME?.length > 0', 'not': '!(%s)',
    'missing': 'given.NAME === undefined',
    'number': '(f.NAME ?? USUAL) === VALUE',
    'word': '(f.NAME ?? USUAL) === VALUE',
    'same': 'f.NAME !== undefined && f.NAME === f.VALUE',
    'over': 'f.NAME?.length > VALUE'},
    '    if (TEST)\n        errors.NAME = ERROR;\n', ' && ', ' || ', '')
LUA = Language({
    'set': 'task.NAME', 'set list': '#(task.NAME or {}) > 0',
    'set number': 'task.NAME and task.NAME > 0', 'not': 'not (%s)',
    'missing': 'not given.NAME', 'number': '(task.NAME or USUAL) == VALUE',
    'word': '(task.NAME or USUAL) == VALUE',
    'unlike': '(task.NAME or USUAL) ~= VALUE',
    'same': 'task.NAME and task.NAME == task.VALUE',
    'over': '#(task.NAME or "") > VALUE'},
    '    if TEST then\n        refuse("NAME", ERROR)\n    end\n',
    ' and ', ' or ', '')


def condition(text: str, by_name: dict[str, options.Option],
              language: Language) -> str:
    found = CONDITION.fullmatch(text)
    if not found or found[2] not in by_name:
        raise SchemaError(f'schema/conflicts.toml: cannot read "{text}"')
    negation, name, missing, operator, value, length = found.groups()
    option, forms = by_name[name], language.forms
    if missing or length:
        form, value = forms['missing' if missing else 'over'], length
    elif not operator:
        form = forms.get(f'set {option.type.form}', forms['set'])
    elif value in option.choices:
        form, value = forms['word'], json.dumps(value)
    elif value in by_name or value.isdigit() and option.kind == 'count':
        form = forms['same' if value in by_name else 'number']
    else:
        raise SchemaError(f'schema/conflicts.toml: {name} cannot be {value}')
    if operator == '!=' and form == forms['word'] and 'unlike' in forms:
        form = forms['unlike']
    elif negation or operator == '!=':
        form = forms['not'] % form
    return (form.replace('f->NAME', f'f->{member(option)}')
            .replace('NAME', name).replace('VALUE', value or '')
            .replace('USUAL', json.dumps(option.default)))


def checks(source: Source, language: Language) -> str:
    by_name, out = {o.name: o for o in options.load(source)}, ''
    for conflict in source.rows('conflicts', Conflict):
        if conflict.name not in by_name or not conflict.when:
            raise SchemaError(f'schema/conflicts.toml: [{conflict.name}] must '
                              'be an option, and have conditions')
        tests = []
        for text in conflict.when:
            test = language.either.join(condition(one, by_name, language)
                                        for one in text.split(' or '))
            tests.append(f'({test})' if ' or ' in text else test)
        error = conflict.error or by_name[conflict.name].error
        lines = textwrap.wrap(error, 64, drop_whitespace=False) \
            if language.between_texts else [error]
        out += (language.check.replace('NAME', conflict.name)
                .replace('TEST', language.both.join(tests))
                .replace('ERROR',
                         language.between_texts.join(map(json.dumps, lines))))
    return out


def for_c(source: Source) -> str:
    return (f'    /* clang-format off */\n{checks(source, C)}'
            '    /* clang-format on */\n')


def for_python(source: Source) -> str:
    return checks(source, PYTHON)


def for_node(source: Source) -> str:
    return checks(source, NODE)


def for_lua(source: Source) -> str:
    return checks(source, LUA)
