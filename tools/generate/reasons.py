# SPDX-License-Identifier: MIT
"""Writes the sentences of `why` as a table of Lua."""
import re

from lua_options import literal
from source import SchemaError, Source

PLACEHOLDER = re.compile(
    r'\{[a-z_]+(:(span|time|phrase|parents|[a-z ]+\|[a-z ]+))?\}')


def load(source: Source) -> dict[str, str]:
    sentences: dict[str, str] = source.toml('reasons')
    for name, sentence in sentences.items():
        if re.search('[{}]', PLACEHOLDER.sub('', sentence)):
            raise SchemaError(
                f'schema/reasons.toml: {name} has a wrong placeholder')
        if '{outcome}' in sentence.removesuffix('{outcome}'):
            raise SchemaError(
                f'schema/reasons.toml: {name} must end with its outcome')
    return sentences


def for_lua(source: Source) -> str:
    def escaped(sentence: str) -> str:  # The library is ASCII.
        return ''.join(chr(byte) if byte < 128 else f'\\{byte}'
                       for byte in literal(sentence).encode())

    return ('-- The sentences of why. schema/reasons.toml explains their '
            'placeholders.\nlocal sentences = {}\n\nsentences.BY_NAME = {\n'
            + ''.join(f'    {name} = {escaped(sentence)},\n'
                      for name, sentence in load(source).items())
            + '}\n\nreturn sentences\n')
