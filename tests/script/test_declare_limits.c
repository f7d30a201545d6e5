/* SPDX-License-Identifier: MIT */
/* declare_limits. */
#include "rules.h"

#define STORED(text) REDIS(text, "HGET {stint:main}:limits llm")

TEST(test_an_operator_s_settings_last_until_the_declaration_changes)
{
    ASK("declare_limits", "w0 0", "llm", "group main rate 100 per 60000");
    STORED("rate=100 per=60000");
    ASK("set_limit", "llm", "rate", "5", "running", "2", "paused", "1");
    ASSERT_NO_WRITE(
        ASK("declare_limits", "w0 0", "llm", "group main per 60000 rate 100"));
    ASK("declare_limits", "w0 0", "llm", "group main rate 200 per 60000");
    STORED("rate=200 per=60000 paused=1");
}

/* The worker `name` has a lease, and its edition has the same name. */
static void declare(const char *name, const char *settings, const char *rules)
{
    char declarer[16];
    snprintf(declarer, sizeof(declarer), "%s %s", name, name);
    ASK("heartbeat", name, "30000", "0");
    ASK("declare_limits", declarer, "llm",
        rules_text("group main %s", settings));
    ASK("declare_functions", declarer, "f", rules);
}

static void declare_old(void)
{
    declare("a", "running 9", "retry=9");
}

static void declare_new(void)
{
    declare("b", "running 2", "retry=2 names=x");
}

static int must_declare(const char *name)
{
    return strstr(ASK("heartbeat", name, "30000", "0", "waits"), "declare") !=
           NULL;
}

#define OPTIONS(text) REDIS(text, "HGET {stint:main}:functions f")

TEST(test_the_newest_of_the_live_declarations_is_in_force)
{
    declare_old();
    declare_new();
    declare_old();
    STORED("running=2");
    OPTIONS("retry=2");
    ASK("heartbeat", "a", "0", "0");
    declare_old(); /* A restart makes nothing newer. */
    STORED("running=2");
    OPTIONS("retry=2");
    assert_false(must_declare("a"));
}

TEST(test_a_rollback_counts_when_the_last_newer_worker_has_gone)
{
    declare_old();
    declare_new();
    ASK("heartbeat", "c", "30000", "0");
    ASK("declare_limits", "c b", "llm", "group main running 2");
    ASK("heartbeat", "b", "0", "0");
    assert_false(must_declare("a"));
    ASK("recover", "100", "0", "c", "");
    STORED("running=2");
    assert_true(must_declare("a"));
    assert_false(must_declare("a"));
    declare_old();
    STORED("running=9");
    OPTIONS("retry=9");
    REDIS("0", "EXISTS {stint:main}:parameters");
    declare_new();
    STORED("running=2");
    ASK("heartbeat", "a", "0", "0");
    ASK("heartbeat", "b", "0", "0");
    STORED("running=2");
    REDIS("0", "EXISTS {stint:main}:declarers {stint:main}:editions "
               "{stint:main}:edition:a {stint:main}:edition:b");
}

TEST(test_an_operator_s_setting_outlasts_known_declarations)
{
    declare("a", "running 9 rate 5 per 1000", "");
    declare("b", "running 2 rate 6 per 1000", "");
    ASK("set_limit", "llm", "running", "9");
    for (int i = 0; i < 2; i++) {
        ASK("heartbeat", "b", "0", "0");
        declare("a", "running 9 rate 5 per 1000", "");
        STORED("running=9 rate=5 per=1000");
        declare("b", "running 2 rate 6 per 1000", "");
        STORED("running=9 rate=6 per=1000");
    }
    declare("c", "running 3", "");
    STORED("running=3");
    ASK("heartbeat", "c", "0", "0");
    declare("b", "running 2 rate 6 per 1000", "");
    STORED("running=2 rate=6 per=1000");
}

TEST(test_a_new_declaration_lets_waiting_tasks_start)
{
    ASK("declare_limits", "w0 0", "llm", "group main running zero");
    rules_queue("a", "limit=llm/k");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
    ASK("declare_limits", "w0 0", "llm", "group main running 1");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
}

TEST(test_a_wrong_declaration_changes_nothing)
{
    static const char *const wrong[] = {"group * rate 5", "group * running x",
                                        "group * speed 1", "group * running",
                                        "running 1"};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++)
        ASSERT_NO_WRITE(
            assert_non_null(strstr(ASK("declare_limits", "w0 0", "ok",
                                       "group main running 1", "llm", wrong[i]),
                                   "INVALID")));
}

TEST(test_a_task_costs_what_its_function_says)
{
    ASK("declare_limits", "w0 0", "llm", "group main rate 1000 per 60000");
    ASK("queue_task", "0i", "early", "f", "+0", "", "", "{}");
    ASK("declare_functions", "w0 0", "f", "cost=llm:400 limit=llm");
    ASK("queue_task", "0i", "late", "f", "+0", "", "", "{}");
    ASK("queue_task", "0i", "own", "f", "+0", "", "cost=llm:7", "{}");
    for (int i = 0; i < 4; i++)
        rules_assign("w1", 1, 0, "f");
    assert_string_equal(rules_field("early", "costs"), "400");
    assert_string_equal(rules_field("late", "costs"), "400");
    assert_string_equal(rules_field("own", "costs"), "7");
}

RULES_MAIN()
