/* SPDX-License-Identifier: MIT */
/* complete_step, and what all verbs that store a step have in common. */
#include "flow.h"

static const char *const verbs[] = {"complete_step", "fail_step", "sleep_step",
                                    "await_signal",  "open_call", "store_part",
                                    "await_children"};

TEST(test_a_stored_value_never_changes)
{
    flow_start("");
    STEP_IS("0 step COMPLETED 1 -12 +0 0 pay up", "complete_step", "pay up",
            "12", "one");
    rules_now += 5;
    ASSERT_NO_WRITE(STEP_IS("0 step COMPLETED 1 -12 +0 0 pay up",
                            "complete_step", "pay up", "12", "one"));
    ASSERT_NO_WRITE(STEP_IS("0 step COMPLETED 1 -12 +0 0 pay up one",
                            "complete_step", "pay up", "1", "two"));
    ASSERT_NO_WRITE(STEP_IS("0 step COMPLETED 1 -12 +0 0 pay up one",
                            "fail_step", "pay up", "1", "error"));
    STEP_IS("1 step COMPLETED 1 +5 +5 0 pay up#2", "complete_step", "pay up#2",
            "", "");
    STEP_IS("2 step COMPLETED 1 +5 +5 0 0", "complete_step", "0", "0", "x");
    FIELD_IS("steps", "3");
}

TEST(test_a_run_that_has_lost_its_task_stores_nothing)
{
    const char *old = rules_bring("a", "RUNNING", "");
    EXPECT("OK", "release", "w1", "a", old);
    for (int is_taken = 0; is_taken < 2; is_taken++) {
        for (size_t i = 0; i < sizeof(verbs) / sizeof(*verbs); i++)
            ASSERT_NO_WRITE(EXPECT("STALE", verbs[i], "a", old,
                                   i == 5 ? "x#ids0" : "x", "1", "{}"));
        TAKES(is_taken ? "" : "a");
    }
    EXPECT("STALE", "complete_step", "nosuch", old, "x", "1", "{}");
}

TEST(test_a_run_whose_steps_are_lost_stores_nothing)
{
    flow_start("");
    DONE("kept");
    const char *ahead = rules_text("%s 2", rules_ticket("a"));
    for (size_t i = 0; i < sizeof(verbs) / sizeof(*verbs); i++)
        ASSERT_NO_WRITE(EXPECT("STALE", verbs[i], "a", ahead,
                               i == 5 ? "x#ids0" : "x", "1", "{}"));
    EXPECT_START("OK", "complete_step", "a",
                 rules_text("%s 1", rules_ticket("a")), "x", "1", "{}");
    EXPECT_START("OK", "sleep_step", "a", rules_text("%s 2", rules_ticket("a")),
                 "nap", "+5", "");
}

TEST(test_progress_resets_failures_and_losses)
{
    flow_start("retry=1 delay=0");
    for (int i = 0; i < 3; i++) {
        DONE(rules_text("s%d", i));
        FIELD_IS("failed", "");
        ENDS("TIMEOUT");
        TAKES("a");
    }
    DONE("s2"); /* A replay is no progress. */
    ENDS("FAILED");
    STATUS_IS("a", "FAILED");

    EXPECT("OK", "requeue_task", "a", "0");
    TAKES("a");
    ASK("heartbeat", "w1", "1000", "0");
    rules_now += 1001;
    EXPECT("1 0", "recover", "9", "0");
    flow_wait(0);
    TAKES("a");
    FIELD_IS("away", "1");
    DONE("s3");
    FIELD_IS("away", "");
}

TEST(test_a_name_keeps_its_kind)
{
    flow_start("");
    DONE("x");
    STEP_OK("sleep_step", "nap", "+5", "");
    STEP_REFUSED("-INVALID this name is stored as a step, and cannot be used "
                 "for a sleep",
                 "sleep_step", "x", "+5", "");
    STEP_REFUSED("-INVALID", "complete_step", "nap", "0", "{}");
    STEP_REFUSED("-INVALID", "open_call", "x", "", "{}");
}

TEST(test_malformed_arguments)
{
    const char *const names[] = {
        "", "a\nb", "#2", "a#", "a#b", "a#2#3", rules_text("%0101d", 0)};
    flow_start("");
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        STEP_REFUSED("-INVALID the name", "complete_step", names[i], "0", "{}");
    STEP_REFUSED("-INVALID", "complete_step", "x", "-1", "{}");
    STEP_REFUSED("-INVALID", "complete_step", "x", "1e99", "{}");
    DONE(rules_text("%0100d#10000", 0));
    DONE("\xc3\xa4 %s");
}

TEST(test_the_bounds_of_a_journal)
{
    enum { MOST = 512 * 1024 };
    static char value[MOST + 2];
    flow_start("");
    rules_is_quick = 1;
    memset(value, 'x', MOST + 1);
    STEP_REFUSED("-TOOBIG a step can store at most 524288 bytes",
                 "complete_step", "x", "0", value);
    value[MOST] = '\0';
    STEP_OK("complete_step", "x", "0", value);
    FIELD_IS("bytes", "524289");
    const char *head = rules_text("RUNNING %s w1 1 1 0", rules_ticket("a"));
    rules_redis("HSET {stint:main}:state a %s",
                rules_text("%s steps=1 bytes=16777213", head));
    STEP_REFUSED("-TOOBIG the steps of a workflow can store at most 16777216",
                 "complete_step", "y", "0", rules_text("%0257d", 0));
    /* What cannot become a large value has a reserve. */
    STEP_OK("complete_step", "y", "0", rules_text("%0256d", 0));
    STEP_OK("fail_step", "bad", "0 never", rules_text("%0999d", 0));
    rules_redis("HSET {stint:main}:state a %s",
                rules_text("%s steps=3 bytes=20971517", head));
    STEP_REFUSED("-TOOBIG the steps of a workflow can store at most 20971520",
                 "complete_step", "w", "0", "123");
    DONE("w");
    rules_redis("HSET {stint:main}:state a %s",
                rules_text("%s steps=9999 bytes=1", head));
    DONE("last");
    STEP_REFUSED("-TOOBIG a workflow can have at most 10000 steps, so a plain "
                 "requeue fails again. Let a long loop call start_over",
                 "complete_step", "z", "0", "{}");
}

TEST(test_an_encrypted_value_needs_a_worker_with_its_key)
{
    flow_start("");
    STEP_OK("complete_step", "x", "0", "{\"sealed\":\"7.abc\"}");
    STEP_OK("complete_step", "y", "0", "{\"sealed\":\"4.abc\"}");
    STEP_OK("complete_step", "z", "0", "{\"sealed\":\"9.abc\"}");
    FIELD_IS("stepkey", "4");
    PAUSES();
    TAKES("");
    assert_string_equal(rules_assign("w2", 1, 0, "f f@7"), "a");
}

RULES_MAIN()
