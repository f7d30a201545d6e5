/* SPDX-License-Identifier: MIT */
/* Keeps a process at each place of a pool: it is started, says hello, is idle
 * or has runs, ends, and the next one follows. A process that dies fails one
 * run at most. What is due depends on the state of the place, see pools.h. */
#include <event2/event.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "again.h"
#include "collection.h"
#include "err.h"
#include "pools.h"
#include "proc_file.h"
#include "text/log.h"
#include "time/clock.h"

#define HELLO_MS        30000
#define PING_MS         10000
#define PONG_MS         10000
#define BACK_OFF_MS     100
#define BACK_OFF_MAX_MS 30000
#define TAIL_BYTES      300
/* From exit, or the end of its socket, to SIGKILL. */
#define EXIT_MS 5000

/* ---- The timer ----------------------------------------------------------- */

void pools_set_timer(struct pools *ps, int64_t now_ms)
{
    int64_t wait_ms = ps->next_ms - now_ms;
    if (ps->next_ms == INT64_MAX)
        return;
    if (wait_ms < 0)
        wait_ms = 0;
    struct timeval tv = {wait_ms / 1000, wait_ms % 1000 * 1000};
    evtimer_add(ps->timer, &tv);
}

/* Has the timer look at the places then. */
static void pools_look_at(struct pools *ps, int64_t due_ms)
{
    if (due_ms >= ps->next_ms)
        return;
    ps->next_ms = due_ms;
    pools_set_timer(ps, clock_mono_ms());
}

static void place_set_due(struct place *p, int64_t due_ms)
{
    p->due_ms = due_ms;
    pools_look_at(p->pool->pools, due_ms);
}

/* ---- Places -------------------------------------------------------------- */

static const char *pool_name(const struct pool *pool)
{
    return pool->how->argv != NULL ? pool->how->argv[0] : "C functions";
}

static void idle_remove(struct place *p)
{
    struct place **at = &p->pool->idle;
    while (*at != p)
        at = &(*at)->next_idle;
    *at = p->next_idle;
}

static void idle_add(struct place *p)
{
    p->state = PLACE_IDLE;
    p->is_pinged = 0;
    p->next_idle = p->pool->idle;
    p->pool->idle = p;
    place_set_due(p, clock_mono_ms() + PING_MS);
}

static void place_hold(struct place *p, struct pool_run *e)
{
    e->next = p->run;
    p->run = e;
    p->n_held++;
    p->pool->n_held++;
    if (e->next != NULL)
        e->had_company = e->next->had_company = 1;
}

static void place_let_go(struct place *p, struct pool_run *e)
{
    struct pool_run **at = &p->run;
    while (*at != e)
        at = &(*at)->next;
    *at = e->next;
    p->n_held--;
    p->pool->n_held--;
}

static void run_set_due(struct place *p, struct pool_run *e, int64_t due_ms)
{
    e->due_ms = due_ms;
    if (p->state == PLACE_BUSY && (p->n_held == 1 || due_ms < p->due_ms))
        place_set_due(p, due_ms);
}

/* The place is BUSY before the run is sent, as sending may break the
 * process. */
static void place_take(struct place *p, struct pool_run *e)
{
    int64_t now_ms = clock_mono_ms();
    if (p->state == PLACE_IDLE)
        idle_remove(p);
    p->state = PLACE_BUSY;
    e->is_concurrent = sharing_is_concurrent(p, e);
    p->takes_more = e->is_concurrent && !sharing_is_alone(e);
    place_hold(p, e);
    run_set_due(p, e, now_ms + e->run->timeout_ms);
    if (pool_run_begin(e, p, now_ms) == 0)
        return;
    place_let_go(p, e);
    pool_run_is_over(e, RUN_FAILED);
    if (p->run == NULL)
        idle_add(p);
}

/* The timer starts them: a start that fails calls on_done. */
static void pool_grow(struct pool *pool)
{
    for (struct place *p = sharing_find_unused(pool); p != NULL;
         p = sharing_find_unused(pool))
        place_set_due(p, clock_mono_ms());
}

void pool_feed(struct pool *pool)
{
    while (pool->first != NULL) {
        struct pool_run *e = pool->first;
        struct place *p = sharing_find_place(pool, e);
        if (p == NULL) {
            pool_grow(pool);
            return;
        }
        queue_remove(pool, e);
        place_take(p, e);
    }
}

