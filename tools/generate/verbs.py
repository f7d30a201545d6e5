# SPDX-License-Identifier: MIT
"""The verbs of schema/verbs/. schema/verbs.toml explains their keys."""
import dataclasses
from typing import Any

import actions
import pattern
from source import SchemaError, Source


@dataclasses.dataclass(frozen=True)
class Verb:
    name: str
    topic: str
    about: str
    flags: list[str]
    example: str
    arguments: list[pattern.Pattern]  # a pattern for each form
    reply: list[pattern.Pattern]
    words: dict[str, str]  # with those that it shares with other verbs
    key: str = 'group'
    public: bool = False
    refuses: list[str] = dataclasses.field(default_factory=list)
    positions: list[str] = dataclasses.field(default_factory=list)

    def named_words(self) -> list[pattern.Word]:
        return [word for form in self.arguments + self.reply
                for word in pattern.words(form) if word.name]

    def reply_positions(self) -> dict[str, int]:
        """Numbers the values of the reply. Redis's time is at position 0."""
        return {word.name.upper(): i
                for i, word in enumerate(pattern.words(self.reply[0]), 1)}


def forms(given: str | list[str]) -> list[pattern.Pattern]:
    return [pattern.parse(text)
            for text in ([given] if isinstance(given, str) else given)]


def make(name: str, topic: str, table: dict[str, Any],
         shared: dict[str, Any]) -> Verb:
    """Raises TypeError for a missing or unknown key."""
    own = table.get('words', {})
    verb = Verb(name, topic, **{**table,
                                'arguments': forms(table.get('arguments', '')),
                                'reply': forms(table.get('reply', '')),
                                'words': {**shared['words'], **own}})
    used = {word.name for word in verb.named_words()}
    for wrong, text in (
            (used - set(verb.words), 'no sentence explains the word'),
            (set(own) - used, 'no pattern has the word'),
            (set(verb.refuses) - set(shared['refusals']), 'unknown refusal'),
            ({verb.key} - {'group', 'fleet', 'both'}, 'unknown key')):
        if wrong:
            raise SchemaError(f'{text} "{min(wrong)}"')
    return verb


def load(source: Source) -> list[Verb]:
    shared = source.toml('verbs')
    abouts = {action.verb: action.about for action in actions.load(source)}
    verbs = []
    for topic in shared['topics']:
        for name, table in source.toml(f'verbs/{topic}').items():
            if name in abouts:
                table = {'about': abouts.pop(name), **table}
            try:
                verbs.append(make(name, topic, table, shared))
            except (SchemaError, TypeError) as error:
                raise SchemaError(
                    f'schema/verbs/{topic}.toml: [{name}]: {error}') from None
    if abouts:
        raise SchemaError(f'schema/verbs/ lacks the verb {min(abouts)}, which '
                          'schema/actions.toml names')
    return verbs
