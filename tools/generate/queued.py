# SPDX-License-Identifier: MIT
"""Writes the function that derives the kind of a QUEUED task, for each
language. schema/queued.toml explains the members."""
import dataclasses
import json
import re
from collections.abc import Callable

import record
from source import SchemaError, Source

# What a field is if the record lacks it. The others are 0 then.
ABSENT = {'repeats': 1}


@dataclasses.dataclass(frozen=True)
class Kind:
    name: str
    about: str
    when: list[str] = dataclasses.field(default_factory=list)


@dataclasses.dataclass(frozen=True)
class Language:
    field: Callable[[record.Field], str]
    words: dict[str, str]  # for next, now, != and or
    branch: str  # has the placeholders TEST and NAME
    last: str


def load(source: Source) -> list[Kind]:
    return source.rows('queued', Kind)


def names(source: Source) -> list[str]:
    """Returns the names as users see them, with the most common kind first."""
    return [kind.name for kind in reversed(load(source))]


def body(source: Source, language: Language) -> str:
    words = {f.name: language.field(f) for f in record.load(source) if f.c}
    words |= language.words

    def comparison(text: str) -> str:
        found = re.fullmatch(r'(\w+) (>|!=) (\w+)', text)
        if not found or not all(side in words or side.isdigit()
                                for side in (found[1], found[3])):
            raise SchemaError(f'schema/queued.toml: cannot read "{text}"')
        return ' '.join(words.get(word, word) for word in found.groups())

    return ''.join(
        (language.branch if kind.when else language.last)
        .replace('TEST', f' {words["or"]} '.join(map(comparison, kind.when)))
        .replace('NAME', kind.name) for kind in load(source))


def for_lua(source: Source) -> str:
    return body(source, Language(
        lambda f: f"field(record, ' {f.key}=', {ABSENT.get(f.name, 0)})",
        {'next': 'due', 'now': 'now', '!=': '~=', 'or': '\n        or'},
        "    if TEST then\n        return 'NAME'\n    end\n",
        "    return 'NAME'\n")).replace(' \n', '\n')


def for_c(source: Source) -> str:
    return body(source, Language(
        lambda f: f'st->{f.c}',
        {'next': 'st->next_ms', 'now': 'now_ms', 'or': '||'},
        '    if (TEST)\n        return "NAME";\n', '    return "NAME";\n'))


def c_names(source: Source) -> str:
    return ''.join(f'    "{name}",\n' for name in names(source))


def for_python(source: Source) -> str:
    return ('"""The kinds of a QUEUED task."""\n'
            'from collections.abc import Mapping\n\n'
            f'KINDS = (\n{c_names(source)})\n\n\n'
            'def kind_of(rules: Mapping[str, str], next_ms: int, '
            'now_ms: int) -> str:\n'
            '    """`rules` are the fields of its record."""\n'
            '    def field(key: str, absent: int = 0) -> float:\n'
            '        return float(rules.get(key, absent))\n\n'
            ) + body(source, Language(
        lambda f: f'field("{f.key}", {ABSENT[f.name]})' if f.name in ABSENT
        else f'field("{f.key}")',
        {'next': 'next_ms', 'now': 'now_ms', 'or': 'or'},
        '    if TEST:\n        return "NAME"\n', '    return "NAME"\n'))


def for_node(source: Source) -> str:
    return ('// The kinds of a QUEUED task.\n'
            f'const KINDS = {json.dumps(names(source))};\n\n'
            '/** @param {{rules: Record<string, any>, next: number}} st '
            '@param {number} nowMs */\n'
            'function kindOf({rules, next}, nowMs) {\n'
            ).replace('"', "'") + body(source, Language(
        lambda f: f'(rules.{f.key} ?? {ABSENT.get(f.name, 0)})',
        {'next': 'next', 'now': 'nowMs', '!=': '!==', 'or': '||'},
        "    if (TEST)\n        return 'NAME';\n",
        "    return 'NAME';\n")) + '}\n'


def typescript(source: Source) -> str:
    words = ' | '.join(f"'{name}'" for name in names(source))
    return f'    {words};\n'


def for_web(source: Source) -> str:
    return ''.join(f"    {kind.name}: '{kind.about}',\n"
                   for kind in reversed(load(source)))


def table(source: Source) -> str:
    return '| kind | the task |\n|---|---|\n' + ''.join(
        f'| `{kind.name}` | {kind.about} |\n' for kind in load(source))