static int place_is_needed(const struct place *p)
{
    return !p->pool->pools->is_retiring || p->pool->first != NULL;
}

static void place_rest(struct place *p)
{
    idle_add(p);
    if (place_is_needed(p))
        pool_feed(p->pool);
    else
        place_retire(p);
}

void place_tell(struct place *p, const char *type, int64_t n)
{
    struct buf *frame = &p->pool->pools->frame;
    json_t *o = json_pack("{s:s}", "type", type);
    if (n > 0)
        json_object_set_new(o, "n", json_integer(n));
    check(frame_write(frame, o) == 0);
    resident_send(&p->resident, frame);
}

/* Ends a process without a run. */
static void place_dismiss(struct place *p)
{
    p->state = PLACE_LEAVING;
    p->was_told = 1;
    place_tell(p, "exit", 0);
    place_set_due(p, clock_mono_ms() + EXIT_MS);
}

void place_retire(struct place *p)
{
    if (p->state != PLACE_IDLE)
        return;
    idle_remove(p);
    place_dismiss(p);
}

static int place_is_spent(const struct place *p)
{
    const struct child_pool *how = p->pool->how;
    if (how->max_tasks > 0 && p->n_runs >= how->max_tasks)
        return 1;
    return how->max_rss_bytes > 0 &&
           proc_file_rss(p->resident.kid.pid) > how->max_rss_bytes;
}

/* One of its runs was answered. */
static void place_take_back(struct place *p)
{
    p->n_runs++;
    p->n_failures = 0;
    if (p->state != PLACE_BUSY)
        return;
    if (p->run != NULL) {
        p->takes_more &= !place_is_spent(p);
        pool_feed(p->pool);
        return;
    }
    resident_ignore(&p->resident);
    if (p->resident.kid.pid == 0) /* the answer was read after its end */
        p->state = PLACE_LEAVING;
    else if (place_is_spent(p))
        place_dismiss(p);
    else
        place_rest(p);
}

static void place_wait(struct place *p, const char *what)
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
    place_set_due(p, clock_mono_ms() + wait_ms);
}

/* Adds its last lines on stderr, which may say why. */
static void tail_add(struct resident *r, char *text, size_t cap)
{
    struct buf tail;
    size_t len = strlen(text);
    buf_init(&tail, cap);
    if (r->has_capture)
        capture_stderr(&r->capture, TAIL_BYTES, &tail);
    if (tail.len > 0)
        snprintf(text + len, cap - len, ": %.*s", (int)tail.len, tail.data);
    buf_close(&tail);
}

static void end_describe(const struct resident *r, char *text, size_t cap)
{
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

/* Keeps how its process started for children_executor_news. error NULL: it has
 * said hello. */
static void place_report(struct place *p, const char *error)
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
    ps->news.functions = json_incref(p->functions);
    ps->news.is_new = 1;
    ps->o.on_child(ps->o.arg);
}

/* Its process ended before hello. That fails one waiting run, so that people
 * see why; or all of them, if no process can be started any more. */
static void place_fail_start(struct place *p)
{
    struct pool *pool = p->pool;
    char text[300 + TAIL_BYTES];
    p->state = PLACE_EMPTY;
    end_describe(&p->resident, text, sizeof(text));
    if (p->resident.fault[0] != '\0')
        snprintf(text, sizeof(text), "%s", p->resident.fault);
    place_report(p, p->resident.status == 0
                        ? "the child ended without naming a task"
                        : text);
    if (!pool->how->reports) /* else the log gets all of it */
        tail_add(&p->resident, text, sizeof(text));
    place_wait(p, text);
    do {
        struct pool_run *e = pool->first;
        if (e == NULL)
            return;
        queue_remove(pool, e);
        pool_run_lose(e, &p->resident, "the child did not start: ");
    } while (pool->pools->nursery.is_lost && pool->how->argv == NULL);
}

void place_start(struct place *p)
{
    p->n_runs = 0;
    p->was_told = 0;
    if (!place_is_needed(p)) {
        p->state = PLACE_EMPTY;
        p->due_ms = INT64_MAX;
        return;
    }
    if (resident_start(&p->resident) < 0) {
        place_fail_start(p);
        return;
    }
    log_debug(p->pool->pools->o.log, log_event("child"),
              log_text("program", pool_name(p->pool)),
              log_n("pid", p->resident.kid.pid));
    p->state = PLACE_STARTING;
    place_set_due(p, clock_mono_ms() + HELLO_MS);
}

