# SPDX-License-Identifier: MIT
"""The table of everything that the generator writes."""
import acl
import c_verbs
import docs_verbs
import node_verbs
import openapi
import python_verbs
from output import Output

OUTPUTS: list[Output] = [
    # From options.toml, record.toml and status.toml:

    # From the verbs and the actions:
    Output('core/redis/script.h', c_verbs.write, 'verbs'),
    Output('client/python/stint/_verbs.py', python_verbs.write),
    Output('client/node/lib/verbs.js', node_verbs.write),
    Output('docs/reference/verbs.md', docs_verbs.write),
    Output('deploy/users.acl', acl.users),
    Output('docs/acl.md', acl.table, 'users'),
    Output(openapi.PATH, openapi.write),
]
