# SPDX-License-Identifier: MIT
# Generated from schema/ by tools/generate. Do not edit.
"""The actions by name. schema/actions.toml explains their members."""
from __future__ import annotations

from typing import NamedTuple

from .._connection.verbs import Verb


class Action(NamedTuple):
    verb: Verb  # also the name of the client's method
    states: tuple[str, ...]
    done_in: tuple[str, ...]
    skips: dict[str, object]
    postpones: str
    busy: tuple[str, ...]


ACTIONS = {
    'stop': Action(
        'stop_task', ('QUEUED', 'ASSIGNED', 'RUNNING'), ('STOPPED',), {},
        'doom', ()),
    'stop-run': Action(
        'stop_run', ('RUNNING',), ('QUEUED', 'STOPPED'), {}, '', ()),
    'requeue': Action(
        'requeue_task', ('COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED',
        'EXPIRED'), ('QUEUED', 'ASSIGNED', 'RUNNING'), {}, '', ()),
    'resume': Action(
        'resume_task', ('STOPPED',), ('QUEUED', 'ASSIGNED', 'RUNNING'), {}, '',
        ()),
    'delete': Action(
        'delete_task', ('QUEUED', 'COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED',
        'EXPIRED'), ('GONE',), {}, 'doom', ('ASSIGNED', 'RUNNING')),
    'enable': Action(
        'enable_task', ('QUEUED', 'ASSIGNED', 'RUNNING'), (), {'disabled':
        False}, '', ()),
    'disable': Action(
        'disable_task', ('QUEUED', 'ASSIGNED', 'RUNNING'), (), {'disabled':
        True}, 'line', ()),
    'priority': Action(
        'set_priority', ('QUEUED', 'ASSIGNED', 'RUNNING'), (), {}, '', ()),
    'run-now': Action(
        'run_now', ('QUEUED',), ('ASSIGNED', 'RUNNING', 'COMPLETED', 'FAILED',
        'TIMEOUT'), {'disabled': True}, '', ('RUNNING',)),
}
