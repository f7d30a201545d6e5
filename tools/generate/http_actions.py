# SPDX-License-Identifier: MIT
"""Writes the broker's routes and handlers for the actions."""
import actions
from c_actions import unformatted
from source import Source


def declarations(source: Source) -> str:
    return ''.join(f'API_HANDLER(task_{action.symbol});\n'
                   for action in actions.load(source))


def handlers(source: Source) -> str:
    return unformatted('\n'.join(
        f'int api_task_{action.symbol}'
        '(stint *s, struct http_call *c, struct stint_err *err)\n'
        f'{{\n    return task_change(s, c, stint_{action.verb}, err);\n}}\n'
        for action in actions.load(source) if not action.takes_more))


def routes(source: Source) -> str:
    return unformatted(''.join(
        f'    {{"{action.method}", "{action.path}", ROLE_ADMIN, '
        f'{"ROUTE_BODY" if action.method == "POST" else 0}, '
        f'api_task_{action.symbol}}},\n'
        for action in actions.load(source)), '    ')
