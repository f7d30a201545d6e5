/* SPDX-License-Identifier: MIT */
/* Sends and loads the pieces of large values, for the calls of steps.c. A call
 * has one piece under way, and then goes to the back of the list. So it is
 * repeated like any step, and neither heartbeats nor other steps wait for it.
 *
 * The worker keeps a value until Redis has its reference. If a failover has lost
 * pieces, it sends them all again. */
#include "calls/calls.h"

#include <hiredis/hiredis.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "redis/info.h"
#include "text/json_scan.h"

#define PIECE_WEIGHT (CHUNK_BYTES_MAX / 2) /* see steps_have_room */
#define RESTARTS_MAX 20

static struct piece_name name_of(const struct step_call *call)
{
    const struct large_value *v = call->large;
    int is_load = call->ask.op == STEP_OP_VALUE;
    return (struct piece_name){call->caller->held->run.id, call->ask.name,
                               is_load ? call->ask.detail : v->digest, v->k,
                               v->n_pieces};
}

/* ---- The replies --------------------------------------------------------- */

/* Returns 1 if the call goes on with its reply. Otherwise this has ended the
 * call, or arranged for it to be repeated. */
static int reply_take(struct step_call *call, const struct redisReply *reply,
                      const struct stint_err *err)
{
    struct worker *w = call->caller->worker;
    w->steps.sent_bytes -= PIECE_WEIGHT;
    worker_wake(w);
    if (!step_call_is_needed(call))
        step_call_end(call);
    else if (reply == NULL)
        step_call_fail(w, call, err);
    else
        return 1;
    return 0;
}

static int large_value_restart(struct large_value *v, struct stint_err *err)
{
    v->stage = LARGE_MOVING;
    v->k = 0;
    v->at = 0;
    if (++v->n_restarts <= RESTARTS_MAX)
        return 0;
    return err_set(err, STINT_STATE, "Redis has lost the value %d times",
                   RESTARTS_MAX);
}

void step_call_restart(struct worker *w, struct step_call *call)
{
    struct stint_err err = {0};
    if (large_value_restart(call->large, &err) < 0)
        step_call_fail(w, call, &err);
    else
        step_call_make_due(w, call);
}

/* A Redis that refuses INFO sets no limit. */
static void on_memory(const struct redisReply *reply,
                      const struct stint_err *err, void *arg)
{
    struct step_call *call = arg;
    if (!reply_take(call, reply, err))
        return;
    if (reply->type != REDIS_REPLY_ERROR && reply->str != NULL)
        call->large->most = info_count(reply->str, "maxmemory") / 4;
    call->large->stage = LARGE_MOVING;
    step_call_make_due(call->caller->worker, call);
}

static void on_put(const struct redisReply *reply, const struct stint_err *err,
                   void *arg)
{
    struct step_call *call = arg;
    struct worker *w = call->caller->worker;
    size_t len;
    if (!reply_take(call, reply, err))
        return;
    struct large_value *v = call->large;
    const char *verdict = reply_str(reply, 1, &len);
    if (strcmp(verdict, "MISSING") == 0) {
        step_call_restart(w, call);
        return;
    }
    v->at += v->sent_len;
    /* After STALE or ENDED, the step's own call or the report gets its answer. */
    if (++v->k == v->n_pieces || strcmp(verdict, "OK") != 0)
        v->stage = LARGE_STORED;
    if (v->stage == LARGE_STORED && call->ask.op == STEP_OP_RESULT)
        step_call_end(call);
    else
        step_call_make_due(w, call);
}

int piece_take(const struct worker *w, struct large_value *v,
               struct piece_name name, const struct redisReply *reply,
               struct stint_err *err)
{
    size_t len;
    const char *stored = reply_str(reply, 2, &len), *fault;
    name.k = v->k++;
    name.n = reply_i64(reply, 1);
    if (piece_read(&w->keys, &name, stored, len, &v->text, err) < 0)
        return -1;
    if (v->k < name.n)
        return 0;
    if (v->text.len > 0 && json_scan(v->text.data, v->text.len, &fault) &&
        fault == NULL)
        return 1;
    return err_set(err, STINT_STATE, "the value is damaged");
}

