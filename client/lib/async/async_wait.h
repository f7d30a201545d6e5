/* SPDX-License-Identifier: MIT */
/* Inside of a stint_async: calls on fibers share one connection, and run in
 * turn while others wait. Replies, timers and cancelling only note that a call
 * may go on (async_wake). The event `soon` then lets calls go on, and runs
 * their `done`. So users' code never runs inside a callback of the store, and
 * closing waits for that one function only. */
#ifndef STINT_LIB_ASYNC_WAIT_H
#define STINT_LIB_ASYNC_WAIT_H

#include <stdint.h>
#include <stint/stint.h>

#include "bounds.h"
#include "handle/client.h"
#include "redis/connection/store_net.h"
#include "redis/url/conf.h"

struct event;
struct event_base;
struct fiber;
struct listener;

/* What a call waits for. */
enum call_state {
    CALL_NEW,        /* its turn to begin */
    CALL_RUNS,       /* nothing */
    CALL_CONNECTION, /* a connection */
    CALL_REPLIES,    /* the replies to `asks` */
    CALL_TIME        /* the end of a pause */
};

struct stint_call {
    struct store store; /* first: its own, see store_fiber.h */
    struct stint s;     /* what `work` has */
    struct stint_async *a;
    stint_work_fn work;
    stint_done_fn done;
    void *arg;
    int rc;
    struct stint_err err;
    struct fiber *fiber;
    struct event *timer;
    enum call_state state;
    int is_cancelled;
    int is_woken;     /* in the queue of calls that may go on */
    int tried;        /* no connection came in time: until the next `wait`
                         commands fail at once */
    struct ask *asks; /* commands whose replies have not come */
    struct pending_list failed;     /* commands not sent; `wait` tells */
    struct stint_call *next, *prev; /* all calls of the handle */
    struct stint_call *next_woken;
    struct listener *listener; /* that tells `watch`, or NULL */
    struct watch *watch;
};

struct stint_async {
    struct event_base *base;
    struct store *net;           /* shared by all */
    struct script_caller caller; /* of net; to load the rules */
    struct learnt learnt;
    struct conf conf;
    struct listener *listeners; /* a list, see async_listen.h */
    size_t n_listeners;
    int64_t timeout_ms;
    struct spool *spool; /* NULL: none */
    int is_connected;    /* net is */
    int is_loading;      /* Redis is being given the rules */
    int is_ready;        /* it has them: calls may go out */
    int is_cluster;
    struct stint_err why; /* why not */
    struct event *soon;
    struct stint_call *calls; /* a list */
    size_t n_calls;
    struct stint_call *first_woken, *last_woken; /* a queue */
    size_t n_woken;
    struct stint_call *current; /* whose fiber runs; NULL: the loop's stack */
    struct fiber *fibers[FIBERS_KEPT_MAX]; /* at rest */
    size_t n_fibers;
    int busy; /* frames of ours below users' code */
    int is_closing;
};

/* Lets the call go on soon. */
void async_wake(struct stint_call *c);
/* Called on its fiber: lets others run until async_wake. */
void async_yield(struct stint_call *c, enum call_state state);
/* The same for ms at most. */
void async_yield_ms(struct stint_call *c, enum call_state state, int64_t ms);
/* Sees that Redis has the rules, if there is a connection. */
void async_load(struct stint_async *a);
/* Call this if Redis has lost the rules. No call goes out until it has them
 * again. */
void async_reload(struct stint_async *a);

#endif
