/* SPDX-License-Identifier: MIT */
/* Both stores against a real Redis that is killed, slowed down and locked:
 * every callback comes exactly once, with the right kind of failure. */
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <event2/event.h>
#include <hiredis/hiredis.h>

#include "../test.h"
#include "redis/connection/store.h"
#include "redis/url/conf.h"
#include "server.h"
#include "time/clock.h"

struct seen {
    int n, n_ok, n_unknown, n_unreachable, n_error;
    int connected, n_lost;
    int in_order;
    long long last;
    enum stint_code code;
    struct store *close_me, *reset_me;
    struct event_base *events;
};

static void seen_reply(const redisReply *reply, const struct stint_err *err,
                       void *arg)
{
    struct seen *s = arg;

    s->n++;
    if (reply && reply->type == REDIS_REPLY_ERROR)
        s->n_error++;
    else if (reply)
        s->n_ok++;
    else if (err->code == STINT_UNKNOWN)
        s->n_unknown++;
    else if (err->code == STINT_UNREACHABLE)
        s->n_unreachable++;
    if (reply && reply->type == REDIS_REPLY_INTEGER) {
        s->in_order += reply->integer == s->last + 1;
        s->last = reply->integer;
    }
    if (s->close_me)
        s->close_me->ops->close(s->close_me);
    if (s->reset_me)
        store_async_reset(s->reset_me);
    s->close_me = s->reset_me = NULL;
}

static void seen_state(int connected, const struct stint_err *why, void *arg)
{
    struct seen *s = arg;

    s->connected = connected;
    s->n_lost += !connected;
    s->code = why ? why->code : STINT_OK;
    event_base_loopbreak(s->events);
}

static void call(struct store *s, struct seen *seen, int argc, const char *a,
                 const char *b, const char *c)
{
    const char *argv[] = {a, b, c};
    size_t len[3];

    for (int i = 0; i < argc; i++)
        len[i] = strlen(argv[i]);
    store_call(s, argc, argv, len, seen_reply, seen);
}

static void loop_until(struct seen *seen, const int *value, int wanted)
{
    for (int i = 0; i < 1000 && *value != wanted; i++) {
        struct timeval tv = {0, 10000};
        event_base_loopexit(seen->events, &tv);
        event_base_loop(seen->events, 0);
    }
    assert_int_equal(*value, wanted);
}

TEST(test_sync)
{
    struct stint_err err = {0};
    struct seen seen = {0};
    struct server server;
    struct conf conf;

    server_start(&server);
    assert_int_equal(conf_parse_url(&conf, server.url, &err), 0);
    struct store *s = store_sync_open(&conf, 2000, &err);
    assert_non_null(s);
    for (int i = 0; i < 1000; i++)
        call(s, &seen, 2, "INCR", "n", NULL);
    assert_int_equal(seen.n, 0);
    s->ops->wait(s);
    assert_int_equal(seen.n_ok, 1000);
    assert_int_equal(seen.in_order, 1000);

    memset(&seen, 0, sizeof(seen));
    call(s, &seen, 3, "CLIENT", "KILL", "no-such");
    call(s, &seen, 3, "DEBUG", "NO-SUCH", "x");
    s->ops->wait(s);
    assert_int_equal(seen.n_error, 2);

    /* Killed, unnoticed: reconnecting at the next call. */
    server_kill(&server);
    server_restart(&server);
    memset(&seen, 0, sizeof(seen));
    call(s, &seen, 1, "PING", NULL, NULL);
    s->ops->wait(s);
    assert_int_equal(seen.n_ok, 1);

    /* Late, then dead with calls outstanding. */
    memset(&seen, 0, sizeof(seen));
    call(s, &seen, 3, "DEBUG", "SLEEP", "3");
    for (int i = 0; i < 9; i++)
        call(s, &seen, 2, "INCR", "n", NULL);
    s->ops->wait(s);
    assert_int_equal(seen.n, 10);
    assert_int_equal(seen.n_unknown, 10);
    server_kill(&server);
    memset(&seen, 0, sizeof(seen));
    call(s, &seen, 1, "PING", NULL, NULL);
    s->ops->wait(s);
    assert_int_equal(seen.n_unreachable, 1);
    s->ops->close(s);
    assert_null(store_sync_open(&conf, 500, &err));
    assert_int_equal(err.code, STINT_UNREACHABLE);
    server_stop(&server);
}

