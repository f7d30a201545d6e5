/* SPDX-License-Identifier: MIT */
/* stint_task_counts: adds up what the verb kinds says of the statuses in each
 * part of a group. */
#include <stdio.h>
#include <string.h>

#include "err.h"
#include "handle/missing.h"
#include "handle/parts.h"
#include "redis/part.h"

enum {
    READ_MAX = 100000, /* records that are read in one group */
    CALLS_MAX = 1000,  /* for one part, which needs at most 250 */
    FIRST_ROW = 4
};

struct teller {
    stint_counts_fn fn;
    void *arg;
};

static void reply_add(struct stint_counts *c, const struct redisReply *r)
{
    const struct {
        const char *status;
        int64_t *tasks;
    } rows[] = {{"QUEUED", &c->queued},   {"ASSIGNED", &c->assigned},
                {"RUNNING", &c->running}, {"COMPLETED", &c->completed},
                {"FAILED", &c->failed},   {"TIMEOUT", &c->timeout},
                {"STOPPED", &c->stopped}, {"EXPIRED", &c->expired}};
    c->scanned += reply_i64(r, 2);
    c->is_complete &= reply_i64(r, 3) == 0;
    for (size_t i = FIRST_ROW, len; i + 1 < reply_n(r); i += 2)
        for (size_t k = 0; k < sizeof(rows) / sizeof(*rows); k++)
            if (strcmp(rows[k].status, reply_str(r, i, &len)) == 0)
                *rows[k].tasks += reply_i64(r, i + 1);
}

static int part_count(stint *s, const char *part, int64_t depth,
                      struct stint_counts *c, struct stint_err *err)
{
    char cursor[STINT_ID_LEN + STINT_NAME_LEN + 64] = "";
    for (int n = 0; n == 0 || (*cursor && n < CALLS_MAX); n++) {
        struct args a;
        size_t len;
        args_init(&a);
        args_add_str(&a, cursor);
        args_add_i64(&a, depth);
        args_add_str(&a, "status");
        struct redisReply *r = client_call(s, SCRIPT_KINDS, part, &a, err);
        args_close(&a);
        if (r == NULL)
            return -1;
        snprintf(cursor, sizeof(cursor), "%s", reply_str(r, 1, &len));
        reply_add(c, r);
        client_reply_free(r);
    }
    return 0;
}

static int group_count(stint *s, const char *group, void *arg,
                       struct stint_err *err)
{
    const struct teller *to = arg;
    struct stint_counts c = {sizeof(c), group, .is_complete = 1};
    for (int k = 0; k < parts_of(s, group); k++) {
        group_name part;
        part_name(part, group, k);
        if (part_count(s, part, READ_MAX / parts_of(s, group), &c, err))
            return -1;
    }
    return to->fn(&c, to->arg) != 0;
}

int stint_task_counts(stint *s, const char *group, stint_counts_fn fn,
                      void *arg, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    struct teller to = {fn, arg};
    return missing_each_group(s, group, group_count, &to, err);
}
