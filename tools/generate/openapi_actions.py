# SPDX-License-Identifier: MIT
"""Puts the actions into the OpenAPI document."""
import copy
from typing import Any

import actions
import prose
from source import Source

SCHEMA = 'schema/actions.toml'
PARAMETERS = [
    {'name': 'id', 'in': 'path', 'required': True,
     'schema': {'type': 'string'}},
    {'name': 'group_name', 'in': 'query', 'schema': {'type': 'string'},
     'description': 'of the task; without it, it is looked up in every group'}]
EMPTY_BODY = {'content': {'application/json': {
    'schema': {'type': 'object', 'additionalProperties': False}}}}
KEY = {'type': ['string', 'integer'],
       'description': 'random; a request that repeats it does not act twice'}
RESPONSES = {
    '200': {'description': 'done', 'content': {'application/json': {
        'schema': {'$ref': '#/components/schemas/Changed'}}}},
    'default': {'$ref': '#/components/responses/Problem'}}


def operation(action: actions.Action, old: dict[str, Any],
              mark: str) -> dict[str, Any]:
    """An action that takes more than the id keeps its hand-written members."""
    about = {'operationId': action.camel,
             'summary': action.summary.removesuffix('.'),
             'x-stint-role': 'admin', 'description': prose.line(action.details)}
    if action.takes_more:
        return {**about, **old, **about}
    body = {'requestBody': EMPTY_BODY} if action.method == 'POST' else {}
    return {mark: SCHEMA, **about, 'parameters': PARAMETERS, **body,
            'responses': RESPONSES}


def update(source: Source, document: dict[str, Any], mark: str) -> None:
    rows = actions.load(source)
    wanted = {(action.path, action.method.lower()): action for action in rows}
    paths = document['paths']
    for path, methods in list(paths.items()):
        for method, old in list(methods.items()):
            if old.get(mark) == SCHEMA and (path, method) not in wanted:
                del methods[method]
        if not methods:
            del paths[path]
    for (path, method), action in wanted.items():
        methods = paths.setdefault(path, {})
        methods[method] = operation(action, methods.get(method, {}), mark)
    for path in actions.paths_with_key(source):
        post = paths[path]['post']
        post['requestBody'] = body = copy.deepcopy(post['requestBody'])
        schema = body['content']['application/json']['schema']
        schema.setdefault('properties', {})['key'] = {mark: SCHEMA, **KEY}
    body = paths['/api/v1/tasks/actions']['post']['requestBody']
    body['content']['application/json']['schema']['properties']['action'] = {
        mark: SCHEMA, 'enum': [action.name for action in rows]}
