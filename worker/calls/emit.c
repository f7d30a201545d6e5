/* SPDX-License-Identifier: MIT */
/* Sends the values that runs have emitted, and repeats the calls that failed.
 * The values that come during a call go together in the next one. These calls
 * share their room with those of steps. */
#include "calls/calls.h"

#include <string.h>

/* The values of one call, unless a single one is larger. */
#define EMIT_BYTES_MAX (64 * 1024)

static void emit_failed(struct worker *w, struct run_stream *s,
                        const struct stint_err *err)
{
    if (!call_is_refused(err->code)) {
        call_failed(w, NULL, err, "emit");
        if (w->streams.failed.first == NULL)
            w->streams.again_mono_ms = w->clock.mono_ms() + BACK_OFF_MS;
        stream_list_add(&w->streams.failed, s);
        return;
    }
    if (!s->is_refused)
        log_warn(w->log, log_event("emit"), log_text("id", s->held->run.id),
                 log_text("error", err->text),
                 log_text("text", "its values are dropped"));
    s->is_refused = 1;
    stream_confirm(s, s->n_sent);
}

static void on_emit(const struct redisReply *reply, const struct stint_err *err,
                    void *arg)
{
    struct run_stream *s = arg;
    struct worker *w = s->worker;
    w->steps.sent_bytes -= s->sent_bytes;
    if (reply == NULL && s->held != NULL)
        emit_failed(w, s, err);
    else /* After STALE, the next heartbeat ends the run. */
        stream_confirm(s, s->n_sent);
    worker_wake(w);
}

static void call_emit(struct worker *w, struct run_stream *s)
{
    const struct held *h = s->held;
    const struct stream_value *v = s->first;
    size_t bytes = 0;
    struct args a;
    args_init(&a);
    args_add_str(&a, h->run.id);
    args_add_str(&a, h->record.ticket);
    args_add_i64(&a, v->n);
    do {
        args_add_str(&a, v->origin);
        args_add(&a, v->object, v->len);
        bytes += v->len;
        s->n_sent = v->n;
        v = v->next;
    } while (v != NULL && v->n < s->first->n + CHUNK_TASKS_MAX &&
             bytes + v->len <= EMIT_BYTES_MAX);
    s->sent_bytes = CHUNK_BYTES_MAX / CHUNK_TASKS_MAX + bytes +
                    (size_t)(s->n_sent - s->first->n) * 2 * STREAM_ENTRY_BYTES;
    w->steps.sent_bytes += s->sent_bytes;
    script_call(w->redis.caller, SCRIPT_EMIT, h->group->name, &a, on_emit, s);
    args_close(&a);
}

int64_t emit_tick(struct worker *w, int64_t now_ms)
{
    struct streams *all = &w->streams;
    while (all->failed.first != NULL && now_ms >= all->again_mono_ms)
        stream_list_add(&all->unsent, stream_list_take(&all->failed));
    while (all->unsent.first != NULL && steps_have_room(w)) {
        struct run_stream *s = stream_list_take(&all->unsent);
        if (s->held != NULL && !s->held->is_lost) {
            call_emit(w, s);
        } else {
            stream_confirm(s, INT64_MAX);
            worker_wake(w);
        }
    }
    return all->failed.first != NULL ? all->again_mono_ms : INT64_MAX;
}
