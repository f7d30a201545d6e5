/* SPDX-License-Identifier: MIT */
/* declare_limits. */
#include "rules.h"

#define STORED(text) REDIS(text, "HGET {stint:main}:limits llm")

TEST(test_an_operator_s_settings_last_until_the_declaration_changes)
{
    ASK("declare_limits", "llm", "rate 100 per 60000");
    STORED("rate=100 per=60000");
    ASK("set_limit", "llm", "rate", "5", "running", "2", "paused", "1");
    ASSERT_NO_WRITE(ASK("declare_limits", "llm", "per 60000 rate 100"));
    ASK("declare_limits", "llm", "rate 200 per 60000");
    STORED("rate=200 per=60000 paused=1");
}

TEST(test_a_new_declaration_lets_waiting_tasks_start)
{
    ASK("declare_limits", "llm", "running zero");
    rules_queue("a", "limit=llm/k");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
    ASK("declare_limits", "llm", "running 1");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
}

TEST(test_a_wrong_declaration_changes_nothing)
{
    static const char *const wrong[] = {"rate 5", "running x", "speed 1",
                                        "running"};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++)
        ASSERT_NO_WRITE(assert_non_null(
            strstr(ASK("declare_limits", "ok", "running 1", "llm", wrong[i]),
                   "INVALID")));
}

TEST(test_a_task_costs_what_its_function_says)
{
    ASK("declare_limits", "llm", "rate 1000 per 60000");
    ASK("queue_task", "0i", "early", "f", "+0", "", "", "{}");
    ASK("declare_functions", "f", "cost=llm:400 limit=llm");
    ASK("queue_task", "0i", "late", "f", "+0", "", "", "{}");
    ASK("queue_task", "0i", "own", "f", "+0", "", "cost=llm:7", "{}");
    for (int i = 0; i < 4; i++)
        rules_assign("w1", 1, 0, "f");
    assert_string_equal(rules_field("early", "costs"), "400");
    assert_string_equal(rules_field("late", "costs"), "400");
    assert_string_equal(rules_field("own", "costs"), "7");
}

RULES_MAIN()
