# SPDX-License-Identifier: MIT
"""Gives the warnings of a workflow. Each goes to the output of the run. Nobody
sees that in a test or within an application, so these get it once, too."""
from __future__ import annotations

import functools
import logging

from .._connection import testing_switch
from .._runs import outcome
from .._runs.run import Run, _running


@functools.lru_cache(maxsize=1000)
def _log_once(text: str) -> None:
    logging.getLogger("stint").warning("%s", text)


def _pass_on(run: Run, text: str) -> None:
    if testing_switch.active is not None:
        testing_switch.active._warn(run.function, text)
    elif run._is_guest:
        _log_once("%s: %s" % (run.function, text))


def warn(run: Run, text: str) -> None:
    """Names the task, because the worker mixes the output of all tasks."""
    run.log("stint: %s (task %s)" % (text, run.id))
    _pass_on(run, text)


def warn_of_value(run: Run, text: str) -> None:
    """Only the output gets the text, which may quote what is encrypted."""
    run.log("stint: warning: " + text)
    _pass_on(run, "a value could not be stored whole. The output of the run "
             "says which, and why.")


def refusal(error: Exception) -> Exception:
    """Returns the error about a wrong name or argument of a step, for the
    caller to raise. It also warns, because return_exceptions=True would hide
    the error, and no stored step tells of it."""
    if run := _running():
        run.log("stint: a step was refused: %s (task %s)" % (error, run.id))
        _pass_on(run, "a step was refused, and has not run. The output of the "
                 "run says why.")
    return outcome.final(error)
