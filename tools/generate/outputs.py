# SPDX-License-Identifier: MIT
"""The table of everything that the generator writes."""
import acl
import attributes
import c_actions
import c_options
import c_record
import c_status
import c_verbs
import calls
import cli_actions
import cli_options
import conflicts
import docs_actions
import docs_c
import docs_man
import docs_node
import docs_options
import docs_python
import docs_verbs
import filters
import go_package
import http_actions
import keys
import lua_actions
import lua_fields
import lua_options
import lua_verbs
import node_actions
import node_options
import node_verbs
import openapi
import outbox
import python_actions
import python_options
import python_verbs
import queued
import reasons
import synonyms
import web_actions
import web_options
from node_module import commonjs
from output import Output

OUTPUTS: list[Output] = [
    # From options.toml, record.toml, status.toml and synonyms.toml:
    Output('lua/base/fields.lua', lua_fields.write),
    Output('lua/public/options.lua', lua_options.write),
    Output('core/task/option_table.c', c_options.tables),
    Output('core/task/option_table.h', c_options.kinds, 'kinds'),
    Output('core/task/task_fields.h', c_options.members, 'options'),
    Output('core/task/task_state.h', c_record.members, 'fields'),
    Output('core/task/task_state.c', c_record.table, 'fields'),
    Output('tests/sim/flow_phases.c', c_record.phases, 'fields'),
    Output('core/task/public_json.c', c_status.task_json, 'task'),
    Output('core/task/public_json.c', c_status.run_json, 'run'),
    Output('client/lib/look/status.c', c_status.counts, 'counts'),
    Output('client/cli/commands/tasks/task_options_help.h',
           cli_options.help_text),
    Output('docs/stint.1', cli_options.man_page, 'options'),
    Output('client/python/stint/_base/generated.py', python_options.tables),
    Output('client/python/stint/_queueing/option_types.py',
           python_options.types),
    Output('client/node/lib/base/generated.js', commonjs(node_options.tables)),
    Output('client/node/index.d.cts', node_options.task_options, 'options'),
    Output('client/node/index.d.cts', node_options.task_status, 'status'),
    Output('client/node/index.d.cts', node_options.run_status, 'run'),
    Output('client/go/generated.go', go_package.write),
    Output('broker/web/tasks/queue.js', web_options.kinds, 'kinds'),
    Output('broker/web/tasks/task.js', web_options.seconds, 'seconds'),
    Output('docs/reference/options.md', docs_options.options_page),
    Output('docs/reference/status.md', docs_options.status_page),
    Output('docs/keys.md', docs_options.record_tables, 'record'),
    Output('core/text/word_distance.c', synonyms.for_c, 'synonyms'),

    # From keys.toml:
    Output('lua/base/keys.lua', keys.names, 'names'),
    Output('lua/task/moves.lua', keys.deletion, 'deletion'),
    Output('lua/features/retention/sizes.lua', keys.size, 'size'),
    Output('lua/fsck/known_keys.lua', keys.for_fsck, 'keys'),
    Output('tests/declared_keys.h', keys.for_checkers, 'keys'),
    Output('docs/keys.md', keys.group_tables, 'group-keys'),
    Output('docs/keys.md', keys.fleet_table, 'fleet-keys'),

    # From conflicts.toml:
    Output('core/task/task_fields.c', conflicts.for_c, 'conflicts'),
    Output('client/python/stint/_queueing/options.py',
           conflicts.for_python, 'conflicts'),
    Output('client/node/lib/queueing/options.js',
           conflicts.for_node, 'conflicts'),
    Output('lua/public/values.lua', conflicts.for_lua, 'conflicts'),

    # From queued.toml:
    Output('lua/task/kind.lua', queued.for_lua, 'kind'),
    Output('core/task/task_kind.c', queued.c_names, 'names'),
    Output('core/task/task_kind.c', queued.for_c, 'kind'),
    Output('client/python/stint/_control/queued_kinds.py', queued.for_python),
    Output('client/node/lib/control/queued_kinds.js',
           commonjs(queued.for_node)),
    Output('client/node/index.d.cts', queued.typescript, 'kinds'),
    Output('broker/web/widgets/filter.js', queued.for_web, 'kinds'),
    Output('docs/guides/changing.md', queued.table, 'kinds'),

    # From the verbs and the actions:
    *lua_verbs.outputs(),
    Output('lua/public/actions.lua', lua_actions.table),
    Output('lua/public/names.lua', lua_actions.words),
    Output('core/redis/script.h', c_verbs.write, 'verbs'),
    Output('client/python/stint/_connection/verbs.py', python_verbs.write),
    Output('client/node/lib/connection/verbs.js', commonjs(node_verbs.write)),
    Output('docs/reference/verbs.md', docs_verbs.public),
    Output('docs/verbs.md', docs_verbs.private),
    Output('deploy/users.acl', acl.users),
    Output('docs/acl.md', acl.table, 'users'),
    Output('core/task/changes.h', c_actions.names, 'names'),
    Output('core/task/changes.c', c_actions.table, 'table'),
    Output('client/include/stint/client.h', c_actions.declarations, 'actions'),
    Output('client/lib/change/change_task.c', c_actions.functions, 'functions'),
    Output(c_actions.SYMBOLS, c_actions.symbols),
    Output('client/cli/change_commands.h', cli_actions.commands),
    Output('client/cli/commands/tasks/change_usage.c', cli_actions.usages),
    Output('broker/api/api.h', http_actions.declarations, 'actions'),
    Output('broker/api/api_tasks.c', http_actions.handlers, 'actions'),
    Output('broker/server/routes.c', http_actions.routes, 'actions'),
    Output('broker/web/widgets/actions.js', web_actions.write, 'actions'),
    Output('client/python/stint/_control/actions.py', python_actions.table),
    Output('client/python/stint/_client/client.py',
           python_actions.methods, 'actions'),
    Output('client/python/stint/aio.py', python_actions.awaited, 'actions'),
    Output('client/node/lib/control/actions.js', commonjs(node_actions.table)),
    Output('client/node/lib/client/client.js', node_actions.methods, 'actions'),
    Output('client/node/index.d.cts', node_actions.types, 'actions'),
    Output('client/node/index.d.cts', node_actions.names, 'action-names'),
    Output('docs/stint.1', docs_actions.synopsis, 'action-synopsis'),
    Output('docs/stint.1', docs_actions.commands, 'actions'),
    Output('docs/guides/changing.md', docs_actions.table, 'actions'),
    Output('core/redis/script.h', c_verbs.positions, 'positions'),
    Output('lua/explaining/sentences.lua', reasons.for_lua),
    Output(openapi.PATH, openapi.write),

    # From outbox.toml:
    Output('client/cli/commands/operations/cmd_outbox.c',
           outbox.for_c, 'tables'),
    Output('client/python/stint/_outbox/statements.py', outbox.for_python),
    Output('client/node/lib/outbox/statements.js', commonjs(outbox.for_node)),

    # From calls.toml:
    Output('client/python/stint/_client/methods.py', calls.for_python),
    Output('client/node/lib/client/methods.js', commonjs(calls.for_node)),
    Output('client/python/stint/_control/search.py',
           filters.for_python, 'filter'),
    Output('client/node/index.d.cts', filters.typescript, 'filter'),
    Output('broker/server/route_arguments.c', calls.for_broker),
    Output('client/lib/look/search_filter.c', filters.texts, 'filter'),
    Output('client/cli/input/filter.h', filters.cli_count, 'filter'),
    Output('client/cli/input/filter.c', filters.cli_rows, 'filter'),
    Output('client/cli/input/filter.c', filters.cli_given, 'given'),
    Output('broker/api/api_filter.h', filters.http_names, 'filter'),
    Output('broker/api/api_filter.c', filters.http_texts, 'filter'),
    Output('docs/reference/calls.md', calls.page),

    # The reference. It comes last, because it reads files that are generated:
    Output('docs/libstint.3', docs_c.man_conventions, 'conventions'),
    Output('docs/libstint.3', docs_c.man_functions, 'functions'),
    Output('docs/reference/c.md', docs_c.page, origin='client/include/stint/'),
    Output('docs/reference/python.md', docs_python.write,
           origin='the docstrings in client/python/stint/'),
    Output('docs/reference/node.md', docs_node.write,
           origin='client/node/*.d.cts'),
    Output('docs/reference/commands.md', docs_man.commands,
           origin='docs/stint.1'),
    Output('docs/reference/worker.md', docs_man.configuration,
           origin='docs/stint-worker.json.5'),
]
OUTPUTS.append(Output('.gitattributes', attributes.writer(OUTPUTS), 'files'))
