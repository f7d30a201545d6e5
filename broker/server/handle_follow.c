/* SPDX-License-Identifier: MIT */
/* Sends the stream of a task as server-sent events. The handler stays on its
 * fiber for as long as the client follows, and writes the answer itself. After
 * an error it only ends the answer, and the client comes back with
 * Last-Event-ID. */
#include <event2/bufferevent.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "admit.h"
#include "err.h"
#include "handle.h"
#include "handle/client.h"
#include "http_call.h"
#include "text/json_build.h"
#include "text/json_text.h"
#include "time/clock.h"

#define EVENT_STREAM "text/event-stream"
#define END_ID       "end" /* the id of the last event */
#define ID_DIGITS    15
#define SLOW_MS      10 /* the pause for a client that has much to read */

struct follower {
    stint *s;
    struct http_call *call;
    int64_t checked_mono_ms; /* when it was last known to be admitted */
};

/* Begins the answer if need be, and writes one event. `data` is taken. */
static void event_write(struct http_call *c, const char *head, json_t *data)
{
    char *text = json_write(data, JSON_COMPACT);
    if (c->req != NULL && c->status == 0)
        call_stream(c, EVENT_STREAM);
    if (c->req != NULL) {
        check(evbuffer_add_printf(c->answer, "%s%s\n\n", head,
                                  text != NULL ? text : "") >= 0);
        evhttp_send_reply_chunk(c->req, c->answer);
    }
    free(text);
    json_decref(data);
}

/* Returns 1 if the client is still there, and may get more. */
static int follower_goes_on(struct follower *f)
{
    const struct http_call *c = f->call;
    int64_t now_ms = clock_mono_ms(), left_ms = 1;
    if (c->req == NULL || c->server->is_stopping ||
        now_ms - c->began_mono_ms > STREAM_LIFE_MS)
        return 0;
    if (now_ms - f->checked_mono_ms < STREAM_CHECK_MS)
        return 1;
    f->checked_mono_ms = now_ms;
    if (c->session.name[0] != '\0' && !c->session.is_brief &&
        stint_session(f->s, c->session.name, &left_ms, NULL) < 0)
        return 0;
    return left_ms > 0 && c->req != NULL && admit_still(c);
}

/* Waits until the client has read enough. Returns 0 if it may get no more. */
static int follower_has_room(struct follower *f)
{
    while (follower_goes_on(f)) {
        struct evbuffer *unread = bufferevent_get_output(f->call->conn->bev);
        if (evbuffer_get_length(unread) < HTTP_STREAM_BYTES_MAX / 4)
            return 1;
        f->s->store->ops->pause(f->s->store, SLOW_MS);
    }
    return 0;
}

/* A value is hidden like a result. */
static json_t *entry_shown(const struct http_call *c,
                           const struct stint_entry *e)
{
    json_t *entry = json_of_value(e->json);
    if (e->value != NULL) {
        json_t *run = json_new_object();
        json_put(run, "result", json_incref(json_object_get(entry, "value")));
        call_hide(c, run);
        json_put(entry, "value", json_incref(json_object_get(run, "result")));
        json_decref(run);
    }
    return entry;
}

static int entry_send(const struct stint_entry *e, void *arg)
{
    struct follower *f = arg;
    char head[48];
    if (!follower_has_room(f))
        return 1;
    snprintf(head, sizeof(head), "id: %" PRId64 "\ndata: ", e->id);
    event_write(f->call, head, entry_shown(f->call, e));
    return 0;
}

/* The header counts before the query, which a browser repeats unchanged. Returns
 * 0 if it has refused the request. */
static int after_read(struct http_call *c, int64_t *after)
{
    const char *name = "Last-Event-ID", *text = call_input(c, name);
    if (text[0] == '\0') {
        name = "after";
        text = call_query(c, name);
    }
    if (text == NULL)
        return 1;
    size_t len = strspn(text, "0123456789");
    if (len > 0 && len <= ID_DIGITS && text[len] == '\0') {
        *after = strtoll(text, NULL, 10);
        return 1;
    }
    call_problem(c, 400, "invalid", "it cannot go on after that",
                 json_pack("{ss}", name, "must be the id of an entry, or 0"));
    return 0;
}

static void answer_end(struct http_call *c, const char *status)
{
    if (status != NULL)
        event_write(c, "id: " END_ID "\nevent: end\ndata: ",
                    json_pack("{s:s}", "status", status));
    else if (c->status == 0)
        event_write(c, ":", NULL);
    struct evhttp_request *req = c->req;
    if (req != NULL) {
        call_detach(c);
        evhttp_send_reply_end(req);
    }
}

int handle_follow(stint *s, struct http_call *c, struct stint_err *err)
{
    struct follower f = {s, c, clock_mono_ms()};
    struct stint_following at = {0};
    const char *id = call_segment(c, "id");
    const char *group = call_query(c, "group_name");
    /* With 204, a browser stops connecting again. */
    int has_ended = strcmp(call_input(c, "Last-Event-ID"), END_ID) == 0;
    if (has_ended || c->req == NULL ||
        evhttp_request_get_command(c->req) == EVHTTP_REQ_HEAD) {
        call_bytes(c, has_ended ? 204 : 200, EVENT_STREAM, "", 0);
        return 0;
    }
    if (!after_read(c, &at.after))
        return 0;
    int rc = stint_follow(s, group, id, &at, 0, entry_send, &f, err);
    if (rc < 0 && at.status[0] == '\0' && c->status == 0)
        return -1;
    while (rc < 0 && err->code == STINT_TIMEOUT && follower_has_room(&f)) {
        event_write(c, ":", NULL); /* so that proxies keep the connection */
        *err = (struct stint_err){0};
        rc = stint_follow(s, group, id, &at, STREAM_BEAT_MS / 1000.0,
                          entry_send, &f, err);
    }
    answer_end(c, rc == 0                        ? at.status
                  : err->code == STINT_NOT_FOUND ? "GONE"
                                                 : NULL);
    *err = (struct stint_err){0};
    return 0;
}
