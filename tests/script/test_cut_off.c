/* SPDX-License-Identifier: MIT */
/* With max_crashes=1, neither release nor recover repeats a run that has begun. */
#include "rules.h"

#define JOB "crashes=1 cron=1 repeats=0 onward=1"

static void w1_is_lost(void)
{
    ASK("heartbeat", "w1", "0", "0");
    EXPECT("1 0", "recover", "9", "0");
}

/* Cuts the run of w1 off, by a shutdown or by the loss of that worker. */
static void cut(int is_lost, const char *ticket)
{
    if (is_lost)
        w1_is_lost();
    else
        EXPECT("OK", "release", "w1", "a", ticket);
}

TEST(test_a_run_that_has_begun_fails)
{
    static const char *const rows[][2] = {
        {"", "its worker was shut down, or its shared process ended"},
        {" apart", "its call of many tasks has failed"},
        {" disturbed", "its process was disturbed"}};

    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        rules_clean(NULL);
        const char *ticket = rules_bring("a", "RUNNING", "crashes=1 retry=5");
        EXPECT("OK", "release", "w1", "a",
               rules_text("%s%s", ticket, rows[i][0]));
        assert_string_equal(rules_status("a"), "FAILED");
        REDIS(rules_text("{\"error\":\"%s, and the run is not repeated "
                         "(max_crashes)\"}",
                         rows[i][1]),
              "HGET {stint:main}:run a");
        ASSERT_NO_WRITE(EXPECT("STALE", "release", "w1", "a", ticket));
    }
}

TEST(test_other_runs_go_back)
{
    static const char *const rows[][3] = {{"ASSIGNED", "crashes=1", ""},
                                          {"RUNNING", "crashes=1", " unbegun"},
                                          {"RUNNING", "crashes=1", " unrun"},
                                          {"RUNNING", "crashes=1", " !zone"},
                                          {"RUNNING", "crashes=1", " @7"},
                                          {"RUNNING", "crashes=2", ""}};

    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        rules_clean(NULL);
        const char *ticket = rules_bring("a", rows[i][0], rows[i][1]);
        EXPECT("OK", "release", "w1", "a",
               rules_text("%s%s", ticket, rows[i][2]));
        assert_string_equal(rules_status("a"), "QUEUED");
    }
}

TEST(test_a_period_goes_on)
{
    for (int is_lost = 0; is_lost < 2; is_lost++) {
        rules_clean(NULL);
        cut(is_lost, rules_bring("a", "RUNNING",
                                 "crashes=1 repeats=0 period=90000 onward=1"));
        assert_string_equal(rules_status("a"), "QUEUED");
        assert_int_equal(rules_number("a", "next"), RULES_START + 90000);
        assert_int_equal(rules_number("a", "failed"), 1);
        rules_clean(NULL);
        cut(is_lost, rules_bring("a", "RUNNING", "crashes=1 repeats=0"));
        assert_string_equal(rules_status("a"), "FAILED"); /* on_failure=end */
    }
}

/* The next worker skips a run, and so tells the next match. That it is cut off,
 * too, costs nothing. */
TEST(test_a_cronline_goes_on)
{
    for (int is_lost = 0; is_lost < 2; is_lost++) {
        rules_clean(NULL);
        const char *ticket = rules_bring("a", "RUNNING", JOB);
        rules_now += 5000;
        int64_t dropped_ms = rules_now;
        for (int i = 0; i < 2; i++) {
            cut(is_lost, ticket);
            assert_string_equal(rules_status("a"), "QUEUED");
            assert_int_equal(rules_number("a", "next"), dropped_ms);
            assert_int_equal(rules_number("a", "dropped"), dropped_ms);
            assert_int_equal(rules_number("a", "failed"), 1);
            rules_now += 10;
            ASK("heartbeat", "w1", "1000000", "0");
            assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
            ticket = rules_text("%s", rules_ticket("a"));
        }
        EXPECT("OK", "report", "w1", "a", ticket,
               rules_text("STOPPED %lld !missed", RULES_START + 60000LL), "");
        assert_string_equal(rules_status("a"), "QUEUED");
        assert_int_equal(rules_number("a", "next"), RULES_START + 60000);
        assert_string_equal(rules_field("a", "dropped"), "");
    }
}

/* The skip is no run, and must not hide the error. */
TEST(test_the_error_is_that_of_the_run)
{
    for (int is_lost = 0; is_lost < 2; is_lost++) {
        rules_clean(NULL);
        cut(is_lost, rules_bring("a", "RUNNING", JOB));
        assert_string_equal(rules_assign("w2", 1, 0, "f"), "a");
        EXPECT("OK", "report", "w2", "a", rules_ticket("a"),
               rules_text("STOPPED %lld !missed", RULES_START + 60000LL),
               "{\"error\":\"skipped\"}");
        REDIS("1", "LLEN {stint:main}:run:a");
        assert_memory_equal(rules_redis("LINDEX {stint:main}:run:a 0"),
                            "FAILED ", 7);
        assert_non_null(strstr(ASK_ALL("schedules", "", "1"),
                               "and the run is not repeated (max_crashes)"));
        REDIS("1", "HGET {stint:main}:measures gF");
    }
}

/* The matches after the lost one still get their runs. */
TEST(test_missed_all)
{
    rules_bring("a", "RUNNING", JOB " missed=1");
    rules_now += 500000;
    w1_is_lost();
    assert_int_equal(rules_number("a", "next"), RULES_START);
    assert_int_equal(rules_number("a", "dropped"), RULES_START);
    assert_string_equal(rules_field("a", "planned"), "");
}

TEST(test_the_run_may_finish_unless_it_is_stopped)
{
    const char *ticket = rules_bring("a", "RUNNING", JOB);
    w1_is_lost();
    EXPECT("NEW 0 0 0 0", "heartbeat", "w1", "1000000", "1", "a", ticket);
    assert_string_equal(rules_assign("w2", 1, 0, "f"), "a");
    EXPECT("OK 0 0 0 0", "heartbeat", "w1", "1000000", "1", "a", ticket);
    ASK("stop_task", "a");
    EXPECT("OK", "report", "w2", "a", rules_ticket("a"), "STOPPED", "");
    EXPECT(rules_text("OK 0 0 0 1 a %s", ticket), "heartbeat", "w1", "1000000",
           "1", "a", ticket);
}

TEST(test_a_broadcast_is_not_fired_again)
{
    for (int is_lost = 0; is_lost < 2; is_lost++) {
        rules_clean(NULL);
        ASK("heartbeat", "w2", "0", "0");
        rules_queue("b", "cast=1 crashes=1");
        EXPECT("1 0", "fire", "9");
        assert_string_equal(rules_assign("w1", 0, 0, "f"), "b@1");
        if (is_lost)
            w1_is_lost();
        else
            EXPECT("OK", "release", "w1", "b@1", rules_ticket("b@1"));
        assert_string_equal(rules_status("b"), "FAILED");
    }
}

RULES_MAIN()
