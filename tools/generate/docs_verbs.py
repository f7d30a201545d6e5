# SPDX-License-Identifier: MIT
"""Writes the reference of the verbs, for those who call them themselves."""
import pattern
import prose
import verbs
from source import Source

WIDTH = 150
INTRODUCTION = '''\
# Functions in Redis

Stint's rules are functions in Redis, which this manual calls verbs. The
libraries call them for you. Read this page if you call them yourself, from
`redis-cli` or from a language that has no package. `stint library load` loads
them. [keys.md](../keys.md) describes the stored data, and what to do when a
call fails.

[add](#add), [show](#show) and [counts](#counts) take only the key and their
arguments, and return one string. [A guide](../guides/redis-cli.md) shows them.
All other verbs are called like this:

    FCALL stint_VERB 1 KEY 1 0 ARGUMENTS...

- KEY is `{stint:GROUP}` for a group, which is a queue, or `{stint}` for the
  fleet.
- `1` is the version of the protocol, and `0` tells the verb to use Redis's
  clock.
- Each reply is a list of strings and lists. It begins with Redis's time in µs,
  which the forms below leave out. A later version may add elements at the end.
- In a form, `<name>` stands for a value. Brackets hold what may be absent, and
  `...` means that it may be repeated.
- A verb with the flag `no-writes` may be called with `FCALL_RO`. One with
  `allow-oom` also works when Redis's memory is full.

A verb that refuses a call has changed nothing. The first word of its error says
why:

'''
ANY_VERB = {'PROTOCOL': 'The library or the data are of another major version.',
            'TRYAGAIN': 'The cluster is moving the keys. Call again later.'}
KEYS = {'group': 'a group', 'fleet': 'the fleet',
        'both': 'a group or the fleet'}


def forms_text(forms: list[pattern.Pattern]) -> str:
    return ', or '.join(f'`{pattern.show(form)}`' if form else 'none'
                        for form in forms)


def words_table(verb: verbs.Verb) -> str:
    rows = {}
    for word in verb.named_words():
        choices = [f'`{choice}`' for choice in word.choices()]
        label = f'`{word.name}`' + (
            f' ({prose.either(choices)})' if choices else
            ' (a list)' if word.kind == 'list' else '')
        rows[label] = verb.words[word.name].replace('\n- ', '<br>- ')
    return prose.table(['value', 'meaning'], rows.items()) if rows else ''


def section(verb: verbs.Verb, users: dict[str, list[str]]) -> str:
    key = '{stint}' if verb.key == 'fleet' else '{stint:main}'
    facts = {
        'Key': KEYS[verb.key],
        'Arguments': forms_text(verb.arguments),
        'Reply': forms_text(verb.reply),
        'Refusals': ', '.join(verb.refuses),
        'Flags': ', '.join(f'`{flag}`' for flag in verb.flags),
        'Users': ', '.join(f'`{user}`' for user, duties in users.items()
                           if set(duties) & set(verb.duties))}
    head = '' if verb.public else '1 0 '
    call = f"redis-cli FCALL stint_{verb.name} 1 '{key}' {head}{verb.example}"
    return '\n'.join(filter(None, [
        f'### {verb.name}\n', prose.wrap(verb.about, WIDTH) + '\n',
        f'    {call.rstrip()}\n',
        ''.join(f'- {name}: {text}\n' for name, text in facts.items() if text),
        words_table(verb)]))


def write(source: Source) -> str:
    shared, all_verbs = source.toml('verbs'), verbs.load(source)
    users = {name: user['duties']
             for name, user in source.toml('users')['users'].items()}
    refusals = sorted({**shared['refusals'], **ANY_VERB}.items())
    topics = {title: [verb for verb in all_verbs if verb.topic == topic]
              for topic, title in shared['topics'].items()}
    parts = [INTRODUCTION + prose.table(['refusal', 'meaning'], refusals),
             '## All verbs\n',
             prose.table(['topic', 'verbs'], (
                 (title, ', '.join(f'[{v.name}](#{v.name})' for v in some))
                 for title, some in topics.items()))]
    for title, some in topics.items():
        parts += [f'## {title}\n', *(section(verb, users) for verb in some)]
    return '\n'.join(parts)
