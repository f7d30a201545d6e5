/* SPDX-License-Identifier: MIT */
/* The groups that a worker serves: those of its configuration, with all their
 * parts. A new configuration may drop some, which are left in steps:
 *
 * 1. Nothing more is taken or waited for; prefetched tasks are released.
 * 2. If we have the group's marker, it is passed on (decide/leave.c).
 * 3. When what runs has been reported, a last heartbeat tells Redis.
 *
 * The slot of a group in the table is never used for another one: calls under
 * way, and connections in a cluster, point to it. */
#include "calls/calls.h"

#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "redis/part.h"

#define WAITED_PARTS_MAX 32 /* of one group; docs/operations.md states it */

static struct worker_group *group_find(const struct worker *w, const char *name)
{
    for (int i = 0; i < w->groups.n; i++)
        if (strcmp(w->groups.at[i].name, name) == 0)
            return &w->groups.at[i];
    return NULL;
}

/* Adds a part of a group that is not there yet. There must be room. */
static struct worker_group *group_add(struct worker *w, const char *group,
                                      int part)
{
    struct worker_group *g = &w->groups.at[w->groups.n++];
    part_name(g->name, group, part);
    memcpy(g->shown, g->name, sizeof(g->shown));
    g->shown[part_group_len(g->name)] = '\0';
    g->worker = w;
    g->head = part > 0 ? group_find(w, g->shown) : g;
    g->is_hungry = 1;
    g->due_mono_ms = INT64_MAX;
    g->count.left = -1;
    g->must_list = part > 0; /* the worker runs already */
    /* Workers go through the parts in different orders. */
    g->share.part_turn =
        -((part + 1) * (w->record.pid % 65520 + 1) * 40503 % 65521);
    return g;
}

int groups_make(struct worker *w, struct stint_err *err)
{
    const struct config *c = w->config;
    w->groups.at = calloc(SERVED_MAX, sizeof(*w->groups.at));
    if (w->groups.at == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    for (int i = 0; i < c->n_groups; i++) {
        struct worker_group *g = group_find(w, c->groups[i]);
        if (g == NULL)
            g = group_add(w, c->groups[i], 0);
        g->share.weight++;
    }
    return 0;
}

/* ---- Another configuration ----------------------------------------------- */

int groups_fit(const struct worker *w, const struct config *c,
               struct stint_err *err)
{
    int n = w->groups.n;
    for (int i = 0; i < c->n_groups; i++) /* one named twice counts twice */
        n += group_find(w, c->groups[i]) == NULL;
    return n <= SERVED_MAX ? 0
                           : err_set(err, STINT_TOO_BIG,
                                     "groups: over %d, with those it "
                                     "has served so far: that needs a restart",
                                     SERVED_MAX);
}

/* A group that we had left starts anew: both sides compare what we hold. */
static void group_serve(struct worker_group *g)
{
    g->is_hungry = 1;
    if (g->stay != GROUP_SERVED)
        g->must_list = 1;
    if (g->stay == GROUP_GONE) {
        g->has_lease = g->had_lease = g->has_marker = g->has_casts = 0;
        g->due_mono_ms = INT64_MAX;
        g->pause_mono_ms = 0;
        g->count.left = -1;
    }
    g->stay = GROUP_SERVED;
}

static void group_leave(struct worker_group *g, int64_t now_ms)
{
    g->stay = GROUP_LEAVING;
    g->leave_mono_ms = now_ms;
    g->has_passed_on = 0;
    g->has_more = 0;
    held_release_assigned(&g->worker->held, g);
}

int groups_follow(struct worker *w, struct stint_err *err)
{
    const struct config *c = w->config;
    for (int i = 0; i < w->groups.n; i++)
        w->groups.at[i].share.weight = 0;
    for (int i = 0; i < c->n_groups; i++) {
        struct worker_group *g = group_find(w, c->groups[i]);
        if (g == NULL) {
            g = group_add(w, c->groups[i], 0);
            g->must_list = 1;
        }
        g->share.weight++;
    }
    for (int i = 0; i < w->groups.n; i++) {
        struct worker_group *g = &w->groups.at[i];
        g->offer.has_functions = g->offer.has_modules = 0;
        g->functions.are_sent = 0;
        if (g->head->share.weight > 0)
            group_serve(g);
        else if (g->stay == GROUP_SERVED)
            group_leave(g, w->clock.mono_ms());
    }
    if (w->wakeups.is_apart)
        wakeups_stop(w); /* they name functions, which may have changed */
    return wakeups_follow(w, err);
}

void group_has_parted(struct worker_group *g)
{
    g->is_parting = g->has_lease = g->had_lease = 0;
    if (g->stay == GROUP_LEAVING) /* else the configuration names it again */
        g->stay = GROUP_GONE;
    worker_wake(g->worker);
}

/* ---- Parts --------------------------------------------------------------- */

/* A blocking call cannot name two parts of a cluster. So that its connections are
 * bounded, a worker waits only on part 0 and on a stretch of the others. Its name
 * decides where that begins, so a fleet waits on all parts. */
static int is_waited(const struct worker_group *g, int part, int n_parts)
{
    const struct worker *w = g->worker;
    int n = 0, others = n_parts - 1;
    for (const struct worker_group *at = w->groups.at; at < g; at++)
        n += at->head == g->head && !at->is_unwaited;
    return n < WAITED_PARTS_MAX &&
           (part + (int)part_slot(w->name)) % others < WAITED_PARTS_MAX - 1;
}

/* Adds the parts that we do not have. Returns how many there were. */
static int parts_add(struct worker *w, const char *group, int n_parts)
{
    int before = w->groups.n;
    for (int k = 1; k < n_parts; k++) {
        char name[STINT_NAME_LEN + 1];
        part_name(name, group, k);
        if (group_find(w, name) != NULL)
            continue;
        if (w->groups.n == SERVED_MAX) {
            log_error(w->log, log_event("parts"), log_n("most", SERVED_MAX),
                      log_text("error", "its groups have too many parts: "
                                        "the worker ends"));
            w->stop.n_asked = w->stop.is_overloaded = 1;
            break;
        }
        struct worker_group *g = group_add(w, group, k);
        g->is_unwaited = !is_waited(g, k, n_parts);
    }
    return w->groups.n - before;
}

void groups_heard(struct worker *w, const char *text, size_t len)
{
    char group[STINT_NAME_LEN + 1];
    struct stint_err err = {0};
    int n_parts = part_read(text, len, group);
    reaper_add_group(&w->reaper, text, len);
    const struct worker_group *head = group_find(w, group);
    if (n_parts <= 1 || w->stop.n_asked > 0 || head == NULL ||
        head->stay != GROUP_SERVED || parts_add(w, group, n_parts) == 0)
        return;
    log_info(w->log, log_event("parts"), log_text("group", group),
             log_n("parts", n_parts));
    if (wakeups_follow(w, &err) < 0) {
        log_error(w->log, log_event("wait"), log_text("error", err.text),
                  log_text("text", "the worker ends"));
        w->stop.n_asked = 1;
    }
}
