/* SPDX-License-Identifier: MIT */
/* Schedules with an owner: they are removed, or move between groups without
 * running twice or getting lost. */
#include "rules.h"

#define CREATED ""
#define RHYTHM  "repeats=0 period=100 onward=1 declare=+0"

static const char *declare(const char *group, const char *more)
{
    rules_group = group;
    return ASK("queue_task", "0", "a", "f", "+0", "",
               rules_text(RHYTHM " %s", more), "{}");
}

static const char *retire(const char *group, const char *token, const char *to)
{
    rules_group = group;
    return ASK("retire_schedule", "a", "shop", token, to, "0");
}

/* Delivers the messages of a group, each of them twice. */
static void deliver(const char *from)
{
    for (;;) {
        char kind[16], to[16], id[16], sender[32], word[256];
        rules_group = from;
        const char *message = ASK("messages", "1");
        if (sscanf(message, "%15s %15s %15s %31s %255s", kind, to, id, sender,
                   word) != 5)
            return;
        ASK("messages", "1", message);
        rules_group = strcmp(to, "main") == 0 ? "main" : "other";
        EXPECT("1", "deliver", kind, id, sender, word);
        ASSERT_NO_WRITE(EXPECT("1", "deliver", kind, id, sender, word));
    }
}

static void move_begin(void)
{
    assert_string_equal(declare("other", "owner=shop sync=2.b arrives=main"),
                        CREATED);
    assert_string_equal(rules_field("a", "disabled"), "1");
}

TEST(test_a_schedule_is_removed_in_every_state)
{
    for (int i = 0; i < RULES_STATES; i++) {
        int is_running = strcmp(rules_states[i], "RUNNING") == 0;
        rules_clean(NULL);
        rules_bring("a", rules_states[i], "limit=x");
        REDIS("0", "HSET {stint:main}:state a %s",
              rules_text("%s owner=shop", rules_record("a")));
        ASSERT_NO_WRITE(EXPECT(is_running ? "LEAVING" : "DELETED",
                               "retire_schedule", "a", "shop", "1.a", "", "1"));
        assert_string_equal(retire("main", "1.a", ""),
                            is_running ? "LEAVING" : "DELETED");
        if (is_running)
            assert_string_equal(rules_report("a", "COMPLETED"), "OK");
        REDIS("0", "EXISTS {stint:main}:task {stint:main}:run:a "
                   "{stint:main}:schedules {stint:main}:messages");
        assert_string_equal(retire("main", "1.a", ""), "ABSENT");
    }
}

TEST(test_a_removed_schedule_goes_on_where_it_was)
{
    static const char *const orders[] = {NULL, "stop_task", "disable_task"};
    for (int i = 0; i < 3; i++) {
        rules_clean(NULL);
        declare("main", "owner=shop sync=1.a");
        rules_run_once("a", "COMPLETED");
        if (orders[i] != NULL)
            ASK(orders[i], "a");
        assert_string_equal(retire("main", "2.b", ""), "DELETED");
        REDIS("0", "EXISTS {stint:main}:task");
        rules_now += 10;
        declare("main", "owner=shop sync=3.a");
        assert_string_equal(rules_status("a"), i == 1 ? "STOPPED" : "QUEUED");
        assert_string_equal(rules_field("a", "disabled"), i == 2 ? "1" : "");
        assert_int_equal(rules_number("a", "next"), RULES_START + 100);
        REDIS("0", "EXISTS {stint:main}:removed:a");
    }
}

TEST(test_only_the_owner_changes_or_removes_a_schedule)
{
    declare("main", "");
    assert_string_equal(retire("main", "1.a", ""), "ABSENT");
    assert_string_equal(declare("main", "owner=blog sync=1.a"), "0 KEPT id a");
    assert_string_equal(retire("main", "1.a", ""), "ABSENT");
    ASSERT_NO_WRITE(assert_string_equal(
        declare("main", "owner=shop sync=2.a"),
        "0 STATE id belongs to a schedule of the owner blog"));
    EXPECT_START("-INVALID", "retire_schedule", "a", "", "1.a", "", "0");
    rules_queue("b", "");
    EXPECT("0 STATE id belongs to a task that is no schedule", "queue_task",
           "0", "b", "f", "+0", "", RHYTHM " owner=shop sync=2.a", "{}");
}

TEST(test_a_dry_declaration_writes_nothing)
{
    ASSERT_NO_WRITE(assert_string_equal(
        declare("main", "owner=shop sync=1.a dry=1"), CREATED));
    declare("main", "");
    ASSERT_NO_WRITE(assert_string_equal(
        declare("main", "owner=shop sync=1.a dry=1"), "0 KEPT id a"));
    ASSERT_NO_WRITE(assert_string_equal(
        declare("main", "retry=1 owner=shop sync=1.a dry=1"),
        "0 REPLACED id a"));
}

