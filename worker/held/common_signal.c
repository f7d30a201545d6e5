/* SPDX-License-Identifier: MIT */
/* Runs that a signal ends together with their worker. A service manager that
 * stops a service (systemd by default), or a container, sends SIGTERM to all of
 * its processes, and Ctrl-C sends SIGINT to the programs of an application. How
 * such a run fails says nothing about its task, so the worker releases the
 * task: it runs again, and keeps its attempt.
 *
 * Two signs tell such a run from one that failed by itself:
 * - the guard (guard.c) got a signal to stop during the run. Then every failure
 *   is excused, as programs that handle the signal exit with any status. A run
 *   that began shortly after that signal is excused only if the worker stops;
 * - it died by a signal, or says so by an exit status over 128, and the worker
 *   got one too. The signal may reach a run before the worker, so the report
 *   of such a run waits for TOGETHER_MS. SIGHUP, which makes the worker reload,
 *   is treated alike. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "err.h"
#include "held/held.h"

/* The longest time between the first and the last process getting the
 * signal. */
#define TOGETHER_MS 500
#define STATUS_BASE 128 /* a shell adds the number of the signal */

struct doubt {
    int64_t until_ms;
    int is_excused; /* even if the worker goes on */
    /* How the run ended. Of its texts, only `error` is kept. */
    struct run_result end;
    char error[LOG_VALUE_MAX + 8];
};

/* Returns the signal that has ended a run, as far as its result shows that, or
 * 0. */
static int signal_of(const struct run_result *r)
{
    int number = r->has_exit == 1 ? r->exit_status - STATUS_BASE : r->signal;
    return number > 0 && number < NSIG ? number : 0;
}

static int stops_worker(int number)
{
    return number == SIGTERM || number == SIGINT || number == SIGUSR2;
}

/* Returns 1 if the worker has got the signal, too. After a reload, only SIGHUP
 * counts. */
static int worker_got(const struct worker *w, int number)
{
    return w->stop.n_asked > 0 ||
           (number == SIGHUP && w->reload_mono_ms > 0 &&
            w->clock.mono_ms() - w->reload_mono_ms <= TOGETHER_MS);
}

/* Returns when the run began, or in a workflow its latest steps. */
static int64_t began_ms(const struct held *h)
{
    int64_t step_ms =
        h->step.caller != NULL ? h->step.caller->clock.began_ms : 0;
    return step_ms > 0 ? step_ms : h->run_mono_ms;
}

/* The error of a workflow's run only says that the step's was refused. */
static const char *error_shown(const struct worker *w, const struct held *h,
                               const struct run_result *r)
{
    if (h->step.caller != NULL && h->step.caller->doubted.first != NULL)
        return h->step.caller->doubted.first->error;
    return held_may_show_error(w, h, r) ? r->error : NULL;
}

static void release_log(const struct worker *w, const struct held *h,
                        const struct run_result *r)
{
    int number = signal_of(r);
    log_warn(w->log, log_event("release"), log_text("id", h->run.id),
             log_text("function", h->run.function),
             log_text("group", h->group->shown),
             log_n_if(number > 0, "signal", number),
             log_text("error", error_shown(w, h, r)),
             log_text("text", "it has failed while all processes were told to "
                              "end, so it runs again and loses no attempt. A "
                              "service manager should signal only the main "
                              "process, as systemd does with KillMode=mixed"));
}

static void doubt_log(const struct worker *w, const struct held *h,
                      const struct run_result *r, int64_t wait_ms)
{
    log_warn(w->log, log_event("release"), log_text("id", h->run.id),
             log_text("function", h->run.function),
             log_text("group", h->group->shown), log_s("wait_s", wait_ms),
             log_text("error", error_shown(w, h, r)),
             log_text("text", "it has failed after all processes were "
                              "told to end. That counts only if this "
                              "worker does not stop within the wait"));
}

static void doubt_begin(struct worker *w, struct held *h,
                        const struct run_result *r, int64_t wait_ms)
{
    h->doubt = calloc(1, sizeof(*h->doubt));
    check(h->doubt != NULL);
    h->doubt->until_ms = w->clock.mono_ms() + wait_ms;
    h->doubt->end.outcome = r->outcome;
    h->doubt->end.has_exit = r->has_exit;
    h->doubt->end.exit_status = r->exit_status;
    h->doubt->end.signal = r->signal;
    if (r->error != NULL) {
        snprintf(h->doubt->error, sizeof(h->doubt->error), "%s", r->error);
        h->doubt->end.error = h->doubt->error;
    }
    w->held.n_doubted++;
}

