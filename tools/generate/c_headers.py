# SPDX-License-Identifier: MIT
"""Reads the public headers of C, for the reference.

The comment directly above a declaration describes it. A comment with dashes
begins a section, and any other comment that stands alone is text of that
section. A declaration without a comment is an error."""
import dataclasses
import re
import textwrap

from source import SchemaError, Source

FOLDER = 'client/include/stint'
# The headers that a reader needs first. The others follow by name.
FIRST = ['stint.h', 'base.h', 'client.h', 'worker.h']
TOKEN = re.compile(r'''
    (?P<comment> /\*.*?\*/ ) (?P<gap> \n\n )?
  | (?P<directive> \#(?:\\\n|[^\n])* )
  | (?P<declaration> [a-z_A-Z] (?: \{\n.*?\n\} | [^;{] )* ; )
    (?: \ /\*.*?\*/ )?
''', re.S | re.X)
NO_TEXT = re.compile(r'/\* (SPDX|clang-format|(begin|end) generated)')
UNLISTED = re.compile(r'#(?!define)|#define (\w+_H|\w+_INIT|STINT_VERSION_\w+|'
                      r'STINT_API|STINT_CHECKED)\b|struct \w+;')


@dataclasses.dataclass(frozen=True)
class Item:
    """`kind` is "function", "type", "section" or "text"."""
    kind: str
    name: str = ''
    code: str = ''
    text: str = ''


@dataclasses.dataclass(frozen=True)
class Header:
    name: str
    about: str
    items: list[Item]


def comment_text(comment: str) -> str:
    return re.sub(r'^ \* ?', '', comment[3:-2], flags=re.M).strip()


def paragraphs(text: str) -> list[tuple[str, list[str]]]:
    """Splits a comment into ("code", lines), ("list", items) and
    ("text", [text])."""
    found = []
    for paragraph in filter(None, text.split('\n\n')):
        if paragraph.startswith('    '):
            found.append(('code', textwrap.dedent(paragraph).split('\n')))
        elif paragraph.startswith('- '):
            found.append(('list', paragraph[2:].split('\n- ')))
        else:
            found.append(('text', [paragraph]))
    return found


def signature(code: str) -> tuple[str, str, list[str]]:
    """Returns the type, the name and the parameters of a function."""
    code = re.sub(r'STINT_API|STINT_CHECKED|__attribute__.*', '', code)
    head, rest = ' '.join(code.split()).split('(', 1)
    name = re.split('[ *]', head)[-1]
    parameters = re.split(r', (?![^(]*\))', rest.rstrip('; ')[:-1])
    return head.removesuffix(name).strip(), name, parameters


def declaration(code: str, text: str) -> Item:
    if code.startswith('STINT_API'):
        return Item('function', signature(code)[1], code, text)
    names = re.match(r'#define (\w+)|((?:struct|enum) \w+) \{|enum \{.*?'
                     r'^ *(STINT_\w+)|typedef.*?(\w+)[);]', code, re.S | re.M)
    if names is None:
        raise SchemaError(f'{FOLDER}: cannot read {code!r}')
    return Item('type', names[names.lastindex or 0], code, text)


def read(source: Source, name: str) -> Header:
    body = re.sub(r'#ifdef __cplusplus\n.*?#endif', '',
                  source.text(f'{FOLDER}/{name}'), flags=re.S)
    head, body = body.split('#ifndef', 1)
    items, above = [], ''
    for token in TOKEN.finditer('#ifndef' + body):
        code = token['directive'] or token['declaration']
        if code is None:
            text = comment_text(token['comment'])
            if text.startswith('----'):
                items.append(Item('section', text.strip('- ')))
            elif NO_TEXT.match(token['comment']):
                continue
            elif token['gap']:
                items.append(Item('text', text=text))
            else:
                above = text
        elif not UNLISTED.match(code):
            items.append(declaration(code, above))
            if not above:
                raise SchemaError(f'{name}: {items[-1].name} has no comment')
            above = ''
    return Header(name, comment_text(head[head.rindex('/* '):].strip()), items)


def load(source: Source) -> list[Header]:
    names = sorted(path.name for path in (source.root / FOLDER).glob('*.h'))
    return [read(source, name)
            for name in FIRST + [name for name in names if name not in FIRST]]
