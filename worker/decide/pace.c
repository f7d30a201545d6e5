/* SPDX-License-Identifier: MIT */
/* A worker whose runs end quickly takes tasks ahead, and lets its reports and
 * assigns gather in lulls, so that many tasks share a call of Redis. A worker
 * that has no tasks beyond its slots holds nothing back. */
#include <sys/param.h>

#include "decide/decide.h"

#define RATE_WINDOW_MS 20

/* C functions may take microseconds, less than a call to Redis. So a worker
 * without programs takes more tasks than it has slots: as many as it runs in
 * AHEAD_MS at its present rate. These tasks are RUNNING at once, unless they
 * depend on the moment of their start (assigned.c). To prefetch them instead
 * would save no time, as each then needs `start`, a call like `assign`. */
#define AHEAD_MS  5
#define AHEAD_MAX 2000
#define LULL_MS   2 /* see pace_lull_end_ms */

/* A call costs Redis as much as 15 tasks in it. So under a backlog, a worker with
 * processes has long lulls, and takes the tasks of two such lulls ahead. It does
 * so only if these are at least LONG_AHEAD_MIN. Runs that wait for I/O end in
 * waves, so that number takes FADE_MS to fall. */
#define LONG_LULL_MS   10
#define LONG_AHEAD_MIN 16
#define LONG_AHEAD_MAX CHUNK_TASKS_MAX
#define FADE_MS        100

/* While steps are being sent, an assign waits for the end of a lull, and then
 * behind those steps. The tasks that are taken ahead have to last that long. */
#define AHEAD_OF_STEPS_MS 15

/* A worker with programs takes no tasks ahead, because programs take too long. */
void pace_tick(struct worker *w, int64_t now_ms)
{
    struct worker_slots *s = &w->slots;
    int64_t window = now_ms - s->rate_mono_ms;
    if (window < RATE_WINDOW_MS)
        return;
    int has_steps = w->steps.sent_mono_ms > s->rate_mono_ms;
    int64_t ahead =
        s->n_ended * (has_steps ? AHEAD_OF_STEPS_MS : AHEAD_MS) / window;
    /* The tasks of a call that collects count as one in n_ended. */
    int64_t of_lulls = MIN(s->n_brief, s->n_ended) * 2 * LONG_LULL_MS / window;
    int64_t faded = s->long_ahead * MAX(FADE_MS - window, 0) / FADE_MS;
    of_lulls = MAX(of_lulls, faded);
    s->long_ahead = (int)MIN(of_lulls, LONG_AHEAD_MAX);
    s->gathers_long = w->config->n_pools > 0 && !has_steps &&
                      of_lulls >= LONG_AHEAD_MIN && worker_has_backlog(w);
    if (s->gathers_long)
        ahead = MAX(ahead, s->long_ahead);
    s->ahead = w->config->executors[EXECUTOR_PROGRAM] != NULL ? 0
               : ahead > AHEAD_MAX                            ? AHEAD_MAX
                                                              : (int)ahead;
    s->n_ended = s->n_brief = 0;
    s->rate_mono_ms = now_ms;
}

/* Processes end their runs one by one, and a call for each would cost Redis and
 * the worker more than the run. So these calls gather while half of the tasks
 * taken ahead are left. Under a backlog, the tasks that it has asked for will
 * come, and count too. Workflows wait for each of their steps, which would queue
 * behind those calls. So while steps are being sent, the calls gather until a
 * slot is free. */
int64_t pace_lull_end_ms(struct worker *w, int64_t now_ms)
{
    struct worker_slots *s = &w->slots;
    int is_long = s->gathers_long && worker_has_backlog(w);
    int n = worker_used_slots(w) + (is_long ? worker_asked_slots(w) : 0);
    int64_t end_ms = s->called_mono_ms + (is_long ? LONG_LULL_MS : LULL_MS);
    if (w->config->n_pools > 0 && worker_is_quick(w) &&
        n > w->config->concurrency + s->ahead / 2 && now_ms < end_ms)
        return end_ms;
    if (w->steps.sent_mono_ms >= s->called_mono_ms && s->ahead > 0 &&
        worker_used_slots(w) + worker_asked_slots(w) >=
            w->config->concurrency &&
        now_ms < s->called_mono_ms + AHEAD_MS)
        return s->called_mono_ms + AHEAD_MS;
    s->called_mono_ms = now_ms;
    return 0;
}
