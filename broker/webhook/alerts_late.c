/* SPDX-License-Identifier: MIT */
#include "alerts_late.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

const char *const late_reasons[LATE_REASONS] = {"worker", "function", "breaker",
                                                "limit", "parent"};

/* Returns 1 if `key` is NAME/KEY of the limit `name`. */
static int is_key_of(const char *key, const char *name)
{
    return strncmp(key, name, strlen(name)) == 0 && key[strlen(name)] == '/';
}

/* Rows come with the largest first. So a key with all the tasks of its limit may
 * follow that limit, and then says more. */
static int row_keep(const struct stint_late *row, void *arg)
{
    struct late *all = arg;
    /* A pause resolves no alert: the tasks still wait for a worker. */
    const char *reason = strcmp(row->reason, "paused") ? row->reason : "worker";
    for (size_t i = 0; i < LATE_REASONS; i++) {
        struct late *l = &all[i];
        if (strcmp(late_reasons[i], reason) != 0)
            continue;
        if (*row->name == '\0') {
            l->tasks += row->tasks;
            l->wait_ms = row->wait_ms > l->wait_ms ? row->wait_ms : l->wait_ms;
        } else if (*l->name == '\0' ||
                   (i == LATE_LIMIT && is_key_of(row->name, l->name))) {
            snprintf(l->name, sizeof(l->name), "%s", row->name);
            l->tasks_of_name = row->tasks;
        }
    }
    return 0;
}

int late_read(stint *s, const char *group, struct late late[LATE_REASONS],
              struct stint_err *err)
{
    memset(late, 0, LATE_REASONS * sizeof(*late));
    return stint_backlog(s, group, row_keep, late, err);
}

void late_describe(const struct late *l, enum late_reason reason, char *text,
                   size_t cap)
{
    static const char *const phrases[LATE_REASONS] = {
        [LATE_WORKER] = "",
        [LATE_FUNCTION] = " for a worker that can run their function",
        [LATE_BREAKER] = " for a breaker",
        [LATE_LIMIT] = " for a limit",
        [LATE_PARENT] = " for their parents"};
    int n = snprintf(text, cap, "due tasks wait up to %" PRId64 " s%s",
                     l->wait_ms / 1000, phrases[reason]);
    if (*l->name != '\0' && n > 0 && (size_t)n < cap)
        snprintf(text + n, cap - (size_t)n, "; %s has %" PRId64 " of %" PRId64,
                 l->name, l->tasks_of_name, l->tasks);
}
