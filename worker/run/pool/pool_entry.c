/* SPDX-License-Identifier: MIT */
/* Keeps a process at each entry of a pool: it is started, says hello, is idle
 * or has runs, ends, and the next one follows. A process that dies fails one
 * run at most. What is due depends on the state of the entry, see pools.h. */
#include <event2/event.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "err.h"
#include "pools.h"
#include "run/again.h"
#include "run/base/proc_file.h"
#include "run/collection.h"
#include "run/result.h"
#include "text/json_plain.h"
#include "text/log.h"
#include "time/clock.h"

#define PING_MS 10000 /* between two pings of an idle process */
#define PONG_MS 10000
/* A process beyond n_kept ends after this time without work. */
#define UNUSED_MS   60000
#define STREAM_RUNS 80

/* ---- The timer ----------------------------------------------------------- */

void pools_set_timer(struct pools *ps, int64_t now_ms)
{
    /* Setting a timer that has just expired cancels its activation, even one
     * for the runs in `over`. */
    int64_t wait_ms = ps->over != NULL ? 0 : ps->next_ms - now_ms;
    if (ps->over == NULL && ps->next_ms == INT64_MAX)
        return;
    if (wait_ms < 0)
        wait_ms = 0;
    struct timeval tv = {wait_ms / 1000, wait_ms % 1000 * 1000};
    evtimer_add(ps->timer, &tv);
}

void pools_look_at(struct pools *ps, int64_t due_ms)
{
    if (due_ms >= ps->next_ms)
        return;
    ps->next_ms = due_ms;
    pools_set_timer(ps, clock_mono_ms());
}

void entry_set_due(struct entry *p, int64_t due_ms)
{
    p->due_ms = due_ms;
    pools_look_at(p->pool->pools, due_ms);
}

void entry_look_at(struct entry *p, int64_t due_ms)
{
    if (p->state == ENTRY_BUSY && due_ms < p->due_ms)
        entry_set_due(p, due_ms);
}

void pools_wake(const struct pools *ps)
{
    if (ps->o.on_child != NULL)
        ps->o.on_child(ps->o.arg);
}

/* ---- Entries -------------------------------------------------------------- */

int entry_is_unused(const struct entry *p)
{
    return p->state == ENTRY_EMPTY && p->due_ms == INT64_MAX;
}

const char *pool_name(const struct pool *pool)
{
    if (pool->how->attach_fd > 0)
        return "the application";
    return pool->how->argv != NULL ? pool->how->argv[0] : "C functions";
}

void entry_enter(struct entry *p, enum entry_state state, int64_t due_ms)
{
    if (p->state == ENTRY_IDLE) {
        struct entry **at = &p->pool->idle;
        while (*at != p)
            at = &(*at)->next_idle;
        *at = p->next_idle;
    }
    p->state = state;
    entry_set_due(p, due_ms);
}

static void idle_add(struct entry *p)
{
    p->idle_ms = clock_mono_ms();
    entry_enter(p, ENTRY_IDLE,
                resident_is_attached(&p->resident) ? INT64_MAX
                                                   : p->idle_ms + PING_MS);
    p->next_idle = p->pool->idle;
    p->pool->idle = p;
    if (p->pool->clearing == p) {
        p->pool->clearing_ms = p->idle_ms + WAIT_MS;
        pools_look_at(p->pool->pools, p->pool->clearing_ms);
    }
}

static void entry_hold(struct entry *p, struct pool_run *e)
{
    /* If the run changes where the output goes, the pipes are read first: what
     * is in them belongs to earlier runs. */
    struct resident *r = &p->resident;
    if (r->also != NULL || r->is_hushed || (r->is_echoed && !e->run->is_echoed))
        resident_drain(r);
    r->also = NULL;
    r->is_hushed = 0;
    r->n_unechoed += !e->run->is_echoed;
    e->entry = p;
    e->prev = NULL;
    e->next = p->run;
    *(p->run != NULL ? &p->run->prev : &p->oldest) = e;
    p->run = e;
    p->n_held++;
    p->pool->n_held++;
    if (e->next != NULL)
        e->had_company = e->next->had_company = 1;
}

