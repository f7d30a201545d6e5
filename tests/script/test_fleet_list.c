/* SPDX-License-Identifier: MIT */
/* fleet_list and fleet_heartbeat with thousands of groups and workers: a page a
 * call, and none is left out, also if some are renewed meanwhile. */
#include "rules.h"

#include <hiredis/hiredis.h>
#include <stint/stint.h>

#include "server.h"

enum { MANY = 2500 };

static const char *name_of(char p, int i)
{
    static char name[8];
    snprintf(name, sizeof(name), "%c%04d", p, i % 10000);
    return name;
}

/* n members of a registry, named P0001 and so on; `ties` of them have the same
 * score. */
static void fill(const char *key, char p, int n, int ties)
{
    for (int i = 0; i < n; i++)
        rules_redis("ZADD {stint}:%s %d %s", key, 1000 + i / ties,
                    name_of(p, i));
    for (int i = 0; i < n && p == 'w'; i++)
        rules_redis("HSET {stint}:workers %s {}", name_of(p, i));
}

/* Notes the names of a reply that begin with p; how many are new. */
static int note(const char *words, char p, char *seen)
{
    int n = 0;
    for (const char *at = words; at != NULL; at = strchr(at, ' ')) {
        at += *at == ' ';
        if (at[0] != p || strspn(at + 1, "0123456789") != 4)
            continue;
        int i = atoi(at + 1);
        n += !seen[i];
        seen[i] = 1;
    }
    return n;
}

/* Where to go on, the last two words of a reply; "": that was all. */
static const char *cursor_of(const char *words)
{
    const char *last = strrchr(words, ' ');
    if (last == NULL || last[1] == '\0')
        return "";
    while (last > words && last[-1] != ' ')
        last--;
    return rules_text("%s", last);
}

/* All of them, page by page; renew: some are meanwhile. */
static int walk(const char *what, const char *key, char p, int renew)
{
    char seen[10000] = {0};
    int n = 0;
    const char *cursor = "";
    for (int i = 0; i < 100; i++) {
        const char *words = ASK("fleet_list", what, cursor);
        n += note(words, p, seen);
        cursor = cursor_of(words);
        if (*cursor == '\0')
            return n;
        for (int k = 0; k < renew; k++)
            rules_redis("ZADD {stint}:%s 900000 %s", key,
                        name_of(p, (i * 577 + k * 191) % MANY));
    }
    fail_msg("%s: it has no end", what);
    return 0;
}

TEST(test_groups)
{
    for (int ties = 1; ties <= MANY; ties *= 50) {
        rules_clean(NULL);
        fill("groups", 'g', MANY, ties);
        assert_int_equal(walk("groups", "groups", 'g', 0), MANY);
        if (ties < 1000)
            assert_int_equal(walk("groups", "groups", 'g', 30), MANY);
    }
    rules_redis("HSET {stint}:parts g0003 %s", "8 t1");
    const char *words = ASK("fleet_list", "groups", "");
    assert_non_null(strstr(words, " g0003 8 g0004 "));
}

TEST(test_workers)
{
    fill("leases", 'w', MANY, 3);
    assert_int_equal(walk("workers", "leases", 'w', 0), MANY);
}

/* What a person asks for with redis-cli. */
TEST(test_without_an_argument)
{
    char seen[10000] = {0};
    fill("groups", 'g', MANY, 1);
    fill("leases", 'w', 3, 1);
    const char *words = ASK("fleet_list", "");
    assert_int_equal(note(words, 'g', seen), 1000);
    assert_non_null(strstr(ASK("fleet_list", ""), " w0002 1002 {}"));
    assert_null(strstr(ASK("fleet_list", "none"), "g0"));
}

/* A worker hears of its own groups and of all in parts each time, of the others
 * in turn. */
TEST(test_heartbeats)
{
    char seen[10000] = {0};
    int n = 0;
    fill("groups", 'g', MANY, 1);
    rules_redis("HSET {stint}:parts g1234 4");
    for (int i = 0; i < 4; i++) {
        const char *words =
            ASK("fleet_heartbeat", "a", "{}", "5700 0", "own", "g0007");
        assert_memory_equal(words, "1 own g0007 g1234 4 g", 20);
        n += note(words, 'g', seen);
        rules_now += 3000;
    }
    assert_int_equal(n, MANY);
    const char *words = ASK("fleet_heartbeat", "", "{}", "0", "g0008");
    assert_memory_equal(words, "0 g0008 g1234 4 g", 17);
}

/* ---- Through the library ----------------------------------------------------- */

static int count_group(const struct stint_stats *t, void *arg)
{
    (void)t;
    ++*(int *)arg;
    return 0;
}

static int count_worker(const struct stint_worker_status *w, void *arg)
{
    (void)w;
    ++*(int *)arg;
    return 0;
}

/* The record of a worker with many functions: a page ends before there are too
 * many bytes of them. */
static void add_workers(redisContext *c, int n)
{
    char record[4000];
    redisReply *r = redisCommand(c, "TIME");
    long long end = atoll(r->element[0]->str) * 1000 + 600000;
    freeReplyObject(r);
    snprintf(record, sizeof(record),
             "{\"groups\":[\"main\"],\"x\":\"%03900d\"}", 0);
    for (int i = 0; i < n; i++) {
        freeReplyObject(redisCommand(c, "HSET {stint}:workers %s %s",
                                     name_of('w', i), record));
        freeReplyObject(redisCommand(c, "ZADD {stint}:leases %lld %s",
                                     end + i / 7, name_of('w', i)));
    }
}

TEST(test_library)
{
    struct server server;
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_task_options t = STINT_TASK_OPTIONS_INIT;
    struct stint_command_options all = STINT_COMMAND_OPTIONS_INIT;
    struct stint_err err = {0};
    int n = 0;
    size_t told = 0;
    server_start(&server);
    o.url = server.url;
    stint *s = stint_open(&o, &err);
    assert_non_null(s);
    t.function = "f";
    for (int i = 0; i < MANY; i++) {
        t.group_name = name_of('g', i);
        t.id = t.group_name;
        assert_int_equal(stint_queue_task(s, &t, NULL, NULL, &err), 0);
    }
    stint_close(s);
    s = stint_open(&o, &err);
    assert_non_null(s);
    for (int i = 0; i < MANY; i += 833) /* by the id alone */
        assert_int_equal(stint_stop_task(s, NULL, name_of('g', i), &err), 0);
    assert_int_equal(stint_stats(s, NULL, count_group, &n, &err), 0);
    assert_int_equal(n, MANY);
    assert_int_equal(stint_set_parts(s, "spread", 4, &err), 0);
    redisContext *c = redisConnectUnix(server.url + strlen("unix://"));
    add_workers(c, 1500);
    n = 0;
    assert_int_equal(stint_workers(s, count_worker, &n, &err), 0);
    assert_int_equal(n, 1500);
    if (stint_command(s, "disable", &all, NULL, NULL, &told, &err))
        fail_msg("%s", err.text);
    assert_int_equal(told, 1500);
    redisFree(c);
    stint_close(s);
    server_stop(&server);
}

RULES_MAIN()
