# SPDX-License-Identifier: MIT
"""The Redis of testing(): the rules and testing/lua/, run by lupa."""
from __future__ import annotations

import functools
import hashlib
import importlib
import json
import threading
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from .._base.errors import Error
from .._connection.scripts import Library
from .._control.limits import limit_words
from .._functions.registry import Handler, handlers, registry
from .._queueing import cron, inheritance


class ResponseError(Exception):
    """An error reply, under the name that redis-py has for it."""


def _sha1hex(data: bytes) -> bytes:
    return hashlib.sha1(data, usedforsecurity=False).hexdigest().encode()


def _cron_next(text: bytes, after_ms: bytes) -> bytes:
    task = json.loads(text)
    ms = cron.Cron(task["cronline"]).next_ms(
        cron.zone_open(task.get("timezone", "UTC")), int(after_ms))
    return b"" if ms is None else b"%d" % ms


def _declaration(group: Sequence[str] = "*", session: float | str = "",
                 **settings: Any) -> str:
    """Returns the settings of a limit as declare_limits.lua takes them."""
    words = limit_words(settings | {"running": 1} if session
                        else settings) if session or settings else []
    if session:
        words += ["session", session if isinstance(session, str)
                  else str(round(session * 1000))]
    return " ".join(["group", ",".join(group), *words])


def _line(word: object) -> bytes:
    data = word if isinstance(word, bytes) else (  # A text may be an enum.
        word if isinstance(word, str) else str(word)).encode()
    return (data.replace(b"%", b"%25").replace(b"\0", b"%00")
            .replace(b"\n", b"%0a") + b"\n")


@functools.cache
def _compiled(path: Path) -> tuple[threading.Lock, Callable[[], Any]]:
    """Returns the lock of a Lua state, and what opens an empty server in it.
    Tests share the state, because compiling takes longer than most of them."""
    try:
        lupa = importlib.import_module("lupa.lua51")
    except ImportError:
        raise Error("stint.testing() needs a package: pip install "
                    "'lupa>=2.9'", "SYSTEM") from None
    lua = lupa.LuaRuntime(encoding=None)
    server = lua.compile(path.with_name("testing.lua").read_bytes())
    library = lua.eval("loadstring")(b"--" + path.read_bytes(), b"=library.lua")
    return threading.Lock(), lambda: server(library, _sha1hex, _cron_next)


class Server:
    def __init__(self, library: Library) -> None:
        self._lock, make = _compiled(Path(library.path))
        self._declared: dict[str, Handler] = {}
        self._limits: dict[str, dict[str, Any]] = {}
        with self._lock:
            self._serve = make()

    def call(self, *words: object) -> Any:
        if self._declared != handlers:
            self._declared = dict(handlers)
            self.call("DECLARE", *(
                word for name, handler in self._declared.items()
                for word in (name, inheritance.rules_of(handler.defaults))))
        if self._limits != registry.limits:
            self._limits = dict(registry.limits)
            self.call("LIMITS", *(
                word for name, given in self._limits.items() for word in (
                    name, _declaration(**given))))
        with self._lock:
            text = self._serve(b"".join(map(_line, words)))
        why, reply = json.loads(text.decode("utf-8", "replace"))
        if why is not None:
            raise ResponseError(why)
        return reply
