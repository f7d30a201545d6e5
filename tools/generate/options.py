# SPDX-License-Identifier: MIT
"""The options of a task. schema/options.toml and kinds.toml explain the
members. `load` checks them, and works out what follows from them."""
import dataclasses
import json
from typing import Any

import record
from prose import either
from source import SchemaError, Source

TOPICS = ('What runs', 'Names', 'When it runs', 'Repeating', 'Failures',
          'Dependencies', 'Duplicates', 'What is kept')


@dataclasses.dataclass(frozen=True)
class Kind:
    name: str
    form: str
    stored: list[str]
    manual: str
    value: str
    error: str
    c: str
    python: str
    typescript: str
    openapi: dict[str, Any]


@dataclasses.dataclass(frozen=True)
class Entry:
    """A table of options.toml, as it is written."""
    name: str
    kind: str
    stored: str
    topic: str
    about: str
    more: str = ''
    unset: str = ''
    flag: str = ''
    value: str = ''
    default: Any = None
    default_with_cronline: Any = None
    least: int = 0
    most: int | str = 0
    choices: tuple[str, ...] = ()
    needs: tuple[str, ...] = ()
    error: str = ''
    needs_error: str = ''
    field: str = ''
    announce: str = ''
    implied: bool = False
    inherited: bool = False
    declined: str = ''
    editable: bool = False
    copied: bool = True
    harmless: bool = False


@dataclasses.dataclass(frozen=True, kw_only=True)
class Option(Entry):
    """An entry in which everything that was left out is filled in."""
    most: int
    type: Kind
    rule: str  # the key of its field in a record, or ''
    is_shown: bool  # the status has it as an option, not as a field of its own

    @property
    def is_as_given(self) -> bool:
        """Its default is stored like any other value, if a task names it."""
        return (bool(self.rule) and self.type.form in ('number', 'count')
                and not self.implied)


def default_of(entry: Entry, kind: Kind) -> Any:
    if entry.choices:
        return entry.choices[0]
    return {'flag': False, 'list': []}.get(kind.form, entry.default)


def fault_of(entry: Entry, kind: Kind | None, field: record.Field | None,
             limits: dict[str, int]) -> str | None:
    if kind is None:
        return f'kinds.toml has no kind {entry.kind}'
    if entry.topic not in TOPICS:
        return f'topic must be {either(TOPICS)}'
    if entry.stored not in kind.stored:
        return f'stored must be {either(kind.stored)} for this kind'
    if (entry.kind == 'choice') != bool(entry.choices):
        return 'a choice needs choices, and no other kind has them'
    if kind.form in ('number', 'count') and not entry.most:
        return 'a number needs `most`'
    if isinstance(entry.most, str) and entry.most not in limits:
        return f'limits.toml has no {entry.most}'
    if entry.kind in ('count', 'factor') and entry.default is None:
        return 'this kind needs a default'
    most = limits[entry.most] if isinstance(entry.most, str) else entry.most
    if most and entry.default is not None and \
            not entry.least <= entry.default <= most:
        return 'the default is out of its range'
    if entry.kind == 'flag' and entry.default:
        return 'a flag is false unless it is given'
    if (entry.stored == 'record') != (field is not None):
        return 'stored = "record" goes with a field that record.toml has'
    if field and not field.rule and entry.kind != 'unique':
        return f'its field {field.name} needs rule = true'
    if field and entry.editable != (field.changed_by == 'edit'):
        return 'editable = true goes with changed_by = "edit" in its field'
    return None


def load(source: Source) -> list[Option]:
    kinds = {kind.name: kind for kind in source.rows('kinds', Kind)}
    fields = {field.name: field for field in record.load(source)}
    limits, status = source.toml('limits'), source.toml('status')
    entries, options = source.rows('options', Entry), []
    for entry in entries:
        field = fields.get(entry.field)
        fault = fault_of(entry, kinds.get(entry.kind), field, limits)
        if not set(entry.needs) <= {other.name for other in entries}:
            fault = 'needs names an unknown option'
        if fault:
            raise SchemaError(f'schema/options.toml: [{entry.name}]: {fault}')
        kind = kinds[entry.kind]
        most = limits[entry.most] if isinstance(entry.most, str) else entry.most
        options.append(dataclasses.replace(
            Option(**vars(entry), type=kind, rule=field.key if field else '',
                   is_shown=entry.name not in status),
            most=most, default=default_of(entry, kind),
            choices=tuple(entry.choices), needs=tuple(entry.needs),
            flag=entry.flag or entry.name.replace('_', '-'),
            value=entry.value or '|'.join(entry.choices) or kind.value,
            error=entry.error or kind.error.format(
                least=entry.least, most=most, choices=either(entry.choices)),
            needs_error=entry.needs_error
            or f'has no meaning without {either(entry.needs)}'))
    return options


def by_topic(source: Source) -> dict[str, list[Option]]:
    options = load(source)
    return {topic: [o for o in options if o.topic == topic] for topic in TOPICS}


def in_order(source: Source, which: str, names: list[str]) -> list[str]:
    """Returns a list of order.toml, with the other `names` in place of "*"."""
    listed: list[str] = source.toml('order')[which]
    at = listed.index('*')
    return [*listed[:at], *(name for name in names if name not in listed),
            *listed[at + 1:]]


def json_order(source: Source) -> list[str]:
    """Returns the names of the options in the JSON of a stored task."""
    return in_order(source, 'json',
                    [o.name for o in load(source) if o.stored == 'json'])


def rule_order(source: Source) -> list[str]:
    """Returns the names of the options that become rules of queue_task.
    `immediate` is left out, because it is a part of the rule of `priority`."""
    return in_order(source, 'rules', [
        o.name for o in load(source)
        if (o.rule or o.announce) and o.name != 'immediate'])


def default_text(option: Option) -> str:
    """Says what holds without the option. Returns '' if that is obvious."""
    def shown(value: Any) -> str:
        return f'`{value}`' if isinstance(value, str) else json.dumps(value)

    if option.unset:
        return option.unset
    if option.default is None or option.default is False or \
            option.default == []:
        return ''
    if option.default_with_cronline is None:
        return shown(option.default)
    return (f'{shown(option.default)}, or '
            f'{shown(option.default_with_cronline)} with a cronline')


def summary(option: Option) -> str:
    """Returns the description, followed by the default."""
    default = default_text(option)
    if default == 'required':
        return option.about
    return option.about + (f' Default: {default}.' if default else '')
