/* SPDX-License-Identifier: MIT */
#include "stream.h"

#include <event2/buffer.h>
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <stint/events.h>
#include <string.h>

#include "admit.h"
#include "http_call.h"
#include "task/public_json.h"
#include "text/json_text.h"
#include "time/clock.h"

/* The stream of one client. */
struct stream {
    struct stream *next; /* in the list of its topic */
    struct topic *topic;
    struct http_call *call;
    int64_t made_mono_ms, beat_mono_ms;
    int is_dropped; /* Its connection is being closed. */
    /* Its user, token or session is gone, so it gets no more events. */
    int is_barred;
};

/* A position in the events of a group, and the clients that follow from
 * there. */
struct topic {
    struct topic *next;
    char group[STINT_NAME_LEN + 1];    /* "" means all groups. */
    char cursor[STINT_CURSOR_LEN + 1]; /* "$" means the end. */
    struct stream *streams;
    struct evbuffer *news; /* the events of the call under way */
    int asked;             /* It has had its call in this round. */
    int n_new;             /* how many events that call has brought */
};

static void streams_ask(struct streams *all);

/* ---- Topics -------------------------------------------------------------- */

static void topic_free(struct streams *all, struct topic *t)
{
    struct topic **at = &all->topics;
    while (*at != t)
        at = &(*at)->next;
    *at = t->next;
    evbuffer_free(t->news);
    free(t);
}

static struct topic *topic_find(const struct streams *all, const char *group,
                                const char *cursor, const struct topic *but)
{
    for (struct topic *t = all->topics; t != NULL; t = t->next)
        if (t != but && strcmp(t->group, group) == 0 &&
            strcmp(t->cursor, cursor) == 0)
            return t;
    return NULL;
}

static struct topic *topic_get(struct streams *all, const char *group,
                               const char *cursor)
{
    struct topic *t = topic_find(all, group, cursor, NULL);
    if (t != NULL && t != all->asking)
        return t;
    t = calloc(1, sizeof(*t));
    if (t == NULL)
        return NULL;
    t->news = evbuffer_new();
    if (t->news == NULL) {
        free(t);
        return NULL;
    }
    snprintf(t->group, sizeof(t->group), "%s", group);
    snprintf(t->cursor, sizeof(t->cursor), "%s", cursor);
    t->next = all->topics;
    all->topics = t;
    return t;
}

static void topic_take(struct topic *t, struct stream *st)
{
    st->topic = t;
    st->next = t->streams;
    t->streams = st;
}

/* Moves the clients of t to another topic that has the same position, and frees
 * t if it has no clients left. */
static void topic_join(struct streams *all, struct topic *t)
{
    struct topic *other = topic_find(all, t->group, t->cursor, t);
    while (other != NULL && t->streams != NULL) {
        struct stream *st = t->streams;
        t->streams = st->next;
        topic_take(other, st);
    }
    if (t->streams == NULL)
        topic_free(all, t);
}

/* ---- Clients ------------------------------------------------------------- */

static void stream_unlink(struct streams *all, struct stream *st)
{
    struct topic *t = st->topic;
    struct stream **at = &t->streams;
    while (*at != st)
        at = &(*at)->next;
    *at = st->next;
    all->n--;
    if (t->streams == NULL && t != all->asking)
        topic_free(all, t);
    st->call->stream = NULL;
    free(st);
}

void stream_gone(struct streams *all, struct http_call *c)
{
    stream_unlink(all, c->stream);
    call_free(c);
}

/* Ends a stream from our side. The client still gets all that was written. */
static void stream_end(struct streams *all, struct stream *st)
{
    struct http_call *c = st->call;
    struct evhttp_request *req = c->req;
    stream_unlink(all, st);
    call_detach(c);
    call_free(c);
    evhttp_send_reply_end(req);
}

static void stream_write(struct stream *st, const void *bytes, size_t len)
{
    struct evbuffer *chunk = evbuffer_new();
    if (chunk == NULL)
        return; /* Without memory, the client misses these bytes. */
    evbuffer_add(chunk, bytes, len);
    evhttp_send_reply_chunk(st->call->req, chunk);
    evbuffer_free(chunk);
}

/* Returns the cursor from the header Last-Event-ID, which is "GROUP/CURSOR", or
 * else "$". In a stream of all groups, only the cursor's time counts. */
static const char *stream_after(const struct http_call *c)
{
    const char *id = call_input(c, "Last-Event-ID");
    const char *slash = strrchr(id, '/');
    const char *cursor = slash != NULL ? slash + 1 : id;
    size_t len = strlen(cursor);
    return len > 0 && len <= STINT_CURSOR_LEN ? cursor : "$";
}

