/* SPDX-License-Identifier: MIT */
/* evhttp does not report closed connections that never sent a request. The
 * sweep finds them: their bufferevents have no callbacks any more. */
#include "conn.h"

#include <event2/buffer.h>
#include <event2/event.h>
#include <event2/http_struct.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "answer.h"
#include "time/clock.h"

static void conns_sweep_soon(struct conns *all)
{
    event_active(all->sweep, EV_TIMEOUT, 0);
}

static void conn_move(struct conn *c, enum conn_state state)
{
    c->state = state;
    c->since_mono_ms = clock_mono_ms();
}

static void conn_hold(struct conn *c, size_t held)
{
    c->all->held += held - c->held;
    c->held = held;
}

/* ---- Refusing ------------------------------------------------------------ */

static void conn_on_waste(struct bufferevent *bev, void *arg)
{
    (void)arg;
    struct evbuffer *input = bufferevent_get_input(bev);
    evbuffer_drain(input, evbuffer_get_length(input));
}

/* Writes a problem directly to the connection, bypassing evhttp, and closes
 * it. */
static void conn_refuse(struct conn *c, int status, const char *detail)
{
    bufferevent_data_cb on_read, on_write;
    bufferevent_event_cb on_event;
    void *arg;
    if (c->state == CONN_REFUSED)
        return;
    conn_move(c, CONN_REFUSED);
    conn_hold(c, 0);
    bufferevent_getcb(c->bev, &on_read, &on_write, &on_event, &arg);
    if (on_event == NULL)
        return; /* The connection is gone. */
    bufferevent_setcb(c->bev, conn_on_waste, NULL, on_event, arg);
    answer_refusal(bufferevent_get_output(c->bev), status, detail);
    bufferevent_enable(c->bev, EV_READ | EV_WRITE);
}

void conn_refuse_later(struct conn *c)
{
    c->bad_status = 503;
    conns_sweep_soon(c->all);
}

void conn_drop(struct conn *c)
{
    bufferevent_trigger_event(c->bev, BEV_EVENT_READING | BEV_EVENT_EOF, 0);
}

/* ---- Bytes that come ----------------------------------------------------- */

/* Returns where the head ends, or 0 if it is not complete. It searches only the
 * bytes that came after old_len. */
static size_t head_end(const struct conn *c, size_t old_len)
{
    for (size_t i = old_len > 3 ? old_len - 3 : 0; i + 4 <= c->head_len; i++)
        if (memcmp(c->head + i, "\r\n\r\n", 4) == 0)
            return i + 4;
    return 0;
}

static int conn_too_long(const struct conn *c, const char **detail)
{
    *detail =
        c->body_max == HTTP_LINES_MAX
            ? "the body is longer than " HTTP_TEXT(HTTP_LINES_MAX) " bytes"
            : "the body is longer than " HTTP_TEXT(HTTP_BODY_MAX) " bytes";
    return 413;
}

/* Checks the head once it is complete or has reached its limit. Returns 0, or
 * the status with which to refuse it. */
static int conn_on_head(struct conn *c, size_t old_len, const char **detail)
{
    size_t end = head_end(c, old_len);
    if (end == 0) {
        *detail = "the head of the request is longer than " HTTP_TEXT(
            HTTP_HEAD_MAX) " bytes";
        return c->head_len == HTTP_HEAD_MAX ? 431 : 0;
    }
    int status = head_check(&c->parsed, c->head, end, detail);
    if (status != 0)
        return status;
    c->body_max = c->all->body_max(&c->parsed, c->all->arg);
    if ((uint64_t)c->parsed.body_len > c->body_max)
        return conn_too_long(c, detail);
    c->head_len = end;
    c->chunks = (struct chunks){0};
    conn_move(c, CONN_BODY);
    return 0;
}

/* Checks the last n bytes of the input, which belong to a chunked body. */
static int conn_on_chunks(struct conn *c, struct evbuffer *input, size_t n,
                          const char **detail)
{
    struct evbuffer_ptr at;
    struct evbuffer_iovec piece;
    int status = 0;
    for (size_t end = evbuffer_get_length(input); n > 0 && status == 0;
         n -= piece.iov_len) {
        if (evbuffer_ptr_set(input, &at, end - n, EVBUFFER_PTR_SET) < 0 ||
            evbuffer_peek(input, (ev_ssize_t)n, &at, &piece, 1) < 1)
            return 503;
        status = chunks_check(&c->chunks, piece.iov_base, piece.iov_len,
                              (int64_t)c->body_max);
    }
    c->parsed.body_len = c->chunks.body_len;
    *detail = "a chunk is malformed, or has an extension or a trailer";
    return status == 413 ? conn_too_long(c, detail) : status;
}

