# SPDX-License-Identifier: MIT
"""Makes a module of the package for Node.js out of generated declarations."""
import re
from collections.abc import Callable

import prose
from source import Source


def commonjs(write: Callable[[Source], str]) -> Callable[[Source], str]:
    """The module exports all constants and functions at its top level."""
    def module(source: Source) -> str:
        text = write(source)
        names = sorted(re.findall(r'^(?:const|function) (\w+)', text, re.M))
        exports = prose.wrap(f'module.exports = {{{", ".join(names)}}};', 100,
                             rest=' ' * 18)
        return f"'use strict';\n{text}\n{exports}\n"
    return module
