# SPDX-License-Identifier: MIT
"""The kinds of keys in Redis, and all that follows from them. schema/keys.toml
explains the members."""
import dataclasses
import re
from collections.abc import Iterable

import prose
import record
from source import SchemaError, Source

# The heading of each topic in the manual. The page itself has the others.
TOPICS = {
    'places': '', 'tasks': 'What a task owns', 'indexes': 'Indexes of tasks',
    'group': 'The group itself', 'workers': 'Workers',
    'links': 'Dependencies and batches',
    'limits': 'Limits and circuit breakers', 'fleet': ''}
CHOICES = {
    'topic': tuple(TOPICS),
    'type': ('string', 'hash', 'list', 'set', 'zset', 'stream', 'any'),
    'owner': ('task', 'worker', 'limit', 'batch', 'action', 'client', 'group',
              'fleet'),
    'lifetime': ('live', 'stored', 'expires', 'kept')}
REMOVALS = {'hash': 'HDEL', 'zset': 'ZREM'}


@dataclasses.dataclass(frozen=True)
class Key:
    topic: str
    name: str
    key: str
    type: str
    owner: str
    lifetime: str
    about: str
    has_ids: bool = False
    only_with: list[str] = dataclasses.field(default_factory=list)
    size: str = ''
    is_precious: bool = False
    deleted_by: str = ''

    @property
    def prefix(self) -> str:
        """The key up to its variable word."""
        return re.sub('[A-Z].*', '', self.key)

    @property
    def has_word(self) -> bool:
        return self.prefix != self.key

    @property
    def goes_with_task(self) -> bool:
        return self.owner == 'task' and self.lifetime != 'expires'


def fault_of(k: Key, keys: list[Key], fields: set[str]) -> str | None:
    for member, choices in CHOICES.items():
        if getattr(k, member) not in choices:
            return f'{member} must be one of: ' + ', '.join(choices)
    if not re.fullmatch(r':[a-z]+:[A-Z][A-Z:@]*' if k.name.endswith('_OF')
                        else '(:[a-z_]+)+', k.key):
        return 'key must be :kind:WORD if the name ends in _OF, and else :name'
    if any((o.name == k.name) != (o.prefix == k.prefix) for o in keys):
        return 'a name and a key must always go together'
    if unknown := set(k.only_with) - fields:
        return f'schema/record.toml has no field {min(unknown)}'
    if k.goes_with_task != bool(k.size):
        return 'exactly those keys have a size that are deleted with a task'
    if k.goes_with_task and not k.deleted_by and not (
            k.key == k.prefix + 'ID' or not k.has_word and k.type in REMOVALS):
        return 'a task owns :kind:ID, or an entry of a hash or a zset'
    return None


def load(source: Source) -> list[Key]:
    keys = []
    for topic, tables in source.toml('keys').items():
        for name, table in tables.items():
            try:
                keys.append(Key(topic, name, **table))
            except TypeError as error:
                raise SchemaError(
                    f'schema/keys.toml: [{topic}.{name}]: {error}') from None
    fields = {field.name for field in record.load(source)}
    for k in keys:
        if fault := fault_of(k, keys, fields):
            raise SchemaError(
                f'schema/keys.toml: [{k.topic}.{k.name}]: {fault}')
    return keys


def names(source: Source) -> str:
    by_name = {k.name: k for k in load(source)}
    return ''.join(f"keys.{k.name} = '{k.prefix}'"
                   + (f' -- {k.key[len(k.prefix):]}' if k.has_word else '')
                   + '\n' for k in by_name.values())


def if_present(k: Key, statement: str) -> str:
    """Plain statements cost a task less than a loop over a table would."""
    if not k.only_with:
        return f'    {statement}\n'
    condition = ' or '.join(f'r.{field}' for field in k.only_with)
    return f'    if {condition} then\n        {statement}\n    end\n'


def lua_key(k: Key) -> str:
    return f'base .. keys.{k.name}' + ' .. id' * k.has_word


def deletion(source: Source) -> str:
    return ''.join(
        if_present(k, f"put(w, 'UNLINK', {lua_key(k)})" if k.has_word
                  else f"put(w, '{REMOVALS[k.type]}', {lua_key(k)}, id)")
        for k in load(source) if k.goes_with_task and not k.deleted_by)


def size(source: Source) -> str:
    return ''.join(
        if_present(k, f'bytes = bytes + sizes.{k.size}({lua_key(k)}, id, r, w)')
        for k in load(source) if k.goes_with_task)


def fsck_row(k: Key) -> str:
    members = [f"type = '{k.type}'"] if k.type != 'any' else []
    members += [f'{flag} = true' for flag in ('has_ids', 'is_precious')
                if getattr(k, flag)]
    if k.lifetime != 'expires' and k.owner in ('task', 'worker'):
        members.append(f"owner = '{k.owner}'")
    if k.only_with:
        members.append('only_with = {%s}' % ', '.join(map(repr, k.only_with)))
    return f"    {k.prefix.strip(':')} = {{{', '.join(members)}}},\n"


def fsck_tables(keys: list[Key], fixed: str, kinds: str) -> str:
    return (f'known_keys.{fixed} = {{\n' + ''.join(
        f'    {{keys.{k.name}' + f", '{k.type}'" * (k.type != 'any') + '},\n'
        for k in keys if not k.has_word)
        + f'}}\nknown_keys.{kinds} = {{\n'
        + ''.join(fsck_row(k) for k in keys if k.has_word) + '}\n')


def for_fsck(source: Source) -> str:
    keys = load(source)
    return (fsck_tables([k for k in keys if k.topic != 'fleet'],
                        'GROUP', 'KINDS')
            + fsck_tables([k for k in keys if k.topic == 'fleet'],
                          'FLEET', 'FLEET_KINDS'))


def for_checkers(source: Source) -> str:
    return ''.join(
        '        {"%s%s", "%s", KEY_%s},\n' % (
            '{stint}' if k.topic == 'fleet' else '{stint:*}',
            k.prefix + '*' * k.has_word, k.owner, k.lifetime.upper())
        for k in load(source))


def table(keys: Iterable[Key]) -> str:
    return '\n' + prose.table(
        ['key', 'type', 'owner', 'lifetime', 'content'],
        ((f'`{k.key}`', k.type.replace('zset', 'sorted set'), k.owner,
          k.lifetime, k.about) for k in keys)) + '\n'


def group_tables(source: Source) -> str:
    keys = load(source)
    return ''.join(f'### {heading}\n' * bool(heading)
                   + table(k for k in keys if k.topic == topic)
                   for topic, heading in TOPICS.items() if topic != 'fleet')


def fleet_table(source: Source) -> str:
    return table(k for k in load(source) if k.topic == 'fleet')
