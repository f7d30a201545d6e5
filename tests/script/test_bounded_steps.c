/* SPDX-License-Identifier: MIT */
/* What goes on in steps comes to its end, finds all, and no step holds Redis up for
 * long: see test_bounded.c. */
#include "bounded.h"

#include <stint/stint.h>

#include "server.h"

enum { STEPS_MAX = 20000 };

/* All steps of a walk; the longest. Its cursor is argument `at`, and comes back
 * as element `next`; "" or `end` is the end. *n counts what is behind `from`. */
static double walk(const char *verb, int n, const char **args, int at, int next,
                   const char *end, size_t from, size_t each, size_t *found)
{
    char cursor[1000];
    double most = 0;
    snprintf(cursor, sizeof(cursor), "%s", args[at]);
    args[at] = cursor;
    for (int i = 0; i < STEPS_MAX; i++) {
        double us = call(verb, n, args);
        most = us > most ? us : most;
        *found += (last->elements - from) / each;
        snprintf(cursor, sizeof(cursor), "%s", last->element[next]->str);
        if (cursor[0] == '\0' || strcmp(cursor, end) == 0)
            return most;
    }
    fail_msg("%s does not end", verb);
    return most;
}

/* ---- The cases --------------------------------------------------------------- */

static double list_large(void)
{
    const char *args[] = {"", "", "200", ""};
    size_t n = 0;
    make((struct some){"q", 20, "-", ":queued", LARGEST, 0});
    make((struct some){"r", 10, RUNNING, ":running:w1", LARGEST, 0});
    double us = walk("list", 4, args, 3, 1, "", 2, 4, &n);
    assert_int_equal(n, 30);
    return us;
}

static double list_places(void)
{
    const char *args[] = {"", "", "200", ""};
    size_t n = 0;
    make_places("1100");
    double us = walk("list", 4, args, 3, 1, "", 2, 4, &n);
    assert_int_equal(n, 2200);
    return us;
}

static double search_some(const char *error, size_t wanted)
{
    char cursor[1000] = "main,";
    const char *args[] = {
        "",  error ? "10" : "8", "parts", "main",  "by_part", "1", "errors",
        "1", "cursor",           cursor,  "error", error};
    double most = 0;
    size_t n = 0;
    for (int i = 0; i < STEPS_MAX && strcmp(cursor, "end") != 0; i++) {
        double us = call("find_tasks", error ? 12 : 10, args);
        const redisReply *told = last->element[4];
        most = us > most ? us : most;
        n += told->elements - 2;
        snprintf(cursor, sizeof(cursor), "%s", told->element[0]->str);
    }
    assert_string_equal(cursor, "end");
    assert_int_equal(n, wanted);
    return most;
}

static double search_large(void)
{
    make((struct some){"q", 20, "-", ":queued", LARGEST, 0});
    make((struct some){"r", 10, RUNNING, ":running:w1", LARGEST, 0});
    return search_some(NULL, 30);
}

static double search_places(void)
{
    make_places("1100");
    return search_some(NULL, 2200);
}

/* What has completed has no error, and its result is not read for one. */
static double search_errors(void)
{
    make((struct some){"c", 100, COMPLETED, ":finished", 10, 256 * KIB});
    make((struct some){"f", 20, FAILED, ":finished", 10, 256 * KIB});
    return search_some("xx", 20);
}

/* All steps. *n: tasks; returns the number of faults, two elements each in a
 * repair. */
static size_t fsck_walk(const char *verb, size_t *n, double *most)
{
    char key[16] = "1", cursor[700] = "0";
    const char *args[] = {key, cursor, "500"};
    size_t faults = 0;
    int changes = strcmp(verb, "repair") == 0;
    *n = 0;
    *most = 0;
    for (int i = 0; i < STEPS_MAX; i++) {
        double us = call(verb, 3, args);
        *most = us > *most ? us : *most;
        faults += (last->elements - 4) / (changes ? 2 : 1);
        if (strcmp(key, "1") == 0)
            *n += strtoul(last->element[3]->str, NULL, 10);
        snprintf(key, sizeof(key), "%s", last->element[1]->str);
        snprintf(cursor, sizeof(cursor), "%s", last->element[2]->str);
        if (strcmp(key, "0") == 0 && strcmp(cursor, "0") == 0)
            return faults;
    }
    fail_msg("%s does not end", verb);
    return 0;
}

