/* SPDX-License-Identifier: MIT */
/* A request and its answer, as the server sees them. Lives until it is answered
 * and its handler has returned. The evhttp_request may end earlier. */
#ifndef STINT_BROKER_HTTP_CALL_H
#define STINT_BROKER_HTTP_CALL_H

#include <event2/buffer.h>
#include <event2/http.h>

#include "http/target.h"
#include "http_server.h"
#include "proxy.h"

#define CALL_PATH_LEN 200

struct http_call {
    struct http_call *prev, *next; /* of the server's */
    struct server *server;
    struct conn *conn;            /* NULL: the client has gone */
    struct evhttp_request *req;   /* NULL: the same, or answered */
    const struct route *route;    /* NULL: it is refused or an asset */
    struct http_call *waits_next; /* of those whose answer another gets */
    uint64_t changes;             /* how many there had been when it joined */
    struct stream *stream;        /* ROUTE_STREAM, from stream_open on */
    stint_call *running;          /* NULL: no function of it runs */
    stint *redis;                 /* while its handler runs in a fiber */
    int64_t began_mono_ms;
    enum role role;
    char user[AUTH_NAME_LEN + 1];
    char address[PROXY_ADDRESS_LEN + 1]; /* of the client */
    int is_proxied;                      /* it came through a trusted proxy */
    int is_https; /* the client speaks TLS, to us or that proxy */
    int is_named_origin;
    struct session session;
    char checked[AUTH_HASH_LEN + 1]; /* what a password is held against */
    json_t *body;                    /* ROUTE_BODY */
    struct evbuffer *lines;          /* ROUTE_LINES */
    char *line;                      /* the last one given out */
    json_t *bulk_changes;            /* borrowed from audit_run, or NULL */
    /* The answer: */
    int status; /* 0: there is none yet */
    struct evbuffer *answer;
    char type[80];
    int is_packed;  /* it has its gzip form already */
    int64_t cost;   /* see call_cost */
    int waits;      /* the handler has returned, and somebody
                                     calls call_resume when it is answered */
    int must_close; /* the connection is not to be used again */
    struct target target;
};

/* Makes the call for a request; NULL: out of memory. */
struct http_call *call_new(struct server *s, struct conn *conn,
                           struct evhttp_request *req);
/* A header of the request, "" when there is none. */
const char *call_input(const struct http_call *c, const char *name);
/* Writes the path without the query, cut if it is too long, for the log. c->req
 * is not NULL. */
void call_path(const struct http_call *c, char path[static CALL_PATH_LEN + 1]);
/* ROUTE_INLINE: lets the handler return before it has answered. Call
 * call_resume after the answer. */
void call_wait(struct http_call *c);
void call_resume(struct http_call *c); /* request.c */
/* Begins a chunked answer. Send its parts with evhttp. */
void call_stream(struct http_call *c, const char *type);
/* Forgets the evhttp_request, because evhttp is ending it. */
void call_detach(struct http_call *c);
/* Hands the answer to evhttp. */
void call_send(struct http_call *c);
void call_free(struct http_call *c);

#endif
