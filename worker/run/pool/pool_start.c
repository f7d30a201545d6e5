/* SPDX-License-Identifier: MIT */
/* Handles a process from its start to its hello. A start that fails is no
 * task's fault, so the waiting runs go back. The pool then counts on no new
 * process until one has said hello, and the entry tries again after a pause
 * that grows. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/wait.h>

#include "pools.h"
#include "text/last_line.h"
#include "text/log.h"
#include "time/clock.h"

#define BACK_OFF_MS     100
#define BACK_OFF_MAX_MS 30000
#define SLOW_MS         5000 /* until the log says that a start takes time */
#define SLOW_AGAIN_MS   30000

/* ---- Starting ------------------------------------------------------------ */

void entry_start(struct entry *p)
{
    struct pool *pool = p->pool;
    p->n_runs = 0;
    p->was_told = p->is_retired = 0;
    entry_enter(p, ENTRY_EMPTY, INT64_MAX);
    p->resident.is_template = p == pool->template;
    if (p == pool->template && pool->must_not_fork)
        return;
    if (!pool_is_needed(pool)) {
        entry_vacate(p);
    } else if (pool->template != NULL && p != pool->template &&
               !pool->must_not_fork) {
        p->state = ENTRY_FORKING;
        template_feed(pool);
    } else if (resident_start(&p->resident) < 0) {
        entry_fail_start(p);
    } else {
        entry_await_hello(p);
    }
}

/* Its stderr is held back at first. If the start fails, the log shows the
 * traceback once, and not for each process. */
void entry_await_hello(struct entry *p)
{
    log_debug(p->pool->pools->o.log, log_event("child"),
              log_text("program", pool_name(p->pool)),
              log_n("pid", p->resident.kid.pid));
    p->began_ms = clock_mono_ms();
    p->resident.lines[PIPE_ERR].is_held = 1;
    entry_enter(p, ENTRY_STARTING,
                resident_is_attached(&p->resident)
                    ? INT64_MAX
                    : p->began_ms + MIN(SLOW_MS, p->pool->start_timeout_ms));
}

void entry_starting_due(struct entry *p, int64_t now_ms)
{
    struct pool *pool = p->pool;
    struct resident *r = &p->resident;
    int64_t left_ms = pool->start_timeout_ms - (now_ms - p->began_ms);
    char why[60];
    if (r->at_eof) {
        resident_break(r, "it closed its socket");
        return;
    }
    if (left_ms <= 0) {
        snprintf(why, sizeof(why), "no hello within %.12g s",
                 (double)pool->start_timeout_ms / 1000);
        resident_break(r, why);
        return;
    }
    echo_release(r->home->echo, &r->lines[PIPE_ERR]);
    if (pool->noted_ms == 0 || now_ms >= pool->noted_ms + SLOW_AGAIN_MS) {
        pool->noted_ms = now_ms;
        log_info(pool->pools->o.log, log_event("child"),
                 log_text("program", pool_name(pool)), log_n("pid", r->kid.pid),
                 log_s("waited_s", now_ms - p->began_ms),
                 log_text("text", "it is still starting: the worker waits"));
        pools_wake(pool->pools);
    }
    entry_set_due(p, now_ms + MIN(SLOW_AGAIN_MS, left_ms));
}

/* Keeps how its process has started, for children_executor_news: either an error,
 * or parts of its hello, which it takes. */
static void entry_report(struct entry *p, const char *error, json_t *hello)
{
    struct pools *ps = p->pool->pools;
    if (error != NULL && ps->news.error[0] != '\0')
        return;
    snprintf(ps->news.error, sizeof(ps->news.error), "%.299s",
             error != NULL ? error : "");
    buf_clear(&ps->news.stderr_tail);
    if (error != NULL && p->resident.has_capture)
        capture_stderr(&p->resident.capture, NEWS_BYTES, &ps->news.stderr_tail);
    json_decref(ps->news.hello);
    ps->news.hello = hello;
    ps->news.is_new = 1;
}

/* ---- Hello --------------------------------------------------------------- */

/* Returns an object whose keys are the strings of a list, or NULL for no list. */
static json_t *names_read(const json_t *list)
{
    json_t *names = json_is_array(list) ? json_object() : NULL, *v;
    size_t i;
    json_array_foreach (list, i, v)
        if (json_is_string(v))
            json_object_set_new(names, json_string_value(v), json_true());
    return names;
}

