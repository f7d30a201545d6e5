// SPDX-License-Identifier: MIT
// Generated from schema/ by tools/generate. Do not edit.
'use strict';
/** The methods of Client, with the kinds of their first and named arguments.
 * @type {Record<string, {first: string[],
 *     named: Record<string, string>}>} */
const CALLS = {
    "queueTask": {"first": ["value", "value", "task"], "named": {"on_duplicate": "value",
        "on_progress": "value"}},
    "queueAndWait": {"first": ["value", "value", "task"], "named": {"timeout": "seconds"}},
    "schedule": {"first": ["id", "value", "task"], "named": {}},
    "queueTasks": {"first": ["tasks"], "named": {"on_duplicate": "value",
        "on_progress": "value"}},
    "syncSchedules": {"first": ["value", "tasks"], "named": {"release": "value",
        "rollback": "flag", "allow_empty": "flag", "dry_run": "flag"}},
    "forgetOwner": {"first": ["value"], "named": {}},
    "schedules": {"first": [], "named": {"group": "value", "trouble": "flag"}},
    "taskStatus": {"first": ["id"], "named": {"group": "value", "output": "flag",
        "runs": "flag"}},
    "taskSteps": {"first": ["id"], "named": {"group": "value"}},
    "wait": {"first": ["ids"], "named": {"timeout": "seconds", "group": "value",
        "signal": "value"}},
    "list": {"first": [], "named": {"status": "statuses", "kind": "words", "group": "value",
        "function": "value", "id": "id", "task_name": "value", "tag": "value", "batch": "value",
        "error": "value", "text": "value", "from": "time", "until": "time", "scheduled": "flag",
        "limit_key": "value", "waits_for": "value", "error_digest": "value", "limit": "most"}},
    "search": {"first": [], "named": {"status": "statuses", "kind": "words", "group": "value",
        "function": "value", "id": "id", "task_name": "value", "tag": "value", "batch": "value",
        "error": "value", "text": "value", "from": "time", "until": "time", "scheduled": "flag",
        "limit_key": "value", "waits_for": "value", "error_digest": "value", "limit": "most"}},
    "why": {"first": ["id"], "named": {"group": "value"}},
    "graph": {"first": ["id"], "named": {"group": "value", "limit": "most"}},
    "events": {"first": [], "named": {"group": "value", "id": "id", "ended": "flag",
        "after": "cursor", "follow": "flag", "limit": "most", "signal": "value"}},
    "stats": {"first": [], "named": {"group": "value"}},
    "taskCounts": {"first": [], "named": {"group": "value"}},
    "backlog": {"first": [], "named": {"group": "value"}},
    "workers": {"first": [], "named": {}},
    "releases": {"first": [], "named": {}},
    "command": {"first": ["value"], "named": {"worker": "value", "group": "value",
        "limit": "most", "all": "flag"}},
    "pauseGroup": {"first": ["value"], "named": {"new": "flag"}},
    "resumeGroup": {"first": ["value"], "named": {}},
    "keepEvents": {"first": ["value"], "named": {"group": "value"}},
    "setParts": {"first": ["value"], "named": {"group": "value"}},
    "parts": {"first": ["value"], "named": {}},
    "setLimit": {"first": ["value"], "named": {"running": "value", "rate": "value",
        "per": "seconds", "burst": "value", "waiting": "value", "group": "value"}},
    "deleteLimit": {"first": ["value"], "named": {"group": "value"}},
    "pauseLimit": {"first": ["value"], "named": {"group": "value"}},
    "resumeLimit": {"first": ["value"], "named": {"group": "value"}},
    "limits": {"first": [], "named": {"limit": "value", "group": "value"}},
    "setBreaker": {"first": ["value", "seconds"], "named": {"group": "value"}},
    "closeBreaker": {"first": ["value"], "named": {"group": "value"}},
    "breakers": {"first": [], "named": {"group": "value"}},
    "batch": {"first": ["value"], "named": {}},
    "closeBatch": {"first": ["value"], "named": {}},
    "stopBatch": {"first": ["value"], "named": {}},
    "requeueBatch": {"first": ["value"], "named": {}},
    "deleteBatch": {"first": ["value"], "named": {}},
    "stopTask": {"first": ["id"], "named": {"group": "value"}},
    "requeueTask": {"first": ["id"], "named": {"group": "value", "reset": "flag",
        "dependents": "flag", "from_step": "value"}},
    "setPriority": {"first": ["id", "value"], "named": {"group": "value"}},
    "signalTask": {"first": ["id", "value"], "named": {"group": "value", "name": "value",
        "key": "value"}},
    "act": {"first": ["value", "filter"], "named": {"priority": "value", "reset": "flag",
        "dependents": "flag", "skip_lone_children": "flag", "dry_run": "flag"}},
    "stopRun": {"first": ["id"], "named": {"group": "value"}},
    "resumeTask": {"first": ["id"], "named": {"group": "value"}},
    "deleteTask": {"first": ["id"], "named": {"group": "value"}},
    "enableTask": {"first": ["id"], "named": {"group": "value"}},
    "disableTask": {"first": ["id"], "named": {"group": "value"}},
    "runNow": {"first": ["id"], "named": {"group": "value"}},
};

/** @type {Record<string, string>} */
const FILTER = {
    "status": "statuses", "kind": "words", "group": "value", "function": "value", "id": "id",
        "task_name": "value", "tag": "value", "batch": "value", "error": "value", "text": "value",
        "from": "time", "until": "time", "scheduled": "flag", "limit_key": "value",
        "waits_for": "value", "error_digest": "value", "ids": "ids"
};

/** @type {Record<string, string>} */
const ALIASES = {"group_name": "group", "since": "from"};

module.exports = {ALIASES, CALLS, FILTER};
