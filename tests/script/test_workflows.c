/* SPDX-License-Identifier: MIT */
/* Where a workflow meets the other rules: its end, a requeue, a series, why,
 * repairs and so on. test_open_call.c has the tasks that it calls. */
#include <hiredis/hiredis.h>

#include "flow.h"
#include "why.h"

#define REQUEUES(how)       EXPECT("OK", "requeue_task", "a", how)
#define REQUEUE_KEEPS(step) EXPECT("OK  " step, "requeue_task", "a", "0")
#define X_DONE              "  0 step COMPLETED 1 +0 +0 0 x {}"

static void fail_for_good(const char *name)
{
    STEP_OK("fail_step", name, "0 never", "e");
}

static void sleep_a_second(void)
{
    STEP_OK("sleep_step", "nap", "+1000", "");
    PAUSES();
}

/* ---- The end ------------------------------------------------------------ */

TEST(test_the_journal_stays_until_the_task_is_deleted)
{
    flow_start("ttl=5");
    DONE("x");
    EXPECT("OK", "save_state", "a", rules_ticket("a"), "1", "state");
    ENDS("COMPLETED @f");
    JOURNAL_IS(X_DONE);
    FIELD_IS("saved", "1");
    rules_now += 5;
    EXPECT("1 0", "prune", "9", "9");
    REDIS("0", "EXISTS " JOURNAL);
    REDIS("0", "EXISTS {stint:main}:step:a");
}

TEST(test_with_discard_results_it_stays_until_the_task_completes)
{
    flow_start("discard=1");
    DONE("x");
    ENDS("FAILED");
    REQUEUES("0");
    TAKES("a");
    JOURNAL_IS(X_DONE);
    ENDS("COMPLETED");
    REDIS("0", "EXISTS " JOURNAL);
}

TEST(test_any_task_that_continues_gets_its_retries_back)
{
    flow_start("retry=1 delay=0");
    for (int i = 0; i < 2; i++) {
        ENDS("FAILED");
        TAKES("a");
        EXPECT("OK", "report", "w1", "a", rules_ticket("a"), "CONTINUED !0",
               "0:");
        FIELD_IS("failed", "");
        TAKES("a");
    }
}

/* ---- Requeueing --------------------------------------------------------- */

TEST(test_requeue_goes_on_from_the_step_that_failed)
{
    flow_start("");
    DONE("x");
    fail_for_good("y");
    ENDS("FAILED !never");
    REQUEUES("0");
    JOURNAL_IS(X_DONE "  1 step RETRYING 1 +0 0 0 y e");
    FIELD_IS("gen", "");
    TAKES("a");
    STEP_IS("1 step COMPLETED 2 +0 +0 0 y", "complete_step", "y", "0", "v");
}

TEST(test_a_failure_that_was_undone_stays)
{
    flow_start("");
    fail_for_good("y");
    DONE("undo");
    ENDS("FAILED");
    REQUEUE_KEEPS("y");
    TAKES("a");
    STEP_IS("0 step FAILED 1 +0 +0 0 y e", "complete_step", "y", "0", "v");
}

TEST(test_why_tells_what_a_requeue_relies_on)
{
    flow_start("");
    DONE("undo");
    ENDS("FAILED");
    assert_non_null(strstr(why_of("a"), "relies on all completed steps"));
}

TEST(test_steps_that_ran_beside_a_failure_do_not_keep_it)
{
    flow_start("");
    fail_for_good("old");
    STEP_OK("fail_step", "y", "0 never seen=1", "e");
    STEP_OK("fail_step", "z", "0 never seen=1", "e");
    STEP_OK("complete_step", "beside", "0 seen=1", "");
    STEP_OK("await_signal", "go", " seen=1", "");
    for (int i = 0; i < 2; i++) {
        ENDS("FAILED");
        REQUEUE_KEEPS("old");
        JOURNAL_IS("  0 step FAILED 1 +0 +0 0 old e  "
                   "1 step RETRYING 1 +0 0 0 y e  "
                   "2 step RETRYING 1 +0 0 0 z e  "
                   "3 step COMPLETED 1 +0 +0 0 beside   "
                   "4 signal WAITING 1 +0 0 0 go");
        TAKES("a");
    }
    fail_for_good("y");
    STEP_OK("complete_step", "undo", "0 seen=2", "");
    STEP_IS("2 step COMPLETED 2 +0 +2 0 z", "complete_step", "z", "0", "v");
    ENDS("FAILED");
    assert_non_null(
        strstr(why_of("a"), "A requeue keeps the failure of step y,"));
    REQUEUE_KEEPS("y");
    TAKES("a");
    STEP_IS("1 step FAILED 2 +0 +1 0 y e", "complete_step", "y", "0", "v");
}

