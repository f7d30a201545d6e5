# SPDX-License-Identifier: MIT
"""sys.exit(0) completes a run or a step. But a handler of SIGTERM may call it
in the middle of any work, and that work has not completed."""
from __future__ import annotations

import inspect
import re
import signal
import traceback
from collections.abc import Iterator
from types import FrameType

_STOPS = ("SIGTERM", "SIGINT", "SIGHUP", "SIGQUIT", "SIGUSR2")


def _signals_behind(e: SystemExit, numbers: list[int]) -> Iterator[int]:
    """A handler gets the number of its signal and a frame. From a pool of
    processes, which inherit our handlers, only a traceback's text comes."""
    for frame, _ in traceback.walk_tb(e.__traceback__):
        names, rest, _rest_named, values = inspect.getargvalues(frame)
        more = values.get(rest or "")
        given = [*map(values.get, names),
                 *(more if type(more) is tuple else ())]
        yield from (one for one, after in zip(given, given[1:])
                    if type(after) is FrameType and type(one) is int
                    and one in numbers)
    called = re.findall(r'File "(.*)", line \d+, in (.*)',
                        str(getattr(e.__cause__, "tb", "")))
    for number in numbers:
        code = getattr(signal.getsignal(number), "__code__", None)
        if code and (code.co_filename, code.co_name) in called:
            yield number


def exit_code(e: SystemExit) -> str | int | None:
    """Returns e.code, but in place of a handler's success what a shell would
    say of that signal."""
    if e.code:
        return e.code
    numbers = [one.value for one in signal.Signals if one.name in _STOPS]
    return next((128 + one for one in _signals_behind(e, numbers)), e.code)
