# SPDX-License-Identifier: MIT
"""Makes the frame that tells how a run ended (worker/PROTOCOL.md)."""
from __future__ import annotations

import contextlib
import functools
import json
import os
import signal
import sys
import traceback
from collections.abc import Collection
from json.encoder import encode_basestring
from types import TracebackType
from typing import Any

from .._base import json as _json
from .._base import stored_error
from .._base.errors import ChildFailed, StepFailed
from .._base.files import PACKAGE
from .._base.generated import (ASKED_RETRIES_MAX, ERROR_BYTES_MAX,
                               JSON_DEPTH_MAX, LARGE_BYTES_MAX)
from .._functions.registry import Errors, Handler
from .._functions.typed_values import Codec
from .exits import exit_code
from .run import NO_STEPS, Again, NoRetry, Retry, Run

Frame = dict[str, Any]

TEXT_BYTES_MAX = 256 * 1024  # of output: the worker keeps less
TOO_LARGE = ("has %%d bytes of JSON, more than %d. Keep it in your own storage,"
             " and return a reference to it" % LARGE_BYTES_MAX)

_FINAL = "_stint_is_final"  # an attribute of exceptions
_UNRUN = "_stint_is_unrun"  # another one

_HEADING = "Traceback (most recent call last):\n"
# Python may add a hint or a piece of source to the text of these.
_HINTED = AttributeError, ImportError, NameError, SyntaxError
_LOCATIONS_KEPT = 100
_CAUSES_MAX = 20  # Causes may form a cycle.
_frames: dict[tuple[object, ...], list[str]] = {}  # by the location of an error


class _Done(Frame):
    """A frame with a result, whose JSON is kept in `text`."""

    text: str


def size_of(text: str) -> int:
    """Returns its length in UTF-8."""
    return len(text) if text.isascii() else len(text.encode("utf-8"))


def clean(text: str, most: int, end: bool = False) -> str:
    """Returns at most so many bytes of the text, without NUL."""
    data = text.replace("\0", "\ufffd").encode("utf-8", "replace")
    data = data[-most:] if end else data[:most]
    return data.decode("utf-8", "ignore")


@functools.lru_cache(1024)
def _is_ours(file: str) -> bool:
    return os.path.abspath(file).startswith(PACKAGE)


def _own_traceback(tb: TracebackType | None) -> TracebackType | None:
    """Returns the traceback without the frames that call the task."""
    frames: list[TracebackType] = []
    while tb is not None:
        file = tb.tb_frame.f_code.co_filename
        if not _is_ours(file) and (frames or file != contextlib.__file__):
            frames.append(tb)
        tb = tb.tb_next
    for one in reversed(frames):
        tb = TracebackType(tb, one.tb_frame, one.tb_lasti, one.tb_lineno)
    return tb


def _last_lines(e: BaseException, tb: TracebackType | None) -> str:
    """Returns what follows the frames. Python is slow at the usual line."""
    kind = type(e)
    with contextlib.suppress(Exception):  # Python knows what to write then.
        if not isinstance(e, _HINTED) and not hasattr(e, "__notes__"):
            name, text = kind.__qualname__, str(e)
            if kind.__module__ not in ("builtins", "__main__"):
                name = kind.__module__ + "." + name
            return name + (": " + text if text else "") + "\n"
    return "".join(traceback.TracebackException(
        kind, e, tb, limit=0, compact=True).format_exception_only())


def _traceback_lines(e: BaseException, tb: TracebackType | None) -> list[str]:
    """Formats an error without a cause. Python parses the source of each frame
    for that, and tasks often fail at the same location, so this keeps the
    frames."""
    if _leaves(e)[0] is not e:  # A group indents its frames.
        return traceback.format_exception(type(e), e, tb)
    location, one = [], tb
    while one is not None:
        code, at = one.tb_frame.f_code, one.tb_lasti
        location.append((code.co_filename, code, at, one.tb_lineno))
        one = one.tb_next
    frames = _frames.get(key := tuple(location))
    if frames is None:
        if len(_frames) >= _LOCATIONS_KEPT:
            _frames.clear()
        frames = _frames[key] = traceback.format_tb(tb)
    return [_HEADING, *frames, _last_lines(e, tb)]


def _error_of(e: BaseException) -> str:
    name = type(e).__name__
    try:
        text = str(e)
    except Exception:
        text = "(its text cannot be made)"
    if isinstance(e, (Retry, NoRetry, StepFailed)):
        return text
    return "%s: %s" % (name, text) if text else name