TEST(test_requeue_opens_calls_again)
{
    flow_start("");
    flow_call("c");
    flow_call("d");
    fail_for_good("d");
    for (int i = 2; i <= 3; i++) {
        ENDS("FAILED");
        REQUEUES("0");
        assert_string_equal(flow_plain(ASK("load_steps", "a", "-", "0")),
                            rules_text("OK  0 call REQUEUED %d +0 0 0 c {}  "
                                       "1 call REQUEUED %d +0 0 0 d e",
                                       i, i));
        TAKES("a");
    }
    STEP_IS("1 call WAITING 3 +0 0 0 d", "open_call", "d", "", "new");
    STEP_IS("1 call WAITING 3 +0 0 0 d new", "open_call", "d", "", "");
}

TEST(test_a_stopped_workflow_goes_on_waiting)
{
    flow_start("");
    STEP_OK("await_signal", "go", "+1000", "");
    PAUSES();
    EXPECT("STOPPED", "stop_task", "a");
    rules_now += 10;
    REQUEUES("0");
    DUE_IN(990);
    EXPECT("WOKEN", "signal_task", "a", "k", "{}", "go");
}

TEST(test_a_reset_and_a_success_start_over)
{
    flow_start("");
    DONE("x");
    sleep_a_second();
    EXPECT("STOPPED", "stop_task", "a");
    REQUEUES("1");
    JOURNAL_IS("");
    FIELD_IS("gen", "1");
    TAKES("a");
    DONE("x");
    ENDS("COMPLETED");
    REQUEUES("0");
    JOURNAL_IS("");
    FIELD_IS("gen", "2");
}

TEST(test_from_a_step)
{
    flow_start("");
    DONE("x");
    const char *bytes = rules_field("a", "bytes");
    STEP_OK("complete_step", "y", "0", "old y");
    STEP_OK("complete_step", "z", "0", "old z");
    sleep_a_second();
    EXPECT_START("-STATE", "requeue_task", "a", "=y");
    EXPECT("STOPPED", "stop_task", "a");
    ASSERT_NO_WRITE(
        EXPECT_START("-INVALID from_step", "requeue_task", "a", "="));
    ASSERT_NO_WRITE(
        EXPECT_START("-INVALID from_step", "requeue_task", "a", "=nosuch"));
    EXPECT("OK", "requeue_task", "a", "=y", "7");
    ASSERT_NO_WRITE(EXPECT("OK", "requeue_task", "a", "=y", "7"));
    JOURNAL_IS(X_DONE);
    FIELD_IS("gen", "1");
    FIELD_IS("bytes", bytes);

    /* The steps may come in another order, and nothing of the old ones shows. */
    TAKES("a");
    STEP_IS("1 step COMPLETED 1 +0 +1 0 z", "complete_step", "z", "0", "");
    STEP_IS("2 step COMPLETED 1 +0 +1 0 y", "complete_step", "y", "0", "new");
    DONE("w");
    STEP_IS("4 sleep WAITING 1 +0 0 +5 nap", "sleep_step", "nap", "+5", "");
    ENDS("COMPLETED");
    REQUEUES("=w");
    JOURNAL_IS(X_DONE "  1 step COMPLETED 1 +0 +1 0 z   "
                      "2 step COMPLETED 1 +0 +1 0 y new");
    EXPECT("STOPPED", "stop_task", "a");
    EXPECT_START("-INVALID from_step", "requeue_task", "a", "=nap");
    REQUEUES("=x");
    REDIS("0", "EXISTS " JOURNAL);
    FIELD_IS("gen", "3");
}

TEST(test_from_a_step_takes_no_results_from_an_earlier_call)
{
    flow_start("");
    flow_call("c");
    STEP_OK("store_part", "c#results0", "", "{}");
    DONE("beside");
    STEP_OK("store_part", "c#results1", "", "{}");
    DONE("c");
    DONE("after");
    ENDS("COMPLETED");
    ASSERT_NO_WRITE(EXPECT_START("-INVALID from_step: an earlier call",
                                 "requeue_task", "a", "=beside"));
    EXPECT_START("-INVALID from_step", "requeue_task", "a", "=c#results0");
    REQUEUES("=after");
    FIELD_IS("steps", "4");
}

/* ---- What the keys of the steps are made of ----------------------------- */

/* The queued time, the scheduled time and the generation, as a run sees them. */
static const char *key_parts(void)
{
    const char *queued = rules_field("a", "queued");
    const char *begin = rules_field("a", "begin");
    const char *planned = rules_field("a", "planned");
    const char *next = rules_field("a", "next");
    return rules_text("%s %s %s",
                      *queued  ? queued
                      : *begin ? begin
                               : next,
                      *rules_field("a", "unsched")   ? ""
                      : *planned                     ? planned
                      : *rules_field("a", "repeats") ? next
                                                     : "",
                      rules_field("a", "gen"));
}