/* So many tasks, and all agrees. */
static double fsck_clean(size_t tasks)
{
    double most;
    size_t n;
    assert_int_equal(fsck_walk("fsck", &n, &most), 0);
    assert_int_equal(n, tasks);
    return most;
}

/* Of 500 tasks what was queued is gone. */
static double repair_lost(void)
{
    double most;
    size_t n;
    make((struct some){"q", 500, "QUEUED_0_-_-_NOW_0_0_retry=1", ":queued", 10,
                       0});
    eval("redis.call('DEL', '" G ":task')", NULL, NULL);
    assert_int_equal(fsck_walk("repair", &n, &most), 500);
    fsck_clean(500);
    return most;
}

static double fsck_large(void)
{
    make((struct some){"q", 40, "-", ":queued", LARGEST, 0});
    make((struct some){"c", 40, "COMPLETED_5_t_w1_NOW_NOW_NOW", ":finished", 10,
                       256 * KIB});
    make((struct some){"p", 30, "QUEUED_0_-_-_NOW_0_0_parked=1", ":queued:0:f",
                       LARGEST, 0});
    eval("redis.call('ZADD', '" G ":levels', 0, '0:f')", NULL, NULL);
    /* A hash that still grows has larger buckets: let it finish. */
    eval("for i = 1, 1000 do redis.call('HSTRLEN', '" G ":task', i) end", NULL,
         NULL);
    return fsck_clean(110);
}

static double fsck_places(void)
{
    make_places("1100");
    return fsck_clean(2200);
}

/* A broadcast of which so many runs are over, each with a result. */
static const char runs[] =
    "local g = '" G "' "
    "redis.call('HSET', g .. ':task', 'b', 'f {}')"
    "redis.call('HSET', g .. ':state', 'b', 'COMPLETED 5 t * 1 1 1 cast=1')"
    "redis.call('ZADD', g .. ':finished', 9e12, 'b')"
    "for i = 1, tonumber(ARGV[1]) do"
    "    redis.call('LPUSH', g .. ':run:b', 'COMPLETED ' .. i ..  ' w' .. i"
    "        .. ' 1 1 {\"result\":\"' .. ('x'):rep(ARGV[2]) .. '\"}')"
    "end";

static double status_runs(void)
{
    char from[32] = "runs 0";
    double most = 0;
    size_t n = 0;
    eval(runs, "60", "262000");
    for (int is_more = 1; is_more;) {
        double us = CALL("task_status", from, "b");
        const redisReply *lines = last->element[5];
        most = us > most ? us : most;
        is_more = lines->elements > 0 &&
                  strcmp(lines->element[lines->elements - 1]->str, "MORE") == 0;
        n += lines->elements - (size_t)is_more;
        snprintf(from, sizeof(from), "runs %zu", n);
    }
    assert_int_equal(n, 60);
    return most;
}

/* The first call about 1,000 parents. */
static double outcomes(int bytes)
{
    static char ids[1000][8];
    const char *args[1001] = {"outcomes"};
    make((struct some){"p", 1000, COMPLETED, ":finished", 10, bytes});
    for (int i = 0; i < 1000; i++) {
        snprintf(ids[i], sizeof(ids[i]), "p%d", i + 1);
        args[1 + i] = ids[i];
    }
    return call("task_status", 1001, args);
}

static double status_small(void)
{
    double us = outcomes(100);
    assert_int_equal(last->elements, 5001);
    return us;
}

