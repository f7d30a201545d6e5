# SPDX-License-Identifier: MIT
"""Writes the dashboard's table of actions."""
import actions
from node_actions import entry
from source import Source


def write(source: Source) -> str:
    rows = sorted(actions.load(source), key=lambda row: row.button['place'])
    return ''.join(entry(action.name, {
        'label': action.button['label'],
        'past': action.button.get('past', action.past),
        'method': action.method, 'states': action.states, 'skips': action.skips,
        'warning': action.button.get('warning')}) for action in rows)