/* Handles the last n bytes of the input, which are new. */
static int conn_feed(struct conn *c, struct evbuffer *input, size_t n,
                     const char **detail)
{
    struct evbuffer_ptr at;
    if (c->state == CONN_FIRST || c->state == CONN_IDLE) {
        conn_move(c, CONN_HEAD);
        c->head_len = 0;
    }
    conn_hold(c, c->held + n);
    *detail =
        "the requests under way hold over " HTTP_TEXT(HTTP_HELD_MAX) " bytes";
    if (c->all->held > HTTP_HELD_MAX)
        return 503;
    if (c->state != CONN_HEAD)
        return c->parsed.is_chunked ? conn_on_chunks(c, input, n, detail) : 0;
    size_t room = HTTP_HEAD_MAX - c->head_len, old_len = c->head_len;
    size_t take = n < room ? n : room;
    if (evbuffer_ptr_set(input, &at, evbuffer_get_length(input) - n,
                         EVBUFFER_PTR_SET) < 0)
        return 503;
    ev_ssize_t got = evbuffer_copyout_from(input, &at, c->head + old_len, take);
    c->head_len += got > 0 ? (size_t)got : 0;
    int status = conn_on_head(c, old_len, detail);
    return status == 0 && c->state == CONN_BODY && c->parsed.is_chunked
               ? conn_on_chunks(c, input, n - (c->head_len - old_len), detail)
               : status;
}

static void conn_on_input(struct evbuffer *input,
                          const struct evbuffer_cb_info *info, void *arg)
{
    struct conn *c = arg;
    const char *detail = "";
    int status = 0;
    if (info->n_added == 0 || c->state == CONN_REFUSED)
        return;
    if (c->state == CONN_CALL || c->state == CONN_WRITE ||
        c->state == CONN_STREAM) {
        /* The next request has come before this one is answered. */
        if (evbuffer_get_length(input) > HTTP_NEXT_MAX)
            bufferevent_disable(c->bev, EV_READ);
        return;
    }
    status = conn_feed(c, input, info->n_added, &detail);
    if (status != 0)
        conn_refuse(c, status, detail);
}

static void conn_on_output(struct evbuffer *output,
                           const struct evbuffer_cb_info *info, void *arg)
{
    struct conn *c = arg;
    if (info->n_deleted > 0 && c->state == CONN_REFUSED &&
        evbuffer_get_length(output) == 0)
        conns_sweep_soon(c->all);
}

/* ---- A request ----------------------------------------------------------- */

struct conn *conn_of(struct conns *all, struct evhttp_request *req)
{
    struct bufferevent *bev =
        evhttp_connection_get_bufferevent(evhttp_request_get_connection(req));
    for (struct conn *c = all->first; c != NULL; c = c->next)
        if (c->bev == bev)
            return c;
    return NULL;
}

/* Called by evhttp_connection_free, which still uses the connection. */
static void conn_on_close(struct evhttp_connection *evcon, void *arg)
{
    struct conn *c = arg;
    (void)evcon;
    struct http_call *call = c->call;
    c->call = NULL;
    conns_sweep_soon(c->all);
    if (call != NULL)
        c->all->on_gone(call, c->all->arg);
}

int conn_begin(struct conn *c, struct evhttp_request *req, const char **detail)
{
    evhttp_connection_set_closecb(evhttp_request_get_connection(req),
                                  conn_on_close, c);
    /* After an absolute target, evhttp would close the connection silently. */
    req->flags &= ~EVHTTP_PROXY_REQUEST;
    int status = c->bad_status;
    *detail = c->bad_detail;
    if (status == 0 &&
        (c->state != CONN_BODY ||
         (c->parsed.is_chunked && c->chunks.state != CHUNKS_NOTHING))) {
        *detail = "the request is broken";
        status = 400; /* evhttp has ended it where we found no end. */
    }
    conn_move(c, CONN_CALL);
    return status;
}

const char *conn_target(const struct evhttp_request *req)
{
    const char *uri = evhttp_request_get_uri(req);
    return uri != NULL ? uri + head_origin_len(uri, strlen(uri)) : "";
}

void conn_watch(struct conn *c)
{
    bufferevent_data_cb on_read, on_write;
    bufferevent_event_cb on_event;
    void *arg;
    bufferevent_getcb(c->bev, &on_read, &on_write, &on_event, &arg);
    bufferevent_setcb(c->bev, NULL, on_write, on_event, arg);
    bufferevent_set_timeouts(c->bev, NULL, NULL);
    bufferevent_enable(c->bev, EV_READ);
}

void conn_stream(struct conn *c)
{
    conn_move(c, CONN_STREAM);
}

void conn_answered(struct conn *c)
{
    c->call = NULL;
    conn_move(c, CONN_WRITE);
}

/* Part of the next request may have arrived already. Check it as if it came
 * now. It is refused once evhttp has made a request of it. */
void conn_end(struct conn *c)
{
    struct evbuffer *input = bufferevent_get_input(c->bev);
    size_t n = evbuffer_get_length(input);
    conn_hold(c, 0);
    conn_move(c, CONN_IDLE);
    c->bad_status = n > 0 ? conn_feed(c, input, n, &c->bad_detail) : 0;
}

/* ---- All of them --------------------------------------------------------- */

