# SPDX-License-Identifier: MIT
"""Writes the reference of the public functions, and that of the verbs."""
import pattern
import prose
import verbs
from source import Source

WIDTH = 150
PUBLIC = '''\
# Functions in Redis

These functions are for `redis-cli`, and for languages that have no package.
Each takes the key `{stint:GROUP}` and its arguments, and returns one string.
[A guide](../guides/redis-cli.md) shows them, and `stint library load` loads
them. All other functions whose names begin with `stint_` are private, and may
change with any release.

A function with the flag `no-writes` may be called with `FCALL_RO`. One with
`allow-oom` also works when Redis's memory is full.

A function that refuses a call has changed nothing. The first word of its error
says why:

'''
PRIVATE = '''\
# The verbs

This page is for developers of Stint. The verbs are private: only Stint's own
programs call them, and they may change with any release. Users call
[the public functions](reference/verbs.md). [keys.md](keys.md) describes the
stored data, and what to do when a call fails.

    FCALL stint_VERB 1 KEY 1 0 ARGUMENTS...

- KEY is `{stint:GROUP}` for a group, or `{stint}` for the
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


def section(verb: verbs.Verb) -> str:
    key = '{stint}' if verb.key == 'fleet' else '{stint:main}'
    facts = {
        'Key': KEYS[verb.key],
        'Arguments': forms_text(verb.arguments),
        'Reply': forms_text(verb.reply),
        'Refusals': ', '.join(verb.refuses),
        'Flags': ', '.join(f'`{flag}`' for flag in verb.flags)}
    head = '' if verb.public else '1 0 '
    call = f"redis-cli FCALL stint_{verb.name} 1 '{key}' {head}{verb.example}"
    return '\n'.join(filter(None, [
        f'### {verb.name}\n', prose.wrap(verb.about, WIDTH) + '\n',
        f'    {call.rstrip()}\n',
        ''.join(f'- {name}: {text}\n' for name, text in facts.items() if text),
        words_table(verb)]))


def page(source: Source, introduction: str, is_public: bool) -> str:
    shared = source.toml('verbs')
    chosen = [verb for verb in verbs.load(source) if verb.public == is_public]
    refusals = {**ANY_VERB, **{word: shared['refusals'][word]
                               for verb in chosen for word in verb.refuses}}
    topics = {title: some for topic, title in shared['topics'].items()
              if (some := [verb for verb in chosen if verb.topic == topic])}
    parts = [introduction + prose.table(['refusal', 'meaning'],
                                        sorted(refusals.items())),
             prose.table(['topic', 'names'], (
                 (title, ', '.join(f'[{v.name}](#{v.name})' for v in some))
                 for title, some in topics.items()))]
    for title, some in topics.items():
        parts += [f'## {title}\n', *map(section, some)]
    return '\n'.join(parts)


def public(source: Source) -> str:
    return page(source, PUBLIC, is_public=True)


def private(source: Source) -> str:
    return page(source, PRIVATE, is_public=False)
