/* SPDX-License-Identifier: MIT */
#include "failed_runs.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "err.h"
#include "handle/client.h"
#include "search.h"
#include "text/time_text.h"
#include "time/clock.h"

enum { LOOK_MS_MAX = 3000 };

struct finding {
    stint *s;
    struct failed_runs *f;
    int64_t until_ms;
    struct stint_err err;
};

static int is_failure(const char *status)
{
    return strcmp(status, "FAILED") == 0 || strcmp(status, "TIMEOUT") == 0;
}

static int names_status(const char *list, const char *status)
{
    while (list != NULL && strncasecmp(list, status, strlen(status)) != 0)
        if ((list = strchr(list, ',')) == NULL)
            return 0;
        else
            list++;
    return 1;
}

/* The search reports a wrong time. */
static int64_t time_of(const char *text, int64_t now_ms, int64_t absent)
{
    int64_t ms;
    int is_relative;
    if (text == NULL || time_text_read(text, &ms, &is_relative))
        return absent;
    return is_relative ? now_ms + ms : ms;
}

int run_filter_read(struct run_filter *f, const struct stint_search_options *o,
                    int64_t now_ms, struct stint_err *err)
{
    *f = (struct run_filter){*o, time_of(o->from, now_ms, INT64_MIN),
                             time_of(o->until, now_ms, INT64_MAX)};
    if (o->kind == NULL && o->waits_for == NULL &&
        (names_status(o->status, "FAILED") ||
         names_status(o->status, "TIMEOUT") ||
         names_status(o->status, "EXPIRED")))
        return 0;
    return err_set(err, STINT_INVALID,
                   "status: must be FAILED or TIMEOUT to look for errors");
}

int run_filter_fits(const struct run_filter *f, const struct stint_status *t,
                    int64_t ms)
{
    if (ms < f->from_ms || ms > f->until_ms ||
        !names_status(f->o.status, t->status))
        return 0;
    return search_texts_fit(&f->o, t);
}

static int has_failure(const struct stint_schedule *c)
{
    for (size_t i = 0; i < c->n_runs; i++)
        if (is_failure(c->runs[i].status))
            return 1;
    return 0;
}

/* Returns -1 without memory. */
static int run_tell(const struct failed_runs *f, const struct stint_status *t,
                    const struct stint_run_status *run, int is_first)
{
    struct stint_status failed = *t;
    failed.status = run->status;
    failed.error = run->error;
    failed.worker = run->worker;
    int fits = run_filter_fits(f->filter, &failed, run->stop_time_ms);
    if (fits == 1)
        (is_first ? f->on_first : f->fn)(&failed, run->stop_time_ms, f->arg);
    return fits < 0 ? -1 : 0;
}

static int runs_tell(const struct failed_runs *f, const struct stint_status *t)
{
    /* A schedule that has failed is counted as a task, with its last run. */
    for (size_t i = is_failure(t->status); i < t->n_runs; i++)
        if (is_failure(t->runs[i].status) && run_tell(f, t, &t->runs[i], 0))
            return -1;
    return 0;
}

/* Reports when the schedule's last error first occurred, because that run may
 * not be kept any more. */
static int first_tell(const struct failed_runs *f,
                      const struct stint_schedule *c,
                      const struct stint_status *t)
{
    char worker[STINT_RELEASE_LEN + 2] = "";
    size_t i = 0;
    while (i < t->n_runs && !is_failure(t->runs[i].status))
        i++;
    if (i == t->n_runs || c->error_since_ms == 0)
        return 0;
    if (c->error_release != NULL)
        snprintf(worker, sizeof(worker), "+%s", c->error_release);
    struct stint_run_status first = t->runs[i];
    first.worker = worker;
    first.stop_time_ms = c->error_since_ms;
    return run_tell(f, t, &first, 1);
}

static int task_ignore(const struct stint_status *t, void *arg)
{
    (void)t;
    (void)arg;
    return 1;
}

/* Returns 1 if the schedule fits the filters that are not about its runs. */
static int schedule_fits(struct finding *x, const struct stint_status *t)
{
    struct stint_search_options o = x->f->filter->o;
    struct search q;
    if (o.id != NULL && strncmp(o.id, t->id, strlen(o.id)) != 0)
        return 0;
    o.status = o.error = o.text = o.error_digest = o.from = o.until = o.cursor =
        NULL;
    o.group = t->group_name;
    o.id = t->id;
    o.scan = 1;
    return search_open(&q, x->s, &o, task_ignore, NULL, &x->err) == 0 &&
           search_page(&q, &x->err) == 0 && q.n > 0;
}

static int schedule_look(const struct stint_schedule *c, void *arg)
{
    struct finding *x = arg;
    struct stint_err why = {0};
    if (!has_failure(c))
        return 0;
    if (clock_mono_ms() > x->until_ms)
        return x->f->is_cut = 1;
    if (!schedule_fits(x, c->task))
        return x->err.code != STINT_OK;
    struct stint_status *t =
        stint_task_status(x->s, c->task->group_name, c->task->id,
                          STINT_WITH_RUNS | STATUS_ERRORS_ONLY, &why);
    if (t == NULL && why.code != STINT_NOT_FOUND)
        x->err = why;
    if (t != NULL && (runs_tell(x->f, t) || first_tell(x->f, c, t)))
        err_set(&x->err, STINT_NOMEM, "out of memory");
    stint_status_free(t);
    return x->err.code != STINT_OK;
}

int failed_runs_find(stint *s, const char *group, struct failed_runs *f,
                     struct stint_err *err)
{
    struct finding x = {s, f, clock_mono_ms() + LOOK_MS_MAX, {0}};
    struct stint_err why = {0};
    if (stint_schedules(s, group, STINT_FEW_SCHEDULES, schedule_look, &x, NULL,
                        &why) == 0)
        why = x.err;
    if (why.code == STINT_NOMEM || client_may_retry(why.code))
        return err_set(err, why.code, "%s", why.text);
    /* For example, our user may lack the right. */
    f->is_cut |= why.code != STINT_OK;
    return 0;
}
