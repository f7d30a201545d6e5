/* SPDX-License-Identifier: MIT */
#include "changes.h"

#include <jansson.h>
#include <string.h>

/* begin generated: table (schema/actions.toml) */
/* clang-format off */
const struct change changes[CHANGES] = {
    {.id = CHANGE_STOP,
     .name = "stop",
     .script = SCRIPT_STOP_TASK,
     .states = "QUEUED ASSIGNED RUNNING",
     .done = " STOPPED",
     .busy = "",
     .frees = 1,
     .postpones = "doom",
     .word = "STOPPED",
     .became = "stopped"},
    {.id = CHANGE_STOP_RUN,
     .name = "stop-run",
     .script = SCRIPT_STOP_RUN,
     .states = "RUNNING",
     .done = " QUEUED STOPPED",
     .busy = "",
     .frees = 0,
     .postpones = NULL,
     .word = "STOPPING",
     .became = "told to stop their run"},
    {.id = CHANGE_REQUEUE,
     .name = "requeue",
     .script = SCRIPT_REQUEUE_TASK,
     .states = "COMPLETED FAILED TIMEOUT STOPPED EXPIRED",
     .done = " QUEUED ASSIGNED RUNNING",
     .busy = "",
     .frees = 0,
     .postpones = NULL,
     .word = "QUEUED",
     .became = "queued again"},
    {.id = CHANGE_RESUME,
     .name = "resume",
     .script = SCRIPT_RESUME_TASK,
     .states = "STOPPED",
     .done = " QUEUED ASSIGNED RUNNING",
     .busy = "",
     .frees = 0,
     .postpones = NULL,
     .word = "QUEUED",
     .became = "resumed"},
    {.id = CHANGE_DELETE,
     .name = "delete",
     .script = SCRIPT_DELETE_TASK,
     .states = "QUEUED COMPLETED FAILED TIMEOUT STOPPED EXPIRED",
     .done = " GONE",
     .busy = "ASSIGNED RUNNING",
     .frees = 1,
     .postpones = "doom",
     .word = "DELETED",
     .became = "deleted"},
    {.id = CHANGE_ENABLE,
     .name = "enable",
     .script = SCRIPT_ENABLE_TASK,
     .states = "QUEUED ASSIGNED RUNNING",
     .done = "",
     .busy = "",
     .frees = 0,
     .postpones = NULL,
     .word = "ENABLED",
     .became = "enabled"},
    {.id = CHANGE_DISABLE,
     .name = "disable",
     .script = SCRIPT_DISABLE_TASK,
     .states = "QUEUED ASSIGNED RUNNING",
     .done = "",
     .busy = "",
     .frees = 0,
     .postpones = "line",
     .word = "DISABLED",
     .became = "disabled"},
    {.id = CHANGE_PRIORITY,
     .name = "priority",
     .script = SCRIPT_SET_PRIORITY,
     .states = "QUEUED ASSIGNED RUNNING",
     .done = "",
     .busy = "",
     .frees = 0,
     .postpones = NULL,
     .word = "CHANGED",
     .became = "given that priority"},
    {.id = CHANGE_RUN_NOW,
     .name = "run-now",
     .script = SCRIPT_RUN_NOW,
     .states = "QUEUED",
     .done = " ASSIGNED RUNNING COMPLETED FAILED TIMEOUT",
     .busy = "RUNNING",
     .frees = 0,
     .postpones = NULL,
     .word = "QUEUED",
     .became = "made due now"},
};

int change_skips(const struct change *change, const struct stint_status *task)
{
    switch (change->id) {
    case CHANGE_ENABLE: return task->disabled == 0;
    case CHANGE_DISABLE: return task->disabled != 0;
    case CHANGE_RUN_NOW: return task->disabled != 0;
    default: return 0;
    }
}
/* clang-format on */
/* end generated: table */

const struct change *change_find(const char *name)
{
    for (size_t i = 0; name != NULL && i < CHANGES; i++)
        if (strcmp(changes[i].name, name) == 0)
            return &changes[i];
    return NULL;
}

int64_t change_skips_runs_since(const struct stint_status *task, int64_t now_ms)
{
    if (task == NULL || task->next_run_time_ms > now_ms ||
        strstr("STOPPED FAILED TIMEOUT", task->status) == NULL)
        return 0;
    json_t *options = json_loads(task->options, 0, NULL);
    const char *missed = json_string_value(json_object_get(options, "missed"));
    int runs_each_match = missed != NULL && strcmp(missed, "all") == 0;
    json_decref(options);
    return runs_each_match ? task->next_run_time_ms : 0;
}