static void entry_let_go(struct entry *p, struct pool_run *e)
{
    *(e->prev != NULL ? &e->prev->next : &p->run) = e->next;
    *(e->next != NULL ? &e->next->prev : &p->oldest) = e->prev;
    if (p->speaker == e)
        p->speaker = e->prev;
    if (p->resident.is_echoed && !e->run->is_echoed) {
        resident_drain(&p->resident);
        p->resident.is_hushed = 1; /* a logger may write its lines later */
    }
    p->resident.n_unechoed -= !e->run->is_echoed;
    free(e->draft);
    e->draft = NULL;
    p->n_held--;
    p->pool->n_held--;
}

/* Retires the process when it has begun the last run that max_tasks allows, be
 * that the pool's or the function's. */
static void entry_count(struct entry *p, const struct run *run)
{
    int64_t most = p->pool->how->max_tasks;
    if (most > 0 && p->n_runs + p->n_held >= most)
        entry_retire(p, NULL);
    if (run->settings.max_tasks == 0)
        return;
    if (p->counts == NULL)
        p->counts = json_object();
    json_int_t n =
        json_integer_value(json_object_get(p->counts, run->function)) + 1;
    json_object_set_new(p->counts, run->function, json_integer(n));
    if (n >= run->settings.max_tasks)
        entry_retire(p, NULL);
}

/* The entry is BUSY before the run is sent, as sending may break the
 * process. */
void entry_take(struct entry *p, struct pool_run *e)
{
    int64_t now_ms = clock_mono_ms();
    if (p->state == ENTRY_IDLE) {
        entry_enter(p, ENTRY_BUSY, INT64_MAX);
        p->watch_ms = INT64_MAX;
    }
    if (p->run == NULL)
        p->takes_more = e->is_concurrent && !e->run->is_alone;
    entry_hold(p, e);
    pool_run_set_due(e, now_ms + e->run->timeout_ms);
    stall_watch(p, now_ms);
    if (pool_run_begin(e, now_ms) == 0) {
        entry_count(p, e->run);
        return;
    }
    entry_let_go(p, e);
    pool_run_end_soon(e);
    if (p->run == NULL)
        idle_add(p);
}

int pool_is_needed(const struct pool *pool)
{
    return !pool->pools->is_retiring || pool->first != NULL;
}

void entry_rest(struct entry *p)
{
    idle_add(p);
    if (pool_is_needed(p->pool))
        pool_feed(p->pool);
    else
        entry_vacate(p);
}

void entry_send(struct entry *p, json_t *object)
{
    struct buf *frame = &p->pool->pools->frame;
    check(frame_write(frame, object) == 0);
    resident_send(&p->resident, frame);
}

void entry_tell_terminating(struct entry *p)
{
    if (p->pool->pools->is_terminating && p->pool->how->argv != NULL)
        entry_send(p, json_pack("{s:s}", "type", "terminating"));
}

void entry_dismiss(struct entry *p)
{
    int64_t grace_ms = MAX(p->pool->pools->o.grace_ms, EXIT_MS);
    entry_enter(p, ENTRY_LEAVING, clock_mono_ms() + grace_ms);
    p->was_told = 1;
    entry_send(p, json_pack("{s:s}", "type", "exit"));
}

void entry_kill(struct entry *p)
{
    entry_enter(p, ENTRY_LEAVING, INT64_MAX);
    resident_kill(&p->resident);
}

void entry_vacate(struct entry *p)
{
    struct pool *pool = p->pool;
    if (p->state == ENTRY_IDLE) {
        entry_dismiss(p);
    } else if (p->state == ENTRY_STARTING && !pool_is_needed(pool)) {
        p->was_told = 1;
        entry_kill(p);
    } else if (p->state == ENTRY_EMPTY && !pool_is_needed(pool)) {
        p->due_ms = INT64_MAX;
    }
    template_feed(pool);
}

