# SPDX-License-Identifier: MIT
"""A wait is named after its first signal, so a deployment can change the
others. This refuses the changes that a stored wait does not fit."""
from __future__ import annotations

from collections.abc import Mapping, Sequence

from .._base.errors import Error
from .journal import Step, Trouble


def signal_of(name: str, step: Step) -> str:
    """Returns the name of the signal that a wait has got."""
    return str(step.get("signal_name", name.partition("#")[0]))


def check_signal(name: str, others: Sequence[str], step: Step) -> None:
    """Raises Trouble if a wait has got a signal that it does not have any more.
    A retry may find a worker with the other version."""
    signal = signal_of(name, step)
    if signal != name.partition("#")[0] and signal not in others:
        raise Trouble(Error(
            "step %s has got the signal %s, for which this version does not "
            "wait. Deploy one that does, or requeue with --from-step %s to "
            "wait again" % (name, signal, name), "INVALID"), is_final=False)


def check_order(name: str, others: Sequence[str], steps: Mapping[str, Step],
                counts: Mapping[str, int]) -> None:
    """Raises Trouble if a new wait is stored under another of its signals."""
    for other in others:
        count = counts.get(other, 0) + 1
        stored = other if count == 1 else f"{other}#{count}"
        if steps.get(stored, {}).get("kind") == "signal":
            raise Trouble(Error(
                "step %s is new, but the workflow has a stored wait %s. A wait "
                "is named after its first signal, so put %s first, and requeue"
                % (name, stored, other), "INVALID"), is_final=False)
