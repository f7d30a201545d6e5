/* SPDX-License-Identifier: MIT */
/* await_signal, and signal_task with a name. */
#include "flow.h"

#define SENDS(verdict, name, data)                                             \
    EXPECT(verdict, "signal_task", "a", data, data, name)

TEST(test_a_signal_wakes_the_wait_with_its_name)
{
    flow_start("");
    STEP_IS("0 signal WAITING 1 +0 0 0 go", "await_signal", "go", "", "");
    rules_now += 3;
    PAUSES();
    DUE_IN(INT64_C(315576000000));
    SENDS("KEPT go", "og", "misspelt");
    TAKES("a"); /* A deployment may have added that name. */
    STEP_IS("0 signal WAITING 1 +0 0 0 go", "await_signal", "go", "", "");
    PAUSES();
    SENDS("KEPT go", "", "unnamed");
    TAKES("");
    SENDS("WOKEN", "go", "one");
    ASSERT_NO_WRITE(SENDS("AGAIN", "go", "one"));
    SENDS("KEPT", "go", "two");
    TAKES("a");
    FIELD_IS("woken", "");
    STEP_IS("0 signal COMPLETED 1 +0 +3 0 go one", "await_signal", "go", "",
            "");
    ASSERT_NO_WRITE(STEP_IS("0 signal COMPLETED 1 +0 +3 0 go one",
                            "await_signal", "go", "", ""));
    STEP_IS("1 signal COMPLETED 1 +3 +3 0 go#2 two", "await_signal", "go#2", "",
            "");
    STEP_IS("2 signal WAITING 1 +3 0 0 go#3", "await_signal", "go#3", "", "");
    FIELD_IS("kept", "1");
}

TEST(test_a_signal_for_a_step_reaches_no_later_one)
{
    static const char late[] = "-STATE it does not wait at that step any more";
    flow_start("");
    ASSERT_NO_WRITE(EXPECT(late, "signal_task", "a", "0", "x", "go", "go"));
    STEP_IS("0 signal WAITING 1 +0 0 0 go", "await_signal", "go", "", "");
    PAUSES();
    EXPECT("WOKEN", "signal_task", "a", "1", "one", "go", "go");
    EXPECT("AGAIN", "signal_task", "a", "1", "one", "go", "go");
    ASSERT_NO_WRITE(EXPECT(late, "signal_task", "a", "2", "x", "go", "go"));
    TAKES("a");
    STEP_IS("0 signal COMPLETED 1 +0 +0 0 go one", "await_signal", "go", "",
            "");
    STEP_IS("1 signal WAITING 1 +0 0 +5 go#2", "await_signal", "go#2", "+5",
            "");
    PAUSES();
    ASSERT_NO_WRITE(EXPECT(late, "signal_task", "a", "2", "x", "go", "go"));
    rules_now += 6;
    ASSERT_NO_WRITE(EXPECT(late, "signal_task", "a", "2", "x", "go", "go#2"));
}

TEST(test_a_signal_before_the_first_run_is_kept)
{
    rules_queue("a", "");
    SENDS("KEPT", "let go", "other");
    SENDS("KEPT", "go", "early");
    TAKES("a");
    STEP_IS("0 signal COMPLETED 1 +0 +0 +0 go early", "await_signal", "go",
            "+0", "");
}

TEST(test_the_report_names_a_workflow_that_completes_with_unread_signals)
{
    flow_start("");
    STEP_IS("0 signal COMPLETED 1 +0 +0 +0 go", "await_signal", "go", "+0", "");
    SENDS("KEPT", "go", "late");
    EXPECT_ALL("OK [a]", "report", "w1", "a", rules_ticket("a"), "COMPLETED",
               "");
}

