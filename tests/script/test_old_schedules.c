/* SPDX-License-Identifier: MIT */
/* The search for schedules that an older version has stored. Its pages depend on
 * the order of Redis's hashes, so both.c cannot compare these tests. */
#include "rules.h"

#define MINUTE INT64_C(60000)
#define HOURLY "repeats=0 period=3600000 onward=1"

/* Stores a schedule as an older version does, which keeps no index. */
static void old_store(const char *id)
{
    REDIS("1", "HSET {stint:main}:task %s %s", id, "f {}");
    REDIS("1", "HSET {stint:main}:state %s %s", id,
          "QUEUED 0 - - 1000000000000 0 0 " HOURLY);
    REDIS("1", "ZADD {stint:main}:queued 1000000000000 %s", id);
}

/* Reads all pages, and returns how many different schedules s0, s1, ... they
 * have. With `is_reaping`, the reaper takes a step after each page. */
static int listed(const char *only_trouble, int is_reaping)
{
    char cursor[4096] = "", is_seen[100] = {0};
    int n = 0;
    do {
        const char *page = ASK("schedules", cursor, only_trouble);
        const char *end = NULL; /* of the cursor */
        for (const char *at = page; (at = strstr(at, " QUEUED ")) != NULL;
             at++) {
            const char *id = at;
            while (*id != 's')
                id--;
            end = end != NULL ? end : id > page ? id - 1 : page;
            n += !is_seen[strtol(id + 1, NULL, 10)]++;
        }
        snprintf(cursor, sizeof(cursor), "%.*s",
                 (int)(end != NULL ? (size_t)(end - page) : strlen(page)),
                 page);
        if (is_reaping)
            ASK("sample");
    } while (*cursor != '\0');
    return n;
}

static void others_queue(int n)
{
    rules_is_quick = 1;
    for (int i = 0; i < n; i++)
        rules_queue(rules_text("t%d", i), "disabled=1");
}

TEST(test_a_reader_finds_old_schedules_before_the_reaper_does)
{
    others_queue(700);
    rules_queue("s0", HOURLY);
    for (int i = 1; i < 70; i++)
        old_store(rules_text("s%d", i));
    rules_now += 2 * MINUTE;
    ASSERT_NO_WRITE(assert_int_equal(listed("0", 0), 70));
    assert_int_equal(listed("1", 0), 70);
    ASK("sample");
    assert_int_equal(listed("0", 0), 70);
    assert_int_equal(listed("0", 1), 70);
}

TEST(test_a_reader_finds_more_old_schedules_than_a_page_has)
{
    rules_is_quick = 1;
    for (int i = 0; i < 40; i++)
        old_store(rules_text("s%d", i));
    assert_int_equal(listed("0", 0), 40);
}

static void search_finish(const char *has_old_scripts)
{
    while (strstr(ASK("sample", "0", "0", has_old_scripts), " 1") != NULL)
        continue;
}

TEST(test_the_reaper_searches_again_only_beside_an_old_program)
{
    others_queue(700);
    search_finish("0");
    old_store("s0");
    search_finish("1");
    rules_now += HOUR;
    search_finish("0");
    REDIS("0", "ZCARD {stint:main}:schedules");
    search_finish("1");
    REDIS("1", "ZCARD {stint:main}:schedules");
    assert_int_equal(listed("0", 0), 1);
}

/* A cursor from before a restart of Redis may be anywhere. This one is at the end. */
TEST(test_a_search_that_was_cut_off_begins_anew)
{
    others_queue(700);
    for (int i = 0; i < 20; i++)
        old_store(rules_text("s%d", i));
    REDIS("1", "HSET {stint:main}:ended indexed 1023");
    ASK("sample", "0", "1");
    search_finish("0");
    REDIS("20", "ZCARD {stint:main}:schedules");
    ASSERT_NO_WRITE(ASK("sample", "0", "1"));
}

TEST(test_the_reaper_starts_over_when_it_is_told_to)
{
    others_queue(700);
    while (strstr(ASK("sample", "0"), " 1") != NULL)
        continue;
    old_store("s0");
    ASK("sample", "1");
    assert_int_equal(listed("0", 0), 1);
    assert_int_equal(listed("0", 1), 1);
}

TEST(test_a_search_finds_a_schedule_that_an_older_version_has_enabled)
{
    rules_is_quick = 1;
    rules_queue("s0", HOURLY " disabled=1");
    REDIS("1", "ZREM {stint:main}:held s0");
    REDIS("0", "HSET {stint:main}:state s0 %s",
          "QUEUED 0 - - 1000000000000 0 0 " HOURLY);
    REDIS("1", "ZADD {stint:main}:queued 1000000000000 s0");
    rules_now += 2 * MINUTE;
    assert_int_equal(listed("1", 0), 1);
    ASK("sample");
    assert_non_null(strstr(ASK("schedules", "I", "1"), "late"));
}

TEST(test_a_schedule_of_an_older_version_is_found_with_its_runs)
{
    rules_is_quick = 1;
    for (int i = 0; i < 700; i++)
        rules_queue(rules_text("t%d", i), "disabled=1");
    REDIS("1", "HSET {stint:main}:task a %s", "f {}");
    REDIS("1", "HSET {stint:main}:state a %s",
          "QUEUED 2 - - 1000000000000 30 35 " HOURLY " run=1 failed=1 past=1");
    REDIS("1", "ZADD {stint:main}:queued 1000000000000 a");
    REDIS("2", "LPUSH {stint:main}:run:a %s %s", "COMPLETED 1 w1 10 18 ",
          "FAILED 2 w1 30 35 {1}");
    int calls = 1;
    while (strstr(ASK("sample"), " 1") != NULL)
        assert_in_range(++calls, 2, 8);
    assert_int_not_equal(calls, 1);
    REDIS("0", "HGET {stint:main}:ended indexed");
    assert_non_null(strstr(ASK("schedules", "", "1"),
                           "f {} 8 {1} failing FAILED:5:0 COMPLETED:8:0 "));
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    rules_now += 4;
    EXPECT("OK", "report", "w1", "a", rules_ticket("a"), "FAILED", "{2}");
    assert_string_equal(rules_field("a", "recent"), "F4F5C8");
    assert_int_equal(rules_number("a", "good"), 18);
}

RULES_MAIN()