TEST(test_the_keys_stay_the_same)
{
    static const char *const rules[] = {"", "retry=1 delay=50",
                                        "repeats=0 retry=1 delay=50"};
    for (size_t i = 0; i < sizeof(rules) / sizeof(*rules); i++) {
        char first[100];
        rules_clean(NULL);
        flow_start(rules[i]);
        snprintf(first, sizeof(first), "%s", key_parts());
        for (int way = 0; way < 5; way++) {
            rules_now += 7;
            DONE(rules_text("s%d", way));
            if (way == 0)
                ENDS("FAILED !never");
            else if (way == 1)
                EXPECT("OK", "release", "w1", "a", rules_ticket("a"));
            else if (way == 2)
                ENDS("TIMEOUT");
            else
                sleep_a_second();
            if (way == 3)
                EXPECT("STOPPED", "stop_task", "a");
            if (strcmp(rules_status("a"), "QUEUED") != 0)
                REQUEUES("0");
            EXPECT("QUEUED", "run_now", "a");
            TAKES("a");
            assert_string_equal(key_parts(), first);
        }
    }
}

TEST(test_the_keys_stay_if_it_is_run_now_before_its_start_time)
{
    char first[100];
    flow_start("");
    snprintf(first, sizeof(first), "%s", key_parts());
    sleep_a_second();
    rules_now -= 5000;
    EXPECT("QUEUED", "run_now", "a");
    assert_string_equal(key_parts(), first);
}

/* ---- Series and declarations -------------------------------------------- */

TEST(test_each_run_of_a_series_has_its_own_journal)
{
    flow_start("repeats=3 period=0");
    DONE("x");
    EXPECT("KEPT", "signal_task", "a", "k", "{}", "go");
    ENDS("COMPLETED");
    JOURNAL_IS("");
    FIELD_IS("gen", "1");
    FIELD_IS("kept", ""); /* The unread signal has gone with its round. */
    TAKES("a");
    DONE("x");
    flow_queue("main", "k", flow_call("c"));
    EXPECT("OK", "stop_run", "a");
    ENDS("STOPPED");
    JOURNAL_IS("");
    STATUS_IS("k", "STOPPED");
    TAKES("a");
    DONE("x");
    EXPECT("STOPPING", "stop_task", "a");
    ENDS("COMPLETED"); /* This run is done, so a requeue must not replay it. */
    STATUS_IS("a", "STOPPED");
    JOURNAL_IS("");
}

static void declare(const char *verdict, const char *rules, const char *json)
{
    EXPECT(verdict, "queue_task", "0", "a", "f", "+0", "",
           rules_text("%sdeclare=+0", rules), json);
}

TEST(test_it_is_declared_again_while_it_waits_for_children)
{
    declare("", "", "{}");
    TAKES("a");
    flow_queue("main", "k", flow_call("c"));
    STEP_OK("await_children", "c", "", "", "main/k");
    PAUSES();
    declare("0 KEPT id a", "", "{}");
    declare("0 REPLACED id a", "retry=1 ", "{}");
    FIELD_IS("wait", "1");
    FIELD_IS("steps", "1");
    declare("0 REPLACED id a", "anew=1 ", "{\"args\":[1]}");
    JOURNAL_IS("");
    STATUS_IS("k", "STOPPED");
    TAKES("a");
}

TEST(test_the_keys_stay_the_same_if_it_is_declared_with_other_rules)
{
    static const char *const rules[] = {"", "retry=1 ", "repeats=0 "};
    /* It is declared in its first step, after that step, or while it sleeps. */
    for (int i = 0; i < 27; i++) {
        const char *from = rules[i % 3], *to = rules[i / 3 % 3];
        char first[100];
        if (from == to)
            continue;
        rules_clean(NULL);
        EXPECT("", "queue_task", "0", "a", "f", "+0", "",
               rules_text("%sdeclare=+0", from), "{}");
        TAKES("a");
        snprintf(first, sizeof(first), "%s", key_parts());
        for (int when = 0; when < 3; when++) {
            if (when == i / 9)
                EXPECT("0 REPLACED id a", "queue_task", "0", "a", "f", "+0", "",
                       rules_text("%sdeclare=+0", to), "{}");
            if (when == 0)
                DONE("x");
            if (when == 1)
                sleep_a_second();
        }
        EXPECT("STOPPED", "stop_task", "a");
        REQUEUES("0");
        rules_now += 1000;
        TAKES("a");
        assert_string_equal(key_parts(), first);
        FIELD_IS("steps", "2");
        ENDS("COMPLETED");
        FIELD_IS("unsched", "");
    }
}