TEST(test_a_slow_synchronization_undoes_no_later_one)
{
    assert_string_equal(retire("main", "5.b", ""), "ABSENT");
    ASSERT_NO_WRITE(assert_string_equal(declare("main", "owner=shop sync=4.a"),
                                        "0 KEPT superseded a"));
    assert_string_equal(declare("main", "owner=shop sync=7.c"), CREATED);
    ASSERT_NO_WRITE(
        assert_string_equal(retire("main", "5.b", ""), "SUPERSEDED"));
    assert_string_equal(declare("main", "owner=shop sync=7.c"), "0 KEPT id a");
}

TEST(test_a_move_keeps_the_next_run)
{
    declare("main", "owner=shop sync=1.a");
    rules_run_once("a", "COMPLETED");
    rules_now += 30;
    move_begin();
    assert_string_equal(retire("main", "2.b", "other"), "DELETED");
    assert_string_equal(retire("main", "2.b", "other"), "ABSENT");
    deliver("main");
    rules_group = "other";
    assert_string_equal(rules_field("a", "disabled"), "");
    assert_int_equal(rules_number("a", "next"), RULES_START + 100);
    assert_int_equal(rules_number("a", "run"), 1);
    assert_int_equal(rules_number("a", "good"), RULES_START);
}

TEST(test_a_move_waits_for_the_run_however_that_ends)
{
    for (int i = 0; i < 3; i++) {
        rules_clean(NULL);
        declare("main", "owner=shop sync=1.a");
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
        move_begin();
        assert_string_equal(retire("main", "2.b", "other"), "LEAVING");
        EXPECT("", "messages", "9");
        if (i < 2)
            assert_string_equal(rules_report("a", i ? "FAILED" : "COMPLETED"),
                                "OK MORE");
        else
            EXPECT("1 0", "recover", "9", "0", "w1", "");
        REDIS("0", "EXISTS {stint:main}:task {stint:main}:run:a");
        deliver("main");
        rules_group = "other";
        assert_string_equal(rules_field("a", "disabled"), "");
        assert_int_equal(rules_number("a", "next"),
                         RULES_START + (i < 2) * 100);
    }
}

TEST(test_a_move_that_is_taken_back_leaves_one_schedule)
{
    declare("main", "owner=shop sync=1.a");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    move_begin();
    assert_string_equal(retire("main", "2.b", "other"), "LEAVING");
    assert_string_equal(declare("main", "owner=shop sync=3.a arrives=other"),
                        "0 KEPT id a");
    assert_string_equal(retire("other", "3.a", "main"), "DELETED");
    deliver("other");
    rules_group = "main";
    assert_string_equal(rules_report("a", "COMPLETED"), "OK");
    assert_int_equal(rules_number("a", "next"), RULES_START + 100);
    assert_string_equal(rules_field("a", "disabled"), "");
}

TEST(test_a_move_keeps_what_an_operator_has_done)
{
    for (int stops = 0; stops < 2; stops++) {
        rules_clean(NULL);
        declare("main", "owner=shop sync=1.a");
        ASK(stops ? "stop_task" : "disable_task", "a");
        move_begin();
        assert_string_equal(retire("main", "2.b", "other"), "DELETED");
        deliver("main");
        rules_group = "other";
        assert_string_equal(rules_status("a"), stops ? "STOPPED" : "QUEUED");
        assert_string_equal(rules_field("a", "disabled"), stops ? "" : "1");
        assert_string_equal(rules_field("a", "arrives"), "");
    }
}

TEST(test_a_schedule_for_which_tasks_wait_is_not_removed)
{
    declare("main", "owner=shop sync=1.a");
    rules_queue("child", "after=a");
    ASSERT_NO_WRITE(EXPECT_START("-STATE other tasks wait", "retire_schedule",
                                 "a", "shop", "1.a", "", "0"));
}

TEST(test_a_stopped_schedule_stays_stopped_and_is_kept)
{
    declare("main", "owner=shop sync=1.a");
    EXPECT("STOPPED", "stop_task", "a");
    assert_string_equal(declare("main", "retry=1 owner=shop sync=2.b"),
                        "0 REPLACED stopped a");
    rules_bring("b", "COMPLETED", "");
    rules_bring("c", "COMPLETED", "");
    EXPECT("2 0", "prune", "10", "1");
    rules_now += 400 * DAY;
    ASK("prune", "10", "1");
    ASK("prune", "10", "1");
    REDIS("a", "HKEYS {stint:main}:task");
    assert_string_equal(declare("main", "retry=1 owner=shop sync=3.b"),
                        "0 KEPT stopped a");
    ASK("prune", "10", "0");
    REDIS("0", "EXISTS {stint:main}:task {stint:main}:schedules");
}

RULES_MAIN()
