# SPDX-License-Identifier: MIT
"""What the dashboard must know of the options to read and to show them."""
import options
import prose
from source import Source

KINDS = {'json': 'json', 'number': 'number', 'count': 'number', 'list': 'words'}


def kinds(source: Source) -> str:
    # A no-break space keeps a name beside its kind.
    entries = (f"{o.name}:\xa0'{KINDS[o.type.form]}',"
               for o in options.load(source) if o.type.form in KINDS)
    return prose.lines(' '.join(entries), 88, '    ')


def seconds(source: Source) -> str:
    names = (f"'{o.name}'," for o in options.load(source)
             if o.kind in ('seconds', 'timeout'))
    return prose.lines(' '.join(names), 88, '    ')
