/* SPDX-License-Identifier: MIT */
/* The options that are written on a function hold for its tasks. */
#include "rules.h"

#define OPTIONS "retry=5 delay=7 ttl=9000 discard=1 limit=api limit=tenant/all"

static const char *queue(const char *header, const char *id, const char *rules)
{
    return ASK("queue_task", header, id, "f", "+0", "", rules, "{}");
}

static void declare(const char *rules)
{
    EXPECT("", "declare_functions", "w0 0", "f", rules);
}

/* Gives the task to w1, which may take a call to put it before its limits. */
static void start(const char *id)
{
    const char *ids = rules_assign("w1", 1, 0, "f");
    assert_string_equal(*ids ? ids : rules_assign("w1", 1, 0, "f"), id);
}

static void limits_set(void)
{
    (void)ASK("set_limit", "api", "running", "1");
    (void)ASK("set_limit", "tenant", "running", "9");
}

TEST(test_a_task_gets_what_it_does_not_name)
{
    declare(OPTIONS);
    assert_string_equal(queue("0i", "a", "delay=0 limit=tenant/a limit=x"), "");
    assert_string_equal(rules_field("a", "retry"), "5");
    assert_string_equal(rules_field("a", "delay"), "0");
    assert_string_equal(rules_field("a", "ttl"), "9000");
    assert_string_equal(rules_field("a", "discard"), "1");
    assert_string_equal(rules_field("a", "limits"), "api+tenant/a+x");
}

TEST(test_what_a_task_names_as_nothing_wins)
{
    const char *own = "retry=0 unbound=1 retain=1 plural=1";
    assert_string_equal(queue("0i", "a", own), "");
    declare(OPTIONS " unique=");
    assert_string_equal(queue("0i", "b", own), "");
    assert_string_equal(rules_assign("w1", 2, 0, "f"), "a b");
    for (int i = 0; i < 2; i++) {
        const char *id = i == 0 ? "a" : "b";
        assert_string_equal(rules_field(id, "retry"), "0");
        assert_string_equal(rules_field(id, "limits"), "");
        assert_string_equal(rules_field(id, "discard"), "");
        assert_string_equal(rules_field(id, "ttl"), "9000");
    }
}

TEST(test_a_task_that_inherits_max_crashes_does_not_wait_as_running)
{
    assert_string_equal(queue("0i", "a", ""), "");
    assert_string_equal(queue("0i", "b", ""), "");
    declare("crashes=1");
    ASK("assign", "w1", "token", "3", "0", "f", "!ready:1");
    assert_string_equal(rules_status("a"), "RUNNING");
    assert_string_equal(rules_status("b"), "ASSIGNED");
}

TEST(test_a_caller_that_drops_defaults_inherits_nothing)
{
    assert_string_equal(queue("0", "a", ""), "");
    declare(OPTIONS " unique=");
    assert_string_equal(queue("0", "b", ""), "");
    assert_string_equal(rules_assign("w1", 2, 0, "f"), "a b");
    assert_string_equal(rules_report("a", "FAILED"), "OK");
    assert_string_equal(rules_status("a"), "FAILED");
    assert_string_equal(rules_field("b", "retry"), "");
}

TEST(test_a_task_of_delay_inherits_nothing_from_a_namesake)
{
    declare("retry=5");
    (void)ASK("offer_modules", "w1", "f=billing ");
    (void)ASK("offer_modules", "w2", "f=users ");
    EXPECT("", "queue_task", "0i", "a", "f", "+0", "", "",
           "{\"module\":\"users\"}", "b", "f", "+0", "", "", "{}");
    assert_string_equal(rules_field("a", "retry"), "");
    assert_string_equal(rules_field("b", "retry"), "5");
}

TEST(test_a_plain_task_of_a_plain_function_needs_no_record)
{
    declare("");
    assert_string_equal(queue("0i", "a", ""), "");
    assert_string_equal(rules_record("a"), "");
}

TEST(test_tasks_that_came_before_any_worker_keep_the_limit)
{
    limits_set();
    EXPECT("", "queue_task", "0i", "a", "f", "+0", "", "", "f {}", "b", "f",
           "+0", "", "", "f {}");
    assert_string_equal(queue("0i", "c", "limit=tenant/c"), "");
    declare(OPTIONS);
    start("a");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    assert_string_equal(rules_field("c", "limits"), "api+tenant/c");
    assert_string_equal(rules_report("a", "FAILED"), "OK");
    assert_string_equal(rules_status("a"), "QUEUED");
    assert_int_equal(rules_number("a", "next"), rules_now + 7);
}