static void doubt_end(struct worker *w, struct held *h)
{
    free(h->doubt);
    h->doubt = NULL;
    w->held.n_doubted--;
}

/* Returns how long a signal counts. An application may finish its requests
 * before it stops the worker, and its helpers are dead meanwhile. */
static int64_t aftermath_ms(const struct worker *w)
{
    return TOGETHER_MS + w->times.shutdown_ms;
}

void common_signal_note(void *arg)
{
    struct worker *w = arg;
    w->signalled_mono_ms = w->clock.mono_ms();
}

int common_signal_has_hit(const struct run *run, void *arg)
{
    struct worker *w = arg;
    const struct held *h = (const struct held *)run;
    int64_t at_ms = w->driver.signalled_ms != NULL
                        ? w->driver.signalled_ms(w->driver.arg)
                        : 0;
    if (at_ms > w->signalled_mono_ms)
        w->signalled_mono_ms = at_ms;
    return w->signalled_mono_ms > 0 &&
           began_ms(h) < w->signalled_mono_ms + aftermath_ms(w);
}

int common_signal_is_certain(struct worker *w, const struct held *h,
                             const struct run_result *r)
{
    return r->outcome == RUN_FAILED &&
           (common_signal_has_hit(&h->run, w) ||
            (w->stop.n_asked > 0 && stops_worker(signal_of(r))));
}

int common_signal_judge(struct worker *w, struct held *h,
                        const struct run_result *r)
{
    int is_final = r->retry == RETRY_NEVER && r->disturbance == NULL;
    if (r->outcome != RUN_FAILED || is_final || h->is_stopping ||
        h->type->runs_on == EXECUTOR_THREAD)
        return 0; /* signals do not end threads one by one */
    int number = signal_of(r);
    int has_hit = common_signal_has_hit(&h->run, w);
    if ((has_hit || number != 0) && worker_got(w, number)) {
        release_log(w, h, r);
        return 1;
    }
    if (has_hit) {
        int64_t wait_ms =
            w->signalled_mono_ms + aftermath_ms(w) - w->clock.mono_ms();
        wait_ms = wait_ms > TOGETHER_MS ? wait_ms : TOGETHER_MS;
        doubt_begin(w, h, r, wait_ms);
        /* The worker hears of a step only after that has begun. */
        h->doubt->is_excused =
            h->run_mono_ms <= w->signalled_mono_ms &&
            began_ms(h) <= w->signalled_mono_ms + TOGETHER_MS;
        if (h->doubt->is_excused)
            release_log(w, h, r);
        else
            doubt_log(w, h, r, wait_ms);
        /* A workflow learns of its step's failure in a replay. */
        return h->doubt->is_excused || r->disturbance != NULL;
    }
    if (stops_worker(number) || number == SIGHUP)
        doubt_begin(w, h, r, TOGETHER_MS);
    return 0;
}

/* Drops the task's report, so that the task is released instead. */
static void held_release(struct worker *w, struct held *h)
{
    w->held.n_undated -= h->is_undated;
    h->is_undated = 0;
    h->status[0] = '\0';
}

int64_t common_signal_tick(struct worker *w, int64_t now_ms)
{
    int64_t next = INT64_MAX;
    if (w->held.n_doubted == 0)
        return next;
    for (struct held *h = w->held.in[HELD_DONE].first; h != NULL; h = h->next) {
        if (h->doubt == NULL)
            continue;
        int number = signal_of(&h->doubt->end);
        if (worker_got(w, number)) {
            if (!h->doubt->is_excused)
                release_log(w, h, &h->doubt->end);
            held_release(w, h);
            doubt_end(w, h);
        } else if (now_ms >= h->doubt->until_ms) {
            if (!h->doubt->is_excused)
                held_count_doubted_steps(w, h);
            if (!h->is_released) {
                held_note_end(w, h, &h->doubt->end);
                step_end_blame(w, h, &h->doubt->end);
            }
            doubt_end(w, h);
        } else if (h->doubt->until_ms < next) {
            next = h->doubt->until_ms;
        }
    }
    return next;
}
