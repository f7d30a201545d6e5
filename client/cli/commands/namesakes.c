/* SPDX-License-Identifier: MIT */
/* An id is unique only within its group. So a declaration that names another
 * group than before leaves the old task behind, and both run. This warns of
 * that. */
#include <string.h>

#include "schedules.h"

enum { ASKED_AT_ONCE = 500 };

static int group_add(const struct stint_stats *t, void *arg)
{
    words_add(arg, text_copy(t->group, strlen(t->group)));
    return 0;
}

static bool is_live(const char *status)
{
    return !strcmp(status, "QUEUED") || !strcmp(status, "ASSIGNED") ||
           !strcmp(status, "RUNNING");
}

static void namesake_warn(stint *s, const char *group, const char *id)
{
    struct stint_status *t = stint_task_status(s, group, id, 0, NULL);
    if (t && is_live(t->status))
        message("warning: %s is also a task of the group %s, and both will "
                "run; to remove that one: stint delete-task %s --group %s",
                id, group, id, group);
    stint_status_free(t);
}

static void group_look(stint *s, const char *group, stint_task *const *tasks,
                       size_t n)
{
    for (size_t at = 0; at < n;) {
        const char *ids[ASKED_AT_ONCE];
        unsigned char exists[ASKED_AT_ONCE];
        size_t asked = 0;
        for (; at < n && asked < ASKED_AT_ONCE; at++)
            if (strcmp(stint_task_group(tasks[at]), group) != 0)
                ids[asked++] = stint_task_id(tasks[at]);
        if (asked == 0 || stint_ids_exist(s, group, ids, asked, exists, NULL))
            return;
        for (size_t i = 0; i < asked; i++)
            if (exists[i])
                namesake_warn(s, group, ids[i]);
    }
}

void namesakes_warn(stint *s, stint_task *const *tasks, size_t n)
{
    struct words groups = {0};
    if (n > 0 && stint_stats(s, NULL, group_add, &groups, NULL) == 0)
        for (size_t i = 0; i < groups.n; i++)
            group_look(s, groups.at[i], tasks, n);
    words_free_copies(&groups);
}