/* Did the process end before it can have read its run? Then the run goes to
 * another one. But a process that never answered a run may be the fault of the
 * run. */
static int run_is_untouched(const struct place *p)
{
    const struct pool_run *e = p->run;
    return !e->had_company && p->resident.unread && p->n_runs > 0 &&
           !e->is_heard && e->ending == RUN_COMPLETED &&
           p->resident.fault[0] == '\0';
}

void place_lose_runs(struct place *p)
{
    struct pool_run *e = p->run;
    if (e != NULL && run_is_untouched(p)) {
        place_let_go(p, e);
        e->place = NULL;
        e->is_concurrent = 0;
        queue_put_back(p->pool, e);
    }
    sharing_judge(p);
    for (e = p->run; e != NULL; e = p->run) {
        place_let_go(p, e);
        pool_run_lose(e, &p->resident,
                      p->resident.fault[0] != '\0'
                          ? "the child broke the protocol: "
                          : "");
    }
}

/* A process that had a run is replaced at once; one that failed idle, after a
 * pause. */
void place_on_gone(struct resident *r)
{
    struct place *p = (struct place *)r;
    enum place_state state = p->state;
    int had_run = p->run != NULL || p->n_runs > 0;
    char text[300];
    json_decref(p->functions);
    json_decref(p->concurrent);
    p->functions = p->concurrent = NULL;
    if (state == PLACE_STARTING) {
        place_fail_start(p);
        resident_ignore(r);
        return;
    }
    if (state == PLACE_IDLE)
        idle_remove(p);
    p->state = PLACE_EMPTY;
    place_lose_runs(p);
    resident_ignore(r);
    end_describe(r, text, sizeof(text));
    if (had_run || p->was_told) {
        if (!p->was_told)
            log_info(p->pool->pools->o.log, log_event("child"),
                     log_text("program", pool_name(p->pool)),
                     log_text("error", text));
        p->n_failures = 0;
        place_start(p);
        pool_feed(p->pool);
    } else {
        place_wait(p, text);
    }
}

/* ---- Deadlines ----------------------------------------------------------- */

static void place_ping(struct place *p, int64_t now_ms)
{
    p->is_pinged = 1;
    place_set_due(p, now_ms + PONG_MS);
    place_tell(p, "ping", ++p->n_pings);
}

void place_cancel(struct pool_run *e, enum run_outcome why, int64_t now_ms)
{
    struct place *p = e->place;
    run_set_due(p, e, now_ms + p->pool->pools->o.grace_ms);
    if (e->is_concurrent) { /* to learn whether another run blocks it */
        e->cancel_ping = ++p->n_pings;
        place_tell(p, "ping", e->cancel_ping);
    }
    pool_run_cancel(e, why);
}

void place_kill(struct place *p)
{
    p->state = PLACE_LEAVING;
    p->due_ms = INT64_MAX;
    resident_kill(&p->resident);
}

/* Timeouts, and ends of grace periods. */
static void place_end_runs(struct place *p, int64_t now_ms)
{
    for (struct pool_run *e = p->run; e && p->state == PLACE_BUSY; e = e->next)
        if (e->due_ms > now_ms)
            run_set_due(p, e, e->due_ms);
        else if (e->ending == RUN_COMPLETED)
            place_cancel(e, RUN_TIMEOUT, now_ms);
        else
            place_kill(p);
}

void place_due(struct place *p, int64_t now_ms)
{
    struct resident *r = &p->resident;
    p->due_ms = INT64_MAX;
    switch (p->state) {
    case PLACE_EMPTY: place_start(p); break;
    case PLACE_STARTING:
        resident_break(r, r->at_eof ? "it closed its socket"
                                    : "no hello within 30 s");
        break;
    case PLACE_IDLE:
        if (p->is_pinged)
            resident_break(r, "no answer to a ping within 10 s");
        else
            place_ping(p, now_ms);
        break;
    case PLACE_BUSY: place_end_runs(p, now_ms); break;
    case PLACE_LEAVING:
        if (r->at_eof && !p->was_told)
            resident_break(r, "it closed its socket");
        else
            resident_kill(r);
        break;
    }
}