static char *value_answer_write(const struct buf *text)
{
    struct buf answer;
    buf_init(&answer, SIZE_MAX / 2);
    check(buf_add_str(&answer, "{\"result\":") == 0 &&
          buf_add(&answer, text->data, text->len) == 0 &&
          buf_add_str(&answer, "}") == 0);
    return buf_take(&answer);
}

static void on_got(const struct redisReply *reply, const struct stint_err *err,
                   void *arg)
{
    struct step_call *call = arg;
    struct worker *w = call->caller->worker;
    struct stint_err why = {0};
    if (!reply_take(call, reply, err))
        return;
    int rc = piece_take(w, call->large, name_of(call), reply, &why);
    if (rc == 0) {
        step_call_make_due(w, call);
        return;
    }
    call->answer = rc > 0 ? value_answer_write(&call->large->text)
                          : step_refusal_write("DAMAGED", why.text);
    step_call_end(call);
}

/* ---- The calls ----------------------------------------------------------- */

void call_get_piece(struct worker *w, const char *part,
                    const struct piece_name *name, script_done_fn fn, void *arg)
{
    struct args a;
    args_init(&a);
    args_add_str(&a, name->id);
    args_add_str(&a, name->step);
    args_add_str(&a, name->digest);
    args_add_i64(&a, name->k);
    script_call(w->redis.caller, SCRIPT_GET_PIECE, part, &a, fn, arg);
    args_close(&a);
}

static void call_memory(struct worker *w, struct step_call *call)
{
    static const char *const info[] = {"INFO", "memory"};
    static const size_t info_len[] = {4, 6};
    char key[2 * STINT_NAME_LEN + 32];
    script_written_key(w->redis.caller, key, sizeof(key),
                       call->caller->held->group->name);
    store_call_at(w->redis.caller->store, key, 2, info, info_len, on_memory,
                  call);
}

static void call_put_piece(struct worker *w, struct step_call *call)
{
    const struct held *h = call->caller->held;
    struct large_value *v = call->large;
    const struct piece_name name = name_of(call);
    const char *text = v->text.data + v->at;
    v->sent_len = piece_len(&w->keys, text, v->text.len - v->at);
    char *piece = piece_write(&w->keys, &name, text, v->sent_len);
    check(piece != NULL);
    struct args a;
    args_init(&a);
    args_add_str(&a, name.id);
    args_add_str(&a, h->record.ticket);
    args_add_str(&a, name.step);
    args_add_str(&a, name.digest);
    args_add_i64(&a, name.k);
    args_add_i64(&a, name.n);
    args_add_i64(&a, (int64_t)v->text.len);
    args_add_i64(&a, v->most);
    args_add_str(&a, h->run.function);
    args_add_str(&a, piece);
    script_call(w->redis.caller, SCRIPT_PUT_PIECE, h->group->name, &a, on_put,
                call);
    args_close(&a);
    free(piece);
}

void call_piece(struct worker *w, struct step_call *call)
{
    const struct piece_name name = name_of(call);
    w->steps.sent_bytes += PIECE_WEIGHT;
    if (call->ask.op == STEP_OP_VALUE)
        call_get_piece(w, call->caller->held->group->name, &name, on_got, call);
    else if (call->large->stage == LARGE_NEW)
        call_memory(w, call);
    else
        call_put_piece(w, call);
}

void call_result_again(struct worker *w, struct held *h)
{
    struct stint_err err = {0};
    held_move(&w->held, h, HELD_DONE);
    if (large_value_restart(h->large_result, &err) < 0)
        held_refuse_result(w, h, &err);
    else
        held_add_result_call(w, h);
}
