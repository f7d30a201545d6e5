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
     .done = " STOPPED",
     .word = "STOPPED",
     .became = "stopped",
     .takes_mark = 0},
    {.id = CHANGE_STOP_RUN,
     .name = "stop-run",
     .script = SCRIPT_STOP_RUN,
     .done = "",
     .word = "STOPPING",
     .became = "told to stop their run",
     .takes_mark = 1},
    {.id = CHANGE_REQUEUE,
     .name = "requeue",
     .script = SCRIPT_REQUEUE_TASK,
     .done = " QUEUED ASSIGNED RUNNING",
     .word = "QUEUED",
     .became = "queued again",
     .takes_mark = 0},
    {.id = CHANGE_RESUME,
     .name = "resume",
     .script = SCRIPT_RESUME_TASK,
     .done = "",
     .word = "QUEUED",
     .became = "resumed",
     .takes_mark = 1},
    {.id = CHANGE_DELETE,
     .name = "delete",
     .script = SCRIPT_DELETE_TASK,
     .done = " GONE",
     .word = "DELETED",
     .became = "deleted",
     .takes_mark = 0},
    {.id = CHANGE_ENABLE,
     .name = "enable",
     .script = SCRIPT_ENABLE_TASK,
     .done = "",
     .word = "ENABLED",
     .became = "enabled",
     .takes_mark = 1},
    {.id = CHANGE_DISABLE,
     .name = "disable",
     .script = SCRIPT_DISABLE_TASK,
     .done = "",
     .word = "DISABLED",
     .became = "disabled",
     .takes_mark = 0},
    {.id = CHANGE_PRIORITY,
     .name = "priority",
     .script = SCRIPT_SET_PRIORITY,
     .done = "",
     .word = "CHANGED",
     .became = "given that priority",
     .takes_mark = 0},
    {.id = CHANGE_RUN_NOW,
     .name = "run-now",
     .script = SCRIPT_RUN_NOW,
     .done = "",
     .word = "QUEUED",
     .became = "made due now",
     .takes_mark = 1},
};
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
