/* SPDX-License-Identifier: MIT */
/* Clocks, workers, and tasks that nobody takes. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "doctor.h"
#include "look/search.h"
#include "text/time_text.h"

#define OK      STINT_FINDING_OK
#define WARNING STINT_FINDING_WARNING
#define FAULT   STINT_FINDING_FAULT

#define CLOCK_OFF_MS 2000   /* people read times of both */
#define LATE_MS      300000 /* as in deploy/prometheus/alerts.yaml */

static int look_clock(struct doctor *d, struct finding *f)
{
    struct stint_server_usage u = STINT_SERVER_USAGE_INIT;
    struct stint_err why = {0};
    if (stint_server_usage(d->s, &u, &why)) {
        if (why.code != STINT_REDIS)
            return *d->err = why, -1;
        finding_say(f, STINT_FINDING_UNKNOWN,
                    "run it as a user who may INFO "
                    "and TIME",
                    "%.200s", why.text);
        return 0;
    }
    double off_ms = (double)u.time_off_us / 1000;
    if (off_ms > CLOCK_OFF_MS || off_ms < -CLOCK_OFF_MS)
        finding_say(f, WARNING,
                    "Redis's clock decides when tasks start: synchronize both "
                    "hosts by NTP",
                    "Redis's clock is %+.1f s off this host's", off_ms / 1000);
    else
        finding_say(f, OK, NULL,
                    "Redis's clock is %+.1f ms off this host's "
                    "(%.1f ms to reach it and back)",
                    off_ms, 2.0 * (double)u.time_error_us / 1000);
    return 0;
}

/* ---- Workers ------------------------------------------------------------- */

struct fleet_seen {
    size_t active, other, dead, skewed, versions, troubled;
    char troubled_one[80], trouble[TROUBLE_BYTES_MAX + 1];
    char dead_one[80];
    char version[32]; /* of the first */
    char skewed_one[80];
    int64_t skew_ms;
};

static int worker_see(const struct stint_worker_status *w, void *arg)
{
    struct fleet_seen *seen = arg;
    if (strcmp(w->status, "DEAD") == 0) {
        seen->dead++;
        snprintf(seen->dead_one, sizeof(seen->dead_one), "%s", w->shown);
        return 0;
    }
    if (strcmp(w->status, "ACTIVE") == 0)
        seen->active++;
    else
        seen->other++;
    if (w->n_troubles > 0 && seen->troubled++ == 0) {
        snprintf(seen->troubled_one, sizeof(seen->troubled_one), "%s",
                 w->shown);
        snprintf(seen->trouble, sizeof(seen->trouble), "%s", w->troubles[0]);
    }
    if (seen->versions == 0)
        snprintf(seen->version, sizeof(seen->version), "%s", w->version);
    if (seen->versions == 0 ||
        (seen->versions == 1 && strcmp(seen->version, w->version) != 0))
        seen->versions++;
    if (w->skew_ms > CLOCK_OFF_MS || w->skew_ms < -CLOCK_OFF_MS) {
        seen->skewed++;
        seen->skew_ms = w->skew_ms;
        snprintf(seen->skewed_one, sizeof(seen->skewed_one), "%s", w->shown);
    }
    return 0;
}

