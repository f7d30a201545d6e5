/* SPDX-License-Identifier: MIT */
/* From the start of a process to its hello. A start that fails is no task's
 * fault: the runs that wait go back, the pool counts on no new process until one
 * has said hello, and the place tries again after a pause that grows. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "pools.h"
#include "text/log.h"
#include "text/utf8.h"
#include "time/clock.h"

#define BACK_OFF_MS     100
#define BACK_OFF_MAX_MS 30000
#define SLOW_MS         5000 /* until the log says that a start takes time */
#define SLOW_AGAIN_MS   30000

/* ---- Starting ------------------------------------------------------------ */

void place_start(struct place *p)
{
    struct pool *pool = p->pool;
    p->n_runs = 0;
    p->was_told = p->is_retired = 0;
    p->state = PLACE_EMPTY;
    p->due_ms = INT64_MAX;
    p->resident.is_template = p == pool->template;
    if (p == pool->template && pool->must_not_fork)
        return;
    if (!pool_is_needed(pool)) {
        place_vacate(p);
    } else if (pool->template != NULL && p != pool->template &&
               !pool->must_not_fork) {
        p->state = PLACE_FORKING;
        template_feed(pool);
    } else if (resident_start(&p->resident) < 0) {
        place_fail_start(p);
    } else {
        place_await_hello(p);
    }
}

/* Returns how long a start may take, or 0 if there is no limit. */
static int64_t timeout_of(const struct pool *pool)
{
    return pool->how->start_timeout_ms > 0 ? pool->how->start_timeout_ms
                                           : pool->pools->o.start_timeout_ms;
}

static void starting_set_due(struct place *p, int64_t due_ms)
{
    int64_t timeout_ms = timeout_of(p->pool);
    if (timeout_ms > 0 && p->began_ms + timeout_ms < due_ms)
        due_ms = p->began_ms + timeout_ms;
    place_set_due(p, due_ms);
}

/* Its stderr is held back at first: if the start fails, the log has the
 * traceback, once for all processes. */
void place_await_hello(struct place *p)
{
    log_debug(p->pool->pools->o.log, log_event("child"),
              log_text("program", pool_name(p->pool)),
              log_n("pid", p->resident.kid.pid));
    p->state = PLACE_STARTING;
    p->began_ms = clock_mono_ms();
    p->resident.lines[PIPE_ERR].is_held = 1;
    starting_set_due(p, resident_is_attached(&p->resident)
                            ? INT64_MAX
                            : p->began_ms + SLOW_MS);
}