void abilities_forget(struct abilities *a)
{
    json_decref(a->functions);
    json_decref(a->concurrent);
    json_decref(a->threaded);
    *a = (struct abilities){0};
}

static void abilities_read(struct abilities *a, const json_t *frame)
{
    const json_t *concurrent = json_object_get(frame, "concurrent");
    abilities_forget(a);
    a->cannot_collect = !json_is_true(json_object_get(frame, "collect"));
    a->takes_large = json_is_true(json_object_get(frame, "large"));
    a->has_sessions = json_is_true(json_object_get(frame, "sessions"));
    a->functions = names_read(json_object_get(frame, "functions"));
    a->concurrent =
        json_is_true(concurrent) ? json_true() : names_read(concurrent);
    a->threaded = names_read(json_object_get(frame, "threaded"));
}

/* Returns what is wrong with a hello, or NULL. */
static const char *hello_fault(const struct entry *p, const json_t *frame)
{
    if (json_number_value(json_object_get(frame, "protocol")) != 1)
        return "it does not speak version 1 of the protocol";
    if (p == p->pool->template &&
        !json_is_true(json_object_get(frame, "forks")) &&
        !json_is_string(json_object_get(frame, "connections")))
        return "it cannot fork: upgrade it, or do without preload";
    if (p == p->pool->template &&
        !children_are_adopted(p->pool->pools->o.children))
        return "preload needs PR_SET_CHILD_SUBREAPER, which this host refuses";
    return NULL;
}

/* Reads the settings from the text of the hello, because all numbers of a
 * parsed frame are reals. */
static json_t *settings_read(const char *json)
{
    size_t len;
    const char *text = frame_value(json, "settings", &len);
    return text != NULL ? json_loadb(text, len, 0, NULL) : NULL;
}

void entry_on_hello(struct entry *p, const json_t *frame, const char *json)
{
    struct pool *pool = p->pool;
    struct resident *r = &p->resident;
    const char *name = json_string_value(json_object_get(frame, "name"));
    if (p->state != ENTRY_STARTING)
        return;
    if (hello_fault(p, frame) != NULL) {
        resident_break(r, hello_fault(p, frame));
        return;
    }
    if (name != NULL)
        log_debug(pool->pools->o.log, log_event("child"),
                  log_n("pid", r->kid.pid), log_text("hello", name));
    resident_drain(r);
    echo_release(r->home->echo, &r->lines[PIPE_ERR]);
    resident_ignore(r);
    pool->fault[0] = '\0';
    pools_wake(pool->pools);
    if (p == pool->template) {
        template_on_hello(pool, frame);
        return;
    }
    pool->has_loaded = 1;
    abilities_read(&p->hello, frame);
    abilities_read(&pool->hello, frame);
    if (p->hello.takes_large)
        resident_allow_long_frames(r);
    p->n_pings = p->pinged_ms = p->loaded_ms = 0;
    p->is_stalled = p->was_stalled = 0;
    if (pool->how->reports)
        entry_report(p, NULL,
                     json_pack("{s:O*, s:o*, s:O*, s:O*}", "functions",
                               p->hello.functions, "settings",
                               settings_read(json), "url",
                               json_object_get(frame, "url"), "limits",
                               json_object_get(frame, "limits")));
    pool->n_warned = 0;
    pool->noted_ms = 0;
    entry_tell_terminating(p);
    entry_rest(p);
}

/* ---- Ends, and starts that fail ------------------------------------------ */

/* Returns 1 if an entry beyond n_kept need not try again, because another entry
 * does. */
static int entry_may_give_up(const struct entry *p)
{
    const struct pool *pool = p->pool;
    if (p == pool->template || p < pool->entries + pool->n_kept)
        return 0;
    for (const struct entry *o = pool->entries;
         o < pool->entries + pool->n_reached; o++)
        if (o != p && !entry_is_unused(o) && o->state <= ENTRY_STARTING)
            return 1;
    return 0;
}