void entry_retire(struct entry *p, const char *why)
{
    if (p->is_retired || resident_is_attached(&p->resident) ||
        (p->state != ENTRY_IDLE && p->state != ENTRY_BUSY))
        return;
    if (why != NULL)
        log_info(p->pool->pools->o.log, log_event("retire"),
                 log_n("pid", p->resident.kid.pid), log_text("text", why));
    p->is_retired = 1;
    p->retired_ms = clock_mono_ms();
    p->takes_more = 0;
    if (p->pool->clearing == p)
        p->pool->clearing = NULL;
    if (p->state == ENTRY_IDLE)
        entry_dismiss(p);
    else
        pool_replenish(p->pool);
}

/* Retires a process that uses too much memory. max_rss_bytes is the limit of the
 * function that it has just run, or 0. */
static void entry_retire_if_spent(struct entry *p, int64_t max_rss_bytes)
{
    const struct child_pool *how = p->pool->how;
    char why[120];
    if (resident_has_ended(&p->resident) || resident_is_attached(&p->resident))
        return;
    if (max_rss_bytes == 0)
        max_rss_bytes = how->max_rss_bytes;
    int64_t rss = max_rss_bytes > 0 ? proc_file_rss(p->resident.kid.pid) : 0;
    if (rss > max_rss_bytes) {
        snprintf(why, sizeof(why),
                 "it uses %" PRId64 "K of memory, and max_rss is %" PRId64 "K",
                 rss / 1024, max_rss_bytes / 1024);
        entry_retire(p, why);
    }
}

/* Call it when the process has answered one of its runs. */
static void entry_take_back(struct entry *p, int64_t max_rss_bytes)
{
    p->n_runs++;
    p->n_failures = 0;
    if (p->state != ENTRY_BUSY)
        return;
    entry_retire_if_spent(p, max_rss_bytes);
    if (p->run != NULL) {
        entry_review(p);
        pool_feed(p->pool);
        return;
    }
    resident_ignore(&p->resident);
    if (resident_has_ended(&p->resident))
        /* The answer was read after the process had ended. */
        p->state = ENTRY_LEAVING;
    else if (p->is_retired)
        entry_dismiss(p);
    else
        entry_rest(p);
}

void entry_write_off(struct pool_run *e)
{
    struct entry *p = e->entry;
    entry_let_go(p, e);
    pool_run_write_off(e);
    entry_take_back(p, 0);
}

/* ---- The end of a process ------------------------------------------------ */

/* Returns 1 if the process has ended before it can have read its run, which
 * then goes to another one. But if the process has never answered a run, this
 * run may be what has ended it. */
static int run_is_untouched(const struct entry *p)
{
    const struct pool_run *e = p->run;
    return !e->had_company && p->resident.unread && p->n_runs > 0 &&
           !e->is_heard && e->ending == RUN_COMPLETED &&
           p->resident.fault[0] == '\0';
}

void entry_lose_runs(struct entry *p)
{
    struct pool_run *e, *next;
    for (e = p->run; e != NULL; e = next) {
        next = e->next;
        if (e->answer == NULL) {
            if (e->draft != NULL && e->ending == RUN_TIMEOUT)
                e->ending = RUN_COMPLETED; /* it had finished in time */
            e->answer = e->draft;
            e->draft = NULL;
        }
        if (e->answer != NULL) {
            entry_hear_kept(e);
        } else if (e->is_given_up) {
            entry_let_go(p, e);
            pool_run_return(e);
        }
    }
    e = p->run;
    if (e != NULL && run_is_untouched(p)) {
        entry_let_go(p, e);
        p->resident.also = NULL;
        e->entry = NULL;
        e->is_concurrent = 0;
        queue_insert(e, NULL);
    }
    entry_disturb(p, "the process has ended", NULL);
    for (e = p->run; e != NULL; e = p->run) {
        entry_let_go(p, e);
        pool_run_lose(e);
    }
}

/* The attached process has closed its socket or broken the protocol. Its runs
 * may go on, or may have ended it: they stay RUNNING, and Redis recovers them as
 * those of a lost worker. */
