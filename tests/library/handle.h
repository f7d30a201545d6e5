/* SPDX-License-Identifier: MIT */
/* Fixtures for tests of the library: a redis-server, a handle on it, and a plain
 * connection that looks behind the handle. Include this last: other headers
 * have parameters named `s`. */
#ifndef STINT_TESTS_HANDLE_H
#define STINT_TESTS_HANDLE_H

#include <hiredis/hiredis.h>
#include <stint/stint.h>

#include "../test.h"
#include "server.h"

static struct server server;
static redisContext *redis;
static stint *s;

static inline int handle_open(void)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_err err = {0};

    o.url = server.url;
    s = stint_open(&o, &err);
    return s != NULL ? 0 : -1;
}

static inline int handle_up(void **state)
{
    (void)state;
    server_start(&server);
    redis = redisConnectUnix(server.url + strlen("unix://"));
    return redis != NULL && redis->err == 0 ? handle_open() : -1;
}

static inline int handle_down(void **state)
{
    (void)state;
    stint_close(s);
    redisFree(redis);
    server_stop(&server);
    return 0;
}

/* Empties Redis and opens a new handle, which knows no parts. */
static inline int handle_clean(void **state)
{
    (void)state;
    freeReplyObject(redisCommand(redis, "FLUSHALL"));
    stint_close(s);
    return handle_open();
}

#endif
