# SPDX-License-Identifier: MIT
"""Writes the users of Redis, and their table in the manual."""
import subprocess
import sys

import prose
from source import SchemaError, Source


def users(source: Source) -> str:
    """deploy/acl finds out which commands the Lua of each verb sends."""
    run = subprocess.run(
        [sys.executable, source.root / 'deploy/acl', '--print'],
        capture_output=True, encoding='utf-8', check=False)
    if run.returncode != 0:
        raise SchemaError(run.stderr.strip())
    return run.stdout


def table(source: Source) -> str:
    rows = [(f'`{name}`', user['who'], user['may'])
            for name, user in source.toml('users')['users'].items()]
    rows.append(('`operator`', 'administrators of Redis', 'everything'))
    return '\n' + prose.table(['user', 'for', 'may'], rows) + '\n'