static void entry_desert(struct entry *p)
{
    struct pools *ps = p->pool->pools;
    int is_well = p->run == NULL && p->resident.fault[0] == '\0';
    log_at(ps->o.log, is_well ? STINT_LOG_INFO : STINT_LOG_ERROR,
           log_event("child"), log_text("program", pool_name(p->pool)),
           log_text("error", p->resident.fault[0] != '\0'
                                 ? p->resident.fault
                                 : "it has closed its socket"));
    for (const struct pool_run *e = p->run; e != NULL; e = e->next)
        entry_kill_orphans(e);
    (void)resident_close(&p->resident, 1);
    p->state = ENTRY_EMPTY;
    ps->is_deserted = 1;
    pools_wake(ps);
}

/* ---- Deadlines ----------------------------------------------------------- */

void entry_ping(struct entry *p, int64_t now_ms)
{
    if (p->pinged_ms != 0)
        return;
    p->pinged_ms = now_ms;
    entry_send(p, json_pack("{s:s, s:I}", "type", "ping", "n", ++p->n_pings));
}

static void entry_idle_due(struct entry *p, int64_t now_ms)
{
    if (p->pinged_ms != 0 && now_ms >= p->pinged_ms + PONG_MS) {
        resident_break(&p->resident, "no answer to a ping within 10 s");
    } else if (now_ms >= p->idle_ms + UNUSED_MS &&
               sharing_census(p->pool).n_staying > p->pool->n_kept) {
        entry_dismiss(p);
    } else {
        entry_set_due(p, now_ms + PING_MS);
        entry_ping(p, now_ms);
    }
}

void entry_due(struct entry *p, int64_t now_ms)
{
    struct resident *r = &p->resident;
    p->due_ms = INT64_MAX;
    switch (p->state) {
    case ENTRY_EMPTY: entry_start(p); break;
    case ENTRY_FORKING: break;
    case ENTRY_STARTING: entry_starting_due(p, now_ms); break;
    case ENTRY_TEMPLATE: resident_break(r, "it does not fork"); break;
    case ENTRY_IDLE: entry_idle_due(p, now_ms); break;
    case ENTRY_BUSY: entry_runs_due(p, now_ms); break;
    case ENTRY_LEAVING:
        if (resident_is_attached(r))
            entry_desert(p);
        else if (r->at_eof && !p->was_told)
            resident_break(r, "it closed its socket");
        else
            resident_kill(r);
        break;
    }
}

/* ---- Frames -------------------------------------------------------------- */

void entry_on_silent(struct resident *r)
{
    struct entry *p = (struct entry *)r;
    if (resident_is_attached(r))
        entry_enter(p, ENTRY_LEAVING, clock_mono_ms());
    else
        entry_enter(p, p->state == ENTRY_STARTING ? p->state : ENTRY_LEAVING,
                    clock_mono_ms() + EXIT_MS);
}

void entry_on_caught_up(struct resident *r)
{
    pool_feed(((struct entry *)r)->pool);
}

/* These frames name a run. */
static const struct heard {
    const char *type;
    int is_answer; /* It ends that run. */
    int is_step;
    pool_run_hear_fn *hear;
} heards[] = {
    {"done", 1, 0, pool_run_on_done},
    {"failed", 1, 0, pool_run_on_failed},
    {"again", 1, 1, pool_run_on_again},
    {"save", 0, 1, pool_run_on_save},
    {"emit", 0, 1, pool_run_on_emit},
    {"step", 0, 1, pool_run_on_step},
    {"store", 0, 1, pool_run_on_store},
    {"progress", 0, 0, pool_run_on_progress},
    {"spend", 0, 0, pool_run_on_spend},
    {"output", 0, 0, pool_run_on_output},
};

static const struct heard *heard_find(const char *type)
{
    for (size_t i = 0; i < sizeof(heards) / sizeof(*heards); i++)
        if (strcmp(type, heards[i].type) == 0)
            return &heards[i];
    return NULL;
}

/* While answers stream in and the process has much work left, we pause so as to
 * read several at a time. */
static void entry_note_answer(struct entry *p, int64_t now_ms)
{
    if (now_ms - p->answered_ms > 1)
        p->n_streamed = 0;
    p->answered_ms = now_ms;
    if (p->n_streamed < STREAM_RUNS)
        p->n_streamed++;
    else if (p->n_held >= STREAM_RUNS)
        resident_nap(&p->resident);
}

