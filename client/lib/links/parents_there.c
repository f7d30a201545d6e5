/* SPDX-License-Identifier: MIT */
#include "parents_there.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "bounds.h"
#include "err.h"
#include "handle/parts.h"
#include "task/task.h"

void there_free(struct there *t)
{
    for (size_t i = 0; i < t->n; i++)
        free(t->at[i]);
    free(t->at);
    name_map_close(&t->by_ref);
    *t = (struct there){0};
}

int there_want(struct there *t, const char *group, const char *id)
{
    char ref[TASK_REF_CAP];
    snprintf(ref, sizeof(ref), "%s/%s", group, id);
    if (name_map_get(&t->by_ref, ref) != NULL)
        return 0;
    if (ARRAY_RESERVE(&t->at, &t->room, t->n + 1))
        return -1;
    size_t size = strlen(ref) + 1;
    struct there_one *one = malloc(sizeof(*one) + size);
    if (one == NULL)
        return -1;
    one->is = -1;
    memcpy(one->ref, ref, size);
    t->at[t->n++] = one;
    return name_map_put(&t->by_ref, one->ref, one);
}

/* Looks up ids in a group. Returns 0, or -1 and fills *err. */
static int ids_are(struct stint *s, const char *group, const char *const *ids,
                   size_t n, unsigned char *is, struct stint_err *err)
{
    if (stint_ids_exist(s, group, ids, n, is, err))
        return -1;
    if (memchr(is, 0, n) == NULL)
        return 0;
    /* If the parts have changed, we may have looked in the wrong one. */
    int news = parts_refresh(s, group, err);
    return news > 0 ? stint_ids_exist(s, group, ids, n, is, err) : news;
}

/* Asks about the task at index `first`, and about as many later ones of its
 * group as fit into one call. */
static int there_ask_some(struct there *t, struct stint *s, size_t first,
                          struct stint_err *err)
{
    const char *ids[CHUNK_TASKS_MAX];
    unsigned char is[CHUNK_TASKS_MAX] = {0};
    size_t which[CHUNK_TASKS_MAX], n = 0;
    char group[STINT_NAME_LEN + 1];
    size_t len = strcspn(t->at[first]->ref, "/");
    snprintf(group, sizeof(group), "%.*s", (int)len, t->at[first]->ref);
    for (size_t i = first; i < t->n && n < CHUNK_TASKS_MAX; i++)
        if (t->at[i]->is < 0 && strncmp(t->at[i]->ref, group, len) == 0 &&
            t->at[i]->ref[len] == '/') {
            ids[n] = t->at[i]->ref + len + 1;
            which[n++] = i;
        }
    if (ids_are(s, group, ids, n, is, err))
        return -1;
    for (size_t k = 0; k < n; k++)
        t->at[which[k]]->is = is[k] != 0;
    return 0;
}

int there_ask(struct there *t, struct stint *s, struct stint_err *err)
{
    for (size_t i = 0; i < t->n; i++)
        if (t->at[i]->is < 0 && there_ask_some(t, s, i, err))
            return -1;
    return 0;
}

int there_is(const struct there *t, const char *group, const char *id)
{
    char ref[TASK_REF_CAP];
    snprintf(ref, sizeof(ref), "%s/%s", group, id);
    const struct there_one *one = name_map_get(&t->by_ref, ref);
    return one != NULL ? one->is : -1;
}