TEST(test_it_gets_other_arguments_while_it_runs)
{
    declare("", "", "{}");
    TAKES("a");
    DONE("x");
    declare("0 REPLACED id a", "anew=1 ", "{\"args\":[1]}");
    JOURNAL_IS(X_DONE);
    flow_queue("main", "k", flow_call("c"));
    STEP_OK("await_children", "c", "", "", "main/k");
    sleep_a_second();
    JOURNAL_IS("");
    TAKES("a");
}

TEST(test_it_stores_a_step_after_it_was_replaced)
{
    flow_start("unique=u");
    EXPECT("0 REPLACED id a", "queue_task", "0", "b", "f", "+0", "",
           "unique=u dup=2", "{\"args\":[2]}");
    DONE("x");
    sleep_a_second();
    REDIS("0", "EXISTS " JOURNAL);
    TAKES("a");
}

TEST(test_it_is_replaced_while_it_waits_for_children)
{
    for (int pauses = 0; pauses < 2; pauses++) {
        rules_clean(NULL);
        flow_start("unique=u");
        flow_queue("main", "k", rules_text("%s detached=1", flow_call("c")));
        STEP_OK("await_children", "c", "", "", "main/k");
        EXPECT("KEPT", "signal_task", "a", "key", "{}", "go");
        if (pauses)
            PAUSES();
        EXPECT("0 REPLACED id a", "queue_task", "0", "b", "f", "+0", "",
               "unique=u dup=2", "{}");
        if (!pauses)
            PAUSES();
        JOURNAL_IS("");
        FIELD_IS("gen", "1");
        FIELD_IS("kept", "1");
        TAKES("a");
    }
}

/* ---- Branches ----------------------------------------------------------- */

/* The workflow waits for the task `id` of a group, in a call of that name. */
static void join(const char *group, const char *id)
{
    STEP_OK("await_children", id, "", "", rules_text("%s/%s", group, id));
}

TEST(test_a_call_holds_up_no_sleep_and_no_signal)
{
    flow_start("");
    flow_queue("other", "k", flow_call("k"));
    join("other", "k");
    sleep_a_second();
    flow_deliver_all();
    flow_wait(1000);
    TAKES("a");
    STEP_OK("await_signal", "go", "", "");
    join("other", "k");
    PAUSES();
    EXPECT("WOKEN", "signal_task", "a", "key", "{}", "go");
    TAKES("a");
    join("other", "k");
    STEP_OK("sleep_step", "long", "+99999", "");
    PAUSES();
    flow_deliver_all();
    TAKES("");
    flow_run("other", "k", "COMPLETED");
    flow_deliver_all();
    TAKES("a");
}

TEST(test_a_call_holds_up_no_other_call)
{
    /* The task k ends before the join, before the pause, or after it. */
    for (int when = 0; when < 3; when++) {
        rules_clean(NULL);
        flow_start("");
        flow_queue("other", "slow", flow_call("slow"));
        flow_queue("main", "k", flow_call("k"));
        join("other", "slow");
        for (int i = 0; i < 3; i++) {
            if (i == when)
                flow_run("main", "k", "COMPLETED");
            if (i == 0)
                join("main", "k");
            if (i == 1)
                PAUSES();
        }
        TAKES("a");
        join("other", "slow");
        PAUSES();
        flow_deliver_all();
        TAKES("");
    }
}

/* Lets a call n tasks, k00 and so on, and wait for them. */
static void fan_out(const char *group, int n)
{
    const char *rule = flow_call("k");
    flow_wait(10);
    for (int i = 0; i < n; i++) {
        flow_queue(group, rules_text("k%02d", i), rule);
        STEP_OK("await_children", "k", "", "",
                rules_text("%s/k%02d", group, i));
    }
    flow_wait(10);
}

#define FIRST_IS(id) assert_string_equal(rules_assign("w1", 1, 0, "f g"), id)

static void first_completes(const char *id)
{
    FIRST_IS(id);
    EXPECT_START("OK", "report", "w1", id, rules_ticket(id), "COMPLETED", "");
}

TEST(test_it_passes_its_children_when_its_wait_and_one_of_them_have_ended)
{
    for (int has_signal = 0; has_signal < 2; has_signal++) {
        rules_clean(NULL);
        flow_start("");
        fan_out("main", 5);
        STEP_OK("await_signal", "go", "+1000", "");
        PAUSES();
        first_completes("k00");
        first_completes("k01");
        if (has_signal)
            EXPECT("WOKEN", "signal_task", "a", "key", "{}", "go");
        else
            flow_wait(1000);
        first_completes("k02");
        FIRST_IS("a");
    }
}

/* On the clock of a test, all this happens in one ms. The ids of these children
 * sort before that of the workflow. */