def _is_one_of(e: BaseException, kinds: Errors) -> bool:
    return isinstance(e, kinds) or (isinstance(e, BaseExceptionGroup) and any(
        _is_one_of(one, kinds) for one in e.exceptions))


def _leaves(e: BaseException) -> list[BaseException]:
    if isinstance(e, BaseExceptionGroup):
        return [leaf for one in e.exceptions for leaf in _leaves(one)]
    return [e]


def _unwrapped(e: BaseException) -> BaseException:
    """The group of a TaskGroup would hide a failure that is final."""
    leaves = _leaves(e)
    return leaves[0] if all(isinstance(one, (StepFailed, NoRetry))
                            for one in leaves) else e


def gives_up(e: BaseException, retried: Collection[object] = ()) -> bool:
    """Tells whether a workflow that ends so has its undos run: the error or an
    explicit cause is a StepFailed or a NoRetry. Any other error may be a bug,
    also one that Stint raises in a replay. `retried` has the errors of steps
    that will be tried again."""
    def does(one: BaseException | None) -> bool:
        for _ in range(_CAUSES_MAX):
            if (not isinstance(one, Exception) or isinstance(one, Retry)
                    or any(one is its for its in retried)):
                return False
            if isinstance(_unwrapped(one), (StepFailed, NoRetry)):
                return True
            one = one.__cause__
        return False

    return does(e) or (not any(e is its for its in retried)
                       and all(map(does, _leaves(e))))


def cause_of(e: BaseException) -> dict[str, Any] | None:
    """Returns the copy of a child's error that its workflow gets."""
    e = _unwrapped(e)
    if isinstance(e, StepFailed):
        return e._stored
    return stored_error.stored(e) if isinstance(e, Exception) else None


def failed_in(run: Run, e: BaseException, handler: Handler,
              why_last: str = "") -> Frame:
    """Is `failed`, and tells if the run is a workflow that gives up."""
    out = failed(e, handler.retry_on, why_last)
    if (run._flow is not None or "workflow" in run.task) and gives_up(
            e, list(run._flow.retrying.values()) if run._flow else ()):
        out["gives_up"], out["retry"] = True, "never"
    return out


def _run_failed(e: BaseException, run: Run, handler: Handler,
                why_last: str = "") -> Frame:
    out = failed_in(run, e, handler, why_last)
    if "caller" in run.task and (cause := cause_of(e)):
        out["cause"] = json.dumps({"python": cause}, separators=(",", ":"))
    return out


def failed(e: BaseException, retry_on: Errors | None = None,
           why_last: str = "") -> Frame:
    """`why_last` says why no try would follow a Retry, if none would."""
    e = _unwrapped(e)
    path = "%s.%s" % (type(e).__module__, type(e).__qualname__)
    out: Frame = {"type": "failed",
                  "error": clean(_error_of(e), ERROR_BYTES_MAX),
                  "error_class": clean(path, ERROR_BYTES_MAX)}
    tb = _own_traceback(e.__traceback__)
    if isinstance(e, StepFailed) and e.error_class:
        out["error_class"] = e.error_class
    if (isinstance(e, StepFailed) and e.status == "TIMEOUT"
            and not isinstance(e, ChildFailed)):
        out["timeout"] = True
    if isinstance(e, Retry):
        out["retry"] = e.after or "now"
        if e.limit:
            out["limit"], why_last = e.limit, ""
        if why_last:
            out["error"] = clean("%s: %s" % (why_last, out["error"]),
                                 ERROR_BYTES_MAX)
    elif _UNRUN in vars(e):
        out["unrun"] = True
    elif _is_one_of(e, (StepFailed,)):  # every replay would raise it again
        out["retry"] = "never"
    elif isinstance(e, NoRetry) or _FINAL in vars(e) or (
            retry_on is not None and isinstance(e, Exception)
            and not _is_one_of(e, retry_on)):
        out["retry"] = "never"
    cause = e.__cause__ or (None if e.__suppress_context__ else e.__context__)
    meant = isinstance(e, (Retry, NoRetry))  # its location tells nothing
    if cause is not None or (tb is not None and not meant):
        try:
            lines = (_traceback_lines(e, tb) if cause is None
                     else traceback.format_exception(type(e), e, tb))
        except Exception:  # its str() fails
            lines = traceback.format_tb(tb)
        out["traceback"] = clean("".join(lines), TEXT_BYTES_MAX, end=True)
    return out


