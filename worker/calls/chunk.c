/* SPDX-License-Identifier: MIT */
/* Starts, reports and releases held tasks, many in one call. A chunk that
 * got no reply is sent again. */
#include "calls/calls.h"

#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"

/* The most CONTINUED runs in a report. Each takes Redis 22 us. */
#define CONTINUED_MAX 100
/* The most members of batches in a report. Each may end its batch. */
#define MEMBERS_MAX 150
#define REASON_CAP  sizeof(" unbegun") /* It also has room for " @ +told". */

struct chunk {
    struct worker *worker;
    struct worker_group *group;
    enum script_id script;
    int with_offer; /* a report that also offers a slot */
    int n;
    struct held *held[CHUNK_TASKS_MAX];
};

static struct chunk *chunk_new(struct worker *w, struct worker_group *g,
                               enum script_id script)
{
    struct chunk *b = malloc(sizeof(*b));
    check(b != NULL);
    b->worker = w;
    b->group = g;
    b->script = script;
    b->with_offer = 0;
    b->n = 0;
    return b;
}

/* ---- The reply ----------------------------------------------------------- */

/* Warns of the workflows that have completed with unread signals. Nobody looks
 * at the status of a task that has succeeded. */
static void unread_log(const struct chunk *b, const struct redisReply *ids)
{
    size_t len, n = 0;
    for (int i = 0; i < b->n && n < reply_n(ids); i++) {
        const struct held *h = b->held[i];
        if (strcmp(reply_str(ids, n, &len), h->run.id) != 0)
            continue;
        n++;
        log_warn(b->worker->log, log_event("unread_signals"),
                 log_text("id", h->run.id),
                 log_text("function", h->run.function),
                 log_text("group", h->group->shown),
                 log_text("text", "it has completed, and has not read all its "
                                  "signals: see stint task-status --output"));
    }
}

static void on_chunk(const struct redisReply *reply,
                     const struct stint_err *err, void *arg)
{
    struct chunk *b = arg;
    struct worker *w = b->worker;
    int is_start = b->script == SCRIPT_START;
    size_t len;
    w->redis.sending--;
    b->group->sending--;
    if (reply != NULL)
        call_heard(w, b->group, reply);
    if (reply_n(reply) > (size_t)b->n + 1)
        unread_log(b, reply_at(reply, reply_n(reply) - 1));
    for (int i = 0; i < b->n; i++) {
        struct held *h = b->held[i];
        if (reply != NULL && b->script == SCRIPT_REPORT &&
            strcmp(reply_str(reply, (size_t)i + 1, &len), "STALE") == 0) {
            w->record.run_lost_ms = reply_i64(reply, 0) / 1000;
            log_warn(w->log, log_event("stale"), log_text("id", h->run.id),
                     log_text("function", h->run.function),
                     log_text("text", "its run has ended, but Redis has lost "
                                      "the task or taken it back"));
        }
        if (reply == NULL) {
            held_move(&w->held, h, is_start ? HELD_ASSIGNED : HELD_DONE);
        } else if (h->large_result != NULL &&
                   strcmp(reply_str(reply, (size_t)i + 1, &len), "MISSING") ==
                       0) {
            call_result_again(w, h);
        } else if (h->stores != nullptr &&
                   strcmp(reply_str(reply, (size_t)i + 1, &len), "DELETED") ==
                       0) {
            held_tell_deletion(w, h);
            held_move(&w->held, h, HELD_DONE);
        } else if (!is_start) {
            held_free(w, h);
        } else if (strcmp(reply_str(reply, (size_t)i + 1, &len), "OK") == 0) {
            held_begin(w, h);
        } else {
            assigned_lose(b->group);
            held_free(w, h);
        }
    }
    if (strcmp(reply_str(reply, (size_t)b->n + 1, &len), "MORE") == 0)
        /* There are messages to deliver, or children to settle. */
        reaper_look(&w->reaper, b->group->name);
    if (reply == NULL)
        call_failed(w, b->group, err, is_start ? "start" : "report");
    free(b);
    worker_wake(w);
}