/* Logs `what`, and starts the next process after a pause. */
static void entry_back_off(struct entry *p, const char *what)
{
    const struct log *log = p->pool->pools->o.log;
    int64_t wait_ms =
        MIN(BACK_OFF_MS << MIN(p->n_failures, 16), BACK_OFF_MAX_MS);
    p->n_failures++;
    int is_first = p->n_failures > p->pool->n_warned;
    if (is_first)
        p->pool->n_warned = p->n_failures;
    log_at(log, is_first ? STINT_LOG_WARN : STINT_LOG_DEBUG, log_event("child"),
           log_text("program", pool_name(p->pool)), log_text("error", what),
           log_s("again_s", wait_ms));
    entry_set_due(p,
                  entry_may_give_up(p) ? INT64_MAX : clock_mono_ms() + wait_ms);
}

static void entry_describe_end(const struct entry *p, char *text, size_t cap)
{
    const struct resident *r = &p->resident;
    if (r->fault[0] != '\0')
        snprintf(text, cap, "a child is killed: %s", r->fault);
    else if (r->status == -1)
        snprintf(text, cap, "a child ended");
    else if (WIFEXITED(r->status))
        snprintf(text, cap, "a child ended with exit status %d",
                 WEXITSTATUS(r->status));
    else
        snprintf(text, cap, "a child was killed by signal %d",
                 WTERMSIG(r->status));
}

/* Adds the line of its stderr that is likely to say why. */
static void cause_add(const struct resident *r, char *text, size_t cap)
{
    struct buf tail;
    size_t len = strlen(text);
    buf_init(&tail, NEWS_BYTES);
    if (r->has_capture)
        capture_stderr(&r->capture, NEWS_BYTES, &tail);
    if (tail.len > 0 && len + 3 < cap) {
        memcpy(text + len, ": ", sizeof(": "));
        last_line(text + len + 2, cap - len - 2, tail.data);
    }
    buf_close(&tail);
}

void entry_fail_start(struct entry *p)
{
    struct pool *pool = p->pool;
    struct resident *r = &p->resident;
    char why[ERROR_BYTES_MAX + 1];
    p->state = ENTRY_EMPTY;
    entry_describe_end(p, pool->fault, sizeof(pool->fault));
    if (r->fault[0] != '\0')
        snprintf(pool->fault, sizeof(pool->fault), "%s", r->fault);
    if (pool->how->reports) {
        entry_report(p,
                     r->status == 0 ? "the child ended without naming a task"
                                    : pool->fault,
                     NULL);
        echo_drop(&r->lines[PIPE_ERR]);
    } else {
        echo_end(r->home->echo, &r->lines[PIPE_ERR]);
    }
    cause_add(r, pool->fault, sizeof(pool->fault));
    entry_back_off(p, pool->fault);
    loss_describe(r, "the child did not start: ", why);
    while (pool->first != NULL)
        pool_run_give_back(pool->first, why);
    resident_ignore(r);
    pools_wake(pool->pools);
}

/* Call it when a process is gone. If the pool now lacks a process, it gets one
 * at once. But if the old process has failed before its first run, the next one
 * follows after a pause. */
void entry_on_gone(struct resident *r)
{
    struct entry *p = (struct entry *)r;
    int had_run = p->run != NULL || p->n_runs > 0;
    char text[300];
    abilities_forget(&p->hello);
    json_decref(p->counts);
    p->counts = NULL;
    if (p == p->pool->clearing)
        p->pool->clearing = NULL;
    if (p == p->pool->template)
        template_forget_ask(p->pool);
    pools_wake(p->pool->pools);
    if (p->state == ENTRY_STARTING) {
        entry_fail_start(p);
        return;
    }
    entry_enter(p, ENTRY_EMPTY, INT64_MAX);
    entry_lose_runs(p);
    resident_ignore(r);
    echo_end(r->home->echo, &r->lines[PIPE_ERR]);
    entry_describe_end(p, text, sizeof(text));
    if (had_run || (p->was_told && !p->is_retired)) {
        if (!p->was_told)
            log_info(p->pool->pools->o.log, log_event("child"),
                     log_text("program", pool_name(p->pool)),
                     log_text("error", text));
        p->n_failures = 0;
        if (sharing_census(p->pool).n_staying < p->pool->n_kept)
            entry_start(p);
        else
            template_feed(p->pool);
        pool_feed(p->pool);
    } else {
        entry_back_off(p, text);
    }
}
