/* SPDX-License-Identifier: MIT */
/* prune: ended tasks past their retention -> gone; the id is kept until an hour
 * or two after the end. */
#include "rules.h"

#include <inttypes.h>
#include <time.h>

enum { LARGE_BYTES = 200000 };

TEST(test_from_every_state)
{
    for (int i = 0; i < RULES_STATES; i++) {
        rules_clean(NULL);
        rules_bring("a", rules_states[i], "");
        rules_now += DAY - 1;
        ASSERT_NO_WRITE(EXPECT("0 0", "prune", "100", "1000"));
        rules_now += 1;
        if (!strcmp(rules_states[i], "FAILED") ||
            !strcmp(rules_states[i], "TIMEOUT")) {
            EXPECT("1 0", "prune", "100", "1000");
            rules_now += 13 * DAY - 1;
            ASSERT_NO_WRITE(EXPECT("0 0", "prune", "100", "1000"));
            assert_string_equal(rules_status("a"), rules_states[i]);
            rules_now += 1;
        }
        EXPECT(i < 3 ? "0 0" : "1 0", "prune", "100", "1000");
        assert_string_equal(rules_status("a"), i < 3 ? rules_states[i] : "");
        REDIS(i < 3 ? "1" : "0", "HLEN {stint:main}:task");
        REDIS("0", "EXISTS {stint:main}:run {stint:main}:run:a");
    }
}

/* Ids of tasks that end 46 minutes and 40 seconds behind a full hour are kept for
 * 73 minutes and 20 seconds. */
#define KEPT_UNTIL (RULES_START + 2 * HOUR - 2800000)

TEST(test_short_ttl_keeps_the_id)
{
    const char *ticket = rules_bring("a", "COMPLETED", "ttl=5000");
    rules_now += 5000;
    EXPECT("1 0", "prune", "100", "1000");
    REDIS("0", "EXISTS {stint:main}:task {stint:main}:state {stint:main}:run "
               "{stint:main}:ids");
    EXPECT_START("0 EXISTS", "queue_task", "0", "a", "f", "+0", "", "", "{}");
    EXPECT("AGAIN", "report", "w1", "a", ticket, "COMPLETED", "{}");
    rules_now = KEPT_UNTIL - 1;
    EXPECT_START("0 EXISTS", "queue_task", "0", "a", "f", "+0", "", "", "{}");
    rules_now += 1;
    EXPECT("STALE", "report", "w1", "a", ticket, "COMPLETED", "{}");
    for (int i = 0; i < 4; i++)
        EXPECT(i < 3 ? "0 1" : "0 0", "prune", "100", "1000");
    REDIS("", "KEYS {stint:main}:kept:*");
    REDIS("0", "EXISTS {stint:main}:settings {stint:main}:finished");
    rules_queue("a", "");
}

/* Redis forgets them without anybody's help, at the end of the next hour. */
TEST(test_kept_ids_expire)
{
    rules_bring("a", "COMPLETED", "ttl=5000");
    rules_now += 5000;
    EXPECT("1 0", "prune", "100", "1000");
    int64_t at = strtoll(
        rules_redis("EXPIRETIME %s", rules_redis("KEYS {stint:main}:kept:*")),
        NULL, 10);
    int64_t left = at - time(NULL), wanted = (KEPT_UNTIL - rules_now) / 1000;
    assert_true(left <= wanted + 1 && left > wanted - 60);
}

/* The answer to queue_task was lost: the same call again is no other task. */
TEST(test_a_repeated_call)
{
    static const char *const others[][2] = {
        {"g", "{\"args\":[1]}"}, {"f", "{\"args\":[2]}"}, {"f", "{}"}};
    EXPECT("", "queue_task", "0", "a", "f", "+0", "", "ttl=0",
           "{\"args\":[1]}");
    rules_run_once("a", "COMPLETED");
    EXPECT("1 0", "prune", "100", "1000");
    const char *before = rules_digest();
    EXPECT("", "queue_task", "1", "a", "f", "+0", "", "ttl=0",
           "{\"args\":[1]}");
    EXPECT_START("0 EXISTS", "queue_task", "0", "a", "f", "+0", "", "ttl=0",
                 "{\"args\":[1]}");
    for (int i = 0; i < 3; i++)
        EXPECT_START("0 EXISTS", "queue_task", "1", "a", others[i][0], "+0", "",
                     "ttl=0", others[i][1]);
    assert_string_equal(rules_digest(), before);
    EXPECT("", "queue_task", "1", "a", "f", "+0", "", "ttl=0", "{\"args\":[1]}",
           "b", "f", "+0", "", "", "{}");
    assert_string_equal(rules_status("a"), "");
    assert_string_equal(rules_status("b"), "QUEUED");
}

/* Of a large task the length and both ends are compared. */
TEST(test_a_repeated_large_call)
{
    static char text[LARGE_BYTES + 1];
    memset(text, 'x', LARGE_BYTES);
    memcpy(text, "{\"args\":[\"", 10);
    memcpy(text + LARGE_BYTES - 3, "\"]}", 3);
    for (int i = 0; i < 3; i++) { /* a call of prune reads two of them */
        const char *id = rules_text("t%d", i);
        EXPECT("", "queue_task", "0", id, "f", "+0", "", "ttl=1", text);
        rules_run_once(id, "COMPLETED");
    }
    rules_now += 1;
    EXPECT("2 1", "prune", "100", "1000");
    EXPECT("1 0", "prune", "100", "1000");
    for (int i = 0; i < 3; i++)
        EXPECT("", "queue_task", "1", rules_text("t%d", i), "f", "+0", "", "",
               text);
    text[LARGE_BYTES - 4] = 'y';
    EXPECT_START("0 EXISTS", "queue_task", "1", "t1", "f", "+0", "", "", text);
    text[LARGE_BYTES - 4] = 'x';
    text[20] = 'y';
    EXPECT_START("0 EXISTS", "queue_task", "1", "t1", "f", "+0", "", "", text);
}

