/* SPDX-License-Identifier: MIT */
#include "snapshot.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"

/* Makes room for one more element of `size` bytes. Returns NULL without
 * memory. */
static void *room_for(void **at, size_t n, size_t size)
{
    /* The array doubles whenever n is a power of two. */
    if ((n & (n - 1)) == 0) {
        void *more = realloc(*at, (n > 0 ? 2 * n : 1) * size);
        if (more == NULL)
            return NULL;
        *at = more;
    }
    void *one = (char *)*at + n * size;
    memset(one, 0, size);
    return one;
}

static struct snapshot_group *group_find(const struct snapshot *s,
                                         const char *name, size_t *index)
{
    for (size_t i = s->n_groups; i > 0; i--)
        if (strcmp(s->groups[i - 1].name, name) == 0) {
            *index = i - 1;
            return &s->groups[i - 1];
        }
    return NULL;
}

static int see_stats(const struct stint_stats *t, void *arg)
{
    struct snapshot *s = arg;
    struct snapshot_group *g =
        room_for((void **)&s->groups, s->n_groups, sizeof(*g));
    if (g == NULL)
        return s->failed = 1;
    s->n_groups++;
    snprintf(g->name, sizeof(g->name), "%s", t->group);
    g->stats = *t;
    /* It cannot point to `name`, because the array may move. */
    g->stats.group = NULL;
    return 0;
}

static int see_rate(const struct stint_rate *r, void *arg)
{
    size_t i;
    struct snapshot_group *g = group_find(arg, r->group_name, &i);
    if (g != NULL) {
        g->rate = *r;
        g->rate.group_name = NULL;
    }
    return 0;
}

static void measure_copy(struct snapshot_measure *to,
                         const struct stint_measure *m, size_t group)
{
    size_t n;
    stint_measure_bounds(&n);
    n = n + 1 < SNAPSHOT_BUCKETS ? n + 1 : SNAPSHOT_BUCKETS;
    snprintf(to->function, sizeof(to->function), "%s", m->function);
    to->group = group;
    to->ended[0] = m->completed;
    to->ended[1] = m->failed;
    to->ended[2] = m->timeout;
    to->ended[3] = m->stopped;
    to->ended[4] = m->lost;
    to->of_schedules[0] = m->schedule_completed;
    to->of_schedules[1] = m->schedule_failed;
    to->of_schedules[2] = m->schedule_timeout;
    to->undone = m->undone;
    to->queue_sum_s = m->queue_time.sum_s;
    to->run_sum_s = m->run_time.sum_s;
    memcpy(to->queue, m->queue_buckets, n * sizeof(*to->queue));
    memcpy(to->run, m->run_buckets, n * sizeof(*to->run));
}

static int see_measure(const struct stint_measure *m, void *arg)
{
    struct snapshot *s = arg;
    size_t i;
    struct snapshot_group *g = group_find(s, m->group_name, &i);
    if (g == NULL)
        return 0;
    if (m->function[0] == '\0') {
        measure_copy(&g->in_all, m, i);
    } else if (s->n_functions >= SNAPSHOT_FUNCTIONS_MAX) {
        s->n_functions_left++;
    } else {
        struct snapshot_measure *one =
            room_for((void **)&s->functions, s->n_functions, sizeof(*one));
        if (one == NULL)
            return s->failed = 1;
        s->n_functions++;
        measure_copy(one, m, i);
    }
    return 0;
}

static int see_worker(const struct stint_worker_status *w, void *arg)
{
    struct snapshot *s = arg;
    struct snapshot_worker *one =
        room_for((void **)&s->workers, s->n_workers, sizeof(*one));
    if (one == NULL)
        return s->failed = 1;
    s->n_workers++;
    int is_loading = w->is_loading && strcmp(w->status, "ACTIVE") == 0;
    snprintf(one->status, sizeof(one->status), "%s",
             is_loading ? "LOADING" : w->status);
    one->is = *w;
    one->is.troubles = NULL; /* only their number is kept */
    one->is.standings = NULL;
    one->name = strdup(w->name);
    one->host = strdup(w->host);
    one->groups = strdup(w->groups);
    one->functions = strdup(w->functions);
    if (one->name == NULL || one->host == NULL || one->groups == NULL ||
        one->functions == NULL)
        return s->failed = 1;
    return 0;
}