TEST(test_killed_outstanding)
{
    struct stint_err err = {0};
    struct seen seen = {0};
    struct server server;
    struct conf conf;

    server_start(&server);
    assert_int_equal(conf_parse_url(&conf, server.url, &err), 0);
    struct store *s = store_sync_open(&conf, 60000, &err);
    assert_non_null(s);
    call(s, &seen, 2, "INCR", "n", NULL);
    call(s, &seen, 2, "SHUTDOWN", "NOSAVE", NULL);
    for (int i = 0; i < 98; i++)
        call(s, &seen, 2, "INCR", "n", NULL);
    s->ops->wait(s);
    assert_int_equal(seen.n, 100);
    assert_int_equal(seen.n_ok + seen.n_unknown, 100);
    assert_true(seen.n_unknown >= 99);
    s->ops->close(s);
    server_stop(&server);
}

TEST(test_password)
{
    struct stint_err err = {0};
    struct seen seen = {0};
    struct server server;
    struct conf conf;
    char url[160];

    server_start(&server);
    assert_int_equal(conf_parse_url(&conf, server.url, &err), 0);
    struct store *s = store_sync_open(&conf, 60000, &err);
    assert_non_null(s);
    const char *argv[] = {"CONFIG", "SET", "requirepass", "right"};
    const size_t len[] = {6, 3, 11, 5};
    store_call(s, 4, argv, len, seen_reply, &seen);
    s->ops->wait(s);
    assert_int_equal(seen.n_ok, 1);
    s->ops->close(s);
    assert_null(store_sync_open(&conf, 60000, &err));
    assert_int_equal(err.code, STINT_AUTH);
    memset(&err, 0, sizeof(err));
    snprintf(url, sizeof(url), "unix://:wrong@%s", server.url + 7);
    assert_int_equal(conf_parse_url(&conf, url, &err), 0);
    assert_null(store_sync_open(&conf, 60000, &err));
    assert_int_equal(err.code, STINT_AUTH);
    assert_null(strstr(err.text, "wrong@"));
    memset(&err, 0, sizeof(err));
    seen.events = event_base_new();
    seen.connected = -1;
    s = store_async_open(&conf, seen.events, 60000, seen_state, &seen, &err);
    loop_until(&seen, &seen.connected, 0);
    assert_int_equal(seen.code, STINT_AUTH);
    s->ops->close(s);
    event_base_free(seen.events);
    server_stop(&server);
}

TEST(test_async)
{
    struct stint_err err = {0};
    struct seen seen = {0};
    struct server server;
    struct conf conf;

    server_start(&server);
    assert_int_equal(conf_parse_url(&conf, server.url, &err), 0);
    seen.events = event_base_new();
    struct store *s =
        store_async_open(&conf, seen.events, 400, seen_state, &seen, &err);
    assert_non_null(s);
    call(s, &seen, 1, "PING", NULL, NULL);
    assert_int_equal(seen.n, 0);
    loop_until(&seen, &seen.n_unreachable, 1);
    loop_until(&seen, &seen.connected, 1);
    for (int i = 0; i < 1000; i++)
        call(s, &seen, 2, "INCR", "n", NULL);
    loop_until(&seen, &seen.in_order, 1000);

    call(s, &seen, 3, "DEBUG", "SLEEP", "1"); /* beyond the deadline */
    call(s, &seen, 2, "INCR", "n", NULL);
    loop_until(&seen, &seen.n_unknown, 2);
    assert_int_equal(seen.connected, 0);
    loop_until(&seen, &seen.connected, 1);

    call(s, &seen, 3, "DEBUG", "SLEEP", "0.3"); /* killed meanwhile */
    struct timeval soon = {0, 50000};
    event_base_loopexit(seen.events, &soon);
    event_base_loop(seen.events, 0);
    server_kill(&server);
    loop_until(&seen, &seen.n_unknown, 3);
    loop_until(&seen, &seen.connected, 0);
    server_restart(&server);
    loop_until(&seen, &seen.connected, 1);

    seen.n = 0; /* reset, then close, from inside a callback */
    seen.reset_me = s;
    call(s, &seen, 1, "PING", NULL, NULL);
    call(s, &seen, 1, "PING", NULL, NULL);
    loop_until(&seen, &seen.n, 2);
    assert_int_equal(seen.n_unknown, 4);
    loop_until(&seen, &seen.connected, 0);
    loop_until(&seen, &seen.connected, 1);
    seen.n = 0;
    call(s, &seen, 1, "PING", NULL, NULL);
    call(s, &seen, 1, "PING", NULL, NULL);
    seen.close_me = s;
    loop_until(&seen, &seen.n, 2);
    assert_int_equal(seen.n_unknown, 5);
    event_base_free(seen.events);
    server_stop(&server);
}