/* ---- The call ------------------------------------------------------------ */

/* Texts of the form "WORD @FUNCTION", which tell Redis for which function to
 * count a run. Most tasks of a chunk have the same text as the one before, and
 * share it. */
struct labels {
    char *room, *at; /* the texts, one behind the other */
    const char *last;
    const struct task_type *type; /* the function of the last text */
    size_t word_len;              /* the length of WORD in the last text */
};

/* Returns what a task's label says: its status in a report, and otherwise its
 * ticket. */
static const char *chunk_word(const struct chunk *b, const struct held *h)
{
    return b->script == SCRIPT_REPORT ? h->status : h->record.ticket;
}

static void labels_init(struct labels *l, const struct chunk *b)
{
    size_t cap = 1;
    for (int i = 0; i < b->n; i++)
        cap += strlen(chunk_word(b, b->held[i])) +
               strlen(b->held[i]->type->name) + REASON_CAP +
               (b->held[i]->limit_words ? strlen(b->held[i]->limit_words) : 0);
    *l = (struct labels){.room = malloc(cap)};
    check(l->room != NULL);
    l->at = l->room;
}

static const char *labels_add(struct labels *l, const char *word,
                              const struct task_type *type)
{
    size_t len = strlen(word), name_len = strlen(type->name);
    if (l->last != NULL && l->type == type && l->word_len == len &&
        memcmp(l->last, word, len) == 0)
        return l->last;
    l->last = l->at;
    l->type = type;
    l->word_len = len;
    memcpy(l->at, word, len);
    memcpy(l->at + len, " @", 2);
    memcpy(l->at + len + 2, type->name, name_len + 1);
    l->at += len + 2 + name_len + 1;
    return l->last;
}

static const char *labels_add_ending(struct labels *l, const struct held *h)
{
    if (h->limit_words == NULL && h->stores == nullptr)
        return labels_add(l, h->status, h->type);
    const char *text = l->at;
    char *end = stpcpy(l->at, h->status);
    end = stpcpy(end, h->limit_words != NULL ? h->limit_words : "");
    end = stpcpy(end, held_stores_word(h));
    l->at = stpcpy(stpcpy(end, " @"), h->type->name) + 1;
    return text;
}

/* Adds the label "TICKET REASON" for the release of a task that has not begun. */
static const char *labels_add_unbegun(struct labels *l, const struct held *h)
{
    const char *text = l->at, *reason = h->lacks_zone ? " !zone" : " unbegun";
    l->at = stpcpy(stpcpy(l->at, h->record.ticket), reason) + 1;
    return text;
}

static const char *labels_add_ticket(struct labels *l, const struct chunk *b,
                                     const struct held *h)
{
    if (b->script == SCRIPT_START)
        return labels_add(l, h->record.ticket, h->type);
    if (h->release[0] != '\0')
        return h->release;
    return h->has_begun ? h->record.ticket : labels_add_unbegun(l, h);
}

static void args_add_outcome(struct args *a, struct held *h)
{
    const struct buf *all = h->stores ? held_stores_report(h) : nullptr;
    if (all != nullptr)
        args_add(a, all->data, all->len);
    else
        args_add(a, h->payload != NULL ? h->payload : "", h->payload_len);
}

static void chunk_call(struct chunk *b)
{
    struct worker *w = b->worker;
    struct args a;
    struct labels l = {0};
    char offer[WORKER_NAME_LEN + 24];
    if (b->with_offer)
        snprintf(offer, sizeof(offer), "%s %" PRId64, w->name,
                 offer_begin(w, b->group));
    args_init(&a);
    args_add_str(&a, b->with_offer ? offer : w->name);
    labels_init(&l, b);
    for (int i = 0; i < b->n; i++) {
        struct held *h = b->held[i];
        args_add_str(&a, h->run.id);
        args_add_str(&a, labels_add_ticket(&l, b, h));
        if (b->script == SCRIPT_REPORT) {
            args_add_str(&a, labels_add_ending(&l, h));
            args_add_outcome(&a, h);
        }
    }
    w->redis.sending++;
    b->group->sending++;
    script_call(w->redis.caller, b->script, b->group->name, &a, on_chunk, b);
    args_close(&a);
    free(l.room);
}