def _exited(e: SystemExit) -> Frame:
    """Treats sys.exit like the end of a program."""
    code = exit_code(e)
    if code is None or (isinstance(code, int) and code == 0):
        return {"type": "done"}
    if isinstance(code, int):
        out: Frame = {"type": "failed", "error": "exit status %d" % code}
        if code > 128:  # a signal, as shells write it
            out["signal"] = code - 128
        return out
    return {"type": "failed", "error": clean(str(code), ERROR_BYTES_MAX)}


def raised(e: BaseException, run: Run, handler: Handler) -> Frame:
    """Returns the frame of a run that an exception has ended."""
    if isinstance(e, Again):
        return e.frame if run._has_steps else {"type": "failed",
                                               "error": NO_STEPS}
    if isinstance(e, SystemExit):
        out = _exited(e)
        return out if out["type"] == "done" else dict(
            out, error_class="builtins.SystemExit")
    if isinstance(e, KeyboardInterrupt):
        return dict(failed(e), signal=int(signal.SIGINT))
    return _run_failed(e, run, handler, why_no_try(
        run._attempt, run._flow is None and run._is_last,
        "retry_failed" in run.task))


def why_no_try(attempt: int, is_last: bool, has_retries: bool) -> str:
    """Returns why no try follows a Retry, or "" if one does. `is_last` says
    that none follows any other error, and `has_retries` that retry_failed is
    given."""
    if is_last and has_retries:
        return "retry_failed leaves no try for this Retry"
    if is_last and attempt > ASKED_RETRIES_MAX:
        return ("without retry_failed, Retry retries at most %d times"
                % ASKED_RETRIES_MAX)
    return ""


def final(e: Exception) -> Exception:
    """Marks an error that another try would only repeat."""
    setattr(e, _FINAL, True)
    return e


def unrun(e: Exception) -> Exception:
    """Marks an error that is the worker's, so that the task goes back."""
    setattr(e, _UNRUN, True)
    return e


def done(value: Any, codec: Codec) -> Frame:
    """Raises if the result cannot be stored. That failure is final: another try
    would repeat what the task has done."""
    if value is None:
        return {"type": "done"}
    try:
        data = value if codec.is_plain else codec.encode_result(value)
        text = _json.dumps(data)
    except _json.Unfit as why:
        if remedy := codec.remedy(why, "the result"):
            print("stint: the result %s. %s." % (why, remedy), file=sys.stderr)
        raise final(TypeError("the result %s" % why)) from None
    if (size := size_of(text)) > LARGE_BYTES_MAX:
        raise final(ValueError("the result " + TOO_LARGE % size))
    out = _Done(type="done", result=data)
    out.text = text
    return out


def check_result(value: Any) -> None:
    """Raises the TypeError or ValueError with which a run would fail if it
    returned this JSON value. Call it before you report a success elsewhere."""
    done(value, Codec())


def text_of(o: Frame, run: Run) -> str:
    """Returns the JSON of a run's frame."""
    if type(o) is _Done and len(o) == 2:
        return '{"type":"done","result":%s,"run":%s}' % (
            o.text, encode_basestring(run.run_id))
    if o == {"type": "done"}:
        return '{"type":"done","run":%s}' % encode_basestring(run.run_id)
    return _json.dumps(dict(o, run=run.run_id), JSON_DEPTH_MAX + 2)


def answered(value: Any, run: Run, handler: Handler) -> Frame:
    """Returns the frame for `run.answer(value)`."""
    if not isinstance(value, BaseException):
        try:
            return done(value, handler.signature.result)
        except (TypeError, ValueError) as e:
            value = e
    run._error = run._error or value
    return _run_failed(value, run, handler)


def returned(value: Any, run: Run, handler: Handler) -> Frame:
    """Returns the frame of a run whose function has returned. Raises as `done`
    does."""
    if not handler.collects:
        return done(value, handler.signature.result)
    runs = run.runs or [run]
    if value is not None:
        if not isinstance(value, (list, tuple)) or len(value) != len(runs):
            raise final(TypeError("the function must return None or a list of "
                                  "%d answers" % len(runs)))
        for one, answer in zip(runs, value):
            one.answer(answer)
    return {"type": "done"}
