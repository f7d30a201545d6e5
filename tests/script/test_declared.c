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

static const char *declare_json(const char *rules, const char *json)
{
    return ASK("queue_task", "0", "a", "f", "+0", "",
               rules_text("%s declare=+0", rules), json);
}

#define DEFAULTS "period=60000 retry=0 backoff=1 cap=3600000 crashes=3"

TEST(test_naming_a_default_is_no_change)
{
    assert_string_equal(declare_json("", "{}"), CREATED);
    assert_string_equal(
        declare_json("ttl=86400000 " DEFAULTS, "{\"timeout\":60}"), UNCHANGED);
    assert_string_equal(rules_field("a", "crashes"), "3");
    REDIS("f {\"timeout\":60}", "HGET {stint:main}:task a");
    assert_string_equal(rules_run_once("a", "COMPLETED"), "OK");
    ASSERT_NO_WRITE(assert_string_equal(declare_json("", "{}"), UNCHANGED));
    assert_string_equal(declare_json("ttl=5 " DEFAULTS, "{\"timeout\":60}"),
                        CHANGED);
    assert_string_equal(rules_run_once("a", "COMPLETED"), "OK");
    rules_now += 2000;
    (void)ASK("prune", "99", "99");
    REDIS("0", "HEXISTS {stint:main}:task a");
    assert_string_equal(declare_json("ttl=5", "{}"), UNCHANGED);
    assert_string_equal(declare_json("ttl=5", "{\"vars\":{\"timeout\":60}}"),
                        CREATED);
    assert_string_equal(declare_json("ttl=5", "{\"vars\":{}}"), CHANGED);
}

