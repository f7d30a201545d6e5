/* SPDX-License-Identifier: MIT */
/* change_tasks: what becomes of an action that is cut off or repeated.
 * test_dependents.c and test_find.c run whole actions. */
#include <stdio.h>

#include "rules.h"

TEST(test_a_doomed_task_is_stopped_by_its_parent)
{
    rules_queue("p", "");
    rules_queue("c", "after=p disabled=1");
    rules_queue("g", "after=c");
    DOOM("c");
    EXPECT("STOPPED", "stop_task", "p");
    assert_string_equal(rules_status("c"), "STOPPED");
    assert_string_equal(rules_status("g"), "FAILED");
}

TEST(test_a_doom_ends_within_seconds)
{
    rules_queue("p", "");
    rules_queue("c", "after=p");
    DOOM("c");
    rules_now += 5000;
    EXPECT("STOPPED", "stop_task", "p");
    assert_string_equal(rules_status("c"), "FAILED");
}

#define DELETE_ALL()                                                           \
    ASK_ALL("change_tasks", "", "8", "action", "delete", "token", "7",         \
            "parts", "main", "function", "f")

TEST(test_a_repeated_call_gets_the_first_reply)
{
    rules_queue("a", "");
    rules_queue("b", "");
    char first[2048];
    snprintf(first, sizeof(first), "%s", DELETE_ALL());
    REDIS("0", "HLEN {stint:main}:task");
    assert_non_null(strstr(first, "[count,done,2]"));
    assert_string_equal(DELETE_ALL(), first);
}

#define STOP_AND_TELL()                                                        \
    ASK_ALL("change_tasks", "", "10", "action", "stop", "token", "7", "parts", \
            "main", "function", "f", "tell", "found")

TEST(test_also_with_its_rows)
{
    rules_queue("a", "");
    char first[2048];
    snprintf(first, sizeof(first), "%s", STOP_AND_TELL());
    assert_non_null(strstr(first, "[task,main,a,0,match,,STOPPED,"));
    assert_string_equal(STOP_AND_TELL(), first);
}

RULES_MAIN()
