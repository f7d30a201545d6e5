/* SPDX-License-Identifier: MIT */
#include "failed_runs.h"

#include <stdio.h>
#include <string.h>

#include "err.h"
#include "handle/client.h"
#include "status.h"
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
    struct task_state st = {
        .status = "FAILED", .stop_ms = run->stop_time_ms, .cron = 1};
    failed.status = run->status;
    failed.error = run->error;
    failed.worker = run->worker;
    int fits = search_fits(f->filter, &failed, &st, run->stop_time_ms);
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

static int schedule_look(const struct stint_schedule *c, void *arg)
{
    struct finding *x = arg;
    struct stint_err why = {0};
    if (!has_failure(c))
        return 0;
    if (clock_mono_ms() > x->until_ms)
        return x->f->is_cut = 1;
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
