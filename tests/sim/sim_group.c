/* SPDX-License-Identifier: MIT */
/* Groups and their parts: a paused group hands nothing out, a task lives in the
 * part that its id says, and all parts are set alike. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "redis/part.h"
#include "sim.h"

/* The part is paused from now on, or not any more. */
static void group_set(struct sim *s, int group, int is_paused)
{
    int64_t now_ms = sim_redis_ms(s);
    if (!is_paused && s->paused_ms[group] != 0)
        s->resumed_ms[group] = now_ms;
    s->paused_ms[group] = is_paused ? now_ms : 0;
}

void sim_group_call(struct sim *s, const struct sim_call_view *c)
{
    if (reply_n(c->reply) == 0)
        return;
    if (strcmp(c->verb, "pause_group") == 0)
        group_set(s, c->group, 1);
    if (strcmp(c->verb, "resume_group") == 0) {
        group_set(s, c->group, 0);
        if (s->from_dead)
            s->is_paused[sim_group_named(c->group)] = 0;
    }
    /* A part takes over the settings of part 0, unless it has newer ones. */
    if (strcmp(c->verb, "set_parts") == 0 && strcmp(c->argv[0], "take") == 0) {
        redisReply *r = sim_redis_ask(s, "HGET %s:settings paused", c->key);
        group_set(s, c->group, r->type == REDIS_REPLY_STRING);
        sim_redis_free(s, r);
    }
}

void sim_group_taken(struct sim *s, const struct sim_task *t)
{
    if (s->is_paused[t->named])
        sim_fail(s, "%s was taken, but its group is paused", t->id);
}

/* words: "0 3": the client believes in 3 parts, and so did Redis. */
void sim_group_queued(struct sim *s, const struct sim_task *t,
                      const char *words)
{
    char name[STINT_NAME_LEN + 1];
    const char *blank = strchr(words, ' ');
    int parts = blank != NULL ? atoi(blank) : 1;
    part_name(name, sim_groups[t->named], part_of_id(t->id, parts));
    if (strcmp(name, sim_groups[t->group]) != 0)
        sim_fail(s, "%s is queued to %s, but belongs to %s", t->id,
                 sim_groups[t->group], name);
}

/* ---- The end ------------------------------------------------------------ */

static int by_name(const void *a, const void *b)
{
    const redisReply *const *x = a, *const *y = b;
    return strcmp((*x)->str, (*y)->str);
}

static void group_read(struct sim *s, const char *part, char text[static 200])
{
    redisReply *number = sim_redis_ask(s, "GET {stint:%s}:parts", part);
    redisReply *r = sim_redis_ask(s, "HGETALL {stint:%s}:settings", part);
    int n = snprintf(text, 200, "parts %s",
                     number->type == REDIS_REPLY_STRING ? number->str : "1");
    if (reply_n(r) > 0) /* A hash lists its fields in any order. */
        qsort(r->element, reply_n(r) / 2, 2 * sizeof(r->element[0]), by_name);
    for (size_t i = 0; i + 1 < reply_n(r) && n < 200; i += 2) {
        const char *name = r->element[i]->str, *value = r->element[i + 1]->str;
        /* No settings: which ids this part keeps, and how far it has pruned. */
        if (strcmp(name, "ids") == 0 || strcmp(name, "passed") == 0)
            continue;
        /* Each part has been paused at a time of its own. */
        n += snprintf(text + n, 200 - (size_t)n, " %s %s", name,
                      strcmp(name, "paused") == 0 ? "-" : value);
    }
    sim_redis_free(s, number);
    sim_redis_free(s, r);
}

int sim_group_is_alike(struct sim *s)
{
    char first[200], other[200], part[STINT_NAME_LEN + 1];
    group_read(s, sim_groups[0], first);
    for (int k = 1; k < atoi(first + strlen("parts ")); k++) {
        part_name(part, sim_groups[0], k);
        group_read(s, part, other);
        if (strcmp(first, other) != 0)
            return 0;
    }
    return 1;
}

void sim_group_end(struct sim *s)
{
    char first[200], other[200], part[STINT_NAME_LEN + 1];
    group_read(s, sim_groups[0], first);
    int parts = atoi(first + strlen("parts "));
    if (parts < 1)
        sim_fail(s, "all have left, but %s is closed: %s", sim_groups[0],
                 first);
    for (int k = 1; k < parts; k++) {
        part_name(part, sim_groups[0], k);
        group_read(s, part, other);
        if (strcmp(first, other) != 0)
            sim_fail(s, "of a group %s has \"%s\", and %s has \"%s\"",
                     sim_groups[0], first, part, other);
    }
}
