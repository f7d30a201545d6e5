/* SPDX-License-Identifier: MIT */
/* The wait of a workflow whose run has lacked a patch, and the verb
 * patch_waits. */
#include "flow.h"
#include "why.h"

#define INDEX  "{stint:main}:patchwaits"
#define LISTED "0 a patched:provider provider"

static void lacks(void)
{
    EXPECT_START("OK", "report", "w1", "a", rules_ticket("a"),
                 "CONTINUED !patch1 @f", "0:");
}

/* Starts a, and stores a patch with a step of its new way. */
static void patched_start(const char *rules)
{
    flow_start(rules);
    DONE("reserve");
    DONE("patched:provider");
    DONE("pay2");
}

/* Returns for how many tasks a worker that drains does not wait. */
static const char *dormant(void)
{
    return strrchr(ASK("stats", "dormant"), ' ') + 1;
}

static void nothing_waits(void)
{
    EXPECT("0", "patch_waits");
    REDIS("0", "EXISTS " INDEX);
}

TEST(test_the_wait_doubles_up_to_five_minutes_and_costs_no_attempt)
{
    static const int seconds[] = {5, 10, 20, 40, 80, 160, 300, 300};
    patched_start("");
    for (size_t i = 0; i < sizeof(seconds) / sizeof(*seconds); i++) {
        lacks();
        DUE_IN(seconds[i] * 1000);
        FIELD_IS("failed", "");
        ASSERT_NO_WRITE(EXPECT(LISTED, "patch_waits"));
        rules_now += seconds[i] * 1000 - 1;
        TAKES("");
        rules_now++;
        TAKES("a");
        nothing_waits();
    }
    ENDS("COMPLETED");
    FIELD_IS("patch", "");
}

TEST(test_a_run_with_the_patch_ends_the_doubling)
{
    patched_start("");
    lacks();
    EXPECT("QUEUED", "run_now", "a");
    TAKES("a");
    STEP_OK("sleep_step", "nap", "+500", "");
    PAUSES();
    nothing_waits();
    rules_now += 500;
    TAKES("a");
    lacks();
    DUE_IN(5000);
}

TEST(test_run_now_ends_no_other_wait)
{
    patched_start("");
    STEP_OK("await_signal", "approval", "", "");
    lacks();
    DUE_IN(5000);
    EXPECT("QUEUED", "run_now", "a");
    TAKES("a");
    STEP_IS("3 signal WAITING 1 +0 0 0 approval", "await_signal", "approval",
            "", "");
}

TEST(test_the_failures_of_a_step_still_count)
{
    patched_start("retry=1 delay=0");
    STEP_OK("fail_step", "ship", "0", "{}");
    ENDS("FAILED");
    rules_now = rules_number("a", "next");
    TAKES("a");
    lacks();
    FIELD_IS("failed", "1");
}

TEST(test_a_draining_worker_does_not_wait)
{
    patched_start("");
    lacks();
    assert_string_equal(dormant(), "1");
    EXPECT("STANDS ", "awaited", "", "a");
    rules_now += 5000;
    assert_string_equal(dormant(), "0");
    EXPECT("MOVES ", "awaited", "", "a");
}

TEST(test_a_disabled_workflow_hides_no_other_task_from_a_draining_worker)
{
    patched_start("");
    lacks();
    rules_queue("b", "");
    ASK("disable_task", "a");
    assert_string_equal(dormant(), "0");
    ASK("enable_task", "a");
    assert_string_equal(dormant(), "1");
}

TEST(test_a_stop_and_a_deletion_end_the_wait)
{
    patched_start("");
    lacks();
    EXPECT("STOPPED", "stop_task", "a");
    nothing_waits();
    rules_clean(NULL);
    patched_start("");
    lacks();
    ASK("delete_task", "a");
    nothing_waits();
}

TEST(test_a_stopped_workflow_undoes_at_once)
{
    patched_start("");
    STEP_OK("store_part", "pay2#owed", "", "{}");
    lacks();
    ASK("stop_task", "a");
    nothing_waits();
    TAKES("a");
}

TEST(test_why_names_the_patch_and_the_way_out)
{
    patched_start("");
    lacks();
    const char *text = why_in("a", "11400", "");
    assert_non_null(strstr(text, "patch provider, and waits for code"));
    assert_non_null(strstr(text, "tried again in 5"));
    assert_non_null(strstr(text, "--from-step and the step patched:provider"));
    assert_non_null(strstr(text, "all steps behind the patch run again"));
}

TEST(test_a_second_marker_names_the_same_patch)
{
    flow_start("");
    DONE("patched:provider");
    DONE("patched:provider#2");
    DONE("pay2");
    lacks();
    const char *text = why_in("a", "11400", "");
    assert_non_null(strstr(text, "patch provider, and waits for code"));
    assert_non_null(strstr(text, "the step patched:provider#2"));
}

TEST(test_a_marker_is_voided_once)
{
    flow_start("");
    DONE("patched:provider");
    STEP_OK("store_part", "patched:provider#void", "", "");
    STEP_OK("store_part", "patched:provider#void", "", "");
    FIELD_IS("steps", "2");
}

RULES_MAIN()
