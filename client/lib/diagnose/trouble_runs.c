/* SPDX-License-Identifier: MIT */
/* The troubles of runs that fail, whether or not a retry follows. Each function
 * is judged by itself, and the whole group if no function stands out. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "text/time_text.h"
#include "trouble.h"

enum {
    SCAN_MAX = 10000, /* tasks of a group that are searched for errors */
    SCAN_ALL = 30000, /* After this many tasks, no further group is searched. */
    /* The most failing functions that are reported for a group. */
    FAILING_MAX = 20,
    /* Failed runs must rise by this factor to confirm a new error. */
    RISE = 10,
    /* The measures count a function's failed run for up to this long. */
    RECENT_MS = 600000,
    /* An error is current if it came so shortly before the function's last. */
    CURRENT_MS = 60000,
    /* Failed runs that have left no task keep a trouble up for this long. */
    QUIET_MS = 20000,
    SEVERAL = 3, /* Fewer failures are no reason to name the key of a limit. */
    ERRORS_MAX = 50, /* of a group's failing functions */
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

/* A function with many failed runs. */
struct failing {
    char function[STINT_NAME_LEN + 1];
    int64_t failed, ended;
};

/* The tasks of a function that have one error. */
struct error {
    char function[STINT_NAME_LEN + 1], line[320], digest[16];
    char key[LIMIT_TEXT_CAP]; /* the limit that most of them name, or "" */
    int has_other_keys;
    int64_t n_ended, n_retrying, first_ms, last_ms;
};

struct runs {
    const struct trouble_look *look;
    /* Failed runs of the last hour, before and since the release. */
    int64_t failed_before, failed_since;
    int64_t from_ms;
    /* The last point of the history with failed runs, and the last failure that
     * a task still has. */
    int64_t failed_ms, kept_ms;
    struct failing group; /* the runs within the window */
    struct failing functions[FAILING_MAX];
    size_t n;
    struct stint_search_options recent; /* finds `errors` */
    struct error errors[ERRORS_MAX];    /* the largest first */
    size_t n_errors;
    int is_complete; /* No recent error is missing. */
    struct error of_release;
};

static int point_add(const struct stint_point *p, void *arg)
{
    struct runs *r = arg;
    int64_t failed = p->failed + p->timeout;
    *(p->at_ms > r->look->release_ms ? &r->failed_since : &r->failed_before) +=
        failed;
    if (failed > 0 && p->at_ms > r->failed_ms)
        r->failed_ms = p->at_ms;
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
    return r->n == FAILING_MAX;
}

static int error_read(const struct stint_failure *f, void *arg)
{
    struct error *e = arg;
    int is_one_key = f->limit_count >= SEVERAL && f->limit_count > f->count / 2;
    *e = (struct error){.has_other_keys =
                            is_one_key && f->limit_count < f->count,
                        .n_ended = f->count - f->retrying - f->runs,
                        .n_retrying = f->retrying,
                        .first_ms = f->first_ms,
                        .last_ms = f->last_ms};
    snprintf(e->function, sizeof(e->function), "%s", f->function);
    snprintf(e->line, sizeof(e->line), "%s", f->error);
    snprintf(e->digest, sizeof(e->digest), "%s", f->error_digest);
    snprintf(e->key, sizeof(e->key), "%s", is_one_key ? f->limit_key : "");
    return 1;
}

static int recent_see(const struct stint_failure *f, void *arg)
{
    struct runs *r = arg;
    int is_first = 1;
    r->kept_ms = f->last_ms > r->kept_ms ? f->last_ms : r->kept_ms;
    for (size_t i = 0; i < r->n_errors; i++)
        is_first &= strcmp(r->errors[i].function, f->function) != 0;
    /* The last rows are kept for the functions that have none yet. */
    for (size_t i = 0; i < r->n; i++)
        if (strcmp(r->functions[i].function, f->function) == 0 &&
            (is_first || r->n_errors < ERRORS_MAX - FAILING_MAX))
            error_read(f, &r->errors[r->n_errors++]);
    return 0;
}

static int release_see(const struct stint_failure *f, void *arg)
{
    struct runs *r = arg;
    return f->first_release != NULL &&
           strcmp(f->first_release, r->look->release) == 0 &&
           error_read(f, &r->of_release);
}

/* Returns the most frequent of the function's current errors, or NULL. */
static const struct error *error_find(const struct runs *r,
                                      const char *function)
{
    const struct error *end = r->errors + r->n_errors;
    int64_t last_ms = 0;
    for (const struct error *e = r->errors; e < end; e++)
        if (strcmp(e->function, function) == 0 && e->last_ms > last_ms)
            last_ms = e->last_ms;
    for (const struct error *e = r->errors; e < end; e++)
        if (strcmp(e->function, function) == 0 &&
            e->last_ms >= last_ms - CURRENT_MS)
            return e;
    return NULL;
}

/* Reports the trouble with the tasks of one error: those that have ended, or
 * else those that are being retried. */
