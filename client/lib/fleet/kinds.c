/* SPDX-License-Identifier: MIT */
/* stint_kinds: adds up what the verb kinds says of each part of a group. */
#include <stdio.h>

#include "err.h"
#include "handle/missing.h"
#include "handle/parts.h"
#include "redis/part.h"
#include "task/task_kind.h"

enum {
    DEPTH = 20000,     /* records that are read in one queue */
    READ_MAX = 100000, /* records that are read in one group */
    /* The calls for one part, of which 250 read records and 200 only count. */
    CALLS_MAX = 450,
    FIRST_ROW = 4
};

struct counting {
    int64_t tasks[TASK_KINDS];
    int64_t read; /* records read in the present group */
    int is_complete;
};

static void reply_add(struct counting *c, const struct redisReply *r)
{
    c->read += reply_i64(r, 2);
    c->is_complete &= reply_i64(r, 3) == 0;
    for (size_t i = FIRST_ROW, len; i + 1 < reply_n(r); i += 2) {
        const char *name = reply_str(r, i, &len);
        int kind = task_kind_find(name, len);
        if (kind >= 0)
            c->tasks[kind] += reply_i64(r, i + 1);
    }
}

static int part_count(stint *s, const char *part, struct counting *c,
                      struct stint_err *err)
{
    char cursor[32] = "";
    for (int n = 0; n == 0 || (*cursor && n < CALLS_MAX); n++) {
        struct args a;
        size_t len;
        args_init(&a);
        args_add_str(&a, cursor);
        args_add_i64(&a, c->read < READ_MAX ? DEPTH : 0);
        struct redisReply *r = client_call(s, SCRIPT_KINDS, part, &a, err);
        args_close(&a);
        if (r == NULL)
            return -1;
        snprintf(cursor, sizeof(cursor), "%s", reply_str(r, 1, &len));
        reply_add(c, r);
        client_reply_free(r);
    }
    c->is_complete &= *cursor == '\0';
    return 0;
}

static int group_count(stint *s, const char *group, void *arg,
                       struct stint_err *err)
{
    struct counting *c = arg;
    c->read = 0;
    for (int k = 0; k < parts_of(s, group); k++) {
        group_name part;
        part_name(part, group, k);
        if (part_count(s, part, c, err))
            return -1;
    }
    return 0;
}

int stint_kinds(stint *s, const char *group, stint_kind_fn fn, void *arg,
                int *complete, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    struct counting c = {.is_complete = 1};
    int rc = missing_each_group(s, group, group_count, &c, err);
    for (int i = 0; i < TASK_KINDS; i++)
        fn(task_kinds[i], c.tasks[i], arg);
    if (complete != NULL)
        *complete = rc == 0 && c.is_complete;
    return rc;
}