TEST(test_the_report_also_names_a_run_of_a_schedule_that_leaves_signals)
{
    flow_start("repeats=0");
    STEP_IS("0 signal COMPLETED 1 +0 +0 +0 go", "await_signal", "go", "+0", "");
    SENDS("KEPT", "go", "late");
    EXPECT_ALL("OK [a]", "report", "w1", "a", rules_ticket("a"), "COMPLETED",
               "");
    assert_memory_equal(rules_record("a"), "QUEUED ", 7);
}

TEST(test_no_signal_of_one_round_counts_for_the_next)
{
    static const char *const ends[] = {"COMPLETED", "FAILED", "STOPPED"};
    flow_start("repeats=0 period=1000 onward=1");
    for (size_t i = 0; i < 3; i++) {
        const char *key = ends[i];
        EXPECT("KEPT", "signal_task", "a", key, "{\"signal\":1}", "go");
        EXPECT("KEPT", "signal_task", "a", key + 1, "{\"signal\":2}", "");
        if (strcmp(key, "STOPPED") == 0)
            EXPECT_START("OK", "stop_run", "a");
        assert_string_equal(rules_report("a", ends[i]), "OK");
        REDIS("keys", "HKEYS {stint:main}:step:a");
        ASSERT_NO_WRITE(EXPECT_START("-STATE it is a schedule", "signal_task",
                                     "a", "late", "{\"signal\":3}", "go"));
        rules_now += 1000;
        TAKES("a");
        EXPECT("AGAIN", "signal_task", "a", key, "{\"signal\":1}", "go");
        assert_non_null(strstr(STEP("await_signal", "go", "", ""), "WAITING"));
    }
}

TEST(test_a_round_keeps_an_early_signal_over_a_release_and_a_retry)
{
    flow_start("repeats=0 period=1000 retry=1");
    EXPECT("OK", "release", "w1", "a", rules_ticket("a"));
    SENDS("KEPT", "go", "1");
    TAKES("a");
    assert_string_equal(rules_report("a", "FAILED"), "OK");
    SENDS("KEPT", "on", "2");
    assert_int_equal(rules_number("a", "kept"), 2);
}

TEST(test_a_signal_between_the_step_and_the_pause_is_not_missed)
{
    flow_start("");
    STEP_OK("await_signal", "go", "+500", "");
    SENDS("KEPT", "go", "data");
    PAUSES();
    TAKES("a");
}

TEST(test_each_of_several_waits_wakes_it)
{
    flow_start("");
    STEP_OK("await_signal", "a", "", "");
    STEP_OK("await_signal", "b", "", "");
    SENDS("KEPT", "b", "before_the_pause");
    PAUSES();
    TAKES("a");
    STEP_OK("await_signal", "a", "", "");
    STEP_OK("await_signal", "c", "", "");
    PAUSES();
    TAKES("");
    SENDS("WOKEN", "c", "after_the_pause");
    TAKES("a");
}

TEST(test_a_run_learns_the_order_of_events_and_the_stops_keep_it)
{
    flow_start("");
    STEP_OK("await_signal", "a", "", "");
    STEP_OK("await_signal", "b", "+500", "");
    SENDS("KEPT", "b", "first");
    SENDS("KEPT", "a", "second");
    STEP_IS(" 0 signal WAITING 1 +0 0 +1 a   1 signal WAITING 1 +0 0 +0 b",
            "load_steps", "0");
    STEP_IS("1 signal COMPLETED 1 +0 +0 +500 b first", "await_signal", "b",
            "+500", "");
    STEP_IS("0 signal COMPLETED 1 +0 +1 0 a second", "await_signal", "a", "",
            "");
    STEP_IS("2 step COMPLETED 1 +0 +1 0 c", "complete_step", "c", "0", "v");
}

