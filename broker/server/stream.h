/* SPDX-License-Identifier: MIT */
/* Server-sent events. Clients that follow the same group from the same position
 * share one reader. All readers together have one call to Redis at a time. A
 * client that reads too slowly is closed, and comes again with Last-Event-
 * ID. A stream ends soon after its user, token or session. */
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
#define STREAM_AGAIN_MS 2000   /* after a failure */
#define STREAM_BEAT_MS  15000  /* a comment, so that proxies see life */
#define STREAM_LIFE_MS  900000 /* then it comes again, and says who it is */
#define STREAM_CHECK_MS 1000   /* between two looks at who may still follow */
#define STREAM_CHUNK    500    /* events that one call reads */

struct streams {
    stint_async *async;   /* borrowed */
    struct event *timer;  /* the next round of questions */
    struct topic *topics; /* owned list */
    struct topic *asking; /* the topic of the call in flight; or NULL */
    int is_waiting;       /* 1: the timer is set */
    int n;                /* clients */
    int is_closing;
    int64_t check_mono_ms; /* the next look at who may follow */
    struct logins *logins; /* that Redis is being asked about; owned, or NULL */
};

/* -1: out of memory. `async` may be set later. */
int streams_init(struct streams *all, struct event_base *base);
/* Answers a call of ROUTE_STREAM. The call lives until its client leaves. */
void stream_open(struct streams *all, struct http_call *c);
/* Its client has gone. */
void stream_gone(struct streams *all, struct http_call *c);
/* Sends comments that keep connections open, and closes clients that are too
 * slow, have been connected for too long, or may not follow any more. */
void streams_tick(struct streams *all, int64_t now_ms);
/* Ends all streams; no new ones. */
void streams_end(struct streams *all);
void streams_close(struct streams *all); /* when no call is under way */

#endif
