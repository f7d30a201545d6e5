# SPDX-License-Identifier: MIT
"""Does the imports that loaded modules have declared with `lazy import`. A
replay skips the step that would have used them, but needs the classes of its
value. Stored data chooses only the order: it never adds a module."""
from __future__ import annotations

import sys
from collections.abc import Iterator

_tried: set[str] = set()


def _candidates(path: str) -> list[str]:
    """Any import of the application may load the class's module in turn. Those
    that lead to it by their names come first."""
    package = path.partition(".")[0]
    ranks = {}
    for name in set(getattr(sys, "lazy_modules", ())) - _tried:  # from 3.15
        top = name.partition(".")[0]
        if top == package or top not in sys.stdlib_module_names:
            ranks[name] = (not (path + ".").startswith(name + "."),
                           top != package, name)
    return sorted(ranks, key=ranks.__getitem__)


def resolve_for(path: str) -> Iterator[None]:
    """Yields after each import, so that the caller can stop once it has found
    the class or function of that path."""
    if "." not in path or "<locals>" in path:
        return
    while path.rpartition(".")[0] not in sys.modules and (
            names := _candidates(path)):
        parent, _, last = names[0].rpartition(".")  # `last` may be no module.
        try:
            __import__(parent or last, fromlist=[last] if parent else [])
        except Exception:  # It may be optional. Its first use raises again.
            pass
        _tried.add(names[0])
        yield
