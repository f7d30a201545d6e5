/* SPDX-License-Identifier: MIT */
/* New workflows wait while memory is short and their function holds over half
 * of it. With a maxmemory of one byte, the values can be small. */
#include "why.h"

#define DIGEST       "1111111111111111111111111111111111111111"
#define HEAVY        "{stint:main}:heavy"
#define FULL()       REDIS("OK", "CONFIG SET maxmemory 1")
#define ASSIGNS(ids) assert_string_equal(rules_assign("w1", 9, 0, "f g"), ids)

/* Lets the task `a` store four bytes. Its worker says that Redis has room for 4. */
static void heavy_make(void)
{
    rules_bring("a", "RUNNING", "");
    EXPECT("OK", "put_piece", "a", rules_ticket("a"), "s", DIGEST, "0", "1",
           "1", "1", "f", "=abc");
    REDIS("f", "ZRANGE " HEAVY " 0 -1");
}

TEST(test_a_new_workflow_waits_until_the_values_can_be_deleted)
{
    heavy_make();
    rules_queue("b", "");
    rules_queue("c", "limit=api");
    rules_queue_at("other", "g", "+0", "", "");
    int64_t due_ms = rules_now;
    FULL();
    ASSIGNS("other");
    EXPECT("f 4", "large_values", "waiting");
    rules_now += 600;
    ASSIGNS("");
    assert_string_equal(rules_report("a", "FAILED"), "OK");
    rules_now += 600;
    ASSIGNS(""); /* The reaper still leaves that task alone. */
    rules_now += 1500;
    assert_int_equal(strlen(rules_assign("w1", 9, 0, "f")), strlen("b c"));
    assert_int_equal(rules_number("b", "next"), due_ms);
    assert_string_equal(rules_field("b", "putoff"), "");
    REDIS("0", "EXISTS {stint:main}:run:b " HEAVY);
    REDIS("OK", "CONFIG SET maxmemory 0");
    EXPECT("OK", "requeue_task", "a", "0");
    REDIS("f", "ZRANGE " HEAVY " 0 -1");
    ASK("delete_task", "a");
    REDIS("0", "EXISTS {stint:main}:footprints " HEAVY);
}

TEST(test_nothing_waits_that_may_free_memory)
{
    EXPECT("OK", "set_limit", "one", "running", "1");
    rules_bring("begun", "RUNNING", "");
    heavy_make();
    EXPECT_START("OK", "complete_step", "begun", rules_ticket("begun"), "s",
                 "0", "{}");
    EXPECT("OK", "release", "w1", "begun", rules_ticket("begun"));
    EXPECT_START("OK", "open_call", "a", rules_ticket("a"), "c", "", "{}");
    rules_queue("child",
                rules_text("caller=main/a@%s", rules_field("a", "life")));
    rules_queue("ordered", "limit=one");
    rules_queue("new", "");
    FULL();
    rules_assign("w1", 9, 0, "f");
    assert_string_equal(rules_status("new"), "QUEUED");
    assert_string_equal(rules_status("begun"), "RUNNING");
    assert_string_equal(rules_status("child"), "RUNNING");
    assert_string_equal(rules_status("ordered"), "RUNNING");
}

TEST(test_more_memory_ends_the_wait)
{
    heavy_make();
    rules_queue("b", "");
    FULL();
    ASSIGNS("");
    REDIS("OK", "CONFIG SET maxmemory 1gb");
    rules_now += 600;
    ASSIGNS("b");
}

TEST(test_nothing_waits_while_redis_has_room)
{
    heavy_make();
    rules_queue("b", "");
    REDIS("OK", "CONFIG SET maxmemory 1gb");
    REDIS("0", "HSET {stint:main}:footprints f %s", "600000000 4 0 0 0");
    ASSIGNS("b");
    REDIS("f", "ZRANGE " HEAVY " 0 -1");
}

TEST(test_a_prefetched_workflow_waits_too)
{
    rules_bring("b", "ASSIGNED", "");
    heavy_make();
    FULL();
    EXPECT("STALE", "start", "w1", "b", rules_text("%s @f", rules_ticket("b")));
    assert_string_equal(rules_status("b"), "QUEUED");
    ASK("stop_task", "b");
    assert_string_equal(rules_field("b", "putoff"), "");
}

TEST(test_an_archiver_writes_at_once_after_large_values_have_ended)
{
    ASK("set_archive", "1");
    heavy_make();
    rules_bring("small", "COMPLETED", "");
    EXPECT("", "large_values", "unarchived");
    assert_string_equal(rules_report("a", "FAILED"), "OK");
    EXPECT("f 4", "large_values", "unarchived");
    ASK("set_archive", "0");
    EXPECT("", "large_values", "unarchived");
}

TEST(test_why_names_memory_and_the_function)
{
    rules_bring("parent", "RUNNING", "");
    heavy_make();
    EXPECT_START("OK", "open_call", "parent", rules_ticket("parent"), "c", "",
                 "{}");
    rules_queue("b", "");
    FULL();
    ASSIGNS("");
    assert_non_null(strstr(why_in("b", "11400", ""),
                           "short of memory, and the unfinished tasks of f"));
    const char *text = why_in("parent", "11400", "");
    assert_non_null(strstr(text, "waits for room for its children"));
    assert_non_null(strstr(text, "The tasks of f hold 1 MiB"));
}

RULES_MAIN()