TEST(test_a_new_wait_lets_a_rival_with_an_earlier_event_go_first)
{
    flow_start("");
    STEP_OK("await_signal", "end", "+500", "");
    SENDS("KEPT", "add", "first");
    SENDS("KEPT", "end", "second");
    SENDS("KEPT", "add", "third");
    flow_wait(1);
    STEP_IS("1 signal COMPLETED 1 +1 +1 0 add first", "await_signal", "add",
            " rival=0", "");
    STEP_IS("2 signal WAITING 1 +1 0 +0 add#2", "await_signal", "add#2",
            " rival=0", "");
    STEP_OK("await_signal", "end", "", "");
    STEP_IS("2 signal COMPLETED 1 +1 +2 0 add#2 third", "await_signal", "add#2",
            " rival=0", "");

    STEP_OK("sleep_step", "nap", "+5", "");
    flow_wait(6);
    SENDS("KEPT", "late", "data");
    STEP_IS("4 signal WAITING 1 +7 0 +7 late", "await_signal", "late",
            "+9 any=late# rival=3 seen=0", "");
}

TEST(test_a_stored_wait_leaves_a_burst_of_signals_to_the_next_run)
{
    flow_start("");
    STEP_OK("await_signal", "end", "", "");
    STEP_OK("await_signal", "add", "", "");
    PAUSES();
    flow_wait(1);
    SENDS("KEPT end", "other", "data");
    TAKES("a");
    STEP_OK("await_signal", "add", "", "");
    SENDS("KEPT", "add", "first");
    SENDS("KEPT", "end", "second");
    STEP_IS("0 signal WAITING 1 +0 0 0 end", "await_signal", "end", " rival=1",
            "");
    PAUSES();
    DUE_IN(0);
}

TEST(test_a_similar_name_does_not_wake_it)
{
    flow_start("");
    SENDS("KEPT", "let go", "data");
    STEP_OK("await_signal", "go", "+500", "");
    PAUSES();
    DUE_IN(500);
}

TEST(test_the_deadline_decides_and_not_the_next_run)
{
    flow_start("");
    STEP_OK("await_signal", "x", "+500", "");
    STEP_OK("await_signal", "y", "+500", "");
    PAUSES();
    rules_now += 500;
    SENDS("WOKEN", "x", "in time");
    rules_now++;
    SENDS("KEPT", "y", "late");
    TAKES("a");
    STEP_IS("0 signal COMPLETED 1 +0 +501 +500 x in time", "await_signal", "x",
            "+500", "");
    STEP_IS("1 signal COMPLETED 1 +0 +501 +500 y", "await_signal", "y", "+500",
            "");
    STEP_IS("2 signal COMPLETED 1 +501 +501 0 y#2 late", "await_signal", "y#2",
            "", "");
}

TEST(test_a_wait_beside_a_sleep_is_woken_by_both)
{
    flow_start("");
    STEP_OK("sleep_step", "nap", "+100", "");
    STEP_OK("await_signal", "go", "", "");
    PAUSES();
    DUE_IN(100);
    SENDS("WOKEN", "go", "data");
    DUE_IN(0);
}

TEST(test_run_now_ends_the_wait_without_a_signal)
{
    flow_start("");
    STEP_OK("await_signal", "go", "", "");
    PAUSES();
    EXPECT("QUEUED", "run_now", "a");
    TAKES("a");
    STEP_IS("0 signal COMPLETED 1 +0 +0 +0 go", "await_signal", "go", "", "");
}

TEST(test_a_signal_without_a_name_stays_with_a_workflow_that_pauses)
{
    flow_start("");
    STEP_OK("await_signal", "go", "+0", "");
    EXPECT("OK", "report", "w1", "a", rules_ticket("a"), "CONTINUED !signal900",
           "0:");
    SENDS("KEPT", "go", "named");
    SENDS("WOKEN", "", "plain");
    TAKES("a");
    STEP_OK("sleep_step", "nap", "+5", "");
    PAUSES();
    DUE_IN(5);
    rules_now += 5;
    TAKES("a");
    EXPECT("OK  plain", "load_state", "a", rules_ticket("a"));
}

