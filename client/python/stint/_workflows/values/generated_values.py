# SPDX-License-Identifier: MIT
"""Keeps what an annotation generates when a run reads a value, such as an id or
the time, unless a step has stored that beside its result. This concerns the
arguments, the results of children, and fields that a deployment has added.

A run stores new values as parts before it goes on. Each part has the member
`generated`, a list of pairs: the owner of a value, and a part with its path.
The owner is the name of a step, or empty for the arguments."""
from __future__ import annotations

import threading
from collections.abc import Iterable
from typing import Any

from ..._base import json as _json
from ..._base.generated import RESULT_BYTES_MAX
from ..._functions.registry import handlers
from ..._functions.signature import WrongCall
from ..._runs.run import Run
from ..journal.journal import Journal, Manner
from . import dropped_parts
from .annotation_form import form_of
from .dropped_parts import Part
from .step_values import parts_read, parts_written

_PART = "values#defaults"


def arguments_generate(run: Run) -> bool:
    return run._arguments is not None and any(
        form_of(codec).generates
        for codec in handlers[run.function].signature._codecs.values())


class GeneratedValues:
    def __init__(self, run: Run, journal: Journal) -> None:
        """The journal is loaded."""
        self._run, self._journal = run, journal
        self._lock = threading.Lock()
        self._known: dict[str, list[Any]] = {}
        self._n_parts = 0
        self._new: list[str] = []  # the JSON of each pair that is in no part
        self._unstored: dict[str, str] = {}  # the value of a part, by its name
        for name, step in list(journal.steps.items()):
            if name.startswith(_PART):
                self._n_parts = max(self._n_parts, int(name[len(_PART):]) + 1)
                for owner, part in step.get("generated", ()):
                    self._known.setdefault(owner, []).append(part)

    def kept(self, owner: str, value: Any, generated: Iterable[Part]) -> Any:
        """Returns the value with what an earlier run has generated in the same
        paths. An edit may have given a value for one since, and that stays."""
        new = {tuple(path): (path, part) for path, part in generated}
        known = [one for one in parts_read(owner, self._known.get(owner, []))
                 if new.pop(tuple(one[0]), None)]
        parts = parts_written(
            self._run, "the value of step " + owner if owner
            else "the arguments", new.values())
        if parts and self._run._has_steps:  # A plain call stores nothing.
            with self._lock:
                self._new += (_json.dumps([owner, one]) for one in parts)
        return dropped_parts.restored(value, known)

    def arguments(self) -> Any:
        run, signature = self._run, handlers[self._run.function].signature
        try:
            return self.kept("", run._arguments, dropped_parts.generated(
                (run.args, run.vars), run._arguments,
                lambda data: signature.decode(*data)))
        except WrongCall:  # A validator depends on the time. A replay says so.
            return run._arguments

    async def store(self, manner: Manner) -> None:
        """Each branch may call this, because Redis stores a part only once."""
        with self._lock:
            while self._new:
                some = [self._new.pop()]
                size = len(some[0].encode())
                while self._new and (size := size + 1 + len(
                        self._new[-1].encode())) <= RESULT_BYTES_MAX:
                    some.append(self._new.pop())
                self._unstored[_PART + str(self._n_parts)] = (
                    '{"generated":[%s]}' % ",".join(some))
                self._n_parts += 1
            unstored = list(self._unstored.items())
        for name, text in unstored:
            await self._journal.ask(manner, "part", name, "", text)
            with self._lock:
                self._unstored.pop(name, None)
