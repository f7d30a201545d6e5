/* SPDX-License-Identifier: MIT */
#include "held/gathering.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "held/held.h"
#include "run/collection.h"

/* A gathering stops waiting this long before a task's stop_time. */
#define STOP_TIME_MS 1000

static struct executor *gathering_executor(const struct gathering *g)
{
    return g->config->executors[g->type->runs_on];
}

static struct held *gathering_at(const struct gathering *g, int i)
{
    return (struct held *)g->runs[i]; /* The run is the first member. */
}

/* ---- Until the call ------------------------------------------------------ */

static struct gathering *gathering_new(struct worker *w, const struct held *h)
{
    struct gathering *g = calloc(1, sizeof(*g));
    check(g != NULL);
    g->runs = calloc((size_t)h->type->collect.tasks, sizeof(struct run *));
    check(g->runs != NULL);
    g->config = h->config;
    g->type = h->type;
    g->head = h->group->head;
    g->part = (int)(h->group - w->groups.at);
    g->due_mono_ms = w->clock.mono_ms() + h->type->collect.wait_ms;
    buf_init(&g->output, OUTPUT_BYTES_MAX);
    w->held.n_gatherings++;
    w->held.n_uncalled++;
    return g;
}

void gathering_free(struct held_tasks *tasks, struct gathering *g)
{
    struct gathering **at = &tasks->gatherings;
    while (*at != g)
        at = &(*at)->next;
    *at = g->next;
    tasks->n_gatherings--;
    tasks->n_uncalled -= g->call == NULL;
    tasks->n_gathered -= g->n;
    /* A call with another owner overstays, and is freed later. */
    if (g->call != NULL && g->call->owner == g)
        collection_free(g->call);
    buf_close(&g->output);
    free(g->runs);
    free(g);
}

/* Returns 1 if the task may join the gathering. It closes a gathering that has
 * no room for the task's bytes. */
static int gathering_admits(struct gathering *g, const struct held *h)
{
    if (g->type != h->type || g->head != h->group->head)
        return 0;
    g->is_closed |= g->n > 0 && g->bytes + h->run.json_len > COLLECT_BYTES_MAX;
    return !g->is_closed;
}

static void gathering_mind_stop_time(struct gathering *g, const struct held *h)
{
    if (h->record.expire_ms == 0)
        return;
    int64_t last_ms =
        worker_group_mono_ms(h->group, h->record.expire_ms) - STOP_TIME_MS;
    if (last_ms < g->due_mono_ms)
        g->due_mono_ms = last_ms;
}

/* A suspect must not make other tasks fail with it again, nor may a task whose
 * call has failed as a whole. A broadcast runs beyond the slots. So each of
 * these gets a call of its own. */
void gathering_join(struct worker *w, struct held *h)
{
    int is_alone = h->record.lost > 0 || h->record.apart || h->is_cast;
    struct gathering **at = &w->held.gatherings;
    while (*at != NULL && (is_alone || !gathering_admits(*at, h)))
        at = &(*at)->next;
    if (*at == NULL)
        *at = gathering_new(w, h);
    struct gathering *g = *at;
    h->gathered.in = g;
    h->gathered.at = g->n;
    h->gathered.mono_ms = w->clock.mono_ms();
    g->runs[g->n++] = &h->run;
    g->bytes += h->run.json_len;
    g->is_closed = is_alone || g->n == g->type->collect.tasks;
    w->held.n_gathered++;
    gathering_mind_stop_time(g, h);
    if (h->is_cast)
        gathering_start(w, g, h->gathered.mono_ms);
    worker_wake(w);
}

void gathering_on_reply(struct worker *w, struct gathering *g, int has_tasks)
{
    g->is_asking = 0;
    if (!has_tasks) {
        g->parts_left--;
        g->part++;
    }
    if (g->n == 0)
        gathering_free(&w->held, g);
}

static void gathering_leave(struct worker *w, struct held *h)
{
    struct gathering *g = h->gathered.in;
    g->n--;
    g->bytes -= h->run.json_len;
    w->held.n_gathered--;
    for (int i = h->gathered.at; i < g->n; i++) {
        g->runs[i] = g->runs[i + 1];
        gathering_at(g, i)->gathered.at = i;
    }
    h->gathered.in = NULL;
    if (g->n == 0 && !g->is_asking)
        gathering_free(&w->held, g);
}

/* ---- The call ------------------------------------------------------------ */

static void run_delay(struct run *run, int64_t ms)
{
    run->late_ms += ms;
    run->deadline_wall_ms += ms;
}

void gathering_start(struct worker *w, struct gathering *g, int64_t now_ms)
{
    struct executor *e = gathering_executor(g);
    for (int i = 0; i < g->n; i++)
        run_delay(g->runs[i], now_ms - gathering_at(g, i)->gathered.mono_ms);
    g->is_closed = 1;
    g->began_mono_ms = now_ms;
    g->call = collection_new(g->runs, g->n);
    g->call->owner = g;
    w->held.n_uncalled--;
    e->ops->start(e, &g->call->run);
    worker_wake(w); /* The tick must learn the executor's deadline. */
}

/* Cancels one task. The call goes on while another of its tasks waits for an
 * answer. */