static void error_tell(struct trouble_look *l, const struct runs *r,
                       struct trouble_facts f, const struct error *found)
{
    struct error e = *found;
    struct stint_search_options o = r->recent;
    char from[TIME_TEXT_LEN], detail[LIMIT_TEXT_CAP + 80];
    o.function = found->function;
    o.error_digest = found->digest;
    o.limit_key = found->key;
    if (e.has_other_keys &&
        stint_failures(l->s, &o, error_read, &e, NULL, NULL))
        e.n_ended = e.n_retrying = 0;
    int has_ended = e.n_ended > 0;
    int64_t n = has_ended ? e.n_ended : e.n_retrying;
    snprintf(detail, sizeof(detail), "%s%" PRId64 " task%s%s%s %s this error",
             r->is_complete ? "" : "at least ", n, n == 1 ? "" : "s",
             *found->key ? " of " : "", found->key,
             has_ended ? "ended with"
             : n == 1  ? "is retried after"
                       : "are retried after");
    f.error = found->line;
    if (n > 0) {
        f.detail = detail;
        f.filter = (struct stint_search_options){
            .function = o.function,
            .error_digest = o.error_digest,
            .limit_key = o.limit_key,
            .status = has_ended ? TROUBLE_FAILED_STATUSES : NULL,
            .kind = has_ended ? NULL : "retrying",
            .from = r->is_complete
                        ? time_text_write(e.first_ms / 1000 * 1000, from)
                        : o.from};
        f.action = has_ended ? "requeue" : "run-now";
        f.words = has_ended ? NULL : &trouble_runs_retried;
    }
    trouble_tell(l, &f);
}

static void failing_tell(struct trouble_look *l, const struct runs *r,
                         const char *group, const struct failing *f)
{
    const struct error *e = error_find(r, f->function);
    int is_high = share_of(f) >= l->o.failure_rate &&
                  f->failed >= l->o.min_failures &&
                  r->group.failed >= l->o.min_failures;
    int is_gone =
        r->is_complete && (*f->function ? e == NULL : r->kept_ms == 0);
    /* Runs may also fail and leave no task, because each retry succeeds. */
    int64_t quiet_ms = l->now_ms - QUIET_MS;
    int goes_on = r->failed_ms > quiet_ms && r->kept_ms < quiet_ms - QUIET_MS;
    struct trouble_facts facts = {
        TROUBLE_RUNS_FAILING,
        .group = group,
        .subject = l->o.by_group ? NULL : f->function,
        .name = f->function,
        .n = f->failed,
        .of = f->ended,
        .value = share_of(f),
        .words = is_gone && *f->function ? &trouble_errors_gone : NULL,
        .is_fading = !is_high || (is_gone && !goes_on && !l->o.by_group)};
    if (e != NULL)
        error_tell(l, r, facts, e);
    else
        trouble_tell(l, &facts);
}

/* Searches the group's failures, unless this look has read too many tasks. */
static int errors_search(struct trouble_look *l, const struct trouble_group *g,
                         const struct stint_search_options *o,
                         stint_failure_fn fn, struct runs *r, int *is_complete)
{
    int64_t n = g->stats.retained + g->stats.queued;
    if (l->n_scanned >= SCAN_ALL)
        return 0;
    l->n_scanned += n < SCAN_MAX ? n : SCAN_MAX;
    return stint_failures(l->s, o, fn, r, is_complete, l->err);
}

static int runs_judge(struct trouble_look *l, const struct trouble_group *g,
                      struct runs *r)
{
    struct stint_search_options all = STINT_SEARCH_OPTIONS_INIT;
    char from[TIME_TEXT_LEN];
    if (stint_history(l->s, g->name, STINT_HOUR, NULL, point_add, r, l->err) ||
        (r->group.failed > 0 &&
         stint_measures(l->s, g->name, function_keep, r, l->err)))
        return -1;
    int64_t from_ms = l->now_ms - RECENT_MS;
    from_ms = r->from_ms < from_ms ? r->from_ms : from_ms;
    all.group = g->name;
    all.scan = SCAN_MAX;
    r->recent = all;
    r->recent.from = time_text_write(from_ms / 60000 * 60000, from);
    int is_group_failing = share_of(&r->group) >= l->o.failure_rate / 2;
    if ((r->n > 0 ||
         (is_group_failing && r->group.failed >= l->o.min_failures)) &&
        errors_search(l, g, &r->recent, recent_see, r, &r->is_complete))
        return -1;
    /* This gets the name of the group's worst function. */
    struct failing whole = {.failed = 0};
    for (size_t i = 0; i < r->n; i++)
        if (!l->o.by_group)
            failing_tell(l, r, g->name, &r->functions[i]);
        else if (r->functions[i].failed > whole.failed)
            whole = r->functions[i];
    whole.failed = r->group.failed;
    whole.ended = r->group.ended;
    if ((l->o.by_group || r->n == 0) && is_group_failing)
        failing_tell(l, r, g->name, &whole);
    /* In a large group, the search leaves out the older tasks, so every error
     * looks new. There, the number of failed runs must confirm it. */
    int asks_release =
        *l->release != '\0' && (g->stats.retained <= SCAN_MAX ||
                                r->failed_since > RISE * r->failed_before);
    if (asks_release && errors_search(l, g, &all, release_see, r, NULL))
        return -1;
    if (*r->of_release.function != '\0')
        trouble_tell(l, &(struct trouble_facts){TROUBLE_RELEASE_FAILING,
                                                .group = g->name,
                                                .subject = l->release,
                                                .name = r->of_release.function,
                                                .error = r->of_release.line});
    return 0;
}

int trouble_look_runs(struct trouble_look *l, const struct trouble_group *g)
{
    if (g->stats.failed_runs == 0)
        return 0;
    if (trouble_read_clock(l))
        return -1;
    struct runs *r = calloc(1, sizeof(*r));
    if (r == NULL)
        return err_set(l->err, STINT_NOMEM, "out of memory");
    r->look = l;
    r->from_ms = l->now_ms - (int64_t)(l->o.window_s * 1000);
    int rc = runs_judge(l, g, r);
    free(r);
    return rc;
}
