# SPDX-License-Identifier: MIT
# Generated from schema/ by tools/generate. Do not edit.
"""The actions by name. schema/actions.toml explains their members."""
from __future__ import annotations

from typing import NamedTuple

from .._connection.verbs import Verb


class Action(NamedTuple):
    verb: Verb  # also the name of the client's method
    done_in: tuple[str, ...]


ACTIONS = {
    'stop': Action(
        'stop_task', ('STOPPED',)),
    'stop-run': Action(
        'stop_run', ()),
    'requeue': Action(
        'requeue_task', ('QUEUED', 'ASSIGNED', 'RUNNING')),
    'resume': Action(
        'resume_task', ()),
    'delete': Action(
        'delete_task', ('GONE',)),
    'enable': Action(
        'enable_task', ()),
    'disable': Action(
        'disable_task', ()),
    'priority': Action(
        'set_priority', ()),
    'run-now': Action(
        'run_now', ()),
}
