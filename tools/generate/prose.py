# SPDX-License-Identifier: MIT
"""Lays out the sentences of the schema for comments, help texts and pages."""
import re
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


def lines(text: str, width: int, first: str, rest: str | None = None) -> str:
    """As `wrap`, but ends with a newline. No line breaks at a no-break space,
    which then becomes a blank."""
    filled = textwrap.fill(text, width, initial_indent=first,
                           subsequent_indent=first if rest is None else rest,
                           break_on_hyphens=False, break_long_words=False)
    return filled.replace('\xa0', ' ') + '\n'


def block_comment(text: str, width: int, indent: str, start: str = '/*') -> str:
    """Returns a comment of C or TypeScript."""
    return lines(text + '\xa0*/', width, f'{indent}{start} ', f'{indent} * ')


def sentences(text: str) -> list[str]:
    return re.split(r'(?<=\.) ', line(text))


def either(words: Sequence[str]) -> str:
    """Returns "a, b or c"."""
    return ' or '.join(filter(None, [', '.join(words[:-1]), *words[-1:]]))


def table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Returns a table in Markdown."""
    lines = ['| ' + ' | '.join(line(cell).replace('|', r'\|') for cell in row)
             + ' |\n' for row in [head, *rows]]
    lines.insert(1, '|---' * len(head) + '|\n')
    return ''.join(lines)


def links(headings: Iterable[str]) -> str:
    """Returns a line with a link to each of these headings of one page."""
    anchors: list[str] = []
    out = []
    for heading in headings:
        anchor = re.sub(r'[^\w -]', '', heading.lower()).replace(' ', '-')
        twins = anchors.count(anchor)  # such as `task` and `Task`
        anchors.append(anchor)
        out.append(f'[{heading}](#{anchor}{f"-{twins}" if twins else ""})')
    return ', '.join(out) + '\n'
