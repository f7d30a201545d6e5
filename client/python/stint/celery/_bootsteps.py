# SPDX-License-Identifier: MIT
"""Makes the application's bootsteps that need nothing of Celery's worker, such
as that of django-structlog, which only connects signals."""
from __future__ import annotations

import logging
from typing import Any

from kombu.utils.imports import symbol_by_name

from celery import bootsteps

_log = logging.getLogger("stint.celery")


def _all_of(app: Any) -> list[Any]:
    return [symbol_by_name(step) for blueprint in ("worker", "consumer")
            for step in sorted(app.steps[blueprint], key=str)]


def _needs_nothing(step: Any) -> bool:
    return (issubclass(step, bootsteps.Step) and not step.requires
            and not hasattr(step, "start"))


def left_out(app: Any) -> list[str]:
    """Returns the names of the steps that require others, or have to start."""
    return [step.__name__ for step in _all_of(app) if not _needs_nothing(step)]


def make(node: Any) -> list[Any]:
    """Keep the steps that it returns: signals hold their receivers weakly."""
    made = []
    for step in filter(_needs_nothing, _all_of(node.app)):
        try:
            made.append(step(node))
            made[-1].include(node)
        except Exception as why:  # it may have wanted the pool or the timer
            _log.warning("The bootstep %s has no effect on Stint, because it "
                         "fails: %r", step.__name__, why)
    return made