static int see_breaker(const struct stint_breaker *b, void *arg)
{
    struct snapshot *s = arg;
    if (s->n_breakers >= SNAPSHOT_FUNCTIONS_MAX)
        return 1;
    struct snapshot_breaker *one =
        room_for((void **)&s->breakers, s->n_breakers, sizeof(*one));
    if (one == NULL)
        return s->failed = 1;
    s->n_breakers++;
    snprintf(one->function, sizeof(one->function), "%s", b->function);
    one->is_open = b->is_open;
    one->n_held = b->n_held;
    return 0;
}

static int see_breakers(struct snapshot *to, stint *s, struct stint_err *err)
{
    for (size_t i = 0; i < to->n_groups; i++) {
        size_t k = to->n_breakers;
        if (to->groups[i].is_brief)
            continue;
        if (stint_breakers(s, to->groups[i].name, NULL, NULL, see_breaker, to,
                           err))
            return -1;
        for (; k < to->n_breakers; k++)
            to->breakers[k].group = i;
    }
    return 0;
}

/* Takes the result of a call for all groups. If only some groups of a cluster
 * are away, it notes that in s->missing and returns 0. */
static int see_rest(struct snapshot *s, int rc, struct stint_err *err)
{
    if (rc == 0 || s->n_groups == 0 || s->only != NULL ||
        (err->code != STINT_UNREACHABLE && err->code != STINT_UNKNOWN))
        return rc;
    s->missing = *err;
    *err = (struct stint_err){0};
    return 0;
}

/* Reads the rates and measures of a group, or with NULL of all groups. */
static int see_details(struct snapshot *to, stint *s, const char *group,
                       unsigned what, struct stint_err *err)
{
    int rc = 0;
    if (what & SNAPSHOT_RATES)
        rc = see_rest(to, stint_rates(s, group, see_rate, to, err), err);
    if (rc == 0 && what & SNAPSHOT_MEASURES)
        rc = see_rest(to, stint_measures(s, group, see_measure, to, err), err);
    return rc;
}

/* If there are many groups, Redis is asked only about those that are not
 * idle. */
static int see_busy(struct snapshot *to, stint *s, unsigned what,
                    struct stint_err *err)
{
    int rc = 0;
    for (size_t i = 0; i < to->n_groups && rc == 0; i++) {
        struct snapshot_group *g = &to->groups[i];
        g->is_brief = g->stats.idle && g->stats.breakers_open == 0;
        if (!g->is_brief)
            rc = see_details(to, s, g->name, what, err);
    }
    return rc;
}

int snapshot_take(struct snapshot *to, stint *s, unsigned what,
                  struct stint_err *err)
{
    int rc = see_rest(to, stint_stats(s, to->only, see_stats, to, err), err);
    if (rc == 0)
        rc = to->n_groups > GROUPS_MANY
                 ? see_busy(to, s, what, err)
                 : see_details(to, s, to->only, what, err);
    /* Skip the breakers if a primary is away, because the call would wait for
     * the whole timeout. */
    if (rc == 0 && what & SNAPSHOT_MEASURES && to->missing.code == STINT_OK)
        rc = see_rest(to, see_breakers(to, s, err), err);
    if (rc == 0 && what & SNAPSHOT_WORKERS)
        rc = see_rest(to, stint_workers(s, see_worker, to, err), err);
    if (rc == 0 && to->failed) {
        err->code = STINT_NOMEM;
        snprintf(err->text, sizeof(err->text), "out of memory");
        rc = -1;
    }
    return rc;
}

void snapshot_close(struct snapshot *s)
{
    for (size_t i = 0; i < s->n_workers; i++) {
        free(s->workers[i].name);
        free(s->workers[i].host);
        free(s->workers[i].groups);
        free(s->workers[i].functions);
    }
    free(s->workers);
    free(s->breakers);
    free(s->functions);
    free(s->groups);
}

int snapshot_lists(const char *names, const char *name)
{
    size_t len = strlen(name);
    for (const char *p = names; (p = strstr(p, name)) != NULL; p++)
        if ((p == names || p[-1] == ',') && (p[len] == '\0' || p[len] == ','))
            return 1;
    return 0;
}
