/* SPDX-License-Identifier: MIT */
/* The troubles of workers, and the loss of data that they have noticed. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "fleet/load_errors.h"
#include "task/standing_words.h"
#include "trouble.h"

enum {
    CLOCK_OFF_MS = 2000,
    OUTBOX_MAX = 1000,
    /* How long a worker may take to load its tasks, or to reconnect. */
    START_MS = 60000,
    /* How long an error of loading is a trouble. Kubernetes restarts a worker
     * after five minutes at the latest. */
    LOAD_FAILING_MS = 900000,
    RUNS_LOST_MS = 900000, /* how long the loss of a run is a trouble */
    DATA_LOST_MS = 3600000 /* how long a loss of data is a trouble */
};

struct fleet {
    struct trouble_look *look;
    size_t n_dead, n_loading;
    /* For each group, how many ms ago the youngest worker started that serves it
     * and has outlived its start. */
    json_t *youngest;
    json_t *unloaded;     /* Its keys are GROUP+RELEASE of each load_failing. */
    json_t *standings;    /* for trouble_standing.c */
    int64_t data_lost_ms; /* the latest time that a live worker has noted */
};

/* Notes a worker that has loaded in each of its groups. */
static void groups_note(const struct trouble_look *l, const char *groups,
                        int has_room, double started_ms)
{
    for (const char *at = groups; *at != '\0';) {
        size_t len = strcspn(at, ",");
        struct trouble_group *g = trouble_group_find(l, at, len);
        if (g != NULL) {
            g->has_room |= has_room;
            if (started_ms > g->youngest_ms)
                g->youngest_ms = started_ms;
        }
        at += len + (at[len] == ',');
    }
}

static void worker_tell(struct trouble_look *l,
                        const struct stint_worker_status *w,
                        struct trouble_facts f)
{
    f.subject = w->name;
    f.name = w->shown;
    trouble_tell(l, &f);
}

static double age_of(const struct trouble_look *l,
                     const struct stint_worker_status *w)
{
    /* started_ms is by the clock of its host. */
    return (double)l->now_ms + (double)w->skew_ms - (double)w->started_ms;
}

/* Returns the worker's first trouble that is not part of a normal start and has
 * no code of its own, or NULL. The sentence is that of worker/decide/rooms.c. */
static const char *impairment_of(const struct trouble_look *l,
                                 const struct stint_worker_status *w)
{
    for (int64_t i = 0; i < w->n_troubles; i++)
        if (!trouble_is_standing_back(w->troubles[i]) &&
            (age_of(l, w) >= START_MS ||
             strcmp(w->troubles[i], "it is still loading its tasks") != 0))
            return w->troubles[i];
    return NULL;
}

/* Returns 1 if Redis has just started, and has not heard from the worker since. */
static int is_awaited(const struct trouble_look *l,
                      const struct stint_worker_status *w)
{
    return l->uptime_ms > 0 && l->uptime_ms < START_MS &&
           w->heartbeat_age_ms > l->uptime_ms;
}

/* Takes the next name from a list with commas. Returns false at its end. */
static bool group_next(const char **list, group_name name)
{
    size_t len = strcspn(*list, ",");
    snprintf(name, sizeof(group_name), "%.*s", (int)len, *list);
    *list += len + ((*list)[len] == ',');
    return len > 0;
}

/* Returns the age in ms of the group's youngest worker. */
static double youngest_of(const struct fleet *fleet, const char *group)
{
    const json_t *age = json_object_get(fleet->youngest, group);
    return age != NULL ? json_real_value(age) : HUGE_VAL;
}

/* Without memory for this, a death stays a trouble. */
static void youngest_note(struct fleet *fleet, const char *groups,
                          double age_ms)
{
    for (group_name name; group_next(&groups, name);)
        if (age_ms < youngest_of(fleet, name))
            json_object_set_new(fleet->youngest, name, json_real(age_ms));
}

/* Returns true if each group of a dead worker has had a worker that started after
 * its last heartbeat. */