static void gathering_cancel(struct gathering *g, int i, enum run_outcome why,
                             int at_once)
{
    struct executor *e = gathering_executor(g);
    int was_open = member_cancel(&g->call->members[i], why);
    if ((was_open || at_once) && collection_is_settled(g->call)) {
        e->ops->stop(e, &g->call->run, at_once);
        /* The tick must learn of the grace period. */
        worker_wake(g->head->worker);
    }
}

void gathering_stop(struct worker *w, struct held *h, int at_once)
{
    const struct run_result end = {.outcome = RUN_STOPPED, .error = "stopped"};
    if (h->gathered.in->call != NULL) {
        gathering_cancel(h->gathered.in, h->gathered.at, RUN_STOPPED, at_once);
        return;
    }
    gathering_leave(w, h);
    held_on_done(&h->run, &end, w);
}

/* Cancels the tasks whose own timeout has passed. The executor watches only the
 * longest timeout. */
int64_t gathering_tick_timeouts(struct gathering *g, int64_t now_ms)
{
    const struct collection *c = g->call;
    if (now_ms < g->timeout_mono_ms)
        return g->timeout_mono_ms;
    int64_t from_ms =
        c->is_waiting ? now_ms : g->began_mono_ms + c->run.late_ms;
    g->timeout_mono_ms = INT64_MAX;
    for (int i = 0; i < g->n; i++) {
        int64_t due_ms = from_ms + g->runs[i]->timeout_ms;
        if (g->runs[i]->timeout_ms == c->run.timeout_ms)
            continue;
        if (due_ms <= now_ms)
            gathering_cancel(g, i, RUN_TIMEOUT, 0);
        else if (due_ms < g->timeout_mono_ms)
            g->timeout_mono_ms = due_ms;
    }
    return g->timeout_mono_ms;
}

/* The executor gives each piece of news only once, so keep it for the other
 * tasks. */
static void gathering_keep_news(struct gathering *g)
{
    struct executor *e = gathering_executor(g);
    struct buf output;
    struct run_news news = {.output = &output};
    buf_init(&output, OUTPUT_BYTES_MAX);
    if (!e->ops->news(e, &g->call->run, &news)) {
        buf_close(&output);
        return;
    }
    buf_close(&g->output);
    g->output = output;
    g->news = news;
    g->news.output = &g->output;
    g->n_news++;
}

int gathering_news(struct held *h, struct run_news *news)
{
    struct gathering *g = h->gathered.in;
    struct buf *output = news->output;
    if (g->call == NULL)
        return 0;
    gathering_keep_news(g);
    *news = g->news;
    news->output = output;
    int is_new = member_output(&g->call->members[h->gathered.at],
                               g->output.data, g->output.len, output);
    is_new |= h->gathered.n_news != g->n_news;
    h->gathered.n_news = g->n_news;
    return is_new;
}

/* ---- What the executor says ---------------------------------------------- */

/* Nobody knows which of its tasks has made a call fail. So those without an
 * answer are released, lose no attempt, and get calls of their own. */
static void member_part(const struct worker *w, struct member *m,
                        const struct run_result *r)
{
    struct held *h = (struct held *)m->run;
    if (m->collection->n == 1 || !member_is_open(m) || r->is_unrun ||
        (r->outcome != RUN_FAILED && r->outcome != RUN_TIMEOUT))
        return;
    log_info(w->log, log_event("release"), log_text("id", h->run.id),
             log_text("function", h->run.function),
             log_text("error", h->run.is_secret ? NULL : r->error),
             log_text("text", "its call has failed, so it is tried alone"));
    snprintf(h->release, sizeof(h->release), "%s apart", h->record.ticket);
    h->is_released = 1;
}

static void member_deliver(struct worker *w, struct member *m,
                           const struct run_result *call, int overstays)
{
    struct held *h = (struct held *)m->run;
    struct run_result result;
    struct buf output;
    if (member_judge(m, call, &result))
        /* It is done, although the worker has killed the call. */
        h->run.is_recalled = 0;
    member_part(w, m, &result);
    buf_init(&output, OUTPUT_BYTES_MAX);
    (void)member_output(m, call->output, call->output_len, &output); /* all */
    result.output = output.len > 0 ? output.data : NULL;
    result.output_len = output.len;
    result.overstays = overstays;
    run_delay(&h->run, m->collection->run.late_ms);
    h->gathered.in = NULL;
    held_on_done(&h->run, &result, w);
    buf_close(&output);
}

/* If the function overstays, the first task keeps the slot and the call. */
void gathering_on_done(struct worker *w, struct collection *call,
                       const struct run_result *result)
{
    struct gathering *g = call->owner;
    if (result->overstays)
        call->owner = g->runs[0];
    for (int i = 0; i < g->n; i++) {
        if (result->overstays && i > 0)
            ((struct held *)g->runs[i])->awaited = call->owner;
        member_deliver(w, &call->members[i], result,
                       result->overstays && i == 0);
    }
    /* The count is of slots that became free, and the call had one. */
    w->slots.n_ended -= g->n - 1;
    gathering_free(&w->held, g);
}

void gathering_on_progress(struct worker *w, struct collection *call)
{
    for (int i = 0; i < call->n; i++)
        held_on_progress(call->members[i].run, w);
}

void gathering_on_return(struct worker *w, struct collection *call)
{
    held_on_return(call->owner, w);
    collection_free(call);
}
