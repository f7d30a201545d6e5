/* SPDX-License-Identifier: MIT */
/* Shows the breakers of a group. settings.c changes them. */
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "handle/client.h"
#include "names/task_name.h"
#include "redis/part.h"

enum { HEAD = 4, ROW = 7 }; /* elements of a reply */

/* Calls the verb breakers for one part. The caller frees the reply. */
static struct redisReply *breakers_ask(struct stint *s, const char *part,
                                       struct stint_err *err)
{
    struct args none;
    args_init(&none);
    struct redisReply *r = client_call(s, SCRIPT_BREAKERS, part, &none, err);
    args_close(&none);
    return r;
}

static struct stint_breaker breaker_read(const struct redisReply *r, size_t i)
{
    size_t len;
    struct stint_breaker b = {.size = sizeof(b)};
    b.function = reply_str(r, i, &len);
    b.is_open = strcmp(reply_str(r, i + 1, &len), "open") == 0;
    b.since_ms = reply_i64(r, i + 2);
    b.next_ms = reply_i64(r, i + 3);
    b.n_held = reply_i64(r, i + 4);
    b.digest = reply_str(r, i + 5, &len);
    b.task_id = reply_str(r, i + 6, &len);
    return b;
}

/* Returns 1 if the reply has a breaker of the function; *b borrows from it. */
static int breakers_find(const struct redisReply *r, const char *function,
                         struct stint_breaker *b)
{
    size_t len;
    for (size_t i = HEAD; i + ROW <= reply_n(r); i += ROW)
        if (strcmp(reply_str(r, i, &len), function) == 0) {
            *b = breaker_read(r, i);
            return 1;
        }
    return 0;
}

/* Adds to *b, of part `own`, what the others have: it is open if any is.
 * Returns 0 if an earlier part has shown the function. */
static int breaker_sum(struct stint_breaker *b, int own,
                       struct redisReply *const *parts, int n)
{
    for (int k = 0; k < n; k++) {
        struct stint_breaker other;
        if (k == own || !breakers_find(parts[k], b->function, &other))
            continue;
        if (k < own)
            return 0;
        int64_t n_held = b->n_held + other.n_held;
        if (other.is_open && !b->is_open)
            *b = other;
        b->n_held = n_held;
    }
    return 1;
}

static void breakers_tell(struct redisReply *const *parts, int n,
                          stint_breaker_fn fn, void *arg)
{
    for (int k = 0; k < n; k++)
        for (size_t i = HEAD; i + ROW <= reply_n(parts[k]); i += ROW) {
            struct stint_breaker b = breaker_read(parts[k], i);
            if (breaker_sum(&b, k, parts, n) && fn(&b, arg) != 0)
                return;
        }
}

int stint_breakers(stint *s, const char *group, int64_t *failures,
                   double *window_s, stint_breaker_fn fn, void *arg,
                   struct stint_err *err)
{
    ERR_OWN(err);
    struct redisReply *parts[PARTS_MAX];
    int n = 0, rc;
    if (s == NULL || fn == NULL)
        return err_null(err, "s, fn");
    if (group == NULL || !task_group_is_valid(group, strlen(group)))
        return err_set(err, STINT_INVALID,
                       "that is not a valid name of a group");
    do {
        group_name part;
        part_name(part, group, n);
        parts[n] = breakers_ask(s, part, err);
        rc = parts[n++] != NULL ? 0 : -1;
    } while (rc == 0 && n < reply_i64(parts[0], 3) && n < PARTS_MAX);
    if (rc == 0 && failures != NULL)
        *failures = reply_i64(parts[0], 1);
    if (rc == 0 && window_s != NULL)
        *window_s = (double)reply_i64(parts[0], 2) / 1000;
    if (rc == 0)
        breakers_tell(parts, n, fn, arg);
    while (n > 0)
        client_reply_free(parts[--n]);
    return rc;
}
