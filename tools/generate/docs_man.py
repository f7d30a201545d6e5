# SPDX-License-Identifier: MIT
"""Turns man pages into Markdown, for those who read the manual in a browser.

It knows the macros of mdoc that our pages use. Any other one is an error."""
import re

from source import SchemaError, Source

# How each macro shows a word. Neighbouring words form one span of code.
CODE = {'Fl': '-%s', 'Ar': '%s', 'Cm': '%s', 'Ic': '%s', 'Li': '%s', 'Ev': '%s',
        'Pa': '%s', 'Va': '%s', 'Ql': '%s', 'Sq': '%s', 'Nm': '%s', 'Sx': '%s',
        'Dv': '%s', 'Fn': '%s()', 'In': '<%s>'}
# Macros that add text and change nothing else. \0 joins two words.
MARKS = {'Ns': '\0', 'Oo': '[\0', 'Oc': '\0]'}
ENCLOSURES = {'Op': '[%s]', 'Pq': '(%s)', 'Dq': '"%s"'}
ESCAPES = {r'\(dq': '"', r'\~': ' ', r'\&': '', r'\-': '-', r'\e': '\\',
           r'\fB': '`', r'\fR': '`'}
SKIPPED = {'\\"', 'Dd', 'Dt', 'Os'}
PUNCTUATION = {',', '.', ';', ':', ')'}


def plain(text: str) -> str:
    return re.sub('|'.join(map(re.escape, ESCAPES)),
                  lambda escape: ESCAPES[escape[0]], text)


def inline(words: list[str], macro: str = '') -> str:
    """Returns the text of a line of macros, without backticks."""
    out = []
    for i, word in enumerate(words):
        if word in ENCLOSURES:
            out.append(ENCLOSURES[word] % inline(words[i + 1:]))
            break
        if word in CODE:
            macro = word
        elif word in MARKS or word in PUNCTUATION:
            out.append(MARKS.get(word, '\0' + word))
        elif word == '|' or not macro:
            out.append(plain(word))
        else:
            # A placeholder has capitals. Choices are shown as users type them.
            is_placeholder = macro == 'Ar' and not re.search('[|=]', word)
            out.append(CODE[macro] % plain(
                word.upper() if is_placeholder else word))
    return re.sub(' ?\0 ?', '', ' '.join(out))


def phrase(words: list[str]) -> str:
    """Returns a line of macros as Markdown."""
    end = ''
    while words[-1] in PUNCTUATION:
        words, end = words[:-1], words[-1] + end
    if words[0] == 'Xr':
        return f'{words[1]}({words[2]}){end}'
    if words[0] == 'Dq':
        return inline(words) + end
    if words[0] == 'Pq':
        inner = phrase if words[1] in CODE else inline
        return f'({inner(words[1:])}){end}'
    if words[0] not in CODE and words[0] not in ENCLOSURES:
        raise SchemaError(f'a man page has the unknown macro {words[0]}')
    return f'`{inline(words)}`{end}'


def page(source: Source, path: str, title: str) -> str:
    text = source.text(path)
    # The name and the synopsis say nothing that the sections do not.
    text = text[text.index('.Sh DESCRIPTION'):]
    text = re.sub(r'^\.Nm(?=$| ,)', '.Nm stint', text, flags=re.M)
    out, indent, is_literal = f'# {title}\n', '', False
    for line in text.splitlines():
        macro, *words = line[1:].split() if line.startswith('.') else ['']
        if macro in ('Bd', 'Ed'):
            is_literal = macro == 'Bd'
            out += '\n```\n' if is_literal else '```\n\n'
        elif not macro:
            out += plain(line if is_literal else indent + line) + '\n'
        elif macro == 'Sh':
            out += f'\n## {" ".join(words).capitalize()}\n\n'
        elif macro == 'Ss':
            out += f'\n### {inline(words)}\n\n'
        elif macro == 'It':
            out += f'- `{inline(words)}`:\n'
        elif macro in ('Pp', 'Bl', 'El'):
            indent = {'Pp': indent, 'Bl': '  ', 'El': ''}[macro]
            out += '\n'
        elif macro not in SKIPPED:
            out += indent + phrase([macro, *words]) + '\n'
    out = re.sub(r'`:\n(?=- )', '`\n', out)  # an item without text
    return re.sub(r'\n{3,}', '\n\n', out)


def commands(source: Source) -> str:
    return page(source, 'docs/stint.1', 'The program stint')


def configuration(source: Source) -> str:
    return page(source, 'docs/stint-worker.json.5',
                'The configuration of a worker')
