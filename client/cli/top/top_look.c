/* SPDX-License-Identifier: MIT */
/* Asks Redis for what stint top shows: counts of groups, workers, running
 * tasks, and failed ones if their pane is open. Lists running tasks only of
 * groups that have some. */
#include "top.h"

#include <stdlib.h>
#include <string.h>

#include "text/last_line.h"

#define COPY(to, from) snprintf(to, sizeof(to), "%s", (from) ? (from) : "")

static int group_seen(const struct stint_stats *t, void *arg)
{
    struct top_look *look = arg;
    if (look->n_groups == TOP_GROUPS_MAX) {
        look->more_groups = true;
        return 1;
    }
    struct top_group *g = &look->groups[look->n_groups++];
    memset(g, 0, sizeof *g);
    COPY(g->name, t->group);
    g->queued = t->queued + t->unknown + t->waiting + t->disabled;
    g->due = t->due + t->due_held + t->unknown;
    g->running = t->running;
    g->workers = t->workers;
    g->oldest_due_ms = t->oldest_due_ms;
    g->live = g->queued + t->assigned + t->running + t->broadcasts;
    g->done = t->completed;
    g->failed = t->failed_runs;
    g->ended = g->done + t->failed + t->timeout + t->stopped + t->expired;
    g->queued_rate = g->done_rate = g->failed_rate = -1;
    g->paused = t->paused;
    g->breakers_open = t->breakers_open;
    return 0;
}

static int worker_seen(const struct stint_worker_status *w, void *arg)
{
    struct top_look *look = arg;
    if (look->n_workers == TOP_WORKERS_MAX) {
        look->more_workers = true;
        return 1;
    }
    struct top_worker *to = &look->workers[look->n_workers++];
    COPY(to->name, w->name);
    COPY(to->host, w->host);
    COPY(to->groups, w->groups);
    COPY(to->status, w->status);
    to->running = w->running;
    to->concurrency = w->concurrency;
    to->heartbeat_age_ms = w->heartbeat_age_ms;
    to->load = w->load;
    return 0;
}

static void task_copy(struct top_task *to, const struct stint_status *t,
                      const char *text)
{
    COPY(to->id, t->id);
    COPY(to->group, t->group_name);
    COPY(to->function, t->function);
    COPY(to->worker, t->worker);
    COPY(to->status, t->status);
    error_line(to->text, sizeof to->text, text);
    to->began_ms = t->last_run_time_ms;
    to->percent = t->percent;
}

static int running_seen(const struct stint_status *t, void *arg)
{
    struct top_look *look = arg;
    if (look->n_running == TOP_TASKS_MAX)
        return 1;
    task_copy(&look->running[look->n_running++], t, t->progress);
    return 0;
}

static int running_look(stint *s, struct top_look *look, struct stint_err *err)
{
    for (size_t i = 0; i < look->n_groups; i++) {
        struct stint_list_options o = STINT_LIST_OPTIONS_INIT;
        if (!look->groups[i].running || look->n_running == TOP_TASKS_MAX)
            continue;
        o.group = look->groups[i].name;
        o.status = "RUNNING";
        o.limit = TOP_TASKS_MAX - look->n_running;
        if (stint_list(s, &o, running_seen, look, err))
            return -1;
    }
    return 0;
}

static int failed_seen(const struct stint_status *t, void *arg)
{
    struct top_look *look = arg;
    if (look->n_failed == TOP_TASKS_MAX)
        return 1;
    task_copy(&look->failed[look->n_failed++], t,
              t->error && *t->error ? t->error : t->reason);
    return 0;
}

/* Adds the failed tasks, or else the QUEUED ones of that kind. */
static int failed_look(stint *s, const char *kind, struct top_look *look,
                       struct stint_err *err)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    char *cursor = NULL;
    o.status = kind ? NULL : "FAILED,TIMEOUT";
    o.kind = kind;
    /* Skip the due tasks, of which there may be a flood. */
    o.from = kind ? "now" : NULL;
    o.limit = kind ? TOP_TASKS_MAX / 2 : TOP_TASKS_MAX;
    o.scan = TOP_FAILED_SCAN;
    int rc = stint_search(s, &o, failed_seen, look, &cursor, NULL, err);
    free(cursor);
    return rc;
}

int top_look_take(stint *s, struct top_look *look, struct stint_err *err)
{
    if (stint_stats(s, NULL, group_seen, look, err) && err->code != STINT_OK)
        return -1;
    if (stint_workers(s, worker_seen, look, err) && err->code != STINT_OK)
        return -1;
    if (running_look(s, look, err))
        return -1;
    if (look->has_failed && (failed_look(s, "retrying", look, err) ||
                             failed_look(s, NULL, look, err)))
        return -1;
    return 0;
}

static int trouble_seen(const struct stint_trouble *t, void *arg)
{
    struct top_troubles *all = arg;
    if (all->n < TOP_TROUBLES_MAX) {
        all->at[all->n].is_fault = strcmp(t->severity, "fault") == 0;
        snprintf(all->at[all->n].text, sizeof all->at->text, "%s: %s", t->code,
                 t->text);
    }
    all->n++;
    return 0;
}

int top_troubles_take(stint *s, struct top_troubles *to, struct stint_err *err)
{
    to->n = 0;
    return stint_troubles(s, NULL, trouble_seen, to, err);
}