TEST(test_it_passes_children_of_the_ms_in_which_it_began)
{
    flow_start("");
    const char *rule = flow_call("k");
    for (int i = 0; i < 3; i++) {
        flow_queue("main", rules_text("%d", i), rule);
        STEP_OK("await_children", "k", "", "", rules_text("main/%d", i));
    }
    STEP_OK("await_signal", "go", "+1000", "");
    PAUSES();
    EXPECT("WOKEN", "signal_task", "a", "key", "{}", "go");
    first_completes("0");
    FIRST_IS("a");
}

TEST(test_it_also_passes_them_when_one_pauses)
{
    flow_start("");
    fan_out("main", 4);
    STEP_OK("await_signal", "go", "", "");
    PAUSES();
    for (int i = 0; i < 2; i++) {
        const char *id = i == 0 ? "k00" : "k01";
        FIRST_IS(id);
        if (i == 1)
            EXPECT("WOKEN", "signal_task", "a", "key", "{}", "go");
        EXPECT_START("OK", "report", "w1", id, rules_ticket(id),
                     "CONTINUED !99999 @g", "0:");
    }
    FIRST_IS("a");
}

TEST(test_a_workflow_that_polls_does_not_keep_its_child_from_running)
{
    flow_start("");
    fan_out("main", 1);
    STEP_OK("sleep_step", "tick", "+1", "");
    PAUSES();
    flow_wait(10);
    FIRST_IS("k00");
}

TEST(test_a_child_of_another_group_lets_it_pass_no_task)
{
    flow_start("");
    flow_wait(10);
    flow_queue("main", "plain", "");
    fan_out("other", 1);
    STEP_OK("sleep_step", "tick", "+1", "");
    PAUSES();
    flow_wait(10);
    flow_deliver_all();
    flow_run("other", "k00", "COMPLETED");
    flow_deliver_all();
    FIRST_IS("plain");
    FIRST_IS("a");
}

TEST(test_a_call_holds_up_no_retry)
{
    flow_start("retry=1 delay=0");
    flow_queue("other", "slow", flow_call("slow"));
    join("other", "slow");
    STEP_OK("fail_step", "beside", "0", "e");
    ENDS("FAILED");
    TAKES("a");
    join("other", "slow");
    PAUSES();
    flow_deliver_all();
    TAKES("");
    flow_run("other", "slow", "COMPLETED");
    flow_deliver_all();
    TAKES("a");
}

TEST(test_a_requeue_forgets_that_a_bulk_stop_has_postponed_it)
{
    flow_start("");
    flow_queue("main", "k", flow_call("k"));
    join("main", "k");
    PAUSES();
    DOOM("a");
    EXPECT("STOPPED", "stop_task", "a");
    REQUEUES("0");
    TAKES("a");
}

TEST(test_a_requeued_sleeper_hears_of_its_parents)
{
    flow_start("");
    flow_queue("main", "k", flow_call("k"));
    join("main", "k");
    sleep_a_second();
    EXPECT("STOPPED", "stop_task", "a");
    flow_queue("main", "p", "");
    EXPECT("OK", "requeue_task", "a", "0", "7", "all", "main/p");
    TAKES("");
    flow_run("main", "p", "COMPLETED");
    TAKES("a");
}

TEST(test_a_requeue_lets_a_sleeper_look_after_its_calls)
{
    flow_start("");
    flow_queue("main", "k", flow_call("k"));
    join("main", "k");
    sleep_a_second();
    EXPECT("STOPPED", "stop_task", "a");
    STATUS_IS("k", "STOPPED");
    REQUEUES("0");
    TAKES("a");
}

TEST(test_a_child_that_was_requeued_before_its_time_is_stopped_once)
{
    flow_start("");
    flow_queue("main", "k", flow_call("k"));
    flow_run("main", "k", "FAILED");
    rules_now -= 500;
    EXPECT("OK", "requeue_task", "k", "0");
    PAUSES();
    EXPECT("STOPPED", "stop_task", "a");
    REDIS("2", "HGET {stint:main}:ended STOPPED");
}

TEST(test_a_child_that_others_share_is_not_stopped)
{
    flow_start("");
    flow_queue("main", "k", rules_text("%s unique=u", flow_call("k")));
    EXPECT("0 KEPT id k", "queue_task", "0", "b", "g", "+0", "", "unique=u",
           "{}");
    PAUSES();
    EXPECT("STOPPED", "stop_task", "a");
    STATUS_IS("k", "QUEUED");
}

/* ---- Other features ----------------------------------------------------- */

TEST(test_tasks_that_depend_on_it_wait_through_its_pauses)
{
    flow_start("");
    flow_queue("main", "next", "after=a");
    sleep_a_second();
    assert_string_equal(rules_assign("w1", 1, 0, "g"), "");
    rules_now += 1000;
    TAKES("a");
    ENDS("COMPLETED");
    flow_run("main", "next", "COMPLETED");
}

