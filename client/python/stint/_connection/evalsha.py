# SPDX-License-Identifier: MIT
"""Cuts the library of functions into scripts, for a Redis without functions.
Each script has the text that lua/link.awk gives it, so the package and
the C programs share what either has loaded."""
from __future__ import annotations

import hashlib
import re

_FUNCTION = "redis.register_function{function_name='stint_"
_CALLBACK = "%s%s', callback=function(KEYS, ARGV)\n"


class Scripts:
    def __init__(self, library: str) -> None:
        self._library = library
        self._sha1s: dict[str, str] = {}

    def text(self, verb: str) -> bytes:
        library, head = self._library, _CALLBACK % (_FUNCTION, verb)
        start = library.index(head) + len(head)
        body = library[start:library.index("\nend, flags={", start)]
        front = library[library.index("\n") + 1:library.index(_FUNCTION)]
        loader, *modules = re.split(r"(?m)^(?=sources\[)", front)
        # The body lists the modules that it needs, each in quotes.
        needed = "".join(m for m in modules
                         if m[m.index("'"):m.index("]")] in body)
        return ("%s%sreturn (function(KEYS, ARGV)\n%s\nend)(KEYS, ARGV)\n"
                % (loader, needed, body)).encode()

    def sha1(self, verb: str) -> str:
        if verb not in self._sha1s:
            self._sha1s[verb] = hashlib.sha1(self.text(verb)).hexdigest()
        return self._sha1s[verb]
