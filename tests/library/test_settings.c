/* SPDX-License-Identifier: MIT */
/* A group has one set of settings, whatever the number of its parts: paused or
 * not, and how many events are kept, also when both change at once. */
#include "rules.h"

#include <signal.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "handle.h"

static stint *open_handle(void)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_err err = {0};
    o.url = server.url;
    stint *one = stint_open(&o, &err);
    if (one == NULL)
        _exit(90);
    return one;
}

static int clean(void **state)
{
    (void)state;
    freeReplyObject(redisCommand(redis, "FLUSHALL"));
    return 0;
}

/* Of a part, "-": not set. */
static const char *setting(int part, const char *name)
{
    static char text[4][32];
    static int n;
    char key[40] = "{stint:main}:settings";
    if (part > 0)
        snprintf(key, sizeof(key), "{stint:main~%d}:settings", part);
    redisReply *r = redisCommand(redis, "HGET %s %s", key, name);
    assert_non_null(r);
    n = (n + 1) % 4;
    snprintf(text[n], sizeof(text[n]), "%s", r->str != NULL ? r->str : "-");
    freeReplyObject(r);
    return text[n];
}

static void set_parts(int n)
{
    struct stint_err err = {0};
    if (stint_set_parts(s, "main", n, &err))
        fail_msg("%d parts: %s", n, err.text);
}

static void pause_it(int on)
{
    struct stint_err err = {0};
    if (on ? stint_pause_group(s, "main", &err)
           : stint_resume_group(s, "main", &err))
        fail_msg("pause %d: %s", on, err.text);
}

/* All parts have what part 0 has; the others have nothing. */
static void assert_alike(int parts)
{
    for (int k = 1; k < 8; k++) {
        assert_string_equal(setting(k, "paused"),
                            k < parts ? setting(0, "paused") : "-");
        assert_string_equal(setting(k, "events"),
                            k < parts ? setting(0, "events") : "-");
    }
}

TEST(a_part_that_opens_takes_them_over)
{
    struct stint_err err = {0};
    assert_int_equal(stint_keep_events(s, "main", 500, &err), 0);
    pause_it(1);
    set_parts(4);
    assert_string_not_equal(setting(0, "paused"), "-");
    assert_string_equal(setting(3, "events"), "500");
    assert_alike(4);
    set_parts(1);
    assert_alike(1);
    pause_it(0);
    set_parts(4);
    assert_string_equal(setting(0, "paused"), "-");
    assert_alike(4);
    assert_int_equal(stint_keep_events(s, "main", 0, &err), 0);
    set_parts(8);
    assert_string_equal(setting(7, "events"), "0");
    assert_alike(8);
}

/* Released versions could leave parts apart. */
TEST(parts_that_are_apart)
{
    set_parts(4);
    const char *apart = "HSET {stint:main~2}:settings paused 5 events 9";
    freeReplyObject(redisCommand(redis, apart));
    pause_it(0);
    assert_alike(4);
    freeReplyObject(redisCommand(redis, apart));
    pause_it(1);
    assert_alike(4);
    freeReplyObject(redisCommand(redis, apart));
    set_parts(4);
    assert_alike(4);
}

TEST(repair_finishes_a_change_that_reached_only_part_0)
{
    struct stint_repair_options o = STINT_REPAIR_OPTIONS_INIT;
    struct stint_err err = {0};
    set_parts(4);
    freeReplyObject(
        redisCommand(redis, "FCALL stint_pause_group 1 {stint:main} 1 0"));
    assert_string_not_equal(setting(0, "paused"), "-");
    o.is_dry = 1;
    assert_int_equal(stint_repair(s, &o, NULL, &err), 0);
    assert_string_equal(setting(1, "paused"), "-");
    o.is_dry = 0;
    assert_int_equal(stint_repair(s, &o, NULL, &err), 0);
    assert_alike(4);
}

/* With a part that does not answer nothing is changed, and it takes tasks. */
TEST(a_change_that_fails)
{
    struct stint_err err = {0};
    struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
    set_parts(2);
    freeReplyObject(redisCommand(redis, "HSET {stint:main~3}:parts a b"));
    assert_int_equal(stint_set_parts(s, "main", 4, &err), -1);
    o.function = "f";
    for (int i = 0; i < 10; i++) {
        err = (struct stint_err){0};
        if (stint_queue_task(s, &o, NULL, NULL, &err))
            fail_msg("queueing: %s", err.text);
    }
}

/* ---- Everybody at once ------------------------------------------------------- */

enum { SECONDS = 2 };

static void toggler(unsigned seed)
{
    time_t until = time(NULL) + SECONDS;
    s = open_handle();
    while (time(NULL) < until) {
        struct stint_err err = {0};
        int rc = rand_r(&seed) % 2 ? stint_pause_group(s, "main", &err)
                                   : stint_resume_group(s, "main", &err);
        if (rc)
            _exit(1);
    }
    _exit(0);
}

static void changer(unsigned seed)
{
    time_t until = time(NULL) + SECONDS;
    s = open_handle();
    while (time(NULL) < until) {
        struct stint_err err = {0};
        int parts = 1 + (int)(rand_r(&seed) % 6);
        if (stint_set_parts(s, "main", parts, &err) && err.code != STINT_BUSY)
            _exit(2);
    }
    _exit(0);
}

static int parts_now(void)
{
    redisReply *r = redisCommand(redis, "GET {stint:main}:parts");
    int n = r->str != NULL ? atoi(r->str) : 1;
    freeReplyObject(r);
    return n;
}

TEST(both_change)
{
    for (unsigned round = 0; round < 3; round++) {
        pid_t pids[3];
        for (unsigned i = 0; i < 3; i++) {
            pids[i] = fork();
            if (pids[i] == 0 && i < 2)
                toggler(round * 3 + i);
            if (pids[i] == 0)
                changer(round);
        }
        for (int i = 0; i < 3; i++) {
            int status = -1;
            waitpid(pids[i], &status, 0);
            assert_int_equal(status, 0);
        }
        assert_alike(parts_now());
    }
}

TEST_MAIN(.up = handle_up, .down = handle_down, .before = clean)
