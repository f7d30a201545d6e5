/* SPDX-License-Identifier: MIT */
#include "archive_hint.h"

#include <stdlib.h>
#include <string.h>

/* A stint_stats_fn. */
static int group_test(const struct stint_stats *t, void *arg)
{
    const char *id = *(const char **)arg;
    if (t->has_archive)
        message("the group %s has an archive, so look there: stint archive "
                "FOLDER --find %s",
                t->group, id != NULL ? id : "ID");
    return t->has_archive != 0;
}

void archive_hint(stint *s, const char *group, const char *id)
{
    const char *slash = id != NULL ? strchr(id, '/') : NULL;
    char *named = slash != NULL ? text_copy(id, (size_t)(slash - id)) : NULL;
    int ignored =
        stint_stats(s, named != NULL ? named : group, group_test, &id, NULL);
    (void)ignored;
    free(named);
}