static bool has_successors(const struct fleet *fleet,
                           const struct stint_worker_status *w)
{
    const char *groups = w->groups;
    for (group_name name; group_next(&groups, name);)
        if (youngest_of(fleet, name) > (double)w->heartbeat_age_ms)
            return false;
    return true;
}

int trouble_is_beat_group(const char *name)
{
    return strncmp(name, "beat.", strlen("beat.")) == 0;
}

/* Returns 1 for the second worker that a worker of Celery starts for its ticks
 * (client/python/stint/celery/_ticker.py). The first one replaces it, or has died
 * with it. */
static int is_ticker(const struct stint_worker_status *w)
{
    return strncmp(w->name, "beat-", strlen("beat-")) == 0 &&
           trouble_is_beat_group(w->groups) && strchr(w->groups, ',') == NULL;
}

/* A death is a trouble until a worker that started later has taken the place. */
static int death_judge(const struct stint_worker_status *w, void *arg)
{
    struct fleet *fleet = arg;
    struct trouble_look *l = fleet->look;
    if (strcmp(w->status, "DEAD") == 0 && !is_ticker(w) && !w->was_replaced &&
        !has_successors(fleet, w))
        worker_tell(l, w,
                    (struct trouble_facts){TROUBLE_WORKER_DEAD,
                                           .time_ms = w->heartbeat_age_ms,
                                           .is_fading = is_awaited(l, w)});
    return 0;
}

/* The free slots of such a worker may be of no use to the tasks that wait. */
static bool stands_back(const struct stint_worker_status *w)
{
    for (int64_t i = 0; i < w->n_standings; i++)
        if (w->standings[i].stands_back)
            return true;
    return false;
}

static int worker_judge(const struct stint_worker_status *w, void *arg)
{
    struct fleet *fleet = arg;
    struct trouble_look *l = fleet->look;
    int is_active = strcmp(w->status, "ACTIVE") == 0;
    int is_dead = strcmp(w->status, "DEAD") == 0;
    double age_ms = age_of(l, w);
    double ran_ms = age_ms - (is_dead ? (double)w->heartbeat_age_ms : 0);
    if (!w->is_loading && ran_ms >= START_MS)
        youngest_note(fleet, w->groups, age_ms);
    if (is_dead) {
        fleet->n_dead++;
        l->n_awaited += (size_t)is_awaited(l, w);
        return 0;
    }
    ++*(w->is_loading ? &fleet->n_loading
        : is_active   ? &l->n_active
                      : &l->n_resting);
    if (!w->is_loading)
        groups_note(l, w->groups,
                    is_active && w->busy < w->concurrency && !stands_back(w),
                    (double)l->now_ms - age_ms);
    if (w->data_lost_ms > fleet->data_lost_ms)
        fleet->data_lost_ms = w->data_lost_ms;
    l->lacks_memory |= trouble_note_standings(fleet->standings, w) < 0;
    const char *impairment = impairment_of(l, w);
    if (impairment != NULL)
        worker_tell(l, w,
                    (struct trouble_facts){TROUBLE_WORKER_IMPAIRED,
                                           .detail = impairment});
    if (w->run_lost_ms > 0 && l->now_ms - w->run_lost_ms < RUNS_LOST_MS)
        worker_tell(l, w,
                    (struct trouble_facts){
                        TROUBLE_RUNS_LOST,
                        .time_ms = llabs(l->now_ms - w->run_lost_ms)});
    if (w->outbox > OUTBOX_MAX)
        worker_tell(
            l, w,
            (struct trouble_facts){TROUBLE_RESULTS_WAITING, .n = w->outbox});
    if (w->skew_ms > CLOCK_OFF_MS ||
        (w->skew_ms < -CLOCK_OFF_MS && w->skew_ms > INT64_MIN))
        worker_tell(l, w,
                    (struct trouble_facts){TROUBLE_WORKER_CLOCK,
                                           .time_ms = llabs(w->skew_ms)});
    return 0;
}

/* Workers with different lists of groups may share a group and a release, but a
 * trouble is listed once. */
