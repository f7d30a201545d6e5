/* SPDX-License-Identifier: MIT */
/* Warns if a run spends at a limit that it does not have. That counts nothing,
 * so a misspelt name would let too much through. */
#define _GNU_SOURCE /* memmem */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "held/held.h"
#include "names/key_text.h"
#include "text/name_map.h"

char *held_limits_read(const char *record, size_t len)
{
    static const char field[] = " limits=", piece[] = " more=";
    const char *at = memmem(record, len, field, strlen(field));
    if (at == NULL)
        return NULL;
    at += strlen(field);
    char *limits = strndup(at, len - (size_t)(at - record));
    check(limits != NULL);
    char *end = limits + strcspn(limits, " ");
    while (strncmp(end, piece, strlen(piece)) ==
           0) { /* A long value goes on. */
        memmove(end, end + strlen(piece), strlen(end + strlen(piece)) + 1);
        end += strcspn(end, " ");
    }
    *end = '\0';
    return limits;
}

/* `given` is a stored NAME or NAME/KEY. */
static int has_limit(const struct held *h, const char *given)
{
    size_t len = strlen(given);
    for (const char *at = h->limits; at != NULL; at = strchr(at, '+')) {
        at += *at == '+';
        if (strncmp(at, given, len) == 0 && strchr("+/", at[len]) != NULL)
            return 1;
    }
    return 0;
}

/* Returns 1 the first time for each function and NAME, until the list is full. */
static int is_news(struct worker *w, const char *function, char *limit)
{
    struct step_calls *s = &w->steps;
    limit[strcspn(limit, "/")] = '\0';
    uint64_t hash = 31 * (uint64_t)name_hash(function) + name_hash(limit);
    for (size_t i = 0; i < s->n_unspent; i++)
        if (s->unspent[i] == hash)
            return 0;
    if (s->n_unspent == sizeof(s->unspent) / sizeof(*s->unspent))
        return 0;
    s->unspent[s->n_unspent++] = hash;
    return 1;
}

void held_check_spent(struct worker *w, const struct held *h,
                      struct json_t *spent)
{
    char stored[KEY_STORED_CAP];
    const char *limit;
    json_t *cost;
    json_object_foreach (spent, limit, cost)
        if (!has_limit(h, key_limit_encode(stored, limit)) &&
            is_news(w, h->run.function, stored))
            log_warn(w->log, log_event("limit"), log_text("id", h->run.id),
                     log_text("function", h->run.function),
                     log_text("limit", limit),
                     log_text("text", "spend names a limit that the run does "
                                      "not have, and so counts nothing"));
}
