# SPDX-License-Identifier: MIT
"""Imports the modules of a worker. `configure(names=...)` holds for the whole
process, but a program that imports only one of the modules may never call it.
So each task is also served under the name that such a program queues."""
from __future__ import annotations

import builtins
import collections
import contextlib
import importlib
import sys
from collections.abc import Iterator
from typing import Any

from .._functions.registry import Names, registry

Imports = dict[str, set[str]]  # by the module that imports


@contextlib.contextmanager
def _imports_noted() -> Iterator[Imports]:
    imports: Imports = collections.defaultdict(set)
    plain, is_noting = builtins.__import__, True

    def noting(name: str, globals: Any = None, locals: Any = None,
               fromlist: Any = (), level: int = 0) -> Any:
        module = plain(name, globals, locals, fromlist, level)
        if is_noting and isinstance(globals, dict):
            name = getattr(module, "__name__", name) if fromlist else name
            imports[str(globals.get("__name__"))].update(
                [name, *("%s.%s" % (name, one) for one in fromlist or ())])
        return module

    builtins.__import__ = noting
    try:
        yield imports
    finally:
        is_noting = False
        if builtins.__import__ is noting:  # else a library has wrapped it
            builtins.__import__ = plain


def _loaded_by(module: str, imports: Imports) -> set[str]:
    found: set[str] = set()
    left = [module]
    while left:
        if (one := left.pop()) and one not in found:
            found.add(one)
            left += [one.rpartition(".")[0], *imports.get(one, ())]
    return found


def _serve_as(module: str, loaded: set[str], names: Names) -> None:
    for handler in list(registry.handlers.values()):
        if handler.origin.module not in loaded:
            continue
        name = handler.name_in(names)
        if name == handler.name:
            continue
        served = registry.handlers.setdefault(name, handler)
        print("stint: a program that imports only %s queues %s as %s. %s Call "
              "stint.configure in a module that %s imports." % (
                  module, handler.name, name,
                  "This worker serves both names." if served is handler
                  else "Here that name belongs to %s." % served.origin.module,
                  module), file=sys.stderr)


def load(modules: list[str]) -> None:
    if len(modules) == 1:
        importlib.import_module(modules[0])
        return
    with _imports_noted() as imports:
        for module in modules:
            importlib.import_module(module)
    for module in modules if registry.choices else ():
        loaded = _loaded_by(module, imports)
        chosen = [names for by, names in registry.choices.items()
                  if by in loaded]
        _serve_as(module, loaded, chosen[-1] if chosen else "bare")
