# SPDX-License-Identifier: MIT
"""Reads a value that is stored in pieces (docs/keys.md, Large values)."""
from __future__ import annotations

import json
from collections.abc import Callable
from functools import partial
from typing import Any

from .._base.errors import Error, NotFound
from .._connection.routing import Link
from .._queueing.encryption import PIECE_PREFIX, unseal

#: How the member "sealed" of a reference begins.
REFERENCE = "999999999."


def context_of(id: str, step: str, digest: str, k: int, n: int) -> str:
    """Returns what goes into the encryption of a piece."""
    return "piece %s %d %d %s %s" % (digest, k, n, id, step)


def joined(get_piece: Callable[[str, str, str], list[Any]], id: str, step: str,
           digest: str) -> tuple[Any, str]:
    """Returns the value, and the step's reference if it is that of a step.
    `get_piece` calls that verb with a step, a digest and a number."""
    texts: list[str] = []
    n, reference = 1, ""
    while len(texts) < n:
        _, count, piece, digest, found = get_piece(step, digest,
                                                   str(len(texts)))
        n, reference = int(count), reference or found
        opened = ({"piece": piece[1:]} if piece[:1] == PIECE_PREFIX else unseal(
            piece, context_of(id, step, digest, len(texts), n)))
        if "piece" not in opened:
            raise Error("task %s: its value is %s"
                        % (id, opened.get("locked", "damaged")), "NOAUTH")
        texts.append(opened["piece"])
    text = "".join(texts)
    del texts
    return json.loads(text), reference


def load(link: Link, group: str, id: str, step: str = "",
         digest: str = "") -> tuple[Any, str]:
    """Does what `joined` does. By default it loads the task's result."""
    def attempt(part: str) -> tuple[Any, str]:
        return joined(partial(link.call, "get_piece", part, id), id, step,
                      digest)

    part = link.route(group, id)
    try:
        return attempt(part)
    except NotFound:  # The group may have other parts than we know.
        link.refresh(group)
        if link.route(group, id) == part:
            raise
    return attempt(link.route(group, id))