/* ---- How they come back ------------------------------------------------- */

enum { CROWD = 32, COMINGS_MAX = 4096, SETTLE_MS = 200, NEAR_MS = 25 };

/* A door that is slammed in everybody's face. */
struct door {
    int fd, n;
    int64_t opened_ms;
    int64_t at_ms[COMINGS_MAX]; /* who came, since it was opened */
};

static void door_on_coming(evutil_socket_t fd, short what, void *arg)
{
    struct door *d = arg;
    int guest = accept(fd, NULL, NULL);

    (void)what;
    if (guest < 0)
        return;
    close(guest);
    if (d->n < COMINGS_MAX)
        d->at_ms[d->n++] = clock_mono_ms() - d->opened_ms;
}

static void state_ignore(int connected, const struct stint_err *why, void *arg)
{
    (void)connected, (void)why, (void)arg;
}

/* The most that came within NEAR_MS, but for the first time. */
static int door_crush(const struct door *d)
{
    int most = 0;

    for (int i = 0; i < d->n; i++) {
        int n = 0;
        while (i + n < d->n && d->at_ms[i + n] < d->at_ms[i] + NEAR_MS)
            n++;
        if (d->at_ms[i] >= SETTLE_MS && n > most)
            most = n;
    }
    return most;
}

/* A crowd at a door, for a second and a half. */
static int crowd_crush(void)
{
    static struct door door;
    struct sockaddr_in at = {.sin_family = AF_INET};
    struct event_base *events = event_base_new();
    struct store *crowd[CROWD];
    struct stint_err err = {0};
    struct conf conf;
    socklen_t len = sizeof(at);
    char url[64];

    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    door = (struct door){.fd = socket(AF_INET, SOCK_STREAM, 0)};
    assert_int_equal(bind(door.fd, (struct sockaddr *)&at, len), 0);
    assert_int_equal(listen(door.fd, CROWD), 0);
    assert_int_equal(getsockname(door.fd, (struct sockaddr *)&at, &len), 0);
    snprintf(url, sizeof(url), "redis://127.0.0.1:%d", ntohs(at.sin_port));
    assert_int_equal(conf_parse_url(&conf, url, &err), 0);
    struct event *coming =
        event_new(events, door.fd, EV_READ | EV_PERSIST, door_on_coming, &door);
    event_add(coming, NULL);
    door.opened_ms = clock_mono_ms();
    for (int i = 0; i < CROWD; i++) {
        crowd[i] =
            store_async_open(&conf, events, 400, state_ignore, NULL, &err);
        assert_non_null(crowd[i]);
    }
    struct timeval tv = {1, 500000};
    event_base_loopexit(events, &tv);
    event_base_loop(events, 0);
    for (int i = 0; i < CROWD; i++)
        crowd[i]->ops->close(crowd[i]);
    event_free(coming);
    close(door.fd);
    event_base_free(events);
    assert_true(door.n > 2 * CROWD); /* they did come back */
    return door_crush(&door);
}

/* Who lost Redis at the same moment does not come back at the same moment. A
 * machine that stands still lets them come in a heap, but not three times. */
TEST(test_crowd_comes_back_spread)
{
    int crush = CROWD;

    for (int i = 0; i < 3 && crush > CROWD / 2; i++)
        crush = crowd_crush();
    if (crush > CROWD / 2)
        fail_msg("%d of %d came within %d ms", crush, CROWD, NEAR_MS);
}

TEST_MAIN(NO_FIXTURES)
