# SPDX-License-Identifier: MIT
"""The tasks of Stint's turns in Python. They write what stint_worker.py needs
to know into the file of notes."""

import asyncio
import os
import time

import stint

WHAT = os.environ.get("STINT_BENCH_WORD")
NOTES = os.environ.get("STINT_BENCH_NOTES", "")
IS_ASYNC = WHAT in ("keep", "nap")
has_begun = False


def note(line: str) -> None:
    """A file object would cost each fork the import of a codec."""
    fd = os.open(NOTES, os.O_WRONLY | os.O_APPEND)
    os.write(fd, line.encode() + b"\n")
    os.close(fd)


def handle(text: str) -> int | None:
    global has_begun
    at_ns = time.monotonic_ns()
    if not has_begun:
        has_begun = True
        note(f"start {at_ns}")
    if WHAT == "listen":
        note(f"late {at_ns - int(text[:20])}")
    elif WHAT == "wait":
        time.sleep(0.05)
    return 1 if WHAT in ("serve", "attend", "mixed") else None


async def ahandle(text: str) -> int:
    handle(text)
    if WHAT == "nap":
        await asyncio.sleep(0.05)
    return 1


if IS_ASYNC:
    import uvloop

    asyncio.set_event_loop(uvloop.new_event_loop())
noop, *mixed = (
    stint.task(name=f"noop{k}", group="bench", retry_failed=3)(
        ahandle if IS_ASYNC else handle)
    for k in ("", *range(10)))
