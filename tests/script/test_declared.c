/* SPDX-License-Identifier: MIT */
/* Declared tasks: created, changed or left alone, in every state. */
#include "rules.h"

#define CREATED   ""
#define CHANGED   "0 REPLACED id a"
#define UNCHANGED "0 KEPT id a"

static const char *declare(const char *start, const char *rules, int arg)
{
    return ASK("queue_task", "0", "a", "f", start, "+9000000",
               rules_text("%s declare=%s", rules, start),
               rules_text("{\"args\":[%d]}", arg));
}

/* With a start_time long ago. The line matches then, and in so many ms. */
static const char *schedule(const char *line, int64_t in_ms, int arg)
{
    return ASK(
        "queue_task", "0", "a", "f", "5", "",
        rules_text("repeats=0 cron=1 onward=1 declare=5 begin=5 match=%lld",
                   (long long)(rules_now + in_ms)),
        rules_text("{\"vars\":{\"cronline\":\"%d\"},\"cronline\":\"%s\"}", arg,
                   line));
}

TEST(test_the_same_again_writes_nothing)
{
    assert_string_equal(declare("+100", "repeats=0 limit=x", 1), CREATED);
    EXPECT("OK", "disable_task", "a");
    rules_now += 50;
    ASSERT_NO_WRITE(assert_string_equal(declare("+100", "limit=x repeats=0", 1),
                                        UNCHANGED));
    assert_string_equal(declare("+100", "repeats=0 limit=y", 2), CHANGED);
    assert_int_equal(rules_number("a", "next"), RULES_START + 100);
    assert_int_equal(rules_number("a", "expire"), RULES_START + 9000000);
    assert_string_equal(rules_field("a", "disabled"), "1");
}

TEST(test_a_declaration_enables_what_it_has_disabled)
{
    declare("+0", "disabled=1", 1);
    assert_string_equal(declare("+0", "", 1), CHANGED);
    assert_string_equal(rules_run_once("a", "COMPLETED"), "OK");
    ASSERT_NO_WRITE(assert_string_equal(declare("+0", "", 1), UNCHANGED));
}

TEST(test_a_change_is_lost_in_no_state)
{
    for (int i = 0; i < RULES_STATES; i++) {
        rules_clean(NULL);
        rules_bring("a", rules_states[i], "limit=x");
        assert_string_equal(declare("+100", "limit=x level=2", 7), CHANGED);
        if (strcmp(rules_states[i], "RUNNING") == 0)
            assert_string_equal(rules_report("a", "COMPLETED"), "OK");
        REDIS("f {\"args\":[7]}", "HGET {stint:main}:task a");
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
        assert_string_equal(rules_status("a"), "QUEUED");
        assert_int_equal(rules_number("a", "next"), rules_now + 100);
    }
}

TEST(test_the_run_behind_a_change_follows_the_new_cronline)
{
    schedule("old", 10, 1);
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    assert_string_equal(schedule("new", 500, 1), CHANGED);
    assert_string_equal(rules_report("a", "COMPLETED 1000000000010"), "OK");
    assert_int_equal(rules_number("a", "next"), RULES_START + 500);
    assert_string_equal(schedule("new", 600, 2), CHANGED);
    assert_int_equal(rules_number("a", "next"), RULES_START + 500);
    assert_string_equal(schedule("newer", 0, 2), CHANGED);
    assert_int_equal(rules_number("a", "next"), RULES_START);
    rules_run_once("a", "COMPLETED 1000000000900");
    assert_int_equal(rules_number("a", "next"), RULES_START + 900);
    assert_int_equal(rules_number("a", "run"), 2);
    REDIS("2", "LLEN {stint:main}:run:a");
}

TEST(test_a_new_period_moves_a_run_but_no_retry)
{
    declare("+0", "repeats=0 period=100", 1);
    rules_run_once("a", "COMPLETED");
    declare("+0", "repeats=0 period=30 retry=1 delay=5", 1);
    assert_int_equal(rules_number("a", "next"), RULES_START + 30);
    rules_now += 30;
    rules_run_once("a", "FAILED");
    declare("+0", "repeats=0 period=90 retry=1 delay=5", 1);
    assert_int_equal(rules_number("a", "next"), RULES_START + 35);
}

TEST(test_a_refusal_writes_nothing)
{
    rules_bring("a", "RUNNING", "");
    const char *digest = rules_digest();
    assert_non_null(strstr(declare("+0", "limit=x", 1), "STATE limits"));
    assert_non_null(strstr(declare("+0", "cast=1", 1), "STATE broadcast"));
    assert_non_null(strstr(declare("+0", "unique=k", 1), "INVALID id"));
    assert_non_null(strstr(declare("+0", "run=5", 1), "INVALID rules"));
    assert_string_equal(rules_digest(), digest);
}

RULES_MAIN()
