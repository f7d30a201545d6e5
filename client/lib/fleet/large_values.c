/* SPDX-License-Identifier: MIT */
#include "large_values.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "err.h"
#include "handle/missing.h"
#include "handle/parts.h"
#include "redis/part.h"

struct ranking {
    struct large_user *top;
    int n;
    int only_waiting;
};

static void ranking_add(struct ranking *g, const char *group,
                        const char *function, int64_t bytes)
{
    int at = g->n;
    while (at > 0 && g->top[at - 1].bytes < bytes)
        at--;
    if (at == LARGE_USERS_MAX)
        return;
    g->n += g->n < LARGE_USERS_MAX;
    struct large_user *u = &g->top[at];
    memmove(u + 1, u, (size_t)(g->n - 1 - at) * sizeof(*u));
    snprintf(u->group, sizeof(u->group), "%s", group);
    snprintf(u->function, sizeof(u->function), "%s", function);
    u->bytes = bytes;
}

/* Adds the bytes of each function to the object `sums`. */
static int part_add(stint *s, const char *part, int only_waiting, json_t *sums,
                    struct stint_err *err)
{
    struct args a;
    int rc = 0;
    args_init(&a);
    if (only_waiting)
        args_add_str(&a, "waiting");
    struct redisReply *r = client_call(s, SCRIPT_LARGE_VALUES, part, &a, err);
    args_close(&a);
    if (r == NULL)
        return -1;
    for (size_t i = 1, len; i + 1 < reply_n(r) && rc == 0; i += 2) {
        const char *function = reply_str(r, i, &len);
        int64_t sum = json_integer_value(json_object_get(sums, function));
        rc = json_object_set_new_nocheck(
            sums, function, json_integer(sum + reply_i64(r, i + 1)));
    }
    client_reply_free(r);
    return rc ? err_set(err, STINT_NOMEM, "out of memory") : 0;
}

static int group_add(stint *s, const char *group, void *arg,
                     struct stint_err *err)
{
    struct ranking *g = arg;
    json_t *sums = json_object(), *bytes;
    const char *function;
    int rc = 0;
    for (int k = 0; k < parts_of(s, group) && rc == 0; k++) {
        group_name part;
        part_name(part, group, k);
        rc = part_add(s, part, g->only_waiting, sums, err);
    }
    json_object_foreach (sums, function, bytes)
        ranking_add(g, group, function, json_integer_value(bytes));
    json_decref(sums);
    return rc;
}

int stint_private_large_users(stint *s, struct large_user top[LARGE_USERS_MAX],
                              struct stint_err *err)
{
    ERR_OWN(err);
    struct ranking g = {.top = top};
    return missing_each_group(s, NULL, group_add, &g, err) ? -1 : g.n;
}

int large_users_waiting(stint *s, struct large_user top[LARGE_USERS_MAX])
{
    struct stint_err err = {0};
    struct ranking g = {.top = top, .only_waiting = 1};
    return missing_each_group(s, NULL, group_add, &g, &err) ? -1 : g.n;
}