/* ---- Frames -------------------------------------------------------------- */

void place_on_silent(struct resident *r)
{
    struct place *p = (struct place *)r;
    if (p->state == PLACE_IDLE)
        idle_remove(p);
    if (p->state == PLACE_IDLE || p->state == PLACE_BUSY)
        p->state = PLACE_LEAVING;
    place_set_due(p, clock_mono_ms() + EXIT_MS);
}

void place_on_caught_up(struct resident *r)
{
    pool_feed(((struct place *)r)->pool);
}

/* An object with the strings of a list as its keys; NULL: it is no list. */
static json_t *names_read(const json_t *list)
{
    json_t *names = json_is_array(list) ? json_object() : NULL, *v;
    size_t i;
    json_array_foreach (list, i, v)
        if (json_is_string(v))
            json_object_set_new(names, json_string_value(v), json_true());
    return names;
}

static void place_on_hello(struct place *p, const json_t *frame)
{
    const json_t *concurrent = json_object_get(frame, "concurrent");
    const char *name = json_string_value(json_object_get(frame, "name"));
    if (p->state != PLACE_STARTING)
        return;
    if (json_number_value(json_object_get(frame, "protocol")) != 1) {
        resident_break(&p->resident, "it does not speak version 1 of the "
                                     "protocol");
        return;
    }
    p->collects = json_is_true(json_object_get(frame, "collect"));
    p->functions = names_read(json_object_get(frame, "functions"));
    p->concurrent =
        json_is_true(concurrent) ? json_true() : names_read(concurrent);
    p->n_pings = p->n_pongs = 0;
    place_report(p, NULL);
    if (name != NULL)
        log_debug(p->pool->pools->o.log, log_event("child"),
                  log_n("pid", p->resident.kid.pid), log_text("hello", name));
    p->pool->n_warned = 0;
    resident_ignore(&p->resident);
    place_rest(p);
}

static void place_on_pong(struct place *p)
{
    p->n_pongs++;
    if (p->state != PLACE_IDLE || !p->is_pinged)
        return;
    p->is_pinged = 0;
    place_set_due(p, clock_mono_ms() + PING_MS);
}

/* The frames that name a run. */
static const struct heard {
    const char *type;
    int is_answer; /* it ends that run */
    int is_step;
    pool_run_hear_fn *hear;
} heards[] = {
    {"done", 1, 0, pool_run_on_done},
    {"failed", 1, 0, pool_run_on_failed},
    {"again", 1, 1, pool_run_on_again},
    {"save", 0, 1, pool_run_on_save},
    {"progress", 0, 0, pool_run_on_progress},
    {"output", 0, 0, pool_run_on_output},
};

static void place_hear(struct place *p, const struct heard *h,
                       const json_t *frame, const char *json)
{
    const char *name = json_string_value(json_object_get(frame, "run"));
    struct collection *call = p->run != NULL ? p->run->run->collection : NULL;
    struct pool_run *e = name != NULL ? p->run : NULL;
    while (e != NULL && strcmp(name, e->name) != 0)
        e = e->next;
    struct member *m =
        e == NULL && call != NULL ? collection_find(call, name) : NULL;
    if (m != NULL)
        e = p->run; /* a call has its process to itself */
    if (e == NULL) {
        resident_break(&p->resident,
                       "it speaks of a run that it does not have");
        return;
    }
    e->is_heard = 1;
    if (h->is_step && call != NULL) {
        resident_break(&p->resident, AGAIN_COLLECTS);
    } else if (m != NULL) {
        pool_run_on_member(e, m, h->type, frame, json);
    } else if (h->is_answer) {
        json_object_del(p->pool->displaced, e->run->id);
        place_let_go(p, e);
        h->hear(e, frame, json);
        place_take_back(p);
    } else {
        h->hear(e, frame, json);
    }
}

void place_on_frame(struct resident *r, const char *type, struct json_t *frame,
                    const char *json)
{
    struct place *p = (struct place *)r;
    for (size_t i = 0; i < sizeof(heards) / sizeof(*heards); i++)
        if (strcmp(type, heards[i].type) == 0) {
            place_hear(p, &heards[i], frame, json);
            return;
        }
    if (strcmp(type, "hello") == 0)
        place_on_hello(p, frame);
    else if (strcmp(type, "pong") == 0)
        place_on_pong(p);
}
