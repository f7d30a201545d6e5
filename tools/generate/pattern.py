# SPDX-License-Identifier: MIT
"""Reads the patterns of arguments and replies that schema/verbs.toml describes,
and matches lists of values against them."""
import dataclasses
import re
from collections.abc import Iterator, Sequence

from source import SchemaError

TOKEN = re.compile(r"\[|\](?:\.\.\.)?|[^\s\[\]]+")
WORD = re.compile(r"'(\w+)'|([a-z_]+)(?::(number\??|list|\w+(?:\|\w+)+))?")
KINDS = {'': '(?s:.*)', 'number': r'-?\d+', 'number?': r'(-?\d+)?'}


@dataclasses.dataclass(frozen=True)
class Word:
    """One value. A fixed word has no name, and its text as its kind."""
    name: str
    kind: str

    def choices(self) -> list[str]:
        """Returns the words that the value may be, if they are listed."""
        is_listed = self.kind not in KINDS and self.kind != 'list'
        return self.kind.split('|') if is_listed else []

    def fits(self, value: object) -> bool:
        if self.kind == 'list':
            return isinstance(value, list)
        return isinstance(value, str) and bool(
            re.fullmatch(KINDS.get(self.kind, self.kind), value))


@dataclasses.dataclass(frozen=True)
class Group:
    """Values that may be absent together."""
    items: Pattern
    repeats: bool


Pattern = tuple[Word | Group, ...]


def parse(text: str) -> Pattern:
    stack: list[list[Word | Group]] = [[]]
    for token in TOKEN.findall(text):
        if token == '[':
            stack.append([])
        elif token[0] == ']' and len(stack) > 1 and stack[-1]:
            items = tuple(stack.pop())
            stack[-1].append(Group(items, token != ']'))
        elif word := WORD.fullmatch(token):
            stack[-1].append(Word(word[2] or '', word[1] or word[3] or ''))
        else:
            raise SchemaError(f'the pattern "{text}" is wrong at "{token}"')
    if len(stack) > 1:
        raise SchemaError(f'the pattern "{text}" lacks a ]')
    return tuple(stack[0])


def words(pattern: Pattern) -> Iterator[Word]:
    for item in pattern:
        if isinstance(item, Group):
            yield from words(item.items)
        else:
            yield item


def show(pattern: Pattern) -> str:
    """Writes a pattern for the manual, with names in angle brackets."""
    return ' '.join(
        f'[{show(item.items)}]' + '...' * item.repeats
        if isinstance(item, Group)
        else f'<{item.name}>' if item.name else item.kind
        for item in pattern)


def matches(pattern: Pattern, values: Sequence[object]) -> bool:
    return len(values) in ends(pattern, values, {0})


def ends(pattern: Pattern, values: Sequence[object],
         starts: set[int]) -> set[int]:
    """Returns where a match can end that begins at one of `starts`."""
    for item in pattern:
        if isinstance(item, Word):
            starts = {i + 1 for i in starts
                      if i < len(values) and item.fits(values[i])}
            continue
        new = starts
        while new:
            new = ends(item.items, values, new) - starts
            starts = starts | new
            if not item.repeats:
                break
    return starts
