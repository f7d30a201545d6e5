/* SPDX-License-Identifier: MIT */
/* A task from its options to its result, for callers that have nothing else to
 * do meanwhile. A plain task that ends soon takes one packet: queue_task notes
 * the waiter, the command behind it blocks, and the wake-up has the result. */
#include <hiredis/hiredis.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "err.h"
#include "look/status.h"
#include "look/wait.h"
#include "queue/queue.h"
#include "task/task.h"
#include "time/clock.h"

#define QUEUE_MS_MIN 1000 /* for queueing, however short the wait is to be */
#define BLOCK_MS     100  /* short: it also blocks if the task was refused */

struct waiter {
    struct watch watch;
    struct client_answer woken;
};

static void waiter_on_sent(const char *part, void *arg)
{
    struct waiter *w = arg;
    struct stint *s = w->watch.s;
    watch_pop(s->store, s->caller.base, part, w->watch.name, BLOCK_MS,
              client_keep, &w->woken);
}

static int may_block(const stint *s, const stint_task *t, double timeout_s)
{
    return *t->rules == '\0' && t->depends == NULL &&
           t->durability.replicas == 0 && s->store->ops->pause == NULL &&
           s->memory.server == NULL && !s->learnt->may_not_watch &&
           s->timeout_ms >= QUEUE_MS_MIN &&
           (timeout_s < 0 || timeout_s * 1000 >= QUEUE_MS_MIN);
}

/* The status that a wake-up "ID\nRECORD\nOUTCOME" tells, or NULL. */
static struct stint_status *woken_status(stint *s, const stint_task *t,
                                         const redisReply *woken)
{
    struct stint_err ignored = {0};
    size_t len;
    char *record = strchr(reply_str(woken, 1, &len), '\n');
    char *outcome = record != NULL ? strchr(++record, '\n') : NULL;
    if (outcome == NULL)
        return NULL;
    *outcome++ = '\0';
    redisReply none = {.type = REDIS_REPLY_NIL};
    redisReply texts[] = {
        {.type = REDIS_REPLY_STRING, .str = record, .len = strlen(record)},
        {.type = REDIS_REPLY_STRING, .str = t->text, .len = t->text_len},
        {.type = REDIS_REPLY_STRING, .str = outcome, .len = strlen(outcome)}};
    redisReply *row[] = {&none, &texts[0], &texts[1], &none, &texts[2]};
    redisReply r = {.type = REDIS_REPLY_ARRAY, .element = row, .elements = 5};
    return status_of_reply(s, t->group, t->id, STINT_WITH_OUTPUT, &r, &ignored);
}

/* A task that is there already with the same content counts as queued: so the
 * whole call can be repeated. w NULL: it does not block. */
static int queue_again(stint *s, stint_task *t, struct waiter *w,
                       double timeout_s, struct stint_errors *errors,
                       struct stint_err *err)
{
    struct queueing q = {
        .s = s, .tasks = &t, .n = 1, .again = QUEUEING_AGAIN, .errors = errors};
    char rule[WATCH_NAME_CAP + 8];
    if (w != NULL) {
        snprintf(rule, sizeof(rule), "watch=%s", w->watch.name);
        q.watch_rule = rule;
        q.on_sent = waiter_on_sent;
        q.arg = w;
    }
    int64_t timeout_ms = s->timeout_ms;
    if (timeout_s >= 0 && timeout_s * 1000 < (double)timeout_ms)
        s->timeout_ms = timeout_s * 1000 > QUEUE_MS_MIN
                            ? (int64_t)(timeout_s * 1000)
                            : QUEUE_MS_MIN;
    int rc = queue_tasks(&q, err);
    s->timeout_ms = timeout_ms;
    return rc;
}

static struct stint_status *queue_and_wait(stint *s, stint_task *t,
                                           double timeout_s,
                                           struct stint_errors *errors,
                                           struct stint_err *err)
{
    int64_t begun_ms = clock_mono_ms();
    struct waiter w = {0};
    int blocks = may_block(s, t, timeout_s);
    watch_init(&w.watch, s);
    int rc = queue_again(s, t, blocks ? &w : NULL, timeout_s, errors, err);
    if (rc && blocks && err->code == STINT_INVALID) { /* older functions */
        *err = (struct stint_err){0};
        if (errors != NULL)
            errors->n = 0;
        rc = queue_again(s, t, NULL, timeout_s, errors, err);
        s->learnt->may_not_watch = rc == 0;
    }
    watch_hear(&w.watch, w.woken.reply);
    struct stint_status *status = rc ? NULL : woken_status(s, t, w.woken.reply);
    client_reply_free(w.woken.reply);
    if (rc || status != NULL)
        return status;
    const char *id = stint_task_id(t); /* perhaps of who has its unique key */
    if (timeout_s >= 0) {
        timeout_s -= (double)(clock_mono_ms() - begun_ms) / 1000;
        timeout_s = timeout_s > 0 ? timeout_s : 0;
    }
    if (wait_queued(&w.watch, t->group, id, timeout_s, err))
        return NULL;
    return stint_task_status(s, t->group, id, STINT_WITH_OUTPUT, err);
}

struct stint_status *
stint_queue_and_wait(stint *s, const struct stint_task_options *o,
                     double timeout_s, char id[STINT_ID_LEN + 1],
                     struct stint_errors *errors, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL) {
        err_null(err, "s");
        return NULL;
    }
    if (isnan(timeout_s)) {
        err_set(err, STINT_INVALID, "timeout_s is not a number");
        return NULL;
    }
    stint_task *t = stint_task_new(o, errors, err);
    if (t == NULL)
        return NULL;
    if (id != NULL)
        snprintf(id, STINT_ID_LEN + 1, "%s", t->id);
    struct stint_status *status = queue_and_wait(s, t, timeout_s, errors, err);
    if (status != NULL && status_load_result(s, status, err)) {
        stint_status_free(status);
        status = NULL;
    }
    if (id != NULL)
        snprintf(id, STINT_ID_LEN + 1, "%s", stint_task_id(t));
    stint_task_free(t);
    return status;
}
