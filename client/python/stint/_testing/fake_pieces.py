# SPDX-License-Identifier: MIT
"""Stores and loads large values for the runs of testing(), as
worker/calls/pieces.c does."""
from __future__ import annotations

import hashlib
from functools import partial
from typing import Any

from .._control.large_values import REFERENCE, context_of, joined
from .._queueing.encryption import PIECE_PREFIX, keys_load
from .fake_redis import Server

_PIECE_BYTES = 192 * 1024 - 128


class Pieces:
    def __init__(self, server: Server, name: str, id: str) -> None:
        """`name` is that of the run in testing/lua/worker.lua."""
        self._server, self._name, self._id = server, name, id

    def put(self, place: str, text: str) -> dict[str, Any]:
        """Returns the member "large_result". Raises ResponseError."""
        data, keys, at = text.encode(), keys_load(), 0
        digest = hashlib.sha256(data).hexdigest()[:40]
        pieces: list[str] = []
        while at < len(data):  # A character that is cut goes to the next piece.
            pieces.append(data[at:at + _PIECE_BYTES].decode(errors="ignore"))
            at += len(pieces[-1].encode())
        for k, piece in enumerate(PIECE_PREFIX + one for one in pieces):
            context = context_of(self._id, place, digest, k, len(pieces))
            stored = keys.seal(context, self._id, piece) if keys else piece
            self._server.call("PUT_PIECE", self._name, place, digest, k,
                              len(pieces), len(data), stored)
        return {"bytes": len(data), "digest": digest}

    def get(self, place: str, digest: str, parent: str = "") -> Any:
        return joined(
            partial(self._server.call, "GET_PIECE", self._name, parent),
            parent.rpartition("/")[2] or self._id, place, digest)[0]


def reference(large: dict[str, Any], rest: str) -> str:
    return '{"sealed":"%s%s","rest":%s}' % (REFERENCE, large["digest"], rest)