static void queue_member(const char *id, const char *fn, const char *rules)
{
    const char *permits = ASK("join_batch", "main", "0", "batch=b");
    EXPECT("", "queue_task", rules_text("0%s", permits), id, fn, "+0", "",
           rules_text("%s batch=b", rules), "{\"batch\":\"b\"}");
}

TEST(test_a_batch_waits_for_it_and_counts_its_stopped_children)
{
    ASK("join_batch", "main", "0", "behind=b");
    rules_queue_at("then", "h", "+0", "", "anyway=1 behind=b");
    queue_member("a", "f", "retry=1");
    TAKES("a");
    queue_member("k", "g", flow_call("c"));
    ASK("change_batch", "b", "close");
    sleep_a_second();
    flow_deliver_all();
    assert_string_equal(rules_field("then", "wait"), "1");
    EXPECT("STOPPED", "stop_task", "a");
    EXPECT("1 0", "settle", "9");
    STATUS_IS("k", "STOPPED");
    assert_string_equal(rules_assign("w1", 1, 0, "h"), "then");
}

TEST(test_a_bulk_change_leaves_a_running_workflow_alone)
{
    flow_start("");
    flow_queue("main", "k", flow_call("c"));
    STEP_OK("await_children", "c", "", "", "main/k");
    DOOM("a");
    assert_string_equal(rules_field("a", "doomed"), "");
    PAUSES();
    DOOM("a");
    EXPECT("STOPPED", "stop_task", "k");
    TAKES(""); /* It does not get to react to the stop of its child. */
    assert_string_equal(rules_status("a"), "STOPPED");
}

TEST(test_an_open_breaker_spares_the_step)
{
    ASK("set_breaker", "1", "60000");
    flow_start("");
    rules_queue("b", "");
    TAKES("b");
    EXPECT("OK", "report", "w1", "b", rules_ticket("b"), "FAILED #ab @f", "");
    STEP_IS("0 step RETRYING 1 +0 +0 0 x", "fail_step", "x", "0", "e");
    ENDS("FAILED #ab @f");
    STATUS_IS("a", "QUEUED");
}

TEST(test_a_clock_that_goes_back_does_not_prolong_a_sleep)
{
    flow_start("");
    sleep_a_second();
    rules_now -= HOUR;
    ASK("rewind", "100", "3600000", "1", "0");
    rules_now += 1000;
    TAKES("a");
    STEP_IS("0 sleep COMPLETED 1 -3600000 -3599000 -3599000 nap", "sleep_step",
            "nap", "+1000", "");
}

TEST(test_a_broadcast_has_no_steps)
{
    rules_queue("b", "cast=1");
    ASK("fire", "9");
    const char *copy = rules_assign("w1", 1, 0, "f");
    EXPECT_START("-INVALID a broadcast", "complete_step", copy,
                 rules_ticket(copy), "x", "0", "{}");
}

TEST(test_a_search_by_time_finds_a_task_that_is_kept_for_it)
{
    rules_bring("old", "FAILED", "");
    flow_wait(2 * DAY);
    const char *from = rules_text("%lld", (long long)rules_now);
    flow_start("");
    flow_queue("main", "kept", rules_text("%s ttl=0", flow_call("c")));
    flow_run("main", "kept", "COMPLETED");
    ASK("prune", "9", "9");
    char cursor[200] = "main,";
    const char *args[] = {"",        "10", "parts",  "main",
                          "by_part", "1",  "status", "COMPLETED",
                          "from",    from, "cursor", cursor};
    size_t n_found = 0;
    for (int page = 0; page < 5 && strcmp(cursor, "end") != 0; page++) {
        redisReply *reply = rules_fcall("find_tasks", 12, args);
        const redisReply *told = reply->element[4];
        snprintf(cursor, sizeof(cursor), "%s", told->element[0]->str);
        for (size_t i = 2; i < told->elements; i++, n_found++)
            assert_string_equal(told->element[i]->element[1]->str, "kept");
        freeReplyObject(reply);
    }
    assert_int_equal(n_found, 1);
}

/* ---- why ---------------------------------------------------------------- */

static void assert_why(const char *reason)
{
    const char *all = why_of("a");
    if (strstr(all, reason) == NULL)
        fail_msg("%s lacks %s", all, reason);
}

static int why_has(const char *reason)
{
    return strstr(why_of("a"), reason) != NULL;
}

static void late_tell(void)
{
    EXPECT("OK", "progress", "w1", "a",
           rules_text("%s late a %%20#2", rules_ticket("a")), "{}");
}

TEST(test_why_names_a_late_step_until_it_or_its_run_has_ended)
{
    flow_start("retry=1");
    late_tell();
    assert_why("Step a %20#2 is over its timeout");
    EXPECT("OK", "progress", "w1", "a", rules_ticket("a"), "{}");
    assert_false(why_has("is over its timeout"));
    late_tell();
    ENDS("TIMEOUT");
    assert_string_equal(rules_field("a", "inside"), "");
}

