/* SPDX-License-Identifier: MIT */
/* The groups that the reaper looks after: those of its worker and, while it
 * leads, all of the fleet. It reads the fleet's groups page by page and drops
 * those that are gone. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "reaper_group.h"
#include "redis/part.h"

/* If one page has all groups, the heartbeats bring them, too. So the list is
 * then read only once in this many periods. */
#define LIST_AGAIN 10

struct reaper_group *reaper_find(const struct reaper *r, const char *name)
{
    return name_map_get(&r->by_name, name);
}

struct reaper_group *reaper_get(struct reaper *r, const char *name)
{
    struct reaper_group *g = reaper_find(r, name);
    if (g != NULL)
        return g;
    if (r->n_groups == r->groups_cap) {
        r->groups_cap = r->groups_cap > 0 ? 2 * r->groups_cap : 8;
        r->groups =
            realloc(r->groups, (size_t)r->groups_cap * sizeof(*r->groups));
        check(r->groups != NULL);
    }
    g = calloc(1, sizeof(*g));
    check(g != NULL);
    snprintf(g->name, sizeof(g->name), "%s", name);
    g->reaper = r;
    check(name_map_put(&r->by_name, g->name, g) == 0);
    r->groups[r->n_groups++] = g;
    return g;
}

static void reaper_get_parts(struct reaper *r, const char *group, int parts)
{
    char name[STINT_NAME_LEN + 1];
    for (int k = 1; k < parts; k++) {
        part_name(name, group, k);
        (void)reaper_get(r, name);
    }
}

void reaper_had_parts(struct reaper *r, struct reaper_group *first, int64_t n)
{
    if (n <= first->most_parts || n > PARTS_MAX)
        return;
    first->most_parts = (int)n;
    reaper_get_parts(r, first->name, (int)n);
}

void reaper_add_group(struct reaper *r, const char *text, size_t len)
{
    char group[STINT_NAME_LEN + 1];
    int parts = part_read(text, len, group);
    if (parts == 0)
        return;
    struct reaper_group *g = reaper_get(r, group);
    g->named_mono_ms = r->clock();
    if (g->parts == parts)
        return;
    g->parts = parts;
    reaper_get_parts(r, group, parts);
}

int reaper_parts_of(const struct reaper *r, const char *group)
{
    const struct reaper_group *g = reaper_find(r, group);
    return g != NULL && g->parts > 0 ? g->parts : 1;
}

const char *reaper_group_name(const struct reaper *r, int i)
{
    return i < r->n_groups ? r->groups[i]->name : NULL;
}

/* ---- All of the fleet ------------------------------------------------------ */

/* Returns part 0 of g's group, or NULL if that is not known. Sets *part to the
 * number of g. */
static const struct reaper_group *
group_first(const struct reaper *r, const struct reaper_group *g, long *part)
{
    char head[STINT_NAME_LEN + 1];
    size_t len = part_group_len(g->name);
    *part = g->name[len] != '\0' ? strtol(g->name + len + 1, NULL, 10) : 0;
    if (*part == 0)
        return g;
    snprintf(head, sizeof(head), "%.*s", (int)len, g->name);
    return reaper_find(r, head);
}

int reaper_is_former(const struct reaper *r, const struct reaper_group *g)
{
    long part;
    const struct reaper_group *first = group_first(r, g, &part);
    return part > 0 && (first == NULL || part >= first->parts);
}

/* Returns 1 if the reaper keeps g: it is busy, or it or its group was named
 * since since_ms. */
static int group_stays(const struct reaper *r, const struct reaper_group *g,
                       int64_t since_ms)
{
    long part;
    const struct reaper_group *first = group_first(r, g, &part);
    return g->busy || g->trimming != NULL || g->named_mono_ms >= since_ms ||
           (part > 0 && first != NULL && first->named_mono_ms >= since_ms &&
            (part < first->parts || part < first->most_parts));
}

/* Drops the groups that were not named since since_ms. */
static void reaper_sweep(struct reaper *r, int64_t since_ms)
{
    struct name_map kept = {0};
    int n = 0;
    /* Decide for all before freeing any, because a part looks up its part 0. */
    for (int i = 0; i < r->n_groups; i++)
        r->groups[i]->stays = group_stays(r, r->groups[i], since_ms);
    for (int i = 0; i < r->n_groups; i++) {
        struct reaper_group *g = r->groups[i];
        if (g->stays) {
            check(name_map_put(&kept, g->name, g) == 0);
            r->groups[n++] = g;
        } else {
            free(g);
        }
    }
    r->n_groups = n;
    name_map_close(&r->by_name);
    r->by_name = kept;
}

static void list_send(struct reaper *r);

static void reaper_on_list(const struct redisReply *reply,
                           const struct stint_err *err, void *arg)
{
    struct reaper *r = arg;
    size_t len, n = (size_t)reply_i64(reply, 3);
    (void)err; /* After a failure, it asks again later. */
    r->listing = 0;
    r->list_mono_ms = r->clock() + r->period_ms;
    for (size_t i = 4; i < 4 + n && i < reply_n(reply); i++) {
        const char *text = reply_str(reply, i, &len);
        reaper_add_group(r, text, len);
    }
    if (reply != NULL) {
        /* "" after the last page */
        const char *at = reply_str(reply, 4 + n, &len);
        snprintf(r->list_at, sizeof(r->list_at), "%s", at);
        r->n_pages++;
        if (len > 0) {
            list_send(r);
        } else {
            reaper_sweep(r, r->list_begun_mono_ms);
            if (r->n_pages == 1)
                r->list_mono_ms += (LIST_AGAIN - 1) * r->period_ms;
        }
    }
    if (r->want_tick != NULL)
        r->want_tick(r->want_arg);
}

static void list_send(struct reaper *r)
{
    struct args a;
    args_init(&a);
    args_add_str(&a, "groups");
    args_add_str(&a, r->list_at);
    r->listing = 1;
    r->n_calls++;
    script_call(r->caller, SCRIPT_FLEET_LIST, NULL, &a, reaper_on_list, r);
    args_close(&a);
}

void reaper_list_soon(struct reaper *r)
{
    if (r->list_mono_ms > r->list_begun_mono_ms + r->period_ms)
        r->list_mono_ms = r->list_begun_mono_ms + r->period_ms;
}

int64_t reaper_list(struct reaper *r, int64_t now_ms)
{
    if (!r->listing && now_ms >= r->list_mono_ms) {
        r->list_at[0] = '\0';
        r->n_pages = 0;
        r->list_begun_mono_ms = now_ms;
        list_send(r);
    }
    return r->listing ? INT64_MAX : r->list_mono_ms;
}