static double status_outcomes(void)
{
    double us = outcomes(20 * KIB);
    /* Twelve of 20,493 bytes have room. */
    assert_int_equal(last->elements, 1 + 5 * 12 + 1);
    assert_int_equal(last->element[4]->len, 20493);
    assert_string_equal(last->element[61]->str, "20247084");
    return us;
}

/* Who waits for many only wants to know where they are. */
static double status_there(const char *how)
{
    static char ids[250][8];
    const char *args[251] = {how};
    make((struct some){"q", 100, "-", ":queued", LARGEST, 0});
    make((struct some){"r", 150, RUNNING, ":running:w1", 10, 0});
    for (int i = 0; i < 250; i++) {
        snprintf(ids[i], sizeof(ids[i]), i < 100 ? "q%d" : "r%d",
                 i < 100 ? i + 1 : i - 99);
        args[1 + i] = ids[i];
    }
    double us = call("task_status", 251, args);
    for (int i = 0; i < 250; i++)
        assert_true(last->element[2 + 5 * i]->len > 0);
    return us;
}

static double status_there_now(void)
{
    return status_there("there");
}

static double status_there_then(void)
{
    return status_there("1");
}

/* ---- The walks ------------------------------------------------------------------ */

static double fsck_families(void)
{
    make_parents();
    return fsck_clean(1001);
}

struct row {
    const char *verb, *what;
    double (*run)(void); /* the work of the longest call */
};

static const struct row rows[] = {
    {"list", "30 tasks of 1 MiB", list_large},
    {"list", "1,100 workers, 1,100 functions", list_places},
    {"find_tasks", "30 tasks of 1 MiB", search_large},
    {"find_tasks", "1,100 workers, 1,100 functions", search_places},
    {"find_tasks", "for an error, 120 results of 256 KiB", search_errors},
    {"task_status", "60 runs with 256 KiB each", status_runs},
    {"task_status", "1,000 results of 20 KiB", status_outcomes},
    {"task_status", "1,000 results of 100 bytes", status_small},
    {"task_status", "250 tasks, 100 of 1 MiB", status_there_now},
    {"task_status", "the same, with their payloads", status_there_then},
    {"fsck", "tasks of 1 MiB, results of 256 KiB", fsck_large},
    {"fsck", "1,100 workers, 1,100 functions", fsck_places},
    {"fsck", "a child of 1 MiB and 1,000 parents", fsck_families},
    {"repair", "500 tasks of which only the record is left", repair_lost},
};

TEST(no_step_takes_long)
{
    int n_bad = 0;
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        bounded_begin();
        n_bad += judge(rows[i].verb, rows[i].what, rows[i].run(), 0);
    }
    assert_int_equal(n_bad, 0);
}

/* ---- All of it, out of pages ------------------------------------------------- */

TEST(a_status_has_all_runs)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_err err = {0};
    struct server server;
    server_start(&server);
    redisContext *c = redisConnectUnix(server.url + strlen("unix://"));
    redisReply *r = redisCommand(c, "EVAL %s 0 40 100000", runs);
    assert_non_null(r);
    assert_int_not_equal(r->type, REDIS_REPLY_ERROR);
    freeReplyObject(r);
    redisFree(c);
    o.url = server.url;
    stint *s = stint_open(&o, &err);
    assert_non_null(s);
    struct stint_status *t =
        stint_task_status(s, "main", "b", STINT_WITH_RUNS, &err);
    assert_non_null(t);
    assert_int_equal(t->n_runs, 40);
    for (size_t i = 0; i < 40; i++) {
        char id[16];
        snprintf(id, sizeof(id), "b@%zu", 40 - i);
        assert_string_equal(t->runs[i].run_id, id);
        assert_int_equal(strlen(t->runs[i].result), 100002);
    }
    stint_status_free(t);
    stint_close(s);
    server_stop(&server);
}

TEST_MAIN(.up = bounded_up, .down = bounded_down)