static int look_workers(struct doctor *d, struct finding *f)
{
    struct fleet_seen seen = {0};
    if (stint_workers(d->s, worker_see, &seen, d->err))
        return -1;
    if (seen.active == 0)
        finding_say(f, WARNING,
                    seen.other > 0 ? "run stint resume, or start another worker"
                                   : "start one: stint worker --config FILE",
                    "no worker takes tasks%s",
                    seen.other > 0
                        ? ": all live workers are disabled or leaving"
                    : seen.dead > 0 ? ": all have died"
                                    : "");
    else if (seen.troubled > 0)
        finding_say(f, WARNING,
                    "remove the cause; stint workers shows all troubles",
                    "%s has trouble (%zu in all): %s", seen.troubled_one,
                    seen.troubled, seen.trouble);
    else if (seen.dead > 0)
        finding_say(f, WARNING,
                    "look for the reason in its log. Other workers run its "
                    "tasks, and Stint forgets it after an hour",
                    "%s has died (%zu in all); %zu workers take tasks",
                    seen.dead_one, seen.dead, seen.active);
    else if (seen.skewed > 0)
        finding_say(
            f, WARNING,
            "synchronize that host by NTP. Stint does not rely on its clock, "
            "but its logs show wrong times",
            "the clock of %s's host is %+.1f s off Redis's (%zu in all)",
            seen.skewed_one, (double)seen.skew_ms / 1000, seen.skewed);
    else if (seen.versions > 1)
        finding_say(f, OK, "finish the upgrade",
                    "%zu workers take tasks, of "
                    "more than one version",
                    seen.active);
    else
        finding_say(f, OK, NULL, "%zu workers take tasks, %zu do not",
                    seen.active, seen.other);
    return 0;
}

/* ---- Groups -------------------------------------------------------------- */

struct groups_seen {
    size_t n;
    int64_t queued, oldest_ms;
    char idle[STINT_NAME_LEN + 1]; /* due tasks, no worker */
    int64_t idle_due, idle_ms;     /* of the one that has waited longest */
    size_t n_idle;
    char paused[STINT_NAME_LEN + 1];
    size_t n_paused;
    int64_t paused_due;
    char unknown[STINT_NAME_LEN + 1]; /* tasks that workers set aside */
    int64_t unknown_n;
};

static int group_see(const struct stint_stats *t, void *arg)
{
    struct groups_seen *seen = arg;
    seen->n++;
    seen->queued += t->queued;
    if (t->oldest_due_ms > seen->oldest_ms)
        seen->oldest_ms = t->oldest_due_ms;
    if (t->paused != 0 && (seen->n_paused++ == 0 || t->due > 0)) {
        snprintf(seen->paused, sizeof(seen->paused), "%s", t->group);
        seen->paused_due = t->due;
    }
    if (t->due > 0 && t->workers == 0 &&
        (seen->n_idle++ == 0 || t->oldest_due_ms > seen->idle_ms)) {
        seen->idle_ms = t->oldest_due_ms;
        snprintf(seen->idle, sizeof(seen->idle), "%s", t->group);
        seen->idle_due = t->due;
    }
    if (t->unknown > 0) {
        snprintf(seen->unknown, sizeof(seen->unknown), "%s", t->group);
        seen->unknown_n = t->unknown;
    }
    return 0;
}

/* An encrypted task that workers have set aside. */
struct keyed {
    struct search q;
    char id[STINT_ID_LEN + 1], function[STINT_NAME_LEN + 1];
    int64_t key; /* that it needs; 0: no such task was found */
};

static int keyed_see(const struct stint_status *t, void *arg)
{
    struct keyed *k = arg;
    const struct task_state *st = k->q.st;
    if (st->parked != PARKED_UNKNOWN || st->seal == 0 || st->zoned)
        return 0;
    snprintf(k->id, sizeof(k->id), "%s", t->id);
    snprintf(k->function, sizeof(k->function), "%s", t->function);
    k->key = st->seal;
    return 1;
}

/* Reports tasks that workers have set aside. If one page of a search finds an
 * encrypted one among them, the finding names its key. */
static void unknown_say(struct doctor *d, struct finding *f,
                        const struct groups_seen *seen)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    struct stint_err ignored = {0};
    struct keyed k = {.key = 0};
    o.group = seen->unknown;
    o.status = "QUEUED";
    if (search_open(&k.q, d->s, &o, keyed_see, &k, &ignored) == 0)
        (void)search_page(&k.q, &ignored);
    if (k.key != 0)
        finding_say(f, WARNING,
                    "give that key to a worker with that function, unless such "
                    "workers are only busy",
                    "group %s has %" PRId64 " tasks that no worker takes: %s "
                    "needs one with key %" PRId64 " and function %s",
                    seen->unknown, seen->unknown_n, k.id, k.key, k.function);
    else
        finding_say(f, WARNING,
                    "stint why ID tells whether workers lack the function, a "
                    "key or a time zone, or are only busy",
                    "group %s has %" PRId64 " tasks of functions that no "
                    "worker knows",
                    seen->unknown, seen->unknown_n);
}