TEST(test_why_names_the_step_of_a_run_that_ignores_its_timeout)
{
    flow_start("");
    late_tell();
    EXPECT("OK", "progress", "w1", "a",
           rules_text("%s timeout", rules_ticket("a")), "{}");
    assert_why("but some of its work goes on");
    assert_why("Step a %20#2 has timed out");
    EXPECT("OK", "progress", "w1", "a",
           rules_text("%s cancel", rules_ticket("a")), "{}");
    assert_false(why_has("Step "));
}

TEST(test_why_names_a_slow_step_and_the_progress_stays)
{
    flow_start("");
    DONE("first");
    EXPECT("OK", "progress", "w1", "a", rules_ticket("a"), "{}");
    EXPECT("OK", "progress", "w1", "a",
           rules_text("%s slow a b", rules_ticket("a")), "");
    assert_why("Step a b is under way");
    assert_false(why_has("Its last step was"));
    REDIS("{}", "HGET {stint:main}:run a");
    EXPECT("OK", "progress", "w1", "a", rules_ticket("a"), "");
    assert_why("Its last step was first");
}

TEST(test_why_names_the_other_waits)
{
    flow_start("");
    STEP_OK("await_signal", "cancel", "", "");
    STEP_OK("sleep_step", "month", "+5000", "");
    PAUSES();
    assert_why("At step cancel, it waits for the signal cancel");
    assert_why("It also waits at step month");
    assert_false(why_has("It also waits at step cancel"));
}

TEST(test_why_tells_that_a_failure_waits_for_other_steps)
{
    flow_start("");
    STEP_OK("fail_step", "y", "0 seen=0", "e");
    assert_false(why_has("gets that failure only when"));
    STEP_OK("complete_step", "poll", "0 seen=0", "v");
    assert_why("gets that failure only when");
    STEP_OK("complete_step", "undo", "0 seen=1", "v");
    assert_false(why_has("gets that failure only when"));
}

TEST(test_why_names_the_failure_that_a_completed_saga_has_caught)
{
    flow_start("");
    STEP_OK("fail_step", "hotel", "0", "e");
    DONE("undo");
    ENDS("COMPLETED");
    assert_why("Step hotel has failed 1 time");
}

TEST(test_why_counts_no_tries_of_a_call_and_explains_its_requeue)
{
    flow_start("");
    flow_call("c");
    STEP_OK("fail_step", "c", "0", "e");
    assert_why("Step c, which calls other tasks, has failed");
    ENDS("FAILED");
    assert_why("Step c, which calls other tasks, has failed");
    REQUEUES("0");
    TAKES("a");
    flow_call("c");
    STEP_OK("fail_step", "c", "0", "e");
    ENDS("FAILED");
    assert_why("Step c has failed again after a requeue");
}

TEST(test_why_names_the_step_and_what_it_waits_for)
{
    flow_start("retry=1 delay=5");
    DONE("x");
    assert_why("Its last step was x");
    STEP_OK("fail_step", "y", "0", "e");
    ENDS("FAILED");
    assert_why("Step y has failed 1 time");
    rules_now += 5;
    TAKES("a");
    sleep_a_second();
    assert_why("At step nap, it sleeps for another 1.0 s");
    rules_now += 1000;
    assert_why("It will go on at step nap");
    TAKES("a");
    STEP_OK("await_signal", "go#2", "", "");
    PAUSES();
    ASK("signal_task", "a", "k", "{}", "og");
    assert_why("At step go#2, it waits for the signal go");
    assert_why("It keeps the signal og for a later wait");
    EXPECT("QUEUED", "run_now", "a");
    TAKES("a");
    STEP_OK("await_signal", "soon", "+700", "");
    PAUSES();
    assert_why("At step soon, it waits for the signal soon; without it, "
               "it continues in 0.7 s");
    rules_now += 700;
    TAKES("a");
    flow_queue("main", "k", flow_call("c"));
    STEP_OK("store_part", "c#ids0", "", "", "main/k");
    STEP_OK("await_children", "c", "", "", "main/k");
    PAUSES();
    assert_why("At step c, it waits for its children: main/k");
    EXPECT("STOPPED", "stop_task", "a");
    assert_why("Its last step was c");
}

/* ---- Repairs ------------------------------------------------------------ */

static const char *raw(const char *verb, const char *key)
{
    const char *args[] = {"1", "0", "500"};
    return key ? rules_raw(verb, 1, &key) : rules_raw(verb, 3, args);
}