TEST(test_on_failure_alone_runs_no_completed_task_again)
{
    assert_string_equal(declare_json("repeats=2 period=1", "{}"), CREATED);
    for (int i = 0; i < 2; i++, rules_now += 1000)
        assert_string_equal(rules_run_once("a", "COMPLETED"), "OK");
    assert_string_equal(declare_json("repeats=2 period=1 onward=1", "{}"),
                        UNCHANGED);
    assert_string_equal(declare_json("repeats=3 period=1 onward=1", "{}"),
                        CHANGED);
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

/* The run fails for good, times out, is lost too often, or was being stopped. */
TEST(test_a_change_survives_however_the_run_ends)
{
    static const char *const ends[] = {"FAILED", "TIMEOUT", "FAILED !never",
                                       "lost",   "STOPPED", "released"};
    for (int i = 0; i < 6; i++) {
        /* A schedule would stay stopped. */
        const char *rules = i > 3 ? "crashes=1" : "repeats=0 crashes=1";
        rules_clean(NULL);
        declare("+0", rules, 1);
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
        if (i > 3)
            EXPECT("STOPPING", "stop_task", "a");
        assert_string_equal(declare("+0", rules, 2), CHANGED);
        if (i == 3)
            EXPECT("1 0", "recover", "9", "0", "w1", "");
        else if (i == 5)
            EXPECT("OK", "release", "w1", "a", rules_ticket("a"));
        else
            assert_string_equal(rules_report("a", ends[i]), "OK");
        REDIS("1", "LLEN {stint:main}:run:a");
        assert_string_equal(rules_assign("w2", 1, 0, "f"), "a");
        EXPECT("OK", "report", "w2", "a", rules_ticket("a"), "FAILED", "");
        assert_string_equal(rules_status("a"), "FAILED");
    }
}

TEST(test_a_later_stop_ends_a_changed_task)
{
    declare("+0", "", 1);
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    EXPECT("STOPPING", "stop_task", "a");
    assert_string_equal(declare("+0", "", 2), CHANGED);
    EXPECT("STOPPING", "stop_task", "a");
    assert_string_equal(rules_report("a", "STOPPED"), "OK");
    assert_string_equal(rules_status("a"), "STOPPED");
}

static int is_moved(const char *before, const char *after)
{
    const char *rules =
        "repeats=0 cron=1 declare=5 begin=5 match=1000000000777";
    rules_clean(NULL);
    /* A run that is already due would keep its time. */
    EXPECT(CREATED, "queue_task", "0", "a", "f", "1000000000555", "", rules,
           before);
    EXPECT(CHANGED, "queue_task", "0", "a", "f", "5", "", rules, after);
    return rules_number("a", "next") != RULES_START + 555;
}

TEST(test_a_cronline_is_found_however_it_is_written)
{
    assert_true(is_moved("{\"cronline\": \"1\"}", "{\"cronline\": \"2\"}"));
    assert_true(is_moved("{\"timezone\" : \"A\", \"cronline\":\"1\"}",
                         "{\"timezone\" : \"B\", \"cronline\":\"1\"}"));
    assert_true(is_moved("{\"cronline\":\"1\",\"vars\":{\"cronline\":\"}\"}}",
                         "{\"cronline\":\"2\",\"vars\":{\"cronline\":\"}\"}}"));
    assert_false(
        is_moved("{\"cronline\":\"*/2\",\"vars\":{\"timezone\":\"A\"}}",
                 "{\"args\": [\"\\\"{\\\\\"], \"cronline\": \"*\\/2\"}"));
    char padded[2][5100];
    for (int i = 0; i < 2; i++)
        snprintf(padded[i], sizeof(padded[i]),
                 "{\"cronline\":\"%d\",\"args\":[\"%05000d\"]}", i, 0);
    assert_true(is_moved(padded[0], padded[1]));
}

#define SEALED(key) "{\"sealed\":\"" key ".x\"}"

TEST(test_the_same_under_another_key_runs_nothing_again)
{
    for (int i = 0; i < 4; i++) {
        rules_clean(NULL);
        EXPECT(CREATED, "queue_task", "0", "a", "f", "+0", "",
               "seal=7 declare=+0", SEALED("7"));
        if (i > 0)
            rules_assign("w1", i != 1, i == 1, "f f@7");
        if (i > 2)
            rules_report("a", "COMPLETED");
        EXPECT(UNCHANGED, "queue_task", "0", "a", "f", "+0", "",
               "seal=8 declare=+0 same=0", SEALED("8"));
        assert_string_equal(rules_status("a"), rules_states[i]);
        assert_string_equal(rules_field("a", "renew"), "");
        assert_string_equal(rules_field("a", "seal"), "8");
        REDIS("f " SEALED("8"), "HGET {stint:main}:task a");
    }
    EXPECT(CHANGED, "queue_task", "0", "a", "f", "+0", "",
           "seal=9 declare=+0 same=5", SEALED("9"));
}

TEST(test_the_same_under_an_older_key_changes_nothing)
{
    EXPECT(CREATED, "queue_task", "0", "a", "f", "+0", "", "seal=10 declare=+0",
           SEALED("10"));
    ASSERT_NO_WRITE(EXPECT(UNCHANGED, "queue_task", "0", "a", "f", "+0", "",
                           "seal=9 declare=+0 same=0", SEALED("9")));
}

/* The caller cannot decrypt the stored task, so it sends no `same`. */
TEST(test_the_same_under_a_key_that_the_caller_lacks_runs_nothing_again)
{
    EXPECT(CREATED, "queue_task", "0", "a", "f", "+0", "", "seal=7 declare=+0",
           SEALED("7"));
    rules_assign("w1", 1, 0, "f f@7");
    rules_report("a", "COMPLETED");
    EXPECT(UNCHANGED, "queue_task", "0", "a", "f", "+0", "",
           "seal=7 declare=+0 meaning=ab same=0", SEALED("7"));
    EXPECT(UNCHANGED, "queue_task", "0", "a", "f", "+0", "",
           "seal=8 declare=+0 meaning=ab anew=1", SEALED("8"));
    ASSERT_NO_WRITE(EXPECT(UNCHANGED, "queue_task", "0", "a", "f", "+0", "",
                           "seal=8 declare=+0", SEALED("8")));
    assert_string_equal(rules_status("a"), "COMPLETED");
    EXPECT(CHANGED, "queue_task", "0", "a", "f", "+0", "",
           "seal=7 declare=+0 meaning=cd anew=1", SEALED("7"));
}

TEST(test_a_change_without_a_digest_drops_the_old_one)
{
    declare("+0", "meaning=ab", 1);
    assert_string_equal(declare("+0", "", 2), CHANGED);
    assert_string_equal(declare("+0", "meaning=ab", 1), CHANGED);
}

TEST(test_a_change_that_is_taken_back_during_the_run_runs_nothing_again)
{
    declare("+0", "", 1);
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    rules_now += 10;
    assert_string_equal(declare("+500", "anew=1 retry=1", 2), CHANGED);
    assert_string_equal(declare("+0", "anew=1", 3), CHANGED);
    assert_string_equal(declare("+0", "anew=1", 1), CHANGED);
    assert_string_equal(rules_field("a", "outdated"), "");
    assert_int_equal(rules_number("a", "begin"), RULES_START);
    assert_string_equal(rules_report("a", "COMPLETED"), "OK");
    assert_string_equal(rules_status("a"), "COMPLETED");
    REDIS("f {\"args\":[1]}", "HGET {stint:main}:task a");
    ASSERT_NO_WRITE(assert_string_equal(declare("+0", "", 1), UNCHANGED));
}

TEST(test_a_series_keeps_its_times_if_a_change_is_taken_back)
{
    declare("+0", "repeats=0 period=100", 1);
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    declare("+5000", "repeats=0 period=100", 1);
    declare("+0", "repeats=0 period=100", 1);
    assert_string_equal(rules_report("a", "COMPLETED"), "OK");
    assert_int_equal(rules_number("a", "next"), RULES_START + 100);
}

TEST(test_only_the_declaration_of_this_run_takes_a_change_back)
{
    declare("+0", "", 1);
    for (int arg = 2; arg > 0; arg--) {
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
        declare("+0", "", 3);
        declare("+0", "", arg);
        assert_string_equal(rules_report("a", "COMPLETED"), "OK");
        assert_string_equal(rules_status("a"), "QUEUED");
    }
}

static void step_end(void)
{
    EXPECT("OK", "report", "w1", "a", rules_ticket("a"),
           "CONTINUED !signal9000", "1:5");
}

TEST(test_other_arguments_between_two_steps_begin_at_the_first)
{
    declare("+0", "", 1);
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    step_end();
    assert_string_equal(declare("+0", "retry=1", 1), CHANGED);
    REDIS("5", "HGET {stint:main}:step:a state");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
    assert_string_equal(declare("+0", "anew=1", 2), CHANGED);
    REDIS("0", "EXISTS {stint:main}:step:a");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
}

#define SERIES    "repeats=0 period=100 retry=1 delay=0"
#define STORED(n) REDIS("f {\"args\":[" #n "]}", "HGET {stint:main}:task a")

TEST(test_a_schedule_gets_other_arguments_when_its_round_has_ended)
{
    for (int when = 0; when < 3; when++) {
        rules_clean(NULL);
        declare("+0", SERIES, 1);
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
        if (when == 0)
            assert_string_equal(declare("+0", SERIES " anew=1", 2), CHANGED);
        EXPECT("OK", "save_state", "a", rules_ticket("a"), "1", "4");
        assert_string_equal(rules_report("a", "FAILED"), "OK");
        if (when == 1)
            assert_string_equal(declare("+0", SERIES " anew=1", 2), CHANGED);
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
        step_end();
        if (when == 2)
            assert_string_equal(declare("+0", SERIES " anew=1", 2), CHANGED);
        ASSERT_NO_WRITE(
            assert_string_equal(declare("+0", SERIES, 2), UNCHANGED));
        REDIS("5", "HGET {stint:main}:step:a state");
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
        rules_now += 9000;
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
        STORED(1);
        assert_string_equal(rules_report("a", "COMPLETED"), "OK");
        STORED(2);
        REDIS("0", "EXISTS {stint:main}:step:a {stint:main}:pending");
        assert_int_equal(rules_number("a", "next"), rules_now + 100);
        ASSERT_NO_WRITE(
            assert_string_equal(declare("+0", SERIES, 2), UNCHANGED));
    }
}

TEST(test_a_declaration_that_waits_is_taken_back_or_follows_a_stop)
{
    declare("+0", SERIES, 1);
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    step_end();
    declare("+0", SERIES " anew=1", 2);
    assert_string_equal(declare("+0", SERIES, 1), CHANGED);
    REDIS("0", "EXISTS {stint:main}:pending");
    REDIS("5", "HGET {stint:main}:step:a state");
    declare("+0", SERIES " anew=1", 3);
    ASK("stop_task", "a");
    assert_string_equal(rules_status("a"), "STOPPED");
    STORED(3);
}

TEST(test_a_pruned_task_is_declared_again)
{
    static const struct {
        const char *rules;
        int arg;
    } rows[] = {{"ttl=0", 1}, {"ttl=0", 2}, {"ttl=0 retry=1", 2}, {"ttl=0", 1}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        ASK("heartbeat", "w1", "1000", "0");
        assert_string_equal(declare("+0", rows[i].rules, rows[i].arg), CREATED);
        rules_run_once("a", "COMPLETED");
        rules_now += HOUR / 3;
        ASK("prune", "99", "99");
        REDIS("0", "HLEN {stint:main}:task");
        ASSERT_NO_WRITE(assert_string_equal(
            declare("+0", rows[i].rules, rows[i].arg), UNCHANGED));
    }
}

RULES_MAIN()