static void conn_free(struct conn *c)
{
    conn_hold(c, 0);
    c->all->n--;
    if (c->next != NULL)
        c->next->prev = c->prev;
    if (c->prev != NULL)
        c->prev->next = c->next;
    else
        c->all->first = c->next;
    evbuffer_remove_cb_entry(bufferevent_get_input(c->bev), c->on_input);
    evbuffer_remove_cb_entry(bufferevent_get_output(c->bev), c->on_output);
    bufferevent_disable(c->bev, EV_READ | EV_WRITE);
    bufferevent_decref(c->bev);
    free(c);
}

struct conn *conn_new(struct conns *all, struct bufferevent *bev)
{
    struct conn *c = calloc(1, sizeof(*c));
    if (c == NULL)
        return NULL;
    c->on_input = evbuffer_add_cb(bufferevent_get_input(bev), conn_on_input, c);
    c->on_output =
        evbuffer_add_cb(bufferevent_get_output(bev), conn_on_output, c);
    if (c->on_input == NULL || c->on_output == NULL) {
        if (c->on_input != NULL)
            evbuffer_remove_cb_entry(bufferevent_get_input(bev), c->on_input);
        free(c);
        return NULL;
    }
    bufferevent_incref(bev);
    c->bev = bev;
    c->all = all;
    conn_move(c, CONN_FIRST);
    c->next = all->first;
    if (all->first != NULL)
        all->first->prev = c;
    all->first = c;
    all->n++;
    return c;
}

static int conn_is_free(const struct conn *c)
{
    bufferevent_data_cb on_read, on_write;
    bufferevent_event_cb on_event;
    void *arg;
    bufferevent_getcb(c->bev, &on_read, &on_write, &on_event, &arg);
    return on_event == NULL;
}

/* Keep reading while a refused client reads our answer. If we closed with
 * unread bytes, the client's system would drop that answer. */
static void conn_look_refused(struct conn *c, int64_t age_ms)
{
    int is_written = evbuffer_get_length(bufferevent_get_output(c->bev)) == 0;
    if (age_ms > 2 * HTTP_LINGER_MS || (c->is_shut && age_ms > HTTP_LINGER_MS))
        conn_drop(c);
    else if (is_written && !c->is_shut) {
        c->is_shut = 1;
        shutdown(bufferevent_getfd(c->bev), SHUT_WR);
    }
}

/* Returns 1 if nothing waits to be read. After the broker has stood still, the
 * sweep may come before the requests that have arrived meanwhile. */
static int conn_is_silent(const struct conn *c)
{
    char byte;
    return recv(bufferevent_getfd(c->bev), &byte, 1, MSG_PEEK | MSG_DONTWAIT) <=
           0;
}

static void conn_look(struct conn *c, int64_t now_ms)
{
    int64_t age_ms = now_ms - c->since_mono_ms;
    int64_t body_ms = HTTP_REQUEST_MS + c->parsed.body_len / HTTP_BYTES_PER_MS;
    switch (c->state) {
    case CONN_FIRST:
        if (c->bad_status != 0)
            conn_refuse(c, c->bad_status,
                        "over " HTTP_TEXT(HTTP_CONNS_MAX) " connections");
        else if (age_ms > HTTP_FIRST_MS && conn_is_silent(c))
            conn_drop(c);
        break;
    case CONN_HEAD:
        if (age_ms > HTTP_REQUEST_MS)
            conn_refuse(c, 408, "the request came too slowly");
        break;
    case CONN_BODY:
        if (age_ms > body_ms)
            conn_refuse(c, 408, "the request came too slowly");
        break;
    case CONN_WRITE:
        if (age_ms > HTTP_WRITE_MS)
            conn_drop(c);
        break;
    case CONN_IDLE:
        if (age_ms > HTTP_IDLE_MS && conn_is_silent(c))
            conn_drop(c);
        break;
    case CONN_REFUSED: conn_look_refused(c, age_ms); break;
    case CONN_CALL:
    case CONN_STREAM: break; /* The code that answers limits the time. */
    }
}

static void conns_on_sweep(evutil_socket_t fd, short what, void *arg)
{
    struct conns *all = arg;
    const struct timeval tick = {0, HTTP_TICK_MS * 1000};
    int64_t now_ms = clock_mono_ms();
    (void)fd, (void)what;
    all->on_tick(now_ms, all->arg);
    for (struct conn *c = all->first, *next; c != NULL; c = next) {
        next = c->next;
        if (!conn_is_free(c))
            conn_look(c, now_ms);
        if (conn_is_free(c))
            conn_free(c);
    }
    evtimer_add(all->sweep, &tick);
}

int conns_init(struct conns *all, struct event_base *base)
{
    all->base = base;
    all->sweep = evtimer_new(base, conns_on_sweep, all);
    if (all->sweep == NULL)
        return -1;
    conns_sweep_soon(all);
    return 0;
}

void conns_close(struct conns *all)
{
    while (all->first != NULL)
        conn_free(all->first);
    if (all->sweep != NULL)
        event_free(all->sweep);
    all->sweep = NULL;
}
