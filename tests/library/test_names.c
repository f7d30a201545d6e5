/* SPDX-License-Identifier: MIT */
/* Names of hosts: looked up at each connect, so that a failover by DNS is
 * followed, and never by the loop, which goes on however slow the resolver is.
 * This file has a getaddrinfo of its own. Row 60 of the catalogue. */
#include <dlfcn.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdatomic.h>
#include <time.h>

#include <hiredis/hiredis.h>

#include "event_loop.h"
#include "redis/connection/store.h"
#include "redis/url/conf.h"
#include "server.h"
#include "time/clock.h"

/* ---- The resolver -------------------------------------------------------------- */

static atomic_int slow_ms, n_asked; /* that have an answer */
static _Atomic(const char *) answer = "127.0.0.1";

typedef int (*getaddrinfo_fn)(const char *, const char *,
                              const struct addrinfo *, struct addrinfo **);

int getaddrinfo(const char *node, const char *service,
                const struct addrinfo *hints, struct addrinfo **list)
{
    getaddrinfo_fn real;
    void *at = dlsym(RTLD_NEXT, "getaddrinfo");

    memcpy(&real, &at, sizeof(real));
    if (node == NULL || strcmp(node, "redis.test") != 0)
        return real(node, service, hints, list);
    if (hints->ai_flags & AI_NUMERICHOST)
        return EAI_NONAME;
    int ms = atomic_load(&slow_ms);
    const struct timespec pause = {ms / 1000, ms % 1000 * 1000000L};
    nanosleep(&pause, NULL);
    atomic_fetch_add(&n_asked, 1);
    const char *address = atomic_load(&answer);
    return address != NULL ? real(address, service, hints, list) : EAI_AGAIN;
}

/* Until its thread has ended, too. */
static void wait_resolver(int asked)
{
    const struct timespec nap = {0, 200000000};
    do
        nanosleep(&nap, NULL);
    while (atomic_load(&n_asked) == asked);
    nanosleep(&nap, NULL);
}

/* ---- The tests ------------------------------------------------------------------ */

struct seen {
    int connected, n_lost, n_ticks;
    char why[STINT_ERROR_LEN];
};

static void on_state(int connected, const struct stint_err *why, void *arg)
{
    struct seen *s = arg;

    s->connected = connected;
    s->n_lost += !connected;
    if (why)
        snprintf(s->why, sizeof(s->why), "%s", why->text);
}

static void on_tick(evutil_socket_t fd, short what, void *arg)
{
    struct seen *s = arg;

    (void)fd, (void)what;
    s->n_ticks++;
}

/* The server's port: it listens on TCP, too, at 127.0.0.1 only. */
static int server_port(const struct server *server)
{
    struct sockaddr_in at = {.sin_family = AF_INET,
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(at);
    /* The socket stays bound, so that no other test gets its port. */
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)),
                     0);
    assert_int_equal(bind(fd, (struct sockaddr *)&at, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &len), 0);

    int port = ntohs(at.sin_port);
    redisContext *c = redisConnectUnix(server->url + strlen("unix://"));
    redisReply *r = redisCommand(c, "CONFIG SET bind 127.0.0.1 port %d", port);
    assert_non_null(r);
    assert_int_equal(r->type, REDIS_REPLY_STATUS);
    freeReplyObject(r);
    redisFree(c);
    return port;
}

TEST(test_sync)
{
    struct stint_err err = {0};
    struct server server;
    struct conf conf;
    char url[60];

    server_start(&server);
    snprintf(url, sizeof(url), "redis://redis.test:%d", server_port(&server));
    assert_int_equal(conf_parse_url(&conf, url, &err), 0);
    struct store *s = store_sync_open(&conf, 60000, &err);
    assert_non_null(s);
    s->ops->close(s);

    /* Slower than the caller has time. */
    atomic_store(&slow_ms, 3000);
    int asked = atomic_load(&n_asked);
    assert_null(store_sync_open(&conf, 300, &err));
    assert_int_equal(atomic_load(&n_asked), asked);
    assert_int_equal(err.code, STINT_UNREACHABLE);
    assert_non_null(strstr(err.text, "look up redis.test"));
    atomic_store(&slow_ms, 0);
    wait_resolver(asked);

    /* Nobody knows it. */
    atomic_store(&answer, NULL);
    memset(&err, 0, sizeof(err));
    assert_null(store_sync_open(&conf, 1000, &err));
    assert_non_null(strstr(err.text, "redis.test"));
    atomic_store(&answer, "127.0.0.1");
    server_stop(&server);
}

TEST(test_async)
{
    struct stint_err err = {0};
    struct seen seen = {.connected = -1};
    struct server server;
    struct conf conf;
    char url[60];
    const struct timeval tick = {0, 10000};

    server_start(&server);
    snprintf(url, sizeof(url), "redis://redis.test:%d", server_port(&server));
    assert_int_equal(conf_parse_url(&conf, url, &err), 0);
    struct event_base *base = event_base_new();
    struct event *timer = event_new(base, -1, EV_PERSIST, on_tick, &seen);
    event_add(timer, &tick);

    /* The loop goes on while the resolver thinks. */
    atomic_store(&slow_ms, 1500);
    int64_t from = clock_mono_ms();
    struct store *s =
        store_async_open(&conf, base, 60000, on_state, &seen, &err);
    loop_until(base, &seen.connected, 1);
    assert_true(clock_mono_ms() - from >= 1400);
    assert_true(seen.n_ticks > 20);

    /* Another address, by the next connection: nobody is there, then here. */
    atomic_store(&slow_ms, 0);
    atomic_store(&answer, "127.7.7.7");
    int asked = atomic_load(&n_asked);
    store_async_reset(s);
    seen.n_lost = 0;
    loop_until(base, &seen.connected, 0);
    atomic_store(&answer, "127.0.0.1");
    loop_until(base, &seen.connected, 1);
    assert_true(atomic_load(&n_asked) >= asked + 1);

    /* No answer at all for a while; then closed while it still thinks. */
    atomic_store(&answer, NULL);
    store_async_reset(s);
    loop_until(base, &seen.connected, 0);
    atomic_store(&answer, "127.0.0.1");
    loop_until(base, &seen.connected, 1);
    atomic_store(&slow_ms, 3000);
    store_async_reset(s);
    const struct timeval soon = {0, 50000};
    event_base_loopexit(base, &soon);
    event_base_loop(base, 0);
    asked = atomic_load(&n_asked);
    s->ops->close(s);
    assert_int_equal(atomic_load(&n_asked), asked);
    event_free(timer);
    event_base_free(base);
    wait_resolver(asked);
    server_stop(&server);
}

TEST_MAIN(NO_FIXTURES)