TEST(test_names_and_the_number_of_kept_signals)
{
    rules_queue("a", "");
    EXPECT_START("-INVALID name", "signal_task", "a", "k", "{}", "a#2");
    EXPECT_START("-INVALID name", "signal_task", "a", "k", "{}", "a\n");
    rules_is_quick = 1;
    for (int i = 0; i < 100; i++)
        EXPECT("KEPT", "signal_task", "a", rules_text("%d", i), "{}",
               i % 2 ? "go" : "");
    rules_is_quick = 0;
    EXPECT_START("-STATE it keeps 100", "signal_task", "a", "k", "{}", "go");
    EXPECT_START("-STATE it keeps 100", "signal_task", "a", "k", "{}");
    EXPECT("OK", "delete_task", "a");
    REDIS("0", "EXISTS {stint:main}:step:a");
}

TEST(test_other_signals_do_not_keep_out_the_one_that_it_needs)
{
    flow_start("");
    STEP_OK("await_signal", "go", "", "");
    PAUSES();
    rules_is_quick = 1;
    for (int i = 0; i < 200; i++)
        EXPECT("KEPT go", "signal_task", "a", rules_text("%d", i), "{}",
               rules_text("n%d", i < 100 ? 0 : i));
    rules_is_quick = 0;
    EXPECT_START("-STATE it keeps", "signal_task", "a", "k", "{}", "new");
    SENDS("WOKEN", "go", "data");
    EXPECT_START("-STATE it keeps", "signal_task", "a", "k", "{}", "go");
    TAKES("a");
    STEP_IS("0 signal COMPLETED 1 +0 +0 0 go data", "await_signal", "go", "",
            "");
}

static void edit_to_start_in_a_second(void)
{
    const char *version = rules_text("%.40s", ASK("edit_task", "a"));
    EXPECT("CHANGED", "edit_task", "a", version, "1", "1", "+1000", "", "",
           "f {}");
}

TEST(test_neither_a_signal_nor_a_child_wakes_it_before_a_new_start_time)
{
    flow_start("");
    flow_queue("main", "k", flow_call("c"));
    STEP_OK("await_children", "c", "", "", "main/k");
    STEP_OK("await_signal", "go", "", "");
    PAUSES();
    edit_to_start_in_a_second();
    SENDS("KEPT", "go", "data");
    flow_run("main", "k", "COMPLETED");
    DUE_IN(1000);
    flow_wait(1000);
    TAKES("a");
    STEP_IS("1 signal COMPLETED 1 +0 +1000 0 go data", "await_signal", "go", "",
            "");
}

TEST(test_nor_if_that_time_was_declared_during_its_run)
{
    EXPECT("", "queue_task", "0", "a", "f", "+0", "", "repeats=0 declare=+0",
           "{}");
    TAKES("a");
    STEP_OK("await_signal", "go", "", "");
    EXPECT("0 REPLACED id a", "queue_task", "0", "a", "f", "+1000", "",
           "repeats=0 declare=+1000", "{}");
    PAUSES();
    SENDS("KEPT", "go", "data");
    DUE_IN(1000);
}

TEST(test_the_first_of_several_names)
{
    flow_start("");
    STEP_IS("0 signal WAITING 1 +0 0 0 s", "await_signal", "s", " any=no|\"ok#",
            "");
    PAUSES();
    EXPECT("KEPT no|\"ok", "signal_task", "a", "1", "{\"signal\":1}",
           "no|\"ok");
    EXPECT("KEPT no|\"ok", "signal_task", "a", "4", "{\"signal\":4}", "s");
    EXPECT("WOKEN", "signal_task", "a", "2", "{\"signal\":2} ", "\"ok");
    EXPECT("KEPT", "signal_task", "a", "3", "{\"signal\":3}", "no");
    TAKES("a");
    STEP_IS("0 signal COMPLETED 1 +0 +0 0 s "
            "{\"signal\":2,\"signal_name\":\"\\\"ok\","
            "\"signals\":\"no|\\\"ok\"}",
            "await_signal", "s", " any=no|\"ok#", "");
    /* Without a list, the bar is a part of the name. */
    STEP_IS("1 signal COMPLETED 1 +0 +0 0 no|\"ok#2 {\"signal\":1}",
            "await_signal", "no|\"ok#2", "", "");
}

