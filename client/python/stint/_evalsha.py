# SPDX-License-Identifier: MIT
"""Cuts the library of functions into scripts, for a Redis without functions.
Each script has the text that cmake/embed_lua.cmake gives it, so the package and
the C programs share what either has loaded. Only fleet_list differs: if a C
program finds its own, it believes that all scripts are loaded."""
from __future__ import annotations

import hashlib

_FUNCTION = "redis.register_function{function_name='stint_"
_CALLBACK = "%s%s', callback=function(KEYS, ARGV)\n"


class Scripts:
    def __init__(self, library: str) -> None:
        self._library = library
        self._sha1s: dict[str, str] = {}

    def text(self, verb: str) -> bytes:
        library, head = self._library, _CALLBACK % (_FUNCTION, verb)
        prelude = library[library.index("\n") + 1:library.index(_FUNCTION)]
        start = library.index(head) + len(head)
        body = library[start:library.index("\nend, flags={", start)]
        mark = "-- of a package\n" if verb == "fleet_list" else ""
        return ("%sreturn (function(KEYS, ARGV)\n%s\nend)(KEYS, ARGV)\n%s"
                % (prelude, body, mark)).encode()

    def sha1(self, verb: str) -> str:
        if verb not in self._sha1s:
            self._sha1s[verb] = hashlib.sha1(self.text(verb)).hexdigest()
        return self._sha1s[verb]
