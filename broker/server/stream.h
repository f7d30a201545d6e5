/* SPDX-License-Identifier: MIT */
/* Sends server-sent events. Clients that follow the same group from the same
 * position share one reader. All readers together have one call to Redis at a
 * time. The broker disconnects a client that reads too slowly, and the client
 * comes back with Last-Event-ID. A stream ends soon after its user, token or
 * session has become invalid. */
#ifndef STINT_BROKER_STREAM_H
#define STINT_BROKER_STREAM_H

#include <stddef.h>
#include <stdint.h>
#include <stint/stint.h>

struct http_call;
struct event_base;
struct logins;
struct topic;

#define STREAM_POLL_MS  500
#define STREAM_AGAIN_MS 2000 /* the pause after a failure */
/* A comment is sent this often, so that proxies keep the connection open. */
#define STREAM_BEAT_MS 15000
/* A stream ends after this time, so that its client authenticates again. */
#define STREAM_LIFE_MS 900000
/* How often the broker checks that each client may still follow its stream. */
#define STREAM_CHECK_MS 1000
#define STREAM_CHUNK    500 /* events that one call reads */

struct streams {
    stint_async *async;   /* borrowed */
    struct event *timer;  /* starts the next round of calls */
    struct topic *topics; /* owned list */
    struct topic *asking; /* the topic of the call under way, or NULL */
    int is_waiting;       /* 1: the timer is set */
    int n;                /* clients */
    int is_closing;
    int64_t check_mono_ms; /* when to check the clients' logins next */
    /* The logins that Redis is being asked about. They are owned, or NULL. */
    struct logins *logins;
};

/* Returns -1 without memory. `async` may be set later. */
int streams_init(struct streams *all, struct event_base *base);
/* Answers a call of ROUTE_STREAM. The call lives until its client leaves. */
void stream_open(struct streams *all, struct http_call *c);
/* Call it when the client of a stream has disconnected. */
void stream_gone(struct streams *all, struct http_call *c);
/* Sends comments that keep connections open, and closes clients that are too
 * slow, have been connected for too long, or may not follow any more. */
void streams_tick(struct streams *all, int64_t now_ms);
/* Ends all streams, and refuses new ones. */
void streams_end(struct streams *all);
/* Call it only when no call to Redis is under way. */
void streams_close(struct streams *all);

#endif
