# SPDX-License-Identifier: MIT
"""The fields of a task's status and of its runs. schema/status.toml explains
the members."""
import dataclasses
from typing import Any, NamedTuple

import record
from source import SchemaError, Source


class Type(NamedTuple):
    manual: str
    typescript: str
    openapi: dict[str, Any]
    c: str  # puts the member NAME of the struct `t` into the JSON object `o`


def ref(name: str) -> dict[str, Any]:
    return {'$ref': f'#/components/schemas/{name}'}


RUN_STATUSES = ['RUNNING', 'COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED', 'LOST',
                'CONTINUED', 'ASSIGNED', 'QUEUED', 'EXPIRED']
C_TEXT = 'json_put(o, "NAME", json_of_text(t->NAME));'
C_VALUE = 'value_put(how, o, "NAME", t->NAME);'
TYPES = {
    'text': Type('string', 'string', {'type': 'string'}, C_TEXT),
    'text or null': Type('string', 'string | null',
                         {'type': ['string', 'null']}, C_TEXT),
    'count': Type('whole number', 'number', {'type': 'integer'},
                  'json_put(o, "NAME", json_of_number(t->NAME));'),
    'time': Type('time', 'string | null', ref('TimeOrNull'),
                 'json_put(o, "NAME", json_of_time(t->NAME_ms));'),
    'any': Type('any JSON', 'any', {}, C_VALUE),
    'release': Type('string', 'string | null', {'type': ['string', 'null']},
                    'release_put(o, "NAME", t->worker);'),
    'status': Type('word', 'Status', ref('Status'), C_TEXT),
    'kind': Type('word', 'Kind | null',
                 {'oneOf': [ref('Kind'), {'type': 'null'}]}, C_TEXT),
    'run status': Type('word', 'string', {'enum': RUN_STATUSES}, C_TEXT),
    # payload_put also puts vars, context, cut and locked.
    'args': Type('array', 'any[]', {}, 'payload_put(how, o, t);'),
    'vars': Type('object', 'Record<string, any>', {}, ''),
    'cut': Type('array', "('args' | 'vars' | 'context')[]",
                {'type': 'array',
                 'items': {'enum': ['args', 'vars', 'context']}}, ''),
    'evidence': Type('object', 'Record<string, any> | null', {}, C_VALUE),
    'progress': Type('object', '{percent: number | null; text: string}', {
        'type': 'object', 'required': ['percent', 'text'],
        'properties': {'percent': {'type': ['number', 'null']},
                       'text': {'type': 'string'}},
        'additionalProperties': False}, ''),
    'texts': Type('array', 'string[]',
                  {'type': 'array', 'items': {'type': 'string'}}, ''),
    'runs': Type('array', 'RunStatus[]',
                 {'type': 'array', 'items': ref('Run')}, ''),
}


@dataclasses.dataclass(frozen=True)
class Field:
    name: str
    type: str
    about: str
    when: str = ''
    field: str = ''
    only_http: bool = False

    def summary(self) -> str:
        when = f' It is there only {self.when}.' if self.when else ''
        return self.about + when


def load(source: Source, name: str = 'status') -> list[Field]:
    """Reads status.toml or run.toml."""
    fields = source.rows(name, Field)
    for field in fields:
        if field.type not in TYPES:
            raise SchemaError(f'schema/{name}.toml: [{field.name}]: '
                              f'there is no type {field.type}')
    return fields


def counts(source: Source) -> dict[str, record.Field]:
    """Returns the fields of a record that a status shows as they are, by their
    names in the status."""
    known = {f.name: f for f in record.load(source) if f.c}
    shown = [field for field in load(source) if field.field]
    for field in shown:
        if field.field not in known or field.type != 'count':
            raise SchemaError(
                f'schema/status.toml: [{field.name}]: it must be a count, and '
                'its field needs a member `c` in record.toml')
    return {field.name: known[field.field] for field in shown}