TEST(test_a_timeout_that_is_added_counts_from_the_start_of_the_wait)
{
    flow_start("");
    STEP_OK("await_signal", "x", "", "");
    STEP_OK("await_signal", "y", "", "");
    STEP_OK("await_signal", "z", "", "");
    PAUSES();
    rules_now += 500;
    SENDS("WOKEN", "x", "yes");
    TAKES("a");
    STEP_IS("0 signal COMPLETED 1 +0 +500 0 x yes", "await_signal", "x", "+9",
            "");
    STEP_IS("1 signal COMPLETED 1 +0 +500 +9 y", "await_signal", "y", "+9", "");
    STEP_IS("2 signal WAITING 1 +0 0 +700 z", "await_signal", "z", "+700", "");
    PAUSES();
    DUE_IN(200);
}

TEST(test_a_wait_keeps_its_deadline_when_its_signals_change)
{
    flow_start("");
    STEP_IS("0 signal WAITING 1 +0 0 +9 go#2", "await_signal", "go#2", "+9",
            "");
    STEP_IS("0 signal WAITING 1 +0 0 +9 go#2", "await_signal", "go#2",
            "+50 any=go|c|a seen=1# seen=0", "");
    PAUSES();
    EXPECT("WOKEN", "signal_task", "a", "1", "{\"signal\":1}", "a seen=1");
    TAKES("a");
    STEP_IS("0 signal WAITING 1 +0 0 +9 go#2", "await_signal", "go#2", "+9",
            "");
    PAUSES();
    EXPECT("KEPT go", "signal_task", "a", "2", "{\"signal\":2}", "c");
}

TEST(test_a_signal_for_no_branch_is_only_kept)
{
    flow_start("");
    STEP_OK("await_signal", "yes", "", "");
    STEP_OK("await_signal", "no", "", "");
    PAUSES();
    EXPECT("KEPT yes", "signal_task", "a", "1", "{\"signal\":1}", "noo");
    DUE_IN(0);
    EXPECT("WOKEN", "signal_task", "a", "2", "{\"signal\":2}", "no");
}

RULES_MAIN()

TEST(test_a_wait_gives_its_signal_back_once)
{
    flow_start("");
    SENDS("KEPT", "go", "one");
    SENDS("KEPT", "go", "two");
    STEP_IS("0 signal COMPLETED 1 +0 +0 0 go one", "await_signal", "go", "",
            "");
    for (int i = 0; i < 2; i++)
        STEP_IS("0 signal WAITING 1 +0 0 0 go", "await_signal", "go",
                "unread any=go#", "one");
    FIELD_IS("kept", "2");
    STEP_IS("0 signal COMPLETED 1 +0 +0 0 go one", "await_signal", "go", "",
            "");
}

TEST(test_only_a_stored_wait_gives_a_signal_back_and_only_if_there_is_room)
{
    flow_start("");
    STEP_REFUSED("-INVALID", "await_signal", "go", "unread any=go#", "one");
    SENDS("KEPT", "go", "one");
    STEP_OK("await_signal", "go", "", "");
    STEP_REFUSED("-INVALID", "await_signal", "go", "unread any=go#", "");
    rules_is_quick = 1;
    for (int i = 0; i < 200; i++)
        EXPECT("KEPT", "signal_task", "a", rules_text("%d", i), "{}",
               rules_text("s%d", i));
    STEP_REFUSED("-TOOBIG", "await_signal", "go", "unread any=go#", "one");
}