void stream_open(struct streams *all, struct http_call *c)
{
    const char *group = call_query(c, "group_name");
    struct stream *st = NULL;
    struct topic *t = NULL;
    group = group != NULL ? group : "";
    if (strlen(group) > STINT_NAME_LEN) {
        call_problem(c, 400, "invalid", "no name of a group", NULL);
    } else if (evhttp_request_get_command(c->req) == EVHTTP_REQ_HEAD) {
        call_bytes(c, 200, "text/event-stream", "", 0);
    } else if (all->n >= HTTP_STREAMS_MAX || all->is_closing) {
        call_problem(c, 503, "busy",
                     "at most " HTTP_TEXT(
                         HTTP_STREAMS_MAX) " requests may follow the events",
                     NULL);
    } else {
        st = calloc(1, sizeof(*st));
        t = st != NULL ? topic_get(all, group, stream_after(c)) : NULL;
        if (t == NULL)
            call_problem(c, 503, "busy", "out of memory", NULL);
    }
    if (t == NULL) {
        free(st);
        call_resume(c);
        return;
    }
    st->call = c;
    st->made_mono_ms = st->beat_mono_ms = clock_mono_ms();
    c->stream = st;
    topic_take(t, st);
    all->n++;
    call_stream(c, "text/event-stream");
    stream_write(st, ": stint\n\n", 9);
    streams_ask(all);
}

/* ---- Reading ------------------------------------------------------------- */

static int topic_note(const struct stint_event *e, void *arg)
{
    struct topic *t = arg;
    json_t *o = event_json(e);
    char *text = json_write(o, JSON_COMPACT);
    if (text != NULL)
        evbuffer_add_printf(t->news, "id: %s/%s\nevent: %s\ndata: %s\n\n",
                            e->group_name, e->cursor, e->verb, text);
    t->n_new++;
    free(text);
    json_decref(o);
    return 0;
}

static int topic_work(stint *s, void *arg, struct stint_err *err)
{
    const struct streams *all = arg;
    struct topic *t = all->asking;
    char cursor[STINT_CURSOR_LEN + 1] = "";
    struct stint_events_options o = STINT_EVENTS_OPTIONS_INIT;
    o.group = t->group[0] != '\0' ? t->group : NULL;
    o.after = t->cursor;
    o.limit = STREAM_CHUNK;
    int rc = stint_events(s, &o, topic_note, t, cursor, err);
    if (rc == 0 && cursor[0] != '\0')
        snprintf(t->cursor, sizeof(t->cursor), "%s", cursor);
    return rc;
}

static void topic_tell(struct topic *t)
{
    size_t len = evbuffer_get_length(t->news);
    const void *bytes = len > 0 ? evbuffer_pullup(t->news, -1) : NULL;
    for (struct stream *st = t->streams; bytes != NULL && st != NULL;
         st = st->next)
        if (!st->is_barred)
            stream_write(st, bytes, len);
    evbuffer_drain(t->news, len);
}

static void streams_later(struct streams *all, int64_t ms)
{
    struct timeval tv = {(time_t)(ms / 1000), (suseconds_t)(ms % 1000 * 1000)};
    all->is_waiting = 1;
    evtimer_add(all->timer, &tv);
}

static void topic_done(int rc, const struct stint_err *err, void *arg)
{
    struct streams *all = arg;
    struct topic *t = all->asking;
    all->asking = NULL;
    topic_tell(t);
    if (rc < 0 && err->code == STINT_INVALID) {
        while (t->streams != NULL && t->streams->next != NULL)
            stream_end(all, t->streams);
        if (t->streams != NULL) {
            /* The topic goes with its last stream. */
            stream_end(all, t->streams);
            t = NULL;
        }
    }
    if (t != NULL)
        topic_join(all, t);
    if (rc < 0 && err->code != STINT_INVALID)
        streams_later(all, STREAM_AGAIN_MS);
    else
        streams_ask(all);
}

/* Reads the events of the next topic. After the last topic, a new round
 * begins. */
static void streams_ask(struct streams *all)
{
    struct stint_err err = {0};
    struct topic *t = all->topics;
    int has_more = 0;
    if (all->asking != NULL || all->is_waiting || all->is_closing)
        return;
    while (t != NULL && t->asked)
        t = t->next;
    if (t == NULL) {
        for (t = all->topics; t != NULL; t = t->next) {
            has_more |= t->n_new >= STREAM_CHUNK;
            t->asked = 0;
        }
        /* Rest for a millisecond for each client. Otherwise many clients would
         * keep a core busy. */
        if (all->topics != NULL)
            streams_later(all, has_more && all->n < STREAM_POLL_MS
                                   ? all->n
                                   : STREAM_POLL_MS);
        return;
    }
    t->asked = 1;
    t->n_new = 0;
    all->asking = t;
    if (stint_async_call(all->async, topic_work, topic_done, all, NULL, &err) <
        0) {
        all->asking = NULL;
        streams_later(all, STREAM_AGAIN_MS);
    }
}

