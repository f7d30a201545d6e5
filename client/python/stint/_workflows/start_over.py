# SPDX-License-Identifier: MIT
"""Writes the arguments with which a workflow starts over."""
from __future__ import annotations

import contextlib
import json
from collections.abc import Mapping, Sequence
from typing import Any

from .._base import json as _json
from .._base.generated import ARGS_BYTES_MAX
from .._functions.registry import handlers
from .._functions.signature import WrongCall
from .._functions.typed_values import fitted
from .._runs.run import Run, plain
from .values.step_values import warn_of_dropped
from .values.unknown_members import note_left_out, with_unknown


def next_arguments(run: Run, args: Sequence[Any],
                   vars: Mapping[str, Any]) -> dict[str, Any]:
    """Returns them as they travel. Raises if the caller cannot start over."""
    inner = plain.get()
    if inner and inner._outer is run and inner.function != run.function:
        raise RuntimeError(
            "%s cannot start over, because %s calls it as a plain function. "
            "Make it a child, with run.call" % (inner.function, run.function))
    if "scheduled_time" in run.task:
        raise RuntimeError("start_over: a schedule cannot start over. Let it "
                           "call this function as a child, with run.call")
    signature = handlers[run.function].signature
    try:
        data = signature.encode(args, vars)
    except WrongCall:  # such as for the sum 0 in the field of a Decimal
        with contextlib.suppress(RecursionError):  # encode names the circle.
            args, vars = fitted((tuple(args), dict(vars)))
        data = signature.encode(args, vars)
    data = with_unknown(run, signature, data)
    note_left_out(run, signature, data)
    text = _json.dumps(dict(zip(("args", "vars"), data)))
    if (size := len(text.encode("utf-8"))) > ARGS_BYTES_MAX:
        raise ValueError("start_over: the arguments are too big for a task: %d "
                         "bytes, more than %d" % (size, ARGS_BYTES_MAX))
    warn_of_dropped(run, (args, vars), signature.decode(*data),
                    "the arguments of start_over")
    given: dict[str, Any] = json.loads(text)
    return given
