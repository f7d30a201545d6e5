# SPDX-License-Identifier: MIT
"""Takes the slots of a step's limits before its work, and gives them back after
it (worker/PROTOCOL.md, The limits of a step)."""
from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any

from ..._base.generated import COST_MAX, TEN_YEARS_S
from ..._runs.run import Retry
from ..journal.journal import AWAITING, Manner, Waits
from .retries import Rules

if TYPE_CHECKING:
    from ..workflow import Workflow


def spend(rules: Rules, limit: str, cost: int) -> bool:
    """Adds to what a step has cost. Returns False if it lacks that limit."""
    if rules.spent is None or not any(
            limit in (one, one.partition("/")[0]) for one in rules.limits):
        return False
    rules.spent[limit] = min(rules.spent.get(limit, 0) + cost, COST_MAX)
    return True


async def with_slots(flow: Workflow, manner: Manner, name: str, rules: Rules,
                     work: Callable[[Rules], Awaitable[Any]]) -> Any:
    """Does the work of a step with limits. Raises Waits if they lack room."""
    journal, spent, verdict = flow.journal, dict[str, int](), "OK"
    if not flow.run._has_steps or flow.run._must_leave:  # It books nothing.
        return await work(rules._replace(limits=()))
    try:  # A cancel may cross the answer.
        verdict = await journal.take(AWAITING if manner.is_async else manner,
                                     name, rules.limits, rules.costs or {})
        if verdict == "WAITING":
            flow.retrying[name] = None  # The workflow must not end without it.
            raise Waits
        return await work(
            rules._replace(spent=spent) if verdict == "OK" else
            rules._replace(limits=(), unused=("limits", *rules.unused)))
    finally:
        # A thread that goes on keeps the slots until the run ends.
        if verdict == "OK" and not flow.calls_of(name):
            error = flow.retrying.get(name)
            journal.give(name, spent, {
                error.limit: round(min(error.after, TEN_YEARS_S) * 1000)}
                if isinstance(error, Retry) and error.limit else {})