static int load_error_is_new(struct fleet *fleet, const struct trouble_group *g,
                             const struct load_error *e)
{
    char key[sizeof(g->name) + STINT_RELEASE_LEN + 1];
    snprintf(key, sizeof(key), "%s+%s", g->name, e->release ? e->release : "");
    return json_object_get(fleet->unloaded, key) == NULL &&
           json_object_set_new(fleet->unloaded, key, json_true()) == 0;
}

/* An error of loading is a trouble of each of the worker's groups, until a worker
 * that started later has loaded. */
static void load_error_judge(const struct load_error *e, void *arg)
{
    struct fleet *fleet = arg;
    struct trouble_look *l = fleet->look;
    int64_t age_ms = l->now_ms > e->at_ms ? l->now_ms - e->at_ms : 0;
    const char *code = trouble_table[TROUBLE_LOAD_FAILING].code;
    const json_t *name;
    size_t i;
    if (e->is_deserted) {
        if (age_ms < LOAD_FAILING_MS)
            trouble_tell(l, &(struct trouble_facts){
                                TROUBLE_APPLICATION_ENDED, .subject = e->shown,
                                .name = e->shown, .detail = e->text,
                                .time_ms = age_ms});
        return;
    }
    json_array_foreach (e->groups, i, name) {
        struct trouble_group *g =
            json_is_string(name)
                ? trouble_group_find(l, json_string_value(name),
                                     json_string_length(name))
                : NULL;
        if (g == NULL || age_ms >= LOAD_FAILING_MS ||
            g->youngest_ms > (double)e->at_ms ||
            !load_error_is_new(fleet, g, e))
            continue;
        trouble_tell(
            l, &(struct trouble_facts){TROUBLE_LOAD_FAILING, .group = g->name,
                                       .subject = e->release, .name = e->shown,
                                       .detail = e->text, .of = g->stats.demand,
                                       .time_ms = age_ms});
        if (g->stats.workers == 0)
            g->cause = code;
        if (l->n_active + l->n_resting == 0)
            l->cause = code;
    }
}

static void absence_judge(const struct fleet *fleet)
{
    struct trouble_look *l = fleet->look;
    struct trouble_facts f = {TROUBLE_NO_WORKERS,
                              .is_fading = l->n_awaited > 0};
    f.detail = l->n_resting > 0 ? "all live workers are disabled or leaving"
               : fleet->n_loading > 0 ? "none has loaded its tasks"
               : fleet->n_dead > 0    ? "all have died"
                                      : NULL;
    for (size_t i = 0; i < l->n_groups; i++) {
        const struct trouble_group *g = &l->groups[i];
        f.of += g->stats.demand;
        if (g->stats.demand > f.n) {
            f.n = g->stats.demand;
            f.name = g->name;
        }
    }
    trouble_tell(l, &f);
    if (l->cause == NULL && l->n_resting == 0 && !f.is_fading)
        l->cause = trouble_table[f.code].code;
}

/* A cause has to be told before its consequences. */
static int fleet_judge(struct fleet *fleet)
{
    struct trouble_look *l = fleet->look;
    if (trouble_read_clock(l) ||
        stint_workers(l->s, worker_judge, fleet, l->err) ||
        load_errors_each(l->s, load_error_judge, fleet, l->err))
        return -1;
    trouble_tell_standings(l, fleet->standings);
    if (l->n_active == 0)
        absence_judge(fleet);
    return fleet->n_dead > 0 ? stint_workers(l->s, death_judge, fleet, l->err)
                             : 0;
}

int trouble_look_workers(struct trouble_look *l)
{
    struct fleet fleet = {.look = l,
                          .youngest = json_object(),
                          .unloaded = json_object(),
                          .standings = json_object()};
    int failed = fleet_judge(&fleet);
    json_decref(fleet.youngest);
    json_decref(fleet.unloaded);
    json_decref(fleet.standings);
    if (failed)
        return -1;
    if (fleet.data_lost_ms <= 0)
        return 0;
    int64_t age_ms = l->now_ms - fleet.data_lost_ms;
    if (age_ms < DATA_LOST_MS)
        trouble_tell(
            l, &(struct trouble_facts){TROUBLE_DATA_LOST,
                                       .time_ms = age_ms > 0 ? age_ms : 0});
    return 0;
}
