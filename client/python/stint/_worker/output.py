# SPDX-License-Identifier: MIT
"""Sends what overlapping runs print to the output of the right run. A run that
has its process to itself needs none of this: the worker reads the process's
descriptors."""
from __future__ import annotations

import contextlib
import os
import sys
from collections.abc import Callable
from typing import Any

from .._runs import run as _run

CHUNK_CHARS = 64 * 1024  # of output in one frame


def flush() -> None:
    own = sys.__stdout__, sys.__stderr__
    is_usual = sys.stdout is own[0] and sys.stderr is own[1]
    for stream in own if is_usual else (sys.stdout, sys.stderr, *own):
        try:
            if stream is not None:
                stream.flush()
        except (OSError, ValueError):
            pass  # the task has closed it


def _divert(stream: Any, copies: bool) -> Callable[[], None]:
    """Changes the stream itself, since handlers of logging have kept it."""
    plain, pid = stream.write, os.getpid()

    def write(text: str) -> Any:
        run = _run.owner()
        if (run is None or not run._overlaps or run._is_over
                or os.getpid() != pid or not isinstance(text, str)):
            return plain(text)
        for at in range(0, len(text), CHUNK_CHARS):
            piece = text[at:at + CHUNK_CHARS]
            run._send(run, {"type": "output", "text": piece})
        return plain(text) if copies else len(text)

    stream.write = write
    return lambda: setattr(stream, "write", plain)


def divert(copies: bool) -> list[Callable[[], None]]:
    """Diverts the standard streams, and returns what restores them. With
    `copies`, the streams get the text, too."""
    undo = []
    streams = ((sys.stdout, sys.stderr) if copies
               else (sys.__stdout__, sys.__stderr__))
    for stream in {id(one): one for one in streams}.values():
        with contextlib.suppress(AttributeError):  # None, or it takes no change
            undo.append(_divert(stream, copies))
    return undo
