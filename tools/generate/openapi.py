# SPDX-License-Identifier: MIT
"""Brings broker/api/openapi.json up to date.

Most of that file is written by hand. An object with the member
"x-generated-from" is not: it comes from the file that the member names. The
generator also gives the whole document one layout."""
import json
from typing import Any

import filters
import openapi_actions
import openapi_task
import queued
from source import Source

PATH = 'broker/api/openapi.json'
MARK = 'x-generated-from'
WIDTH = 120


def lay_out(value: Any, depth: int = 0, used: int = 0) -> str:
    """Writes a value on one line if it fits, or else a member on each line.

    `used` is how many characters stand before the value on its line."""
    line = json.dumps(value, ensure_ascii=False)
    if used + len(line) < WIDTH or not isinstance(value, (dict, list)):
        return line
    indent = ' ' * (depth + 1)
    if isinstance(value, dict):
        members = [(f'{indent}{json.dumps(key)}: ', item)
                   for key, item in value.items()]
    else:
        members = [(indent, item) for item in value]
    body = ',\n'.join(front + lay_out(item, depth + 1, len(front))
                      for front, item in members)
    return f'{line[0]}\n{body}\n{" " * depth}{line[-1]}'


def write(source: Source) -> str:
    document = json.loads(source.text(PATH))
    openapi_actions.update(source, document, MARK)
    filters.openapi_update(source, document, MARK)
    for name, schema in openapi_task.schemas(source).items():
        document['components']['schemas'][name] = {
            MARK: 'schema/options.toml', **schema}
    document['components']['schemas']['Kind'] = {
        MARK: 'schema/queued.toml', 'enum': queued.names(source)}
    return lay_out(document) + '\n'