TEST(test_too_many_limits_let_nothing_run)
{
    const char *own = "limit=w limit=x limit=y";
    for (const char *name = "wxy"; *name != '\0'; name++)
        (void)ASK("set_limit", rules_text("%c", *name), "running", "1");
    assert_string_equal(queue("0i", "a", own), "");
    declare(OPTIONS);
    assert_memory_equal(queue("0i", "b", own), "0 INVALID limits", 16);
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
    assert_string_equal(rules_status("a"), "FAILED");
}

TEST(test_the_caller_makes_the_unique_key)
{
    declare("unique= hold=5");
    ASSERT_NO_WRITE(assert_string_equal(queue("0i", "a", ""),
                                        "0 UNIQUE unique unique= hold=5"));
    assert_string_equal(queue("0i", "a", "unique=k"), "");
    assert_string_equal(rules_field("a", "hold"), "");
}

TEST(test_a_period_passes_only_as_the_delay_of_a_retry)
{
    declare("period=5000 retry=1");
    assert_string_equal(queue("0i", "a", ""), "");
    assert_string_equal(queue("0i", "b", "period=1"), "");
    assert_string_equal(rules_field("a", "period"), "");
    assert_string_equal(rules_field("a", "delay"), "5000");
    assert_string_equal(rules_field("b", "delay"), "");
}

TEST(test_a_schedule_follows_its_function)
{
    limits_set();
    declare(OPTIONS);
    assert_string_equal(queue("0i", "a", "repeats=0 period=0 limit=tenant/a"),
                        "");
    start("a");
    assert_string_equal(rules_field("a", "retry"), "5");
    assert_string_equal(rules_field("a", "limits"), "api+tenant/a");
    assert_string_equal(rules_report("a", "COMPLETED"), "OK");
    declare("ttl=1");
    start("a");
    assert_string_equal(rules_field("a", "retry"), "");
    assert_string_equal(rules_field("a", "limits"), "tenant/a");
}

TEST(test_a_changed_function_changes_no_declaration)
{
    limits_set();
    declare(OPTIONS);
    assert_string_equal(queue("0i", "a", "declare=+0"), "");
    start("a");
    declare("retry=6 limit=tenant/b");
    assert_string_equal(queue("0i", "a", "declare=+0"), "0 KEPT id a");
    assert_string_equal(rules_report("a", "COMPLETED"), "OK");
    declare("");
    assert_string_equal(queue("0i", "a", "declare=+0"), "0 KEPT id a");
    rules_now += 9000;
    assert_string_equal(queue("0i", "a", "retry=1 declare=+0"),
                        "0 REPLACED id a");
}

TEST(test_a_run_that_asks_is_retried_up_to_a_bound)
{
    rules_queue("a", "");
    for (int i = 0; i < 20; i++) {
        assert_string_equal(rules_run_once("a", "FAILED !0"), "OK");
        assert_string_equal(rules_status("a"), "QUEUED");
    }
    assert_string_equal(rules_run_once("a", "FAILED !0"), "OK");
    assert_string_equal(rules_status("a"), "FAILED");
    rules_queue("b", "retry=0");
    assert_string_equal(rules_run_once("b", "FAILED !0"), "OK");
    assert_string_equal(rules_status("b"), "FAILED");
}

TEST(test_each_name_of_a_position_is_remembered)
{
    REDIS("1", "HSET {stint:main}:parameters f user,password"); /* of 0.4.0 */
    EXPECT("user,password user,password", "parameters", "f");
    ASK("declare_functions", "w0 0", "f", "names=user,realm,password");
    EXPECT("user,realm,password user,password realm,password", "parameters",
           "f");
    ASSERT_NO_WRITE(
        ASK("declare_functions", "w0 0", "f", "names=user,realm,password"));
    ASK("declare_functions", "w0 0", "f", "names=user");
    EXPECT("user user,password realm *,password *", "parameters", "f");
    for (int i = 0; i < 30; i++)
        ASK("declare_functions", "w0 0", "f", rules_text("names=n%099d", i));
    assert_non_null(strstr(ASK("parameters", "f"), " *,password realm *,"));
    assert_in_range(strlen(ASK("parameters", "f")), 1500, 1700);
}

TEST(test_wrong_rules_are_refused)
{
    static const char *const wrong[] = {"repeats=0", "retry=x", "hold=5",
                                        "limit=a+b", "retry"};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++)
        ASSERT_NO_WRITE(EXPECT_START("-INVALID", "declare_functions", "w0 0",
                                     "f", wrong[i]));
    EXPECT_START("-INVALID", "declare_functions", "w0 0", "f");
}

RULES_MAIN()