TEST(test_a_workflow_that_has_lost_steps_fails)
{
    static const char *const harms[] = {"DEL " JOURNAL, "HDEL " JOURNAL " =x",
                                        "SET " JOURNAL " text"};
    for (size_t i = 0; i < sizeof(harms) / sizeof(*harms); i++) {
        rules_clean(NULL);
        flow_start("");
        DONE("x");
        if (i > 0)
            sleep_a_second();
        rules_redis(harms[i]);
        assert_non_null(strstr(raw("fsck", NULL), JOURNAL));
        raw("repair", NULL);
        raw("repair", NULL);
        STATUS_IS("a", "FAILED");
        REQUEUES("0");
        FIELD_IS("gen", "");
        TAKES("a");
    }
}

TEST(test_a_lost_signal_and_a_lost_wait)
{
    flow_start("");
    flow_queue("main", "k", flow_call("c"));
    STEP_OK("await_children", "c", "", "", "main/k");
    PAUSES();
    EXPECT("KEPT", "signal_task", "a", "key", "{}", "go");
    rules_redis("HDEL {stint:main}:step:a n1");
    rules_redis("DEL {stint:main}:parents:a");
    assert_non_null(strstr(raw("fsck", NULL), "a signal is not in"));
    raw("repair", NULL);
    assert_non_null(strstr(raw("repair", NULL), "PARENTS"));
    EXPECT("RELEASED", "repair_parents", "a");
    FIELD_IS("kept", "");
    FIELD_IS("steps", "1");
    TAKES("a");
}

TEST(test_keys_that_belong_to_no_workflow)
{
    flow_queue("main", "k", "caller=other/a@1 detached=1");
    rules_redis("HSET " JOURNAL " 0 x");
    rules_redis("ZADD {stint:main}:called:a@7 1 %s", "main/k 1");
    assert_non_null(
        strstr(raw("fsck_keys", ":journal:a"), "a task that does not exist"));
    assert_non_null(
        strstr(raw("fsck_keys", ":called:a@7"), "never be stopped"));
    raw("repair_keys", ":journal:a");
    raw("repair_keys", ":called:a@7");
    EXPECT("1 0", "settle", "9");
    REDIS("0", "EXISTS " JOURNAL " {stint:main}:called:a@7");
    STATUS_IS("k", "QUEUED");
}

#define CONTINUES(word, outcome)                                               \
    EXPECT_START("OK", "report", "w1", "a", rules_ticket("a"),                 \
                 "CONTINUED !" word "0 @f", outcome)

TEST(test_a_run_that_leaves_goes_on_at_once_and_keeps_its_failures)
{
    flow_start("retry=3 delay=0");
    ENDS("FAILED");
    TAKES("a");
    STEP_OK("sleep_step", "s", "+5000", "");
    CONTINUES("next", "0:");
    DUE_IN(0);
    FIELD_IS("failed", "1");
}

TEST(test_starting_over_keeps_the_unread_signals_and_only_shows_the_state)
{
    flow_start("");
    DONE("x");
    EXPECT("OK", "save_state", "a", rules_ticket("a"), "1", "{\"state\":1}");
    EXPECT("KEPT", "signal_task", "a", "1", "{\"signal\":1}", "go");
    flow_queue("main", "b", flow_call("c"));
    CONTINUES("over", "12:{\"args\":[2]}");
    JOURNAL_IS("");
    FIELD_IS("saved", "1");
    FIELD_IS("gen", "1");
    STATUS_IS("b", "STOPPED");
    assert_non_null(strstr(ASK("task_status", "1", "a"), "f {\"args\":[2]}"));
    TAKES("a");
    STEP_IS("0 signal COMPLETED 1 +0 +0 0 go {\"signal\":1}", "await_signal",
            "go", "", "");
    assert_non_null(strstr(ASK("task_status", "runs 0", "a"), "{\"state\":1}"));
    assert_null(strstr(ASK("load_state", "a", rules_ticket("a")), "state"));
    CONTINUES("", "11:{\"state\":2}");
    TAKES("a");
    assert_non_null(
        strstr(ASK("load_state", "a", rules_ticket("a")), "{\"state\":2}"));
}

TEST(test_a_requeue_from_the_first_step_drops_the_state_of_a_completed_one)
{
    flow_start("");
    DONE("x");
    EXPECT("OK", "save_state", "a", rules_ticket("a"), "1", "{\"state\":1}");
    ENDS("COMPLETED");
    FIELD_IS("saved", "1");
    REQUEUES("=x");
    FIELD_IS("saved", "");
}

TEST(test_a_schedule_that_is_stopped_as_it_pauses_keeps_its_planned_time)
{
    flow_start("repeats=0");
    int64_t planned = rules_number("a", "next");
    STEP_OK("sleep_step", "nap", "+70", "");
    EXPECT_START("STOPPING", "stop_task", "a");
    PAUSES();
    REQUEUES("0");
    assert_int_equal(rules_number("a", "planned"), planned);
}

RULES_MAIN()
