# SPDX-License-Identifier: MIT
"""Reads and writes frames: a length of four bytes and a JSON object
(worker/PROTOCOL.md)."""
from __future__ import annotations

import json
import struct
from typing import Any

from ._generated import FRAME_BYTES_MAX

_scan = json.JSONDecoder().raw_decode


class BrokenFrame(Exception):
    """The bytes are no frame. kind: length, json or type. before: the frames in
    front of it."""

    def __init__(self, kind: str, text: str) -> None:
        super().__init__(text)
        self.kind = kind
        self.before: list[dict[str, Any]] = []


def frame(text: str) -> bytes:
    """Makes a frame of the text of a JSON object."""
    data = text.encode("utf-8")
    return struct.pack(">I", len(data)) + data


def decode(data: bytes | bytearray) -> dict[str, Any]:
    try:
        text = data.decode("utf-8")
        o, end = _scan(text) if text[0] == "{" else (None, 0)
        if end < len(text):  # it has blanks around it, or is broken
            o = json.loads(text)
    except (ValueError, RecursionError) as why:
        raise BrokenFrame("json", "is not JSON: %s" % why) from None
    if not isinstance(o, dict):
        raise BrokenFrame("json", "is not a JSON object")
    if not isinstance(o.get("type"), str):
        raise BrokenFrame("type", "has no type")
    return o


class Frames:
    """Puts frames together from pieces."""

    def __init__(self) -> None:
        self.rest = bytearray()

    def feed(self, data: bytes) -> list[dict[str, Any]]:
        """Returns the frames that are complete. Raises BrokenFrame."""
        found: list[dict[str, Any]] = []
        self.rest += data
        try:
            while len(self.rest) >= 4:
                (size,) = struct.unpack_from(">I", self.rest)
                if not 1 <= size <= FRAME_BYTES_MAX:
                    raise BrokenFrame("length", "has %d bytes" % size)
                if len(self.rest) < 4 + size:
                    break
                found.append(decode(self.rest[4:4 + size]))
                del self.rest[:4 + size]
        except BrokenFrame as why:
            why.before = found
            raise
        return found
