/* SPDX-License-Identifier: MIT */
/* A run must not fail because of another one. A process is disturbed when it
 * dies, when its event loop stalls, when it has an error that no run explains,
 * or when something in it is ended. The runs that share it are marked then. A
 * marked run that fails or times out is released, and Redis remembers that its
 * task must run alone. A run that is alone for this reason is never marked, so
 * its outcome counts.
 *
 * The worker sees a stall by pings, which it sends while runs share a
 * process. Busy threads also make a pong late, but no timer of an event loop
 * fails their work. So a stall explains only the timeout of a run on a thread. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "pools.h"
#include "text/log.h"
#include "time/clock.h"

#define WATCH_MS 250  /* from a pong to the next ping */
#define LOAD_MS  5000 /* that a process may block to load its driver */

static const char stalled[] = "the event loop has stalled";

static void run_mark(struct pool_run *e, const char *why)
{
    /* A call of many tasks is taken apart when it fails: see gathering.c. */
    if (e->answer != NULL || e->lingers || e->run->is_alone ||
        e->run->collection != NULL)
        return;
    if (why == stalled &&
        json_object_get(e->entry->hello.threaded, e->run->function) != NULL)
        e->delay = "the process was too busy to answer";
    else
        e->disturbance = why;
    e->disturbed_ms = clock_mono_ms();
}

void entry_disturb(struct entry *p, const char *why, const struct pool_run *by)
{
    for (struct pool_run *e = p->run; e != NULL; e = e->next)
        if (e != by && e->had_company && e->ending == RUN_COMPLETED)
            run_mark(e, why);
}

/* The damage may be older than these runs, so even a run without company is
 * marked. The child may report the damage in answer to a cancel. */
void entry_spoil(struct entry *p, const char *why, const struct pool_run *by)
{
    for (struct pool_run *e = p->run; e != NULL; e = e->next)
        if (e != by)
            run_mark(e, why);
    entry_retire(p, why);
}

/* ---- Stalls -------------------------------------------------------------- */

static void watch_at(struct entry *p, int64_t due_ms)
{
    p->watch_ms = due_ms;
    entry_look_at(p, due_ms);
}

void stall_watch(struct entry *p, int64_t now_ms)
{
    if (p->n_held > 1 && p->watch_ms == INT64_MAX)
        watch_at(p, now_ms + WATCH_MS);
}

/* One of the runs in the process is likely to block it, so the log names their
 * functions. */
static void stall_log(const struct entry *p)
{
    char names[300] = " ", name[STINT_NAME_LEN * 2 + 3];
    for (const struct pool_run *e = p->run; e != NULL; e = e->next) {
        size_t len = strlen(names);
        snprintf(name, sizeof(name), " %s ", e->run->function);
        if (strstr(names, name) == NULL && len + strlen(name) < sizeof(names))
            strcpy(names + len - 1, name);
    }
    names[strlen(names) - 1] = '\0';
    log_warn(p->pool->pools->o.log, log_event("stall"),
             log_n("pid", MAX(p->resident.kid.pid, p->resident.peer)),
             log_text("functions", names + 1),
             log_text("text", "a process has not answered for 0.5 s while "
                              "runs shared it. Give a function that blocks "
                              "{concurrent: false} in Node.js, or make it a "
                              "plain def in Python. In an async workflow, pass "
                              "the step to asyncio.to_thread. If threads "
                              "compute much, raise --processes"));
}

void stall_look(struct entry *p, int64_t now_ms)
{
    if (now_ms < p->watch_ms)
        return;
    entry_ping(p, now_ms);
    p->watch_ms = MAX(p->pinged_ms + STALL_MS, p->loaded_ms);
    if (now_ms < p->watch_ms)
        return;
    if (!p->was_stalled)
        stall_log(p);
    p->is_stalled = p->was_stalled = 1;
    p->watch_ms = INT64_MAX;
    entry_disturb(p, stalled, NULL);
}

void stall_on_loading(struct entry *p, int64_t now_ms)
{
    p->loaded_ms = now_ms + LOAD_MS;
}

void stall_on_pong(struct entry *p, int64_t now_ms)
{
    int has_stalled = p->is_stalled;
    p->loaded_ms = p->pinged_ms = p->is_stalled = 0;
    if (p->state != ENTRY_BUSY)
        return;
    if (p->watch_ms != INT64_MAX || has_stalled)
        watch_at(p, now_ms + WATCH_MS);
    entry_cancel_late(p, now_ms);
    if (has_stalled) {
        pool_feed(p->pool);
        pools_wake(p->pool->pools);
    }
}
