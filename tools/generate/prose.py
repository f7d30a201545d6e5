# SPDX-License-Identifier: MIT
"""Lays out the sentences of the schema for comments, help texts and pages."""
import textwrap
from collections.abc import Iterable, Sequence


def line(text: str) -> str:
    """Joins the lines of a text."""
    return ' '.join(text.split())


def wrap(text: str, width: int, first: str = '', rest: str = '') -> str:
    """Breaks a text into lines. `first` and `rest` stand before them."""
    return textwrap.fill(line(text), width, initial_indent=first,
                         subsequent_indent=rest, break_on_hyphens=False,
                         break_long_words=False)


def either(words: Sequence[str]) -> str:
    """Returns "a, b or c"."""
    return ' or '.join(filter(None, [', '.join(words[:-1]), words[-1]]))


def table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Returns a table in Markdown."""
    lines = ['| ' + ' | '.join(line(cell).replace('|', r'\|') for cell in row)
             + ' |\n' for row in [head, *rows]]
    lines.insert(1, '|---' * len(head) + '|\n')
    return ''.join(lines)
