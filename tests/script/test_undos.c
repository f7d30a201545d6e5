/* SPDX-License-Identifier: MIT */
/* undos: the workflows whose undos wait for somebody to act. */
#include "flow.h"
#include "why.h"

#define OWING "ZRANGE {stint:main}:owing 0 -1"
#define ALL   "999999999999999"
#define NONE  "0   "
#define ONE   "1 a  "

static void fail_owing(const char *rules)
{
    flow_start(rules);
    STEP_OK("store_part", "x#owed", "", "{}");
    ENDS("FAILED");
    rules_now++;
}

static void undo_all(void)
{
    TAKES("a");
    STEP_OK("store_part", "run#undo", "", "");
    DONE("x#undo");
    ENDS("COMPLETED");
}

static void lack(void)
{
    TAKES("a");
    STEP_OK("store_part", "run#undo", "", "");
    STEP_OK("store_part", "run#undo", "lacks=g", "");
    ENDS("FAILED");
}

static void prune_all(const char *keep)
{
    for (int i = 0; i < 4; i++)
        ASK("prune", "9", keep);
}

TEST(test_no_retention_deletes_a_workflow_that_owes_undos)
{
    fail_owing("");
    rules_bring("b", "FAILED", "");
    prune_all("1");
    STATUS_IS("a", "FAILED");
    ASK("trim", "failed", "0", ALL, ALL, ALL);
    ASK("set_retention", "1");
    rules_now += 5000;
    prune_all("100");
    assert_string_equal(rules_record("b"), "");
    rules_now += 100 * DAY;
    prune_all("100");
    EXPECT(ONE, "undos");

    EXPECT("STOPPING", "stop_task", "a");
    EXPECT(NONE, "undos");
    undo_all();
    STATUS_IS("a", "STOPPED");
    rules_now += 2 * DAY;
    prune_all("100");
    assert_string_equal(rules_record("a"), "");
}

TEST(test_a_workflow_whose_undo_has_failed_stays_until_it_is_waived)
{
    fail_owing("");
    EXPECT("STOPPING", "stop_task", "a");
    TAKES("a");
    STEP_OK("store_part", "run#undo", "", "");
    ENDS("FAILED");
    rules_now += 15 * DAY;
    prune_all("100");
    EXPECT(ONE, "undos");
    EXPECT("STOPPED", "stop_task", "a", "now");
    EXPECT(NONE, "undos");
    rules_now += DAY;
    prune_all("100");
    assert_string_equal(rules_record("a"), "");
}

TEST(test_it_keeps_the_task_that_it_depends_on)
{
    rules_queue("p", "");
    rules_queue("a", "after=p");
    TAKES("p");
    rules_report("p", "COMPLETED");
    TAKES("a");
    STEP_OK("store_part", "x#owed", "", "{}");
    ENDS("FAILED");
    rules_now += 15 * DAY;
    prune_all("100");
    STATUS_IS("p", "COMPLETED");
}

TEST(test_a_requeue_or_a_deletion_takes_it_out_of_the_index)
{
    fail_owing("");
    REDIS("a", OWING);
    EXPECT("OK", "requeue_task", "a", "0");
    REDIS("", OWING);
    TAKES("a");
    ENDS("FAILED");
    REDIS("a", OWING);
    EXPECT("OK", "delete_task", "a", "now");
    REDIS("", OWING);
}

TEST(test_the_reaper_names_it_once_and_indexes_what_older_scripts_have_stored)
{
    rules_is_quick = 1;
    for (int i = 0; i < 250; i++)
        rules_bring(rules_text("bad%d", i), "FAILED", "");
    rules_now++;
    fail_owing("");
    REDIS("1", "DEL {stint:main}:owing");
    REDIS("1", "ZADD {stint:main}:owing 1 bad0");
    assert_string_equal(strchr(ASK("sample"), ' '), " 1");
    REDIS("", OWING);
    EXPECT(ONE, "undos");
    assert_string_equal(strrchr(ASK("sample"), ' '), " a");
    REDIS("a", OWING);
    assert_null(strchr(ASK("sample"), 'a'));
    EXPECT(ONE, "undos");
}

TEST(test_an_undo_without_its_function_counts_as_parked)
{
    fail_owing("");
    EXPECT("STOPPING", "stop_task", "a");
    lack();
    rules_now += 1000;
    EXPECT("0  a g", "undos");
    EXPECT_START("0 1 ", "stats");
    EXPECT_START("0 1 ", "stats", "dormant", "1000");
    EXPECT_START("1 0 ", "stats", "dormant", "900"); /* It has yet to try. */
    EXPECT("STANDS ", "awaited", "", "a");
    rules_now += 4000;
    EXPECT("MOVES ", "awaited", "", "a");
    EXPECT_START("1 0 ", "stats");
    undo_all();
    REDIS("0", "EXISTS {stint:main}:lacking");
}

TEST(test_a_stop_at_once_ends_the_wait_for_the_function)
{
    fail_owing("");
    EXPECT("STOPPING", "stop_task", "a");
    lack();
    EXPECT("STOPPED", "stop_task", "a", "now");
    REDIS("0", "EXISTS {stint:main}:lacking");
}

TEST(test_an_undo_with_a_limit_of_another_group_is_named_when_it_is_owed)
{
    ASK("declare_functions", "w0 0", "g", "limit=bank/eu");
    ASK("declare_limits", "w0 0", "bank", "group * running 1");
    flow_start("");
    STEP_OK("store_part", "x#owed", "function=g", "{\"sealed\":\"1.AAAA\"}");
    EXPECT(NONE, "undos"); /* The limit has no home yet, and gets none. */
    REDIS("0", "EXISTS {stint:main}:needed");
    ASK("limit_home", "bank", "payments");
    EXPECT(NONE " a g bank payments", "undos");
    assert_non_null(strstr(why_in("a", "11400", ""),
                           "Its undo g cannot run here, because limit bank "
                           "belongs to group payments."));
    ENDS("COMPLETED");
    REDIS("0", "EXISTS {stint:main}:undoers");
}

TEST(test_a_task_that_starts_over_after_a_stop_at_once_owes_its_undos)
{
    flow_start("declare=+0");
    EXPECT("STOPPING", "stop_task", "a", "now");
    EXPECT("0 REPLACED id a", "queue_task", "0", "a", "f", "+0", "",
           "declare=+0 retry=1", "{}");
    ENDS("STOPPED");
    TAKES("a");
    STEP_OK("store_part", "x#owed", "", "{}");
    PAUSES();
    EXPECT("STOPPING", "stop_task", "a");
}

RULES_MAIN()