static void streams_on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct streams *all = arg;
    (void)fd, (void)what;
    all->is_waiting = 0;
    streams_ask(all);
}

/* ---- Who may follow ------------------------------------------------------ */

/* The sessions of the clients. Any broker may end a session, so they are looked
 * up in Redis. */
struct logins {
    size_t n;
    struct login {
        char name[SECRET_TEXT + 1];
        int has_ended;
    } at[];
};

static struct login *login_find(struct logins *l, const char *name)
{
    for (size_t i = 0; i < l->n; i++)
        if (strcmp(l->at[i].name, name) == 0)
            return &l->at[i];
    return NULL;
}

static int logins_work(stint *s, void *arg, struct stint_err *err)
{
    struct logins *l = ((struct streams *)arg)->logins;
    for (size_t i = 0; i < l->n; i++) {
        int64_t left_ms;
        if (stint_session(s, l->at[i].name, &left_ms, err) < 0)
            return -1;
        l->at[i].has_ended = left_ms <= 0;
    }
    return 0;
}

/* Errors are ignored: while Redis is away, the clients get no events either. */
static void logins_done(int rc, const struct stint_err *err, void *arg)
{
    struct streams *all = arg;
    (void)rc, (void)err;
    for (struct topic *t = all->topics; t != NULL; t = t->next)
        for (struct stream *st = t->streams; st != NULL; st = st->next) {
            const struct login *one =
                login_find(all->logins, st->call->session.name);
            st->is_barred |= one != NULL && one->has_ended;
        }
    free(all->logins);
    all->logins = NULL;
}

static void streams_check(struct streams *all)
{
    struct stint_err err = {0};
    struct logins *l =
        all->logins == NULL && !all->is_closing
            ? calloc(1, sizeof(*l) + (size_t)all->n * sizeof(*l->at))
            : NULL;
    for (struct topic *t = all->topics; t != NULL; t = t->next)
        for (struct stream *st = t->streams; st != NULL; st = st->next) {
            const struct session *s = &st->call->session;
            st->is_barred |= !st->is_dropped && !admit_still(st->call);
            if (l != NULL && s->name[0] != '\0' && !s->is_brief &&
                login_find(l, s->name) == NULL)
                memcpy(l->at[l->n++].name, s->name, sizeof(s->name));
        }
    if (l == NULL)
        return;
    all->logins = l;
    if (l->n == 0 || stint_async_call(all->async, logins_work, logins_done, all,
                                      NULL, &err) < 0) {
        free(l);
        all->logins = NULL;
    }
}

/* ---- All of them --------------------------------------------------------- */

/* Ends the stream or keeps it alive, as needed. Returns 1 if it has ended. */
static int stream_look(struct streams *all, struct stream *st, int64_t now_ms)
{
    struct conn *conn = st->call->conn;
    size_t unread = evbuffer_get_length(bufferevent_get_output(conn->bev));
    if (st->is_dropped)
        return 0;
    if (unread > HTTP_STREAM_BYTES_MAX) {
        st->is_dropped = 1;
        conn_drop(conn);
        return 1;
    }
    if (st->is_barred || now_ms - st->made_mono_ms > STREAM_LIFE_MS) {
        stream_end(all, st);
        return 1;
    }
    if (now_ms - st->beat_mono_ms > STREAM_BEAT_MS) {
        st->beat_mono_ms = now_ms;
        stream_write(st, ":\n\n", 3);
    }
    return 0;
}

void streams_tick(struct streams *all, int64_t now_ms)
{
    if (all->n > 0 && now_ms >= all->check_mono_ms) {
        all->check_mono_ms = now_ms + STREAM_CHECK_MS;
        streams_check(all);
    }
    /* Ending a client changes the list, so begin again. */
    for (struct topic *t = all->topics; t != NULL;) {
        int ended = 0;
        for (struct stream *st = t->streams; st != NULL && !ended;) {
            struct stream *next = st->next;
            ended = stream_look(all, st, now_ms);
            st = next;
        }
        t = ended ? all->topics : t->next;
    }
}

int streams_init(struct streams *all, struct event_base *base)
{
    all->timer = evtimer_new(base, streams_on_timer, all);
    return all->timer != NULL ? 0 : -1;
}

void streams_end(struct streams *all)
{
    all->is_closing = 1;
    while (all->n > 0)
        for (struct topic *t = all->topics; t != NULL; t = t->next)
            if (t->streams != NULL) {
                stream_end(all, t->streams);
                break;
            }
}

void streams_close(struct streams *all)
{
    while (all->topics != NULL)
        topic_free(all, all->topics);
    free(all->logins);
    all->logins = NULL;
    if (all->timer != NULL)
        event_free(all->timer);
    all->timer = NULL;
}
