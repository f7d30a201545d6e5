/* SPDX-License-Identifier: MIT */
/* The troubles of runs that fail, whether or not a retry follows. */
#include <stdio.h>
#include <string.h>

#include "trouble.h"

enum {
    SCAN_MAX = 10000, /* tasks of a group that are searched for errors */
    SCAN_ALL = 30000, /* after so many, no further group is searched */
    RISE = 10, /* how many times as many failed runs confirm a new error */
    RELEASE_NEW_MS = 3600000 /* so long a release is blamed for new errors */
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

/* The most frequent error of some kind. */
struct cause {
    char function[STINT_NAME_LEN + 1], error[320];
};

struct runs {
    const struct trouble_look *look;
    int64_t failed_before, failed_since; /* the release, within the last hour */
    int64_t from_ms, failed, ended;      /* of the window */
    struct cause recent, of_release;
};

static int point_add(const struct stint_point *p, void *arg)
{
    struct runs *r = arg;
    *(p->at_ms > r->look->release_ms ? &r->failed_since : &r->failed_before) +=
        p->failed + p->timeout;
    if (p->at_ms > r->from_ms) {
        r->failed += p->failed + p->timeout;
        r->ended += p->failed + p->timeout + p->completed;
    }
    return 0;
}

static void cause_keep(struct cause *c, const struct stint_failure *f)
{
    if (*c->function != '\0')
        return; /* the largest comes first */
    snprintf(c->function, sizeof(c->function), "%s", f->function);
    snprintf(c->error, sizeof(c->error), "%s", f->error);
}

static int failure_see(const struct stint_failure *f, void *arg)
{
    struct runs *r = arg;
    if (f->last_ms > r->from_ms)
        cause_keep(&r->recent, f);
    if (f->first_release != NULL &&
        strcmp(f->first_release, r->look->release) == 0)
        cause_keep(&r->of_release, f);
    return 0;
}

int trouble_look_runs(struct trouble_look *l, const struct trouble_group *g)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    int64_t window_ms = (int64_t)(l->o.window_s * 1000);
    const struct trouble_words *words = NULL;
    if (g->stats.failed_runs == 0)
        return 0;
    if (trouble_read_clock(l))
        return -1;
    struct runs r = {l, .from_ms = l->now_ms - window_ms};
    if (stint_history(l->s, g->name, STINT_HOUR, NULL, point_add, &r, l->err))
        return -1;
    double share = r.failed > 0 ? (double)r.failed / (double)r.ended : 0;
    int is_high = share >= l->o.failure_rate && r.failed >= l->o.min_failures;
    /* In a large group, the search leaves out the older tasks, so every error
     * looks new. There, the number of failed runs must confirm it. */
    int asks_release =
        *l->release != '\0' && (g->stats.retained <= SCAN_MAX ||
                                r.failed_since > RISE * r.failed_before);
    o.group = g->name;
    o.scan = SCAN_MAX;
    if ((is_high || asks_release) && l->n_scanned < SCAN_ALL) {
        int64_t n = g->stats.retained + g->stats.queued;
        l->n_scanned += n < SCAN_MAX ? n : SCAN_MAX;
        if (stint_failures(l->s, &o, failure_see, &r, NULL, l->err))
            return -1;
        if (*r.recent.function == '\0')
            words = &trouble_errors_gone;
    }
    if (share >= l->o.failure_rate / 2)
        trouble_tell(l, &(struct trouble_facts){
                            TROUBLE_RUNS_FAILING, .group = g->name,
                            .name = r.recent.function, .error = r.recent.error,
                            .n = r.failed, .of = r.ended, .time_ms = window_ms,
                            .value = share, .words = words,
                            .is_fading = !is_high});
    if (asks_release && *r.of_release.function != '\0')
        trouble_tell(l, &(struct trouble_facts){TROUBLE_RELEASE_FAILING,
                                                .group = g->name,
                                                .subject = l->release,
                                                .name = r.of_release.function,
                                                .error = r.of_release.error});
    return 0;
}