/* Sends the chunk, or frees it if it is empty. */
static void chunk_send(struct chunk *b)
{
    if (b->n > 0)
        chunk_call(b);
    else
        free(b);
}

/* Returns what the task's limits cost Redis, as a share of a call's bytes. */
static size_t limits_bytes(const struct held *h)
{
    return (size_t)h->record.n_limits * (CHUNK_BYTES_MAX / CHUNK_NAMES_MAX);
}

static int may_start(const struct worker *w, const struct held *h)
{
    return !h->group->must_list && !h->group->is_listing &&
           !(h->type->pool != NULL && held_needs_ready(w, h) &&
             h->type->ready == 0) &&
           !(w->rooms.is_tight && h->config == w->config &&
             type_room(h->type, h->group) <= 0);
}

/* Starts the tasks of the group that are among the first n that may start.
 * Returns how many it has started. */
static int group_start(struct worker *w, struct worker_group *g, int n)
{
    struct chunk *b = chunk_new(w, g, SCRIPT_START);
    struct held *next;
    size_t bytes = 0;
    for (struct held *h = w->held.in[HELD_ASSIGNED].first;
         h != NULL && n > 0 && b->n < CHUNK_TASKS_MAX &&
         bytes < CHUNK_BYTES_MAX;
         h = next) {
        next = h->next;
        if (!may_start(w, h))
            continue;
        n--;
        if (h->group != g)
            continue;
        bytes += limits_bytes(h);
        held_move(&w->held, h, HELD_STARTING);
        b->held[b->n++] = h;
    }
    int n_started = b->n;
    chunk_send(b);
    return n_started;
}

int call_starts(struct worker *w, int n)
{
    int left = n;
    for (int i = 0; i < w->groups.n && left > 0; i++)
        left -= group_start(w, &w->groups.at[i], left);
    return n - left;
}

/* Sends tasks that are DONE: those with a status to report, or those
 * without. */
static void done_send(struct worker *w, struct worker_group *g,
                      enum script_id script, int with_offer)
{
    struct chunk *b = chunk_new(w, g, script);
    b->with_offer = with_offer;
    int has_status = script == SCRIPT_REPORT;
    struct held *next;
    size_t bytes = 0;
    for (struct held *h = w->held.in[HELD_DONE].first;
         h != NULL && b->n < CHUNK_TASKS_MAX && bytes < CHUNK_BYTES_MAX;
         h = next) {
        next = h->next;
        if (h->group != g || (h->status[0] != '\0') != has_status ||
            h->is_undated || h->doubt != NULL || h->step.unsaved != NULL ||
            held_has_step_calls(h) || held_awaits_return(w, h) ||
            held_has_unstored_values(h, INT64_MAX))
            continue;
        bytes += h->payload_len + 256 + limits_bytes(h);
        if (h->stores != nullptr)
            bytes += held_stores_report(h)->len;
        if (h->record.is_member)
            bytes += CHUNK_BYTES_MAX / MEMBERS_MAX;
        if (h->step.continues)
            bytes += CHUNK_BYTES_MAX / CONTINUED_MAX;
        held_move(&w->held, h, HELD_SENT);
        b->held[b->n++] = h;
    }
    chunk_send(b);
}

void call_report(struct worker *w, struct worker_group *g, int with_offer)
{
    done_send(w, g, SCRIPT_REPORT, with_offer);
}

void call_release(struct worker *w, struct worker_group *g)
{
    done_send(w, g, SCRIPT_RELEASE, 0);
}