static int look_groups(struct doctor *d, struct finding *f)
{
    struct groups_seen seen = {0};
    if (missing_note(&d->missing, "groups",
                     stint_stats(d->s, NULL, group_see, &seen, d->err), d->err))
        return -1;
    if (seen.n == 0 && d->missing.n > 0)
        return 0;
    if (seen.n_idle > 1)
        finding_say(f, WARNING,
                    "stint groups lists them: start workers with --group, or "
                    "look for typing errors in their names",
                    "group %s has %" PRId64 " tasks due and no worker "
                    "(%zu such groups)",
                    seen.idle, seen.idle_due, seen.n_idle);
    else if (seen.n_idle > 0)
        finding_say(f, WARNING,
                    "start a worker with --group, or look for a "
                    "typing error in its name",
                    "group %s has %" PRId64 " tasks due and no worker",
                    seen.idle, seen.idle_due);
    else if (seen.n_paused > 0)
        finding_say(f, WARNING,
                    "stint group NAME --resume hands its tasks out "
                    "again",
                    "group %s is paused, with %" PRId64 " tasks due (%zu such)",
                    seen.paused, seen.paused_due, seen.n_paused);
    else if (seen.unknown_n > 0)
        unknown_say(d, f, &seen);
    else
        finding_say(f, OK, NULL,
                    "%zu groups, %" PRId64 " tasks queued; the "
                    "oldest is due for %s",
                    seen.n, seen.queued,
                    time_text_span(seen.oldest_ms, (char[TIME_TEXT_LEN]){0}));
    return 0;
}

/* ---- Limits -------------------------------------------------------------- */

static int stray_see(const struct stint_stray_limit *t, void *arg)
{
    finding_say(arg, WARNING,
                "each group has its own limits: set it there with stint limit "
                "NAME --group GROUP",
                "limit %s is set in group %s, but not in group %s, whose tasks "
                "name it",
                t->name, t->set_in, t->group);
    return 1;
}

static int look_limits(struct doctor *d, struct finding *f)
{
    if (d->missing.n > 0)
        return 0; /* the limit may be set in a group that is missing */
    finding_say(f, OK, NULL,
                "no task names a limit that only another group has");
    return stint_stray_limits(d->s, stray_see, f, d->err);
}

/* ---- Breakers and late tasks --------------------------------------------- */

static int late_see(const struct stint_late *l, void *arg)
{
    struct finding *f = arg;
    char span[TIME_TEXT_LEN];
    if (strcmp(l->reason, "breaker") == 0 && *l->name != '\0') {
        finding_say(f, WARNING,
                    "stint group NAME shows a task with the error that has "
                    "opened it",
                    "the breaker of %.80s in group %.80s is open or closing, "
                    "and holds %" PRId64 " tasks",
                    l->name, l->group_name, l->tasks);
        return 1;
    }
    if (strcmp(l->reason, "limit") == 0 && *l->name != '\0' &&
        l->wait_ms >= LATE_MS && f->state == OK)
        finding_say(f, WARNING, "stint backlog shows the keys that hold most",
                    "%" PRId64 " tasks of group %.80s wait for limit %.80s, "
                    "for up to %s",
                    l->tasks, l->group_name, l->name,
                    time_text_span(l->wait_ms, span));
    return 0;
}

static int look_backlog(struct doctor *d, struct finding *f)
{
    if (d->missing.n > 0)
        return 0; /* it would wait for the missing groups again */
    finding_say(f, OK, NULL,
                "no breaker is open, and no limit holds a task for long");
    return stint_backlog(d->s, NULL, late_see, f, d->err);
}

const struct doctor_look doctor_fleet_looks[] = {
    {"clock", look_clock},
    {"workers", look_workers},
    {"groups", look_groups},
    {"limits", look_limits},
    {"backlog", look_backlog},
    {"workflows", look_workflows},
    {NULL, NULL},
};