static void entry_hear_answer(struct pool_run *e, const struct heard *h,
                              const json_t *frame, const char *json)
{
    struct entry *p = e->entry;
    int64_t max_rss_bytes = e->run->settings.max_rss_bytes;
    int64_t now_ms = clock_mono_ms();
    entry_note_answer(p, now_ms);
    pool_note_answer(p->pool, e, now_ms);
    entry_let_go(p, e);
    if (e->is_given_up)
        pool_run_return(e);
    else
        h->hear(e, frame, json);
    entry_take_back(p, max_rss_bytes);
}

void entry_hear_kept(struct pool_run *e)
{
    struct stint_err err = {0};
    const char *type;
    char *json = e->answer;
    json_t *frame = frame_parse(json, strlen(json), &type, &err);
    check(frame != NULL); /* it was parsed before */
    e->answer = NULL;
    entry_hear_answer(e, heard_find(type), frame, json);
    json_decref(frame);
    free(json);
}

/* Handles a run that did not reach its function. The process is retired,
 * because the next one may do better. The function pauses, so that its next run
 * does not come at once. */
static void entry_hear_unrun(struct entry *p, const struct pool_run *e,
                             const json_t *frame)
{
    const char *why = json_string_value(json_object_get(frame, "error"));
    char told[RESULT_UNRUN_CAP];
    if (e->run->is_secret)
        why = result_unrun_public(why, told);
    if (why == NULL)
        why = "a run did not reach it";
    pause_add(&p->pool->pause, e->run->function, why, clock_mono_ms());
    pools_look_at(p->pool->pools, pause_due_ms(&p->pool->pause));
    entry_retire(p, NULL);
}

/* The names of runs begin alike, so this compares the last character first. */
static int is_named(const struct pool_run *e, const char *name, size_t len)
{
    return e->name[len - 1] == name[len - 1] && e->name[len] == 0 &&
           memcmp(e->name, name, len) == 0;
}

/* Runs mostly send frames in the order in which they came. So this goes round
 * the list once, from the run that has sent the last frame. */
static struct pool_run *entry_find(struct entry *p, const char *name,
                                   size_t len)
{
    struct pool_run *first = p->speaker != NULL ? p->speaker : p->oldest;
    struct pool_run *e = first;
    if (e == NULL || len == 0 || len >= sizeof(e->name))
        return NULL;
    while (!is_named(e, name, len))
        if ((e = e->prev != NULL ? e->prev : p->oldest) == first)
            return NULL;
    return p->speaker = e;
}

/* Returns the run that a frame names, or NULL. */
static struct pool_run *entry_find_named(struct entry *p, const json_t *frame)
{
    const char *name = json_string_value(json_object_get(frame, "run"));
    return name != NULL ? entry_find(p, name, strlen(name)) : NULL;
}

static void draft_keep(struct pool_run *e, const char *json, size_t len)
{
    if (e->ending != RUN_COMPLETED || !e->is_concurrent)
        return;
    free(e->draft);
    e->draft = strndup(json, len);
    check(e->draft != NULL);
}

static int member_is(const struct json_member *m, const char *text)
{
    return m != NULL && m->value_len == strlen(text) &&
           memcmp(m->value, text, m->value_len) == 0;
}

/* Takes the usual frames: a plain "done" or "step" of a run that nobody has
 * cancelled. */
int entry_on_text(struct resident *r, const char *json, size_t len)
{
    struct entry *p = (struct entry *)r;
    struct json_members all;
    if (!json_plain_object(json, len, &all))
        return 0;
    const struct json_member *type = json_member_find(&all, "type");
    const struct json_member *run = json_member_find(&all, "run");
    int is_done = member_is(type, "\"done\"");
    if ((!is_done && !member_is(type, "\"step\"")) || run == NULL ||
        run->value[0] != '"' || json_member_find(&all, "lingers") != NULL)
        return 0;
    struct pool_run *e = entry_find(p, run->value + 1, run->value_len - 2);
    if (e == NULL || e->answer != NULL || e->ending != RUN_COMPLETED)
        return 0;
    if (!is_done && (e->run->collection != NULL || e->is_given_up))
        return 0;
    const struct json_member *draft = json_member_find(&all, "draft");
    e->is_heard |= !is_done;
    if (!is_done)
        pool_run_take_step(e, json, &all);
    else if (draft != NULL && draft->value[0] == 't')
        draft_keep(e, json, len);
    else
        entry_hear_answer(e, heard_find("done"), NULL, json);
    return 1;
}

