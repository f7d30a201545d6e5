# SPDX-License-Identifier: MIT
"""Writes the reference of C from the headers: a page, and most of
libstint(3)."""
import re

import c_headers
import prose
from source import Source

INTRODUCTION = '''\
# Reference of C

This page has every function and type of libstint. `man libstint` has the same,
and also explains callbacks, threads and forks.
[The examples](../examples/README.md) are whole programs.
A *group* is a queue, and the *broker* serves the dashboard and HTTP.

    cc program.c $(pkg-config --cflags --libs stint)
'''


def prototype(code: str) -> str:
    """Returns a function's declaration without its attributes."""
    result, name, parameters = c_headers.signature(code)
    head = f'{result}{"" if result.endswith("*") else " "}{name}('
    unbroken = ', '.join(p.replace(' ', '\xa0') for p in parameters)
    return prose.lines(unbroken + ');', 100, head, ' ' * len(head)).rstrip()


def markdown(text: str) -> list[str]:
    def words(text: str) -> str:
        # Outside of backticks, Markdown would take these for its own marks.
        return re.sub(r'(`[^`]*`)|(\*\w+|<stint/\w+\.h>|\w+->\w+)',
                      lambda m: m[1] or f'`{m[2]}`', prose.line(text))

    forms = {'code': lambda line: f'    {line}\n',
             'list': lambda item: prose.lines(words(item), 120, '- ', '  '),
             'text': lambda text: prose.lines(words(text), 120, '')}
    return [''.join(map(forms[kind], lines))
            for kind, lines in c_headers.paragraphs(text)]


def page(source: Source) -> str:
    conventions, *headers = c_headers.load(source)
    index: list[tuple[str, list[str]]] = []
    blocks = []
    for header in headers:
        blocks += [f'## stint/{header.name}\n', *markdown(header.about)]
        for item in header.items:
            code = item.code
            if item.kind == 'section':
                index.append((item.name, []))
                blocks.append(f'### {item.name}\n')
            elif item.kind == 'function':
                index[-1][1].append(f'[{item.name}](#{item.name})')
                code = prototype(code)
            if code:
                blocks += [f'#### {item.name}\n', f'```c\n{code}\n```\n']
            blocks += markdown(item.text)
    table = prose.table(['topic', 'functions'], (
        (topic, ', '.join(links)) for topic, links in index if links))
    return '\n'.join([INTRODUCTION, table, '## Conventions\n',
                      *markdown(conventions.about), *blocks])


def roff_literal(lines: list[str]) -> str:
    text = ''.join(re.sub(r'^(?=\.)', r'\\&', line.replace('\\', r'\e')) + '\n'
                   for line in lines)
    return f'.Bd -literal -offset 2n\n{text}.Ed\n'


def roff(text: str) -> str:
    def sentences(text: str) -> str:
        text = re.sub('`([^`]*)`', r'\\fI\1\\fP', text)
        return ''.join(prose.lines(sentence, 78, '')
                       for sentence in prose.sentences(text))

    out = ''
    for kind, lines in c_headers.paragraphs(text):
        if kind == 'code':
            out += roff_literal(lines)
        elif kind == 'list':
            items = ''.join(f'.It\n{sentences(item)}' for item in lines)
            out += f'.Bl -bullet\n{items}.El\n'
        else:
            out += f'.Pp\n{sentences(lines[0])}'
    return out.removeprefix('.Pp\n')


def roff_item(item: c_headers.Item) -> str:
    if item.kind == 'type':
        return (f'.It Vt {item.name}\n{roff(item.text)}' +
                roff_literal(item.code.split('\n')))
    result, name, parameters = c_headers.signature(item.code)
    quoted = ' '.join(f'"{parameter}"' for parameter in parameters)
    return f'.It Ft "{result}" Fn {name} {quoted}\n{roff(item.text)}'


def man_conventions(source: Source) -> str:
    return roff(c_headers.read(source, 'stint.h').about)


def man_functions(source: Source) -> str:
    out, end_of_list = '', ''
    for header in c_headers.load(source)[1:]:
        about = f'.In stint/{header.name}\n.Pp\n{roff(header.about)}'
        for item in header.items:
            if item.kind == 'section':
                out += f'{end_of_list}.Ss {item.name}\n{about}'
                end_of_list = about = ''
            elif item.kind == 'text':
                out += end_of_list + roff(item.text)
                end_of_list = ''
            else:
                out += '' if end_of_list else '.Bl -tag -width 2n\n'
                out += roff_item(item)
                end_of_list = '.El\n'
    return out + end_of_list
