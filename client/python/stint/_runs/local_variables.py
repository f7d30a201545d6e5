# SPDX-License-Identifier: MIT
"""Keeps the arguments of encrypted tasks out of Sentry's events. By default,
Sentry sends the local variables of each frame, whichever integration reports
the error."""
from __future__ import annotations

import sys
from typing import Any


def _without_variables(event: dict[str, Any], _: object) -> dict[str, Any]:
    for kind in "exception", "threads":
        for value in (event.get(kind) or {}).get("values", ()):
            for frame in (value.get("stacktrace") or {}).get("frames", ()):
                frame.pop("vars", None)
    (event.get("extra") or {}).pop("celery-job", None)
    return event


def keep_from_sentry() -> None:
    """Holds for all later events of the process, because a frame of one run may
    be in the event of another. It does nothing unless Sentry is imported."""
    scope = sys.modules.get("sentry_sdk.scope")
    if scope and _without_variables not in scope.global_event_processors:
        scope.add_global_event_processor(_without_variables)
    # The integration for Celery adds the arguments later, in the isolation
    # scope. Only the processors of the current scope come behind that.
    if scope and hasattr(scope.Scope, "get_current_scope"):
        current = scope.Scope.get_current_scope()
        if _without_variables not in getattr(current, "_event_processors", ()):
            current.add_event_processor(_without_variables)
