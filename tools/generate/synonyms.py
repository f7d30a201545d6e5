# SPDX-License-Identifier: MIT
"""The words of other queues, which a refusal answers with Stint's own."""
from source import Source

COMMENT = 'Pairs of schema/synonyms.toml: " other=own ", without underscores.'


def literals(source: Source, between: str) -> str:
    """Returns one text as several string literals, with `between` and a new
    line between them. A program looks in it for a pair, with its blanks."""
    lines = [' ']
    for own, others in source.toml('synonyms').items():
        for other in others:
            pair = f'{other}={own} '.replace('_', '')
            if len(lines[-1] + pair) > 70:
                lines.append('')
            lines[-1] += pair
    return f'{between}\n'.join(f'    "{line}"' for line in lines)


def for_c(source: Source) -> str:
    return (f'/* {COMMENT} */\nstatic const char synonyms[] =\n'
            f'{literals(source, "")};\n')
