/* SPDX-License-Identifier: MIT */
/* The number of series is bounded: six reasons for each group, some names of
 * limits and the newest releases. The keys of limits are never labels. */
#include "metrics_late.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LIMITS_MAX = 500, RELEASES_MAX = 10 };

static const char *const reasons[] = {"worker",  "paused", "function",
                                      "breaker", "limit",  "parent"};
enum { REASONS = sizeof(reasons) / sizeof(*reasons) };
enum { WORKER, PAUSED, FUNCTION, BREAKER };

struct late {
    double tasks, wait_s;
};

struct late_limit {
    size_t group;
    char name[STINT_NAME_LEN + 1];
    struct late late;
};

struct release {
    char name[STINT_RELEASE_LEN + 1];
    double workers, first_seen_s;
};

struct reading {
    /* How many groups have been read. It is also the index of the next one. */
    size_t n_groups;
    struct late_limit limits[LIMITS_MAX];
    size_t n_limits;
    struct release releases[RELEASES_MAX];
    size_t n_releases;
    struct late groups[][REASONS];
};

static int late_keep(const struct stint_late *l, void *arg)
{
    struct reading *r = arg;
    const struct late late = {(double)l->tasks, (double)l->wait_ms / 1000};
    for (size_t i = 0; i < REASONS && *l->name == '\0'; i++)
        if (strcmp(reasons[i], l->reason) == 0)
            r->groups[r->n_groups][i] = late;
    if (strcmp(l->reason, "limit") == 0 && *l->name != '\0' &&
        strchr(l->name, '/') == NULL && r->n_limits < LIMITS_MAX) {
        struct late_limit *one = &r->limits[r->n_limits++];
        *one = (struct late_limit){r->n_groups, .late = late};
        snprintf(one->name, sizeof(one->name), "%s", l->name);
    }
    return 0;
}

static int release_keep(const struct stint_release *from, void *arg)
{
    struct reading *r = arg;
    struct release *to = &r->releases[r->n_releases++];
    snprintf(to->name, sizeof(to->name), "%s", from->name);
    to->workers = (double)from->workers;
    to->first_seen_s = (double)from->first_seen_ms / 1000;
    return r->n_releases == RELEASES_MAX;
}

static void groups_show(struct metric_writer *e, const struct reading *r,
                        const struct snapshot *snap, int is_wait)
{
    metric_family(
        e, is_wait ? "stint_late_seconds" : "stint_tasks_late", METRIC_GAUGE,
        is_wait ? "How long the oldest task that waits for this has been due."
                : "Tasks that are due and wait for this.");
    for (size_t k = 0; k < r->n_groups; k++)
        for (size_t i = 0; i < REASONS && !snap->groups[k].is_brief; i++) {
            const struct metric_label labels[] = {
                {"group", snap->groups[k].name}, {"reason", reasons[i]}};
            const struct late *late = &r->groups[k][i];
            metric_number(e, labels, 2, is_wait ? late->wait_s : late->tasks);
        }
}

/* One series for all causes, so that an alert on it lasts while they take
 * turns. */
static void unstarted_show(struct metric_writer *e, const struct reading *r,
                           const struct snapshot *snap)
{
    metric_family(
        e, "stint_unstarted_seconds", METRIC_GAUGE,
        "The longest wait of a due task that is not held on purpose.");
    for (size_t k = 0; k < snap->n_groups; k++) {
        const struct snapshot_group *g = &snap->groups[k];
        const struct metric_label group = {"group", g->name};
        const struct late *late = r->groups[k];
        double wait_s = fmax(
            fmax((double)g->stats.oldest_demand_ms / 1000, late[WORKER].wait_s),
            fmax(late[FUNCTION].wait_s, late[BREAKER].wait_s));
        if (!g->is_brief)
            metric_number(e, &group, 1, g->stats.paused != 0 ? 0 : wait_s);
    }
}

static void limits_show(struct metric_writer *e, const struct reading *r,
                        const struct snapshot *snap, int is_wait)
{
    metric_family(
        e, is_wait ? "stint_limit_late_seconds" : "stint_limit_tasks_late",
        METRIC_GAUGE,
        is_wait
            ? "How long the oldest task that waits for the limit has been due."
            : "Tasks that are due and wait for any key of the limit.");
    for (size_t i = 0; i < r->n_limits; i++) {
        const struct late_limit *one = &r->limits[i];
        const struct metric_label labels[] = {
            {"group", snap->groups[one->group].name}, {"limit", one->name}};
        metric_number(e, labels, 2,
                      is_wait ? one->late.wait_s : one->late.tasks);
    }
}

static void releases_show(struct metric_writer *e, const struct reading *r,
                          int is_time)
{
    metric_family(e,
                  is_time ? "stint_release_first_seen_timestamp_seconds"
                          : "stint_release_workers",
                  METRIC_GAUGE,
                  is_time ? "When the first worker of the release started."
                          : "Live workers of the release.");
    for (size_t i = 0; i < r->n_releases; i++) {
        const struct release *one = &r->releases[i];
        const struct metric_label label = {"release", one->name};
        metric_number(e, &label, 1, is_time ? one->first_seen_s : one->workers);
    }
}

int metrics_late_show(struct metric_writer *e, stint *s,
                      const struct snapshot *snap, int asks)
{
    struct reading *r =
        calloc(1, sizeof(*r) + snap->n_groups * sizeof(*r->groups));
    if (r == NULL) {
        e->failed = 1;
        return -1;
    }
    int rc = asks ? stint_releases(s, release_keep, r, NULL) : 0;
    while (asks && rc == 0 && r->n_groups < snap->n_groups) {
        const struct snapshot_group *g = &snap->groups[r->n_groups];
        if (!g->stats.idle)
            rc = stint_backlog(s, g->name, late_keep, r, NULL);
        r->n_groups += rc == 0;
    }
    for (int second = 0; second < 2; second++) {
        groups_show(e, r, snap, second);
        limits_show(e, r, snap, second);
        releases_show(e, r, second);
    }
    unstarted_show(e, r, snap);
    free(r);
    return rc;
}
