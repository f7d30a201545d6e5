/* SPDX-License-Identifier: MIT */
/* The troubles of runs that fail, whether or not a retry follows. Each function
 * is judged by itself, and the whole group if no function stands out. */
#include <stdio.h>
#include <string.h>

#include "trouble.h"

enum {
    SCAN_MAX = 10000, /* tasks of a group that are searched for errors */
    SCAN_ALL = 30000, /* After this many tasks, no further group is searched. */
    /* The most failing functions that are reported for a group. */
    FUNCTIONS_MAX = 20,
    /* Failed runs must rise by this factor to confirm a new error. */
    RISE = 10,
    /* The measures count a function's failed run for up to this long. */
    RECENT_MS = 600000,
    /* For this long, a release is blamed for new errors. */
    RELEASE_NEW_MS = 3600000
};

struct releases {
    struct trouble_look *look;
    int n;
};

static int release_keep(const struct stint_release *r, void *arg)
{
    struct releases *all = arg;
    struct trouble_look *l = all->look;
    /* The newest comes first. */
    if (++all->n == 1 && l->now_ms - r->first_seen_ms < RELEASE_NEW_MS) {
        snprintf(l->release, sizeof(l->release), "%s", r->name);
        l->release_ms = r->first_seen_ms;
    }
    return all->n > 1;
}

int trouble_look_releases(struct trouble_look *l)
{
    struct releases all = {l, 0};
    if (trouble_read_clock(l) ||
        stint_releases(l->s, release_keep, &all, l->err))
        return -1;
    if (all.n < 2) /* every error is new in the first release */
        *l->release = '\0';
    return 0;
}

/* A function with many failed runs, and its most frequent error that is kept. */
struct failing {
    char function[STINT_NAME_LEN + 1], error[320], digest[16];
    int64_t failed, ended;
    /* Some tasks with that error are being retried, or have ended. */
    int has_retries, has_ended;
};

struct runs {
    const struct trouble_look *look;
    /* Failed runs of the last hour, before and since the release. */
    int64_t failed_before, failed_since;
    int64_t from_ms;
    /* `group` has the runs within the window. */
    struct failing group, of_release;
    struct failing functions[FUNCTIONS_MAX];
    size_t n;
};

static int point_add(const struct stint_point *p, void *arg)
{
    struct runs *r = arg;
    int64_t failed = p->failed + p->timeout;
    *(p->at_ms > r->look->release_ms ? &r->failed_since : &r->failed_before) +=
        failed;
    if (p->at_ms > r->from_ms) {
        r->group.failed += failed;
        r->group.ended += failed + p->completed;
    }
    return 0;
}

static double share_of(const struct failing *f)
{
    return f->failed > 0 ? (double)f->failed / (double)f->ended : 0;
}

static int function_keep(const struct stint_measure *m, void *arg)
{
    struct runs *r = arg;
    struct failing f = {.failed = m->recent_failed,
                        .ended = m->recent_failed + m->recent_completed};
    snprintf(f.function, sizeof(f.function), "%s", m->function);
    if (f.failed >= r->look->o.min_failures &&
        share_of(&f) >= r->look->o.failure_rate / 2)
        r->functions[r->n++] = f;
    return r->n == FUNCTIONS_MAX;
}

static void error_keep(struct failing *to, const struct stint_failure *f)
{
    if (*to->digest != '\0')
        return; /* the largest comes first */
    snprintf(to->function, sizeof(to->function), "%s", f->function);
    snprintf(to->error, sizeof(to->error), "%s", f->error);
    snprintf(to->digest, sizeof(to->digest), "%s", f->error_digest);
    to->has_retries = f->retrying > 0;
    to->has_ended = f->count > f->retrying + f->runs;
}

static int failure_see(const struct stint_failure *f, void *arg)
{
    struct runs *r = arg;
    int is_recent =
        f->last_ms > r->from_ms || f->last_ms > r->look->now_ms - RECENT_MS;
    for (size_t i = 0; i < r->n && is_recent; i++)
        if (strcmp(r->functions[i].function, f->function) == 0)
            error_keep(&r->functions[i], f);
    if (f->first_release != NULL &&
        strcmp(f->first_release, r->look->release) == 0)
        error_keep(&r->of_release, f);
    return 0;
}

static void failing_tell(struct trouble_look *l, const struct runs *r,
                         const char *group, const struct failing *f,
                         int has_searched)
{
    int is_high = share_of(f) >= l->o.failure_rate &&
                  f->failed >= l->o.min_failures &&
                  r->group.failed >= l->o.min_failures;
    int is_gone = has_searched && *f->function != '\0' && *f->digest == '\0';
    trouble_tell(l, &(struct trouble_facts){
                        TROUBLE_RUNS_FAILING, .group = group,
                        .subject = l->o.by_group ? NULL : f->function,
                        .name = f->function, .error = f->error,
                        .detail = f->has_ended ? f->digest : NULL,
                        .command = f->has_retries ? "run-now" : NULL,
                        .n = f->failed, .of = f->ended, .value = share_of(f),
                        .words = is_gone ? &trouble_errors_gone : NULL,
                        .is_fading = !is_high});
}

int trouble_look_runs(struct trouble_look *l, const struct trouble_group *g)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    if (g->stats.failed_runs == 0)
        return 0;
    if (trouble_read_clock(l))
        return -1;
    struct runs r = {l, .from_ms = l->now_ms - (int64_t)(l->o.window_s * 1000)};
    if (stint_history(l->s, g->name, STINT_HOUR, NULL, point_add, &r, l->err) ||
        (r.group.failed > 0 &&
         stint_measures(l->s, g->name, function_keep, &r, l->err)))
        return -1;
    /* In a large group, the search leaves out the older tasks, so every error
     * looks new. There, the number of failed runs must confirm it. */
    int asks_release =
        *l->release != '\0' && (g->stats.retained <= SCAN_MAX ||
                                r.failed_since > RISE * r.failed_before);
    int searches = (r.n > 0 || asks_release) && l->n_scanned < SCAN_ALL;
    o.group = g->name;
    o.scan = SCAN_MAX;
    if (searches) {
        int64_t n = g->stats.retained + g->stats.queued;
        l->n_scanned += n < SCAN_MAX ? n : SCAN_MAX;
        if (stint_failures(l->s, &o, failure_see, &r, NULL, l->err))
            return -1;
    }
    /* This gets the error of the group's worst function. */
    struct failing whole = {.failed = 0};
    for (size_t i = 0; i < r.n; i++)
        if (!l->o.by_group)
            failing_tell(l, &r, g->name, &r.functions[i], searches);
        else if (r.functions[i].failed > whole.failed)
            whole = r.functions[i];
    whole.failed = r.group.failed;
    whole.ended = r.group.ended;
    if ((l->o.by_group || r.n == 0) &&
        share_of(&whole) >= l->o.failure_rate / 2)
        failing_tell(l, &r, g->name, &whole, searches);
    if (asks_release && *r.of_release.function != '\0')
        trouble_tell(l, &(struct trouble_facts){TROUBLE_RELEASE_FAILING,
                                                .group = g->name,
                                                .subject = l->release,
                                                .name = r.of_release.function,
                                                .error = r.of_release.error});
    return 0;
}
