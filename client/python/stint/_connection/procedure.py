# SPDX-License-Identifier: MIT
"""The loop for procedures, the verbs that steer their client through a job of
many calls. lua/base/procedure.lua describes the replies."""
from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Any

from .routing import Link
from .scripts import Failed
from .verbs import Verb

# Takes a question, and Redis's time in microseconds.
Answerer = Callable[[list[Any], int], Sequence[Any]]


def _flat(words: list[Any]) -> list[str]:
    return [word for one in words
            for word in (_flat(one) if isinstance(one, list) else [one])]


def _call(link: Link, verb: Verb, part: str, *args: str) -> list[str]:
    try:
        return ["OK", *_flat(link.caller.call(verb, part or None, *args)[1:])]
    except Failed as why:
        return [why.code, why.text]


def run(link: Link, verb: Verb, part: str, request: Sequence[Any],
        answer: Answerer = lambda *_: ()) -> Iterator[list[Any]]:
    """Yields what each call tells. The part "" is the fleet."""
    word, state, answers = "", "", list[Any]()
    while word != "DONE":
        now_us, word, part, state, told, asks = link.call(
            verb, part or None, state, len(request), *request, *answers)
        yield told
        answers = []
        for ask in asks:
            words = (_call(link, *ask) if word == "CALL"
                     else answer(ask, int(now_us)))
            answers += [len(words), *words]
