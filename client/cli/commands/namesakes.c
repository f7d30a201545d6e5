/* SPDX-License-Identifier: MIT */
/* Warns if a declaration has left a task behind in another group. */
#include "schedules.h"

static void namesake_warn(const char *group, const char *id, void *arg)
{
    (void)arg;
    message("warning: %s is also a task of the group %s, and both will "
            "run; to remove that one: stint delete-task %s --group %s",
            id, group, id, group);
}

void namesakes_warn(stint *s, stint_task *const *tasks, size_t n)
{
    int ignored = stint_namesakes(s, tasks, n, namesake_warn, NULL, NULL);
    (void)ignored;
}