/* What others ask of a task is answered while its id is kept. */
TEST(test_how_it_ended_is_known)
{
    for (int i = 3; i < RULES_STATES; i++)
        rules_bring(rules_states[i], rules_states[i], "ttl=20000");
    rules_now += 20000;
    EXPECT("5 0", "prune", "100", "0");
    for (int i = 3; i < RULES_STATES; i++) {
        const char *id = rules_states[i];
        EXPECT(rules_text("%s 0 - - 0 0 0 -  ", id), "task_status", "3", id);
        EXPECT("1", "deliver", "link", id, "other/child", "-");
        REDIS(rules_text("ended other child main/%s %s", id, id),
              "ZRANGE {stint:main}:messages 0 -1");
        EXPECT("", "messages", "100",
               rules_text("ended other child main/%s %s", id, id));
        rules_queue(rules_text("after-%s", id), rules_text("after=%s", id));
        assert_string_equal(rules_status(rules_text("after-%s", id)),
                            i == 3 ? "QUEUED" : "FAILED");
    }
    EXPECT_START("0 NOTFOUND", "queue_task", "0", "x", "f", "+0", "",
                 "after=nobody", "{}");
}

/* Redis's clock was ahead when the task ended: that must not keep the ids of
 * all that follow until then. */
TEST(test_an_end_that_is_to_come)
{
    rules_now += 100 * HOUR;
    rules_bring("a", "COMPLETED", "ttl=0");
    rules_now -= 100 * HOUR;
    EXPECT("0 0", "prune", "100", "1000");
    rules_bring("b", "COMPLETED", "ttl=0");
    EXPECT("2 0", "prune", "100", "0");
    EXPECT_START("0 EXISTS", "queue_task", "0", "a", "f", "+0", "", "", "{}");
    rules_now += 2 * HOUR;
    rules_queue("a", "");
    rules_queue("b", "");
}

/* As older versions left them; they go an hour after the end. */
TEST(test_ids_of_older_versions)
{
    const char *ticket = "7 5b8217bdeba5";
    REDIS("1", "HSET {stint:main}:task a -");
    REDIS("1", "HSET {stint:main}:state a %s",
          rules_text("COMPLETED %s w1 %" PRId64 " 5 %" PRId64 " run=1", ticket,
                     rules_now, rules_now));
    REDIS("1", "ZADD {stint:main}:ids %s a",
          rules_text("%" PRId64, rules_now + HOUR));
    EXPECT_START("0 EXISTS", "queue_task", "0", "a", "f", "+0", "", "", "{}");
    EXPECT("AGAIN", "report", "w1", "a", ticket, "COMPLETED", "{}");
    rules_now += HOUR - 1;
    EXPECT("0 0", "prune", "100", "1000");
    rules_now += 1;
    EXPECT("1 0", "prune", "100", "1000");
    REDIS("0", "EXISTS {stint:main}:task {stint:main}:state {stint:main}:ids "
               "{stint:main}:settings");
    rules_queue("a", "");
}

static void bring_many(int n)
{
    for (int i = 0; i < n; i++) {
        rules_bring(rules_text("t%02d", i), "COMPLETED", "");
        rules_now += 1;
    }
}

TEST(test_limit)
{
    bring_many(5);
    rules_now += DAY;
    EXPECT("2 1", "prune", "2", "1000");
    EXPECT("2 1", "prune", "2", "1000");
    EXPECT("1 0", "prune", "2", "1000");
    REDIS("0", "EXISTS {stint:main}:task");
}

TEST(test_number_kept)
{
    bring_many(6);
    rules_now += 2 * HOUR;
    EXPECT("4 0", "prune", "100", "2");
    REDIS("t04 t05", "ZRANGE {stint:main}:finished 0 -1");
}

/* More above the number than one call does: it must say so. */
TEST(test_number_kept_says_more)
{
    bring_many(6);
    rules_now += 2 * HOUR;
    EXPECT("2 1", "prune", "2", "2");
    EXPECT("2 0", "prune", "2", "2");
}

/* Within the hour ids stay, but results above the number go, all of them. */
TEST(test_number_kept_within_the_hour)
{
    bring_many(6);
    for (int i = 0; i < 4; i++)
        ASK("prune", "2", "2");
    REDIS("2", "HLEN {stint:main}:task");
    REDIS("2", "HLEN {stint:main}:run");
    EXPECT_START("0 EXISTS", "queue_task", "0", "t00", "f", "+0", "", "", "{}");
}

TEST(test_above_maxmemory)
{
    rules_bring("a", "COMPLETED", "");
    rules_now += DAY;
    REDIS("OK", "CONFIG SET maxmemory 1");
    EXPECT("1 0", "prune", "100", "1000");
    assert_string_equal(rules_status("a"), "");
}

RULES_MAIN()