static void entry_hear(struct entry *p, const struct heard *h,
                       const json_t *frame, const char *json)
{
    const char *name = json_string_value(json_object_get(frame, "run"));
    struct collection *call = p->run != NULL ? p->run->run->collection : NULL;
    struct pool_run *e = entry_find_named(p, frame);
    struct member *m =
        e == NULL && call != NULL ? collection_find(call, name) : NULL;
    if (m != NULL)
        e = p->run; /* a call has its process to itself */
    int is_draft = json_is_true(json_object_get(frame, "draft"));
    if (e == NULL && overstay_hear(p, frame, h->is_answer && !is_draft))
        return;
    if (e == NULL || e->answer != NULL) {
        resident_break(&p->resident,
                       "it speaks of a run that it does not have");
        return;
    }
    e->is_heard = 1;
    if (h->is_answer && is_draft) {
        draft_keep(e, json, p->resident.frame_len);
        return;
    }
    if (e->is_given_up) {
        if (h->is_answer && m == NULL)
            entry_hear_answer(e, h, frame, json);
        return;
    }
    if (h->hear == pool_run_on_failed &&
        json_is_true(json_object_get(frame, "unrun")))
        entry_hear_unrun(p, e, frame);
    const json_t *last = json_object_get(frame, "last");
    if (h->is_answer && json_is_number(last) &&
        json_number_value(last) <= (double)(clock_mono_ms() - e->disturbed_ms))
        e->disturbance = e->delay = NULL;
    if (h->is_step && call != NULL)
        resident_break(&p->resident, AGAIN_COLLECTS);
    else if (m != NULL && h->hear != pool_run_on_progress)
        pool_run_on_member(e, m, h->type, frame, json);
    else if (!h->is_answer)
        h->hear(e, frame, json);
    else if (!entry_keeps_answer(e, frame, json))
        entry_hear_answer(e, h, frame, json);
}

/* Returns 1 if the process has a run of an encrypted task. Its messages may
 * then quote what is encrypted. */
static int entry_has_secret(const struct entry *p)
{
    const struct pool_run *e = p->run;
    while (e != NULL && !e->run->is_secret)
        e = e->next;
    return e != NULL;
}

static void entry_on_retire(struct entry *p, const json_t *frame)
{
    const char *why = json_string_value(json_object_get(frame, "reason"));
    entry_retire(p, why != NULL && !entry_has_secret(p) ? why
                                                        : "it asks for that");
    if (json_is_true(json_object_get(frame, "broken")))
        entry_spoil(p, "something that runs share has broken",
                    entry_find_named(p, frame));
}

void entry_on_frame(struct resident *r, const char *type, struct json_t *frame,
                    const char *json)
{
    struct entry *p = (struct entry *)r;
    const struct heard *h = heard_find(type);
    if (h != NULL) {
        entry_hear(p, h, frame, json);
    } else if (strcmp(type, "hello") == 0) {
        entry_on_hello(p, frame, json);
    } else if (strcmp(type, "pong") == 0) {
        stall_on_pong(p, clock_mono_ms());
    } else if (strcmp(type, "loading") == 0) {
        stall_on_loading(p, clock_mono_ms());
    } else if (strcmp(type, "settled") == 0) {
        entry_settle(entry_find_named(p, frame));
    } else if (strcmp(type, "retire") == 0) {
        entry_on_retire(p, frame);
    } else if (strcmp(type, "exiting") == 0 && resident_is_attached(r)) {
        p->pool->pools->o.on_exiting(p->pool->pools->o.arg);
    } else if (strcmp(type, "forked") == 0 && p == p->pool->template) {
        template_on_forked(p->pool, frame);
    }
}
