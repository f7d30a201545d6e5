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

static void search_finish(void)
{
    while (strstr(ASK("sample"), " 1") != NULL)
        continue;
}

TEST(test_the_reaper_searches_once)
{
    others_queue(700);
    old_store("s0");
    /* The end of a search by 0.3.0 does not count. */
    REDIS("2", "HSET {stint:main}:ended indexed 0 indexed_at 1");
    search_finish();
    REDIS("1", "ZCARD {stint:main}:schedules");
    old_store("s1");
    rules_now += HOUR;
    ASK("sample", "1", "1", "1");
    search_finish();
    REDIS("1", "ZCARD {stint:main}:schedules");
}

TEST(test_a_new_group_is_not_searched_after_its_first_sample)
{
    rules_queue("u", "disabled=1");
    ASK("sample");
    others_queue(700);
    assert_string_equal(ASK("schedules", "", "0"), "");
}

/* A cursor from before a restart of Redis may be anywhere. This one is at the end. */
TEST(test_a_search_that_was_cut_off_begins_anew)
{
    others_queue(700);
    for (int i = 0; i < 20; i++)
        old_store(rules_text("s%d", i));
    REDIS("1", "HSET {stint:main}:ended searched 1023");
    ASK("sample", "0", "1");
    search_finish();
    REDIS("20", "ZCARD {stint:main}:schedules");
    ASSERT_NO_WRITE(ASK("sample", "0", "1"));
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
    REDIS("0", "HGET {stint:main}:ended searched");
    assert_non_null(strstr(ASK("schedules", "", "1"),
                           "f {} 8 {1} failing FAILED:5:0 COMPLETED:8:0 "));
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    rules_now += 4;
    EXPECT("OK", "report", "w1", "a", rules_ticket("a"), "FAILED", "{2}");
    assert_string_equal(rules_field("a", "recent"), "F4F5C8");
    assert_int_equal(rules_number("a", "good"), 18);
}

RULES_MAIN()
