/* SPDX-License-Identifier: MIT */
/* Sends the result of a task. A large one goes piece by piece, as fast as the
 * client reads. The answer has a Content-Length, so the client notices if an
 * error cuts it short. */
#include <event2/bufferevent.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "handle.h"
#include "handle/client.h"
#include "http_call.h"
#include "task/public_json.h"
#include "text/json_build.h"
#include "text/json_text.h"
#include "time/clock.h"

#define JSON_TYPE "application/json"
#define SLOW_MS   5 /* the pause for a client that has much to read */

struct download {
    stint *s;
    struct http_call *call;
    int64_t bytes, sent;
};

static void answer_begin(const struct download *d)
{
    char length[24];
    snprintf(length, sizeof(length), "%" PRId64, d->bytes);
    call_header(d->call, "Content-Length", length);
    call_stream(d->call, JSON_TYPE);
}

/* Waits until the client has read enough. Returns 0 if it may get no more. */
static int client_has_room(const struct download *d)
{
    const struct http_call *c = d->call;
    while (c->req != NULL && !c->server->is_stopping &&
           clock_mono_ms() - c->began_mono_ms < STREAM_LIFE_MS) {
        struct evbuffer *unread = bufferevent_get_output(c->conn->bev);
        if (evbuffer_get_length(unread) < HTTP_STREAM_BYTES_MAX / 4)
            return 1;
        d->s->store->ops->pause(d->s->store, SLOW_MS);
    }
    return 0;
}

static int piece_send(const char *text, size_t len, void *arg)
{
    struct download *d = arg;
    struct http_call *c = d->call;
    if (d->sent + (int64_t)len > d->bytes || !client_has_room(d))
        return 1;
    if (c->status == 0)
        answer_begin(d);
    check(evbuffer_add(c->answer, text, len) == 0);
    evhttp_send_reply_chunk(c->req, c->answer);
    d->sent += (int64_t)len;
    return 0;
}

static int large_send(stint *s, struct http_call *c,
                      const struct stint_status *t, struct stint_err *err)
{
    struct download d = {s, c, t->result_bytes, 0};
    if (stint_task_result(s, t, piece_send, &d, err) < 0 && c->status == 0)
        return -1;
    *err = (struct stint_err){0};
    struct evhttp_request *req = c->req;
    if (c->status == 0) {
        call_problem(c, 503, "unreachable", "the result was not sent", NULL);
    } else if (req != NULL) {
        if (d.sent < d.bytes) /* evhttp then closes the connection. */
            call_header(c, "Connection", "close");
        call_detach(c);
        evhttp_send_reply_end(req);
    }
    return 0;
}

static void small_send(struct http_call *c, const struct stint_status *t)
{
    if (!hide_touches_results(&c->server->hide)) {
        const char *result = t->result != NULL ? t->result : "null";
        call_bytes(c, 200, JSON_TYPE, result, strlen(result));
        return;
    }
    json_t *task =
        task_json(t, &(struct task_json){.flags = STINT_WITH_OUTPUT});
    call_hide(c, task);
    char *text = json_write(json_object_get(task, "result"),
                            JSON_COMPACT | JSON_ENCODE_ANY);
    check(text != NULL);
    call_bytes(c, 200, JSON_TYPE, text, strlen(text));
    free(text);
    json_decref(task);
}

int handle_result(stint *s, struct http_call *c, struct stint_err *err)
{
    int rc = 0;
    struct stint_status *t =
        stint_task_status(s, call_query(c, "group_name"), call_segment(c, "id"),
                          STINT_WITH_OUTPUT, err);
    if (t == NULL)
        return -1;
    int has_result = t->result != NULL || t->result_bytes > 0;
    if (!has_result && (t->locked || strcmp(t->status, "COMPLETED") != 0))
        call_problem(c, 409, "state",
                     t->locked ? t->locked : "the task has no result", NULL);
    else if (t->result_bytes == 0)
        small_send(c, t);
    else if (hide_touches_results(&c->server->hide))
        call_problem(c, 403, "forbidden",
                     "--hide may cover a part of this result, and it is too "
                     "large to be searched: use stint task-result",
                     NULL);
    else if (c->req == NULL ||
             evhttp_request_get_command(c->req) == EVHTTP_REQ_HEAD)
        call_bytes(c, 200, JSON_TYPE, "", 0);
    else
        rc = large_send(s, c, t, err);
    stint_status_free(t);
    return rc;
}
