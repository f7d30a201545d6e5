# SPDX-License-Identifier: MIT
"""Writes the part of each verb's first comment that says how to call the verb:
its flags, arguments, reply and refusals."""
import functools
import pathlib
from collections.abc import Iterator

import pattern
import prose
import verbs
from output import Output
from source import SchemaError, Source

WIDTH = 98
FIRST_ARGUMENT = 3  # The protocol and the time come first.
ROOT = pathlib.Path(__file__).resolve().parents[2]


def comment(text: str, first: str, rest: str) -> str:
    """The library is ASCII, so microseconds are written as "us"."""
    return prose.lines(prose.line(text).replace('µ', 'u'), WIDTH,
                       '-- ' + first, '-- ' + rest)


def entry(label: str, text: str, width: int) -> str:
    """Explains one value. A line of `text` that begins with "- " is an item of
    a list."""
    opening, *items = text.split('\n- ')
    indent = ' ' * (width + 4)
    return comment(opening, f'  {label:{width}}  ', indent) + ''.join(
        comment(item, indent + '- ', indent + '  ') for item in items)


def show(form: pattern.Pattern) -> str:
    """Writes a pattern, with the words that a value may be in its place."""
    return ' '.join(
        f'[{show(item.items)}]' + '...' * item.repeats
        if isinstance(item, pattern.Group)
        else f'<{item.name}:{item.kind}>' if item.name and item.choices()
        else f'<{item.name}>' if item.name else item.kind
        for item in form)


def argument_labels(verb: verbs.Verb) -> Iterator[tuple[str, str]]:
    """Yields the name and the label of each argument. A repeated argument has
    the index of its first occurrence."""
    for form in verb.arguments:
        first = 1 if verb.public else FIRST_ARGUMENT
        for i, word in enumerate(pattern.words(form), first):
            if word.name:
                yield word.name, f'ARGV[{i}] {word.name}'


def entries(verb: verbs.Verb, labels: dict[str, str]) -> str:
    width = max(map(len, labels.values()), default=0)
    return ''.join(entry(label, verb.words[name], width)
                   for name, label in labels.items())


def forms(title: str, texts: list[str]) -> str:
    return ''.join(comment(text, f'{"or:" if i else title:>{len(title)}} ',
                           ' ' * (len(title) + 1))
                   for i, text in enumerate(texts))


def write(name: str, source: Source) -> str:
    if 'verbs' not in source.cache:
        source.cache['verbs'] = {v.name: v for v in verbs.load(source)}
    verb = source.cache['verbs'].get(name)
    if verb is None:
        raise SchemaError(f'schema/verbs/ lacks the verb {name}')
    arguments = dict(argument_labels(verb))
    replied = {word.name: word.name for form in verb.reply
               for word in pattern.words(form)
               if word.name and word.name not in arguments}
    return ''.join([
        ' '.join(['-- FLAGS:', *verb.flags]) + '\n',
        forms('Arguments:', [show(form) or 'none' for form in verb.arguments]),
        entries(verb, arguments),
        forms('Reply:', [show(form) if verb.public else f'<now_us> {show(form)}'
                         for form in verb.reply]),
        entries(verb, replied),
        f'-- Refuses: {", ".join(verb.refuses)}\n' if verb.refuses else ''])


def outputs() -> list[Output]:
    return [Output(str(path.relative_to(ROOT)),
                   functools.partial(write, path.stem), 'call')
            for path in sorted(ROOT.glob('lua/verbs/*/*.lua'))]
