/* SPDX-License-Identifier: MIT */
#include "task_kind.h"

#include <string.h>
#include <strings.h>

/* clang-format off */
const char *const task_kinds[] = {
    /* begin generated: names */
    "due",
    "later",
    "waiting",
    "paused",
    "retrying",
    "schedule",
    "disabled",
    /* end generated: names */
};
/* clang-format on */

int task_kind_find(const char *name, size_t len)
{
    for (int i = 0; i < TASK_KINDS; i++)
        if (strlen(task_kinds[i]) == len &&
            strncasecmp(task_kinds[i], name, len) == 0)
            return i;
    return -1;
}

const char *task_kind(const struct task_state *st, int64_t now_ms)
{
    if (strcmp(st->status, "QUEUED") != 0)
        return NULL;
    /* begin generated: kind */
    if (st->disabled > 0)
        return "disabled";
    if (st->cron > 0 || st->repeats != 1)
        return "schedule";
    if (st->times_failed > st->times_past)
        return "retrying";
    if (st->awaits > 0 || st->steps > 0 || st->saved > 0)
        return "paused";
    if (st->waits > 0)
        return "waiting";
    if (st->next_ms > now_ms)
        return "later";
    return "due";
    /* end generated: kind */
}
