# SPDX-License-Identifier: MIT
"""The schemas of OpenAPI that describe a task."""
from typing import Any

import options
import status
from options import Option
from source import Source

Schema = dict[str, Any]


def value(option: Option, may_be_null: bool) -> Schema:
    schema = dict(option.type.openapi)
    if option.choices:
        schema = {'enum': [*option.choices, *[None] * may_be_null]}
    elif may_be_null:
        types = schema['type']
        schema['type'] = [*([types] if isinstance(types, str) else types),
                          'null']
    if option.kind in ('count', 'factor', 'seconds'):
        schema.update(minimum=option.least, maximum=option.most)
    return {**schema, 'description': options.summary(option)}


def closed(description: str, properties: Schema, required: list[str]) -> Schema:
    return {'type': 'object', 'description': description,
            **({'required': required} if required else {}),
            'properties': properties, 'additionalProperties': False}


def shown(description: str, fields: list[status.Field],
          more: list[Option]) -> Schema:
    properties = {f.name: {**status.TYPES[f.type].openapi,
                           'description': f.summary()} for f in fields}
    properties.update((o.name, value(o, o.default is None)) for o in more)
    return closed(description, properties,
                  [f.name for f in fields if not f.when]
                  + [o.name for o in more])


def schemas(source: Source) -> dict[str, Schema]:
    """Returns the schemas by their names in components.schemas."""
    every = options.load(source)
    return {
        'Run': shown('One run of a task.', status.load(source, 'run'), []),
        'Task': shown('A task as it is now, with all its options.',
                      status.load(source), [o for o in every if o.is_shown]),
        'NewTask': closed(
            'A task to queue, as in a line of stint queue-task --file.',
            {o.name: value(o, False) for o in every}, ['function']),
        'Edit': closed(
            'The options to change. null gives an option its default.',
            {o.name: value(o, True) for o in every if o.editable}, []),
    }