void place_starting_due(struct place *p, int64_t now_ms)
{
    struct pool *pool = p->pool;
    struct resident *r = &p->resident;
    int64_t timeout_ms = timeout_of(pool);
    char why[60];
    if (r->at_eof) {
        resident_break(r, "it closed its socket");
        return;
    }
    if (timeout_ms > 0 && now_ms >= p->began_ms + timeout_ms) {
        snprintf(why, sizeof(why), "no hello within %.12g s",
                 (double)timeout_ms / 1000);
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
    starting_set_due(p, now_ms + SLOW_AGAIN_MS);
}

/* Keeps how its process started, for children_executor_news. The error is NULL
 * if it has said hello. */
static void place_report(struct place *p, const char *error, json_t *settings,
                         json_t *url)
{
    struct pools *ps = p->pool->pools;
    if (!p->pool->how->reports || (error != NULL && ps->news.error[0] != '\0'))
        return;
    snprintf(ps->news.error, sizeof(ps->news.error), "%.299s",
             error != NULL ? error : "");
    buf_clear(&ps->news.stderr_tail);
    if (error != NULL && p->resident.has_capture)
        capture_stderr(&p->resident.capture, NEWS_BYTES, &ps->news.stderr_tail);
    json_decref(ps->news.functions);
    json_decref(ps->news.settings);
    json_decref(ps->news.url);
    ps->news.functions = json_incref(p->hello.functions);
    ps->news.settings = json_incref(settings);
    ps->news.url = json_incref(url);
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
    *a = (struct abilities){.collects = -1};
}

static void abilities_read(struct abilities *a, const json_t *frame)
{
    const json_t *concurrent = json_object_get(frame, "concurrent");
    abilities_forget(a);
    a->collects = json_is_true(json_object_get(frame, "collect"));
    a->functions = names_read(json_object_get(frame, "functions"));
    a->concurrent =
        json_is_true(concurrent) ? json_true() : names_read(concurrent);
}

/* Returns what is wrong with a hello, or NULL. */
static const char *hello_fault(const struct place *p, const json_t *frame)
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

/* Reads them from the text, because all numbers of a parsed frame are reals. */
static json_t *settings_read(const char *json)
{
    size_t len;
    const char *text = frame_value(json, "settings", &len);
    return text != NULL ? json_loadb(text, len, 0, NULL) : NULL;
}

void place_on_hello(struct place *p, const json_t *frame, const char *json)
{
    struct pool *pool = p->pool;
    struct resident *r = &p->resident;
    const char *name = json_string_value(json_object_get(frame, "name"));
    if (p->state != PLACE_STARTING)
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
    abilities_read(&p->hello, frame);
    abilities_read(&pool->hello, frame);
    p->n_pings = p->pinged_ms = 0;
    p->is_stalled = p->was_stalled = 0;
    json_t *settings = settings_read(json);
    place_report(p, NULL, settings, json_object_get(frame, "url"));
    json_decref(settings);
    pool->n_warned = 0;
    pool->noted_ms = 0;
    place_rest(p);
}

/* ---- Starts that fail ---------------------------------------------------- */

/* A further place need not try again while another one does. */
static int place_may_give_up(const struct place *p)
{
    const struct pool *pool = p->pool;
    if (p == pool->template || p < pool->places + pool->n_kept)
        return 0;
    for (const struct place *o = pool->places;
         o < pool->places + pool->n_reached; o++)
        if (o != p && !place_is_unused(o) && o->state <= PLACE_STARTING)
            return 1;
    return 0;
}

void place_back_off(struct place *p, const char *what)
{
    const struct log *log = p->pool->pools->o.log;
    int64_t wait_ms = BACK_OFF_MS;
    for (int i = 0; i < p->n_failures && wait_ms < BACK_OFF_MAX_MS; i++)
        wait_ms *= 2;
    if (wait_ms > BACK_OFF_MAX_MS)
        wait_ms = BACK_OFF_MAX_MS;
    p->n_failures++;
    int is_first = p->n_failures > p->pool->n_warned;
    if (is_first)
        p->pool->n_warned = p->n_failures;
    log_at(log, is_first ? STINT_LOG_WARN : STINT_LOG_DEBUG, log_event("child"),
           log_text("program", pool_name(p->pool)), log_text("error", what),
           log_s("again_s", wait_ms));
    place_set_due(p,
                  place_may_give_up(p) ? INT64_MAX : clock_mono_ms() + wait_ms);
}

void place_describe_end(const struct place *p, char *text, size_t cap)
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

/* Python names the error in its last line. Node names it before the stack, and
 * ends with its version. */
static const char *cause_find(const char *tail)
{
    const char *last = tail, *named = NULL;
    for (const char *at = tail; *at != '\0'; at += *at == '\n') {
        const char *word = strstr(at, "Error");
        last = at;
        if (word != NULL && word < at + strcspn(at, " \n"))
            named = at;
        at += strcspn(at, "\n");
    }
    return named != NULL && strncmp(last, "Node.js v", 9) == 0 ? named : last;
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
        const char *cause = cause_find(tail.data);
        size_t n = utf8_cut(cause, strcspn(cause, "\n"), cap - len - 3);
        snprintf(text + len, cap - len, ": %.*s", (int)n, cause);
    }
    buf_close(&tail);
}

void place_fail_start(struct place *p)
{
    struct pool *pool = p->pool;
    struct resident *r = &p->resident;
    p->state = PLACE_EMPTY;
    place_describe_end(p, pool->fault, sizeof(pool->fault));
    if (r->fault[0] != '\0')
        snprintf(pool->fault, sizeof(pool->fault), "%s", r->fault);
    place_report(p,
                 r->status == 0 ? "the child ended without naming a task"
                                : pool->fault,
                 NULL, NULL);
    if (pool->how->reports)
        echo_drop(&r->lines[PIPE_ERR]);
    else
        echo_end(r->home->echo, &r->lines[PIPE_ERR]);
    cause_add(r, pool->fault, sizeof(pool->fault));
    place_back_off(p, pool->fault);
    for (struct pool_run *e = pool->first; e != NULL; e = pool->first) {
        queue_remove(e);
        pool_run_give_back(e, r);
    }
    resident_ignore(r);
    pools_wake(pool->pools);
}
