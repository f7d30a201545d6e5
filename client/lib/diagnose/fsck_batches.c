/* SPDX-License-Identifier: MIT */
/* Counts the members of batches anew. That takes many steps, so it says nothing
 * of a batch whose counts change meanwhile; one that hangs does not change. A
 * scan may meet a task twice, so two walks must agree on a fault. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "err.h"
#include "fsck.h"
#include "text/plural.h"

/* The walks, in their order. Each gives a number for each batch. */
enum { VERSION, COUNTED, FOUND, FOUND_AGAIN, VERSION_AFTER, WALKS };

static json_int_t number_of(const json_t *numbers, const char *name)
{
    return json_integer_value(json_object_get(numbers, name));
}

/* Returns a new object; NULL: err. */
static json_t *batches_walk(struct fsck *f, const char *base, int walk,
                            struct stint_err *err)
{
    int is_sum = walk == FOUND || walk == FOUND_AGAIN;
    size_t column = is_sum || walk == COUNTED ? 1 : 2, len;
    json_t *numbers = json_object();
    char cursor[24] = "0";
    int rc = numbers != NULL ? 0 : err_set(err, STINT_NOMEM, "out of memory");
    while (rc == 0) {
        struct args a;
        args_init(&a);
        args_add_str(&a, is_sum ? "members" : "counts");
        args_add_str(&a, cursor);
        struct redisReply *r =
            client_call(f->s, SCRIPT_FSCK_BATCHES, base, &a, err);
        args_close(&a);
        rc = r != NULL ? 0 : -1;
        for (size_t i = 2; rc == 0 && i + 2 < reply_n(r); i += 3) {
            const char *name = reply_str(r, i, &len);
            json_int_t n = reply_i64(r, i + column) +
                           (is_sum ? number_of(numbers, name) : 0);
            if (json_object_set_new_nocheck(numbers, name, json_integer(n)))
                rc = err_set(err, STINT_NOMEM, "out of memory");
        }
        snprintf(cursor, sizeof(cursor), "%s", reply_str(r, 1, &len));
        client_reply_free(r);
        if (rc == 0 && strcmp(cursor, "0") == 0)
            return numbers;
    }
    json_decref(numbers);
    return NULL;
}

static int batch_judge(struct fsck *f, const char *base, const char *name,
                       json_t *const walks[static WALKS], struct stint_err *err)
{
    json_int_t n[WALKS];
    char fault[200];
    struct args a;
    size_t len;
    for (int i = 0; i < WALKS; i++)
        n[i] = number_of(walks[i], name);
    if (n[FOUND] == n[COUNTED] || n[FOUND] != n[FOUND_AGAIN] ||
        n[VERSION] != n[VERSION_AFTER])
        return 0;
    snprintf(fault, sizeof(fault),
             "batch %.64s: counts %lld %s not ended, and there %s %lld", name,
             (long long)n[COUNTED],
             plural(n[COUNTED], "task that has", "tasks that have"),
             plural(n[FOUND], "is", "are"), (long long)n[FOUND]);
    if (f->o->is_dry) {
        fsck_tell(f, f->group, fault, NULL);
        return 0;
    }
    args_init(&a);
    args_add_str(&a, name);
    args_add_i64(&a, n[FOUND]);
    args_add_i64(&a, n[VERSION]);
    struct redisReply *r =
        client_call(f->s, SCRIPT_REPAIR_BATCH, base, &a, err);
    args_close(&a);
    if (r == NULL)
        return -1;
    fsck_tell(f, f->group, fault, reply_str(r, 1, &len));
    client_reply_free(r);
    return 0;
}

/* Do the walks so far leave a batch in doubt? */
static int batches_are_doubted(json_t *const walks[static WALKS])
{
    const char *name;
    json_t *version;
    json_object_foreach (walks[VERSION], name, version)
        if (walks[FOUND] == NULL ||
            number_of(walks[FOUND], name) != number_of(walks[COUNTED], name))
            return 1;
    return 0;
}

int fsck_batches(struct fsck *f, const char *base, struct stint_err *err)
{
    json_t *walks[WALKS] = {0}, *version;
    const char *name;
    int rc = 0, n = 0;
    do {
        walks[n] = batches_walk(f, base, n, err);
        rc = walks[n] != NULL ? 0 : -1;
    } while (++n < WALKS && rc == 0 && batches_are_doubted(walks));
    json_object_foreach (walks[VERSION_AFTER], name, version)
        if (rc == 0)
            rc = batch_judge(f, base, name, walks, err);
    while (n > 0)
        json_decref(walks[--n]);
    return rc;
}
