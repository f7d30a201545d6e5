/* SPDX-License-Identifier: MIT */
/* Loads the state of a task before it runs, and saves it meanwhile. The tick
 * repeats a call that failed. */
#include "calls/calls.h"

#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "task/step_value.h"

static void state_failed(struct worker *w, const struct stint_err *err,
                         const char *verb)
{
    w->redis.parents_mono_ms = w->clock.mono_ms() + BACK_OFF_MS;
    call_failed(w, NULL, err, verb);
}

static int reply_says(const struct redisReply *reply, const char *word)
{
    size_t len;
    return strcmp(reply_str(reply, 1, &len), word) == 0;
}

/* ---- Loading ------------------------------------------------------------- */

/* A run does not begin without its state: it would repeat earlier steps. */
static void given_begin(struct worker *w, struct held *h,
                        const struct redisReply *reply)
{
    struct stint_err why = {0};
    h->step.given = json_object();
    check(h->step.given != NULL);
    if (!reply_says(reply, "OK"))
        held_lock(w, h, "its state or signal is gone: run stint fsck --repair");
    for (int kind = STEP_STATE; kind <= STEP_SIGNAL; kind++) {
        size_t len;
        const char *text = reply_str(reply, 2 + (size_t)kind, &len);
        if (len > 0 && !held_lacks_key(w, h, text) &&
            step_value_decode(&w->keys, kind, text, h->step.given, &why) < 0)
            held_lock(w, h, why.text);
    }
    held_begin(w, h);
}

static void on_load_state(const struct redisReply *reply,
                          const struct stint_err *err, void *arg)
{
    struct held *h = arg;
    struct worker *w = h->group->worker;
    h->parents.stage = reply != NULL ? PARENTS_KNOWN : PARENTS_WANTED;
    if (h->is_lost || reply_says(reply, "STALE"))
        held_free(w, h);
    else if (reply == NULL)
        state_failed(w, err, "load_state");
    else
        given_begin(w, h, reply);
    worker_wake(w);
}

void call_load_state(struct worker *w, struct held *h)
{
    struct args a;
    if (w->stop.n_asked > 0)
        return; /* it is about to be released */
    args_init(&a);
    args_add_str(&a, h->run.id);
    args_add_str(&a, h->record.ticket);
    h->parents.stage = PARENTS_ASKED;
    script_call(w->redis.caller, SCRIPT_LOAD_STATE, h->group->name, &a,
                on_load_state, h);
    args_close(&a);
}

/* ---- Saving -------------------------------------------------------------- */

/* A call names its task by id and ticket: the task may be dropped meanwhile. */
struct saving {
    struct worker *worker;
    struct task_state record;
    int64_t n;
    char id[];
};

static void save_heard(struct worker *w, struct held *h, int64_t n,
                       int is_stale)
{
    struct executor *e = h->config->executors[h->type->runs_on];
    if (is_stale || n == h->step.n_saves)
        held_forget_unsaved(w, h);
    if (h->state != HELD_RUNNING || h->is_lost)
        return;
    step_clock_set_saving(w, h, h->step.unsaved != NULL);
    if (is_stale)
        held_drop(w, h);
    else if (e->ops->saved != NULL)
        e->ops->saved(e, &h->run, n);
}

static void on_save_state(const struct redisReply *reply,
                          const struct stint_err *err, void *arg)
{
    struct saving *s = arg;
    struct worker *w = s->worker;
    struct held *h = held_find(&w->held, s->id, s->record.ticket);
    if (h != NULL)
        h->step.is_saving = 0;
    if (reply == NULL)
        state_failed(w, err, "save_state");
    else if (h != NULL)
        save_heard(w, h, s->n, reply_says(reply, "STALE"));
    free(s);
    worker_wake(w);
}

void call_save_state(struct worker *w, struct held *h)
{
    struct args a;
    size_t id_cap = strlen(h->run.id) + 1;
    struct saving *s = malloc(sizeof(*s) + id_cap);
    check(s != NULL);
    *s =
        (struct saving){.worker = w, .record = h->record, .n = h->step.n_saves};
    memcpy(s->id, h->run.id, id_cap);
    args_init(&a);
    args_add_str(&a, h->run.id);
    args_add_str(&a, h->record.ticket);
    args_add_i64(&a, s->n);
    args_add_str(&a, h->step.unsaved);
    h->step.is_saving = 1;
    script_call(w->redis.caller, SCRIPT_SAVE_STATE, h->group->name, &a,
                on_save_state, s);
    args_close(&a);
}
