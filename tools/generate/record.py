# SPDX-License-Identifier: MIT
"""The fields of a state record. schema/record.toml explains the members."""
import dataclasses
import re

from source import SchemaError, Source

# Lua keeps these in the same table as the fields.
RESERVED = {'status', 'fence', 'token', 'worker', 'next', 'start', 'stop',
            'unknown_pairs', 'was_simple'}
# The heading of each topic in the manual.
TOPICS = {
    'options': 'Options', 'runs': 'Runs', 'limits': 'Limits',
    'workflows': 'Workflows',
    'unique': 'Unique tasks', 'dependencies': 'Dependencies and batches',
    'steps': 'Steps', 'declarations': 'Declarations', 'schedules': 'Schedules',
    'broadcasts': 'Broadcasts'}
CHANGERS = ('edit', 'declaration', 'own code')
# The phases of a workflow, as in lua/task/phases.lua.
PHASES = ('working', 'restarting', 'clearing', 'undoing', 'aborting',
          'owing', 'stuck', 'waived', 'undone', 'ended')


@dataclasses.dataclass(frozen=True)
class Field:
    name: str
    key: str
    kind: str
    topic: str
    about: str
    rule: bool = False
    simple: bool = False
    handed: bool = False
    changed_by: str | None = None
    c: str | None = None
    phases: list[str] | None = None


def fault_of(field: Field, fields: list[Field]) -> str | None:
    if field.name in RESERVED:
        return 'the name is reserved'
    if not re.fullmatch('[a-z]+', field.key):
        return 'key must have only lower-case letters'
    if sum(other.key == field.key for other in fields) > 1:
        return 'another field has the same key'
    if field.kind not in ('number', 'text', 'flag'):
        return 'kind must be number, text or flag'
    if field.topic not in TOPICS:
        return 'topic must be one of: ' + ', '.join(TOPICS)
    if field.rule and field.kind == 'text':
        return 'a rule must be a number or a flag'
    if (field.rule or field.changed_by) and field.changed_by not in CHANGERS:
        return 'changed_by must be one of: ' + ', '.join(CHANGERS)
    if not set(field.phases or ()) <= set(PHASES):
        return 'phases must be some of: ' + ', '.join(PHASES)
    return None


def load(source: Source) -> list[Field]:
    fields = source.rows('record', Field)
    for field in fields:
        if fault := fault_of(field, fields):
            raise SchemaError(f'schema/record.toml: [{field.name}]: {fault}')
    return fields
