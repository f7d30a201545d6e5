/* SPDX-License-Identifier: MIT */
/* Batches: counts, when one has ended, and who may add to it. The tests deliver
 * messages between the groups by hand. */
#include <stdio.h>

#include "rules.h"

/* The first argument of queue_task for batch b in the group at hand. */
static const char *join(const char *is_run)
{
    const char *group = rules_group;
    rules_group = "main";
    const char *tickets = ASK("join_batch", group, is_run, "batch=b");
    rules_group = group;
    return rules_text("0%s", tickets);
}

static const char *add_with(const char *head, const char *id, const char *rules)
{
    return ASK("queue_task", head, id, "f", "+0", "",
               rules_text("%sbatch=b", rules), "{\"batch\":\"b\"}");
}

static void add(const char *id, const char *rules)
{
    assert_string_equal(add_with(join("0"), id, rules), "");
}

/* Delivers what a group has to say; leaves main at hand. */
static void deliver(const char *from)
{
    char w[5][100];
    for (;;) {
        rules_group = from;
        const char *m = ASK("messages", "1");
        if (sscanf(m, "%99s %99s %99s %99s %99s", w[0], w[1], w[2], w[3],
                   w[4]) != 5)
            break;
        ASK("messages", "0", m);
        rules_group = strcmp(w[1], "main") == 0 ? "main" : "other";
        EXPECT("1", "deliver", w[0], w[2], w[3], w[4]);
    }
    rules_group = "main";
}

static void deliver_all(void)
{
    for (int i = 0; i < 6; i++)
        deliver(i % 2 ? "main" : "other");
}

static void callback(const char *id, const char *rules)
{
    ASK("join_batch", "main", "0", "behind=b");
    rules_queue_at(id, "g", "+0", "", rules_text("%sbehind=b", rules));
    deliver("main");
}

#define COUNTS(words)                                                          \
    EXPECT_START(words " ", "batches", "b",                                    \
                 rules_redis("HGET {stint:main}:batch:b life"))
#define WAITS(id, n) assert_string_equal(rules_field(id, "wait"), n)

TEST(test_the_callback_goes_on_with_the_last_member)
{
    callback("then", "");
    add("a", "");
    add("c", "retry=1 delay=0 ");
    assert_string_equal(rules_record("a"), "");
    rules_run_once("a", "COMPLETED");
    rules_run_once("c", "FAILED");
    EXPECT("main", "change_batch", "b", "close");
    COUNTS("1 1 0 0 0 0 0");
    WAITS("then", "1");
    rules_run_once("c", "COMPLETED");
    ASSERT_NO_WRITE(rules_report("c", "COMPLETED"));
    EXPECT_START("ended", "batches", "b");
    assert_string_equal(rules_assign("w1", 9, 0, "g"), "then");
    EXPECT("OK", "requeue_task", "a", "0");
    EXPECT_START("closed", "batches", "b");
    rules_run_once("a", "COMPLETED");
    assert_string_equal(rules_assign("w1", 9, 0, "g"), "");
    COUNTS("0 2 0 0 0 0 0");
}

TEST(test_each_end_counts)
{
    callback("strict", "");
    callback("always", "anyway=1 ");
    add("a", "");
    add("child", "after=a ");
    rules_run_once("a", "TIMEOUT");
    add("z", "");
    add("y", ""); /* it has a record for its turn */
    EXPECT("STOPPED", "stop_task", "z");
    EXPECT("OK", "delete_task", "y");
    EXPECT("OK", "delete_task", "z");
    add("parked", "");
    rules_assign("w1", 1, 0, "h");
    rules_run_once("parked", "COMPLETED");
    EXPECT("", "queue_task", join("0"), "e", "f", "+0", "+1", "batch=b", "{}");
    rules_now += 2;
    EXPECT("1 0", "expire", "9");
    COUNTS("0 1 1 1 1 1 1");
    WAITS("always", "1");
    ASK("change_batch", "b", "close");
    REDIS("{\"error\":\"it depends on batch b, which ended FAILED\"}",
          "HGET {stint:main}:run strict");
    assert_string_equal(rules_assign("w1", 9, 0, "g"), "always");
}

TEST(test_only_runs_add_to_a_closed_batch)
{
    const char *early = join("0");
    add("a", "");
    ASK("change_batch", "b", "close");
    ASSERT_NO_WRITE(assert_string_equal(add_with(early, "c", ""),
                                        "0 STATE batch is closed"));
    assert_string_equal(add_with(join("0"), "c", ""),
                        "0 STATE batch is closed");
    assert_string_equal(add_with(rules_text("1%s", join("0") + 1), "a", ""),
                        "");
    assert_string_equal(add_with(join("1"), "c", ""), "");
    ASK("change_batch", "b", "stop");
    assert_string_equal(add_with(join("1"), "d", ""),
                        "0 STATE batch is stopped");
    COUNTS("2 0");
}

TEST(test_a_member_in_another_group_holds_the_callback)
{
    callback("then", "");
    add("a", "");
    ASK("change_batch", "b", "close");
    rules_group = "other";
    assert_string_equal(add_with(join("1"), "far", ""), "");
    rules_group = "main";
    rules_run_once("a", "COMPLETED"); /* before the home hears of far */
    deliver_all();
    WAITS("then", "1");
    rules_group = "other";
    EXPECT("STOPPED", "stop_task", "far");
    REDIS("1", "DEL {stint:other}:messages"); /* as by a failover */
    rules_group = "main";
    rules_now += 60000;
    ASK("prune", "9", "9");
    deliver_all();
    assert_string_equal(rules_status("then"), "FAILED");
}

TEST(test_a_client_that_dies_leaves_nothing_behind)
{
    callback("then", "");
    rules_group = "other";
    join("0");
    rules_group = "main";
    rules_now += 7 * DAY;
    ASK("prune", "9", "9");
    deliver_all();
    REDIS("{\"error\":\"it depends on batch b, which ended EXPIRED\"}",
          "HGET {stint:main}:run then");
    rules_now += DAY - 1;
    ASK("prune", "9", "9");
    EXPECT_START("ended", "batches", "b");
    rules_now += 1;
    ASK("prune", "9", "9");
    deliver_all();
    REDIS("", "KEYS *batch*");
}

TEST(test_a_name_is_used_again)
{
    callback("then", "");
    add("a", "");
    rules_run_once("a", "FAILED");
    ASK("change_batch", "b", "delete");
    assert_string_equal(rules_status("then"), "FAILED");
    rules_now += 1;
    add("c", "");
    rules_run_once("c", "FAILED");
    EXPECT("OK", "requeue_task", "a", "0");
    rules_run_once("a", "COMPLETED");
    COUNTS("0 0 1");
}

TEST(test_a_unique_task_counts_once)
{
    add("a", "unique=k ");
    assert_string_equal(add_with(join("0"), "c", "unique=k "), "0 KEPT id a");
    assert_string_equal(add_with(join("0"), "c", "unique=k dup=2 "),
                        "0 REPLACED id a");
    EXPECT_START("0 EXISTS", "queue_task", "0", "c", "f", "+0", "",
                 "unique=k dup=2", "{}");
    rules_run_once("a", "COMPLETED");
    COUNTS("0 1 0");
}

TEST(test_the_rate_counts_from_the_first_end)
{
    add("a", "");
    add("c", "");
    add("d", "");
    rules_now += 700;
    rules_run_once("a", "COMPLETED");
    rules_now += 500;
    rules_run_once("c", "COMPLETED");
    EXPECT("1 2 0 0 0 0 0 172800", "batches", "b", "1000000000000000");
}

/* Redis forgot the join_batch that gave the ticket, and made the batch anew. */
TEST(test_a_ticket_from_before_a_failover)
{
    EXPECT("|", "join_batch", "main", "0", "behind=b");
    EXPECT("", "queue_task", "0| b=open,5", "a", "f", "+0", "", "batch=b",
           "{}");
    EXPECT("main", "change_batch", "b", "close");
    REDIS("0", "HEXISTS {stint:main}:batch:b ended");
    EXPECT("STOPPED", "stop_task", "a");
    REDIS("1", "HEXISTS {stint:main}:batch:b ended");
}

TEST(test_a_member_is_no_duplicate_of_a_task_outside_its_batch)
{
    rules_queue("out", "unique=k");
    assert_string_equal(
        add_with(join("0"), "a", "unique=k "),
        "0 EXISTS unique task out: it has this key, and is not in the batch");
    add("in", "unique=j ");
    assert_string_equal(add_with(join("0"), "a", "unique=j "), "0 KEPT id in");
}

TEST(test_a_callback_is_no_duplicate_of_a_task_that_does_not_wait)
{
    const char *json = "{\"after_batch\":\"b\"}";
    rules_queue("out", "unique=k");
    ASK("join_batch", "main", "0", "behind=b");
    EXPECT("0 EXISTS unique task out: it has this key, and does not wait for "
           "the batch",
           "queue_task", "0", "then", "g", "+0", "", "unique=k behind=b", json);
    EXPECT("", "queue_task", "0", "then", "g", "+0", "", "unique=j behind=b",
           json);
    EXPECT("0 KEPT id then", "queue_task", "0", "twin", "g", "+0", "",
           "unique=j behind=b", json);
}

/* The member a has failed, and so has the callback. */
static void fail_batch(void)
{
    add("a", "");
    ASK("join_batch", "main", "0", "behind=b");
    EXPECT("", "queue_task", "0", "then", "g", "+0", "", "behind=b",
           "{\"after_batch\":\"b\"}");
    EXPECT("main", "change_batch", "b", "close");
    rules_run_once("a", "FAILED");
    deliver_all();
    assert_string_equal(rules_status("then"), "FAILED");
}

TEST(test_a_requeued_callback_waits_for_requeued_members)
{
    fail_batch();
    EXPECT("OK", "requeue_task", "a", "0", "5");
    EXPECT("OK MORE", "requeue_task", "then", "0", "6");
    deliver_all();
    WAITS("then", "1");
    rules_run_once("a", "COMPLETED");
    assert_string_equal(rules_assign("w1", 1, 0, "g"), "then");
}

TEST(test_a_held_callback_hears_of_members_that_were_requeued_with_it)
{
    fail_batch();
    EXPECT("OK HELD", "requeue_task", "then", "0", "5", "requeued hold");
    deliver_all();
    WAITS("then", "1");
    EXPECT("OK", "requeue_task", "a", "0", "5", "requeued hold");
    rules_run_once("a", "FAILED");
    EXPECT("OK MORE", "requeue_task", "then", "0", "5", "requeued release");
    deliver_all();
    assert_string_equal(rules_status("then"), "FAILED");
    REDIS("0", "EXISTS {stint:main}:messages");
}

TEST(test_news_for_its_earlier_life_does_not_release_a_held_callback)
{
    fail_batch();
    EXPECT("OK HELD", "requeue_task", "then", "0", "5", "requeued hold");
    EXPECT("1", "deliver", "ended", "then", "main/@b", "FAILED@1");
    deliver_all();
    WAITS("then", "1");
    EXPECT("OK", "requeue_task", "a", "0", "5", "requeued hold");
    EXPECT("OK MORE", "requeue_task", "then", "0", "5", "requeued release");
    deliver_all();
    WAITS("then", "1");
    rules_run_once("a", "COMPLETED");
    assert_string_equal(rules_assign("w1", 1, 0, "g"), "then");
    REDIS("0", "EXISTS {stint:main}:messages");
}

TEST(test_a_held_callback_that_is_removed_leaves_no_message)
{
    for (int i = 0; i < 2; i++) {
        rules_clean(NULL);
        fail_batch();
        EXPECT("OK HELD", "requeue_task", "then", "0", "5", "requeued hold");
        REDIS("1", "ZCARD {stint:main}:messages");
        EXPECT(i ? "OK" : "STOPPED", i ? "delete_task" : "stop_task", "then");
        REDIS("0", "EXISTS {stint:main}:messages");
    }
}

/* Whoever held it has died; or its batch is gone. */
TEST(test_a_callback_that_is_requeued_alone_runs)
{
    for (int i = 0; i < 2; i++) {
        rules_clean(NULL);
        fail_batch();
        if (i == 1)
            EXPECT("main", "change_batch", "b", "delete");
        EXPECT("OK HELD", "requeue_task", "then", "0", "5", "requeued hold");
        rules_now += 600000;
        deliver_all();
        WAITS("then", "");
        assert_string_equal(rules_status("then"), "QUEUED");
    }
}

TEST(test_waiters_are_those_that_still_wait)
{
    callback("then", "");
    rules_queue("kid", "after=then");
    assert_string_equal(add_with(join("0"), "m", "after=kid "), "");
    EXPECT("OK main/then", "waiters", "@b", "");
    EXPECT("OK main/kid", "waiters", "then", "main/@b");
    EXPECT("OK main/@b", "waiters", "m", "main/kid");
    EXPECT("OK", "delete_task", "then");
    rules_queue("then", "");
    EXPECT("OTHER", "waiters", "then", "main/@b");
}

TEST(test_a_member_counts_however_its_json_is_spelt)
{
    static const char *const spellings[] = {
        "{\"batch\":\"b\"}",       "{\"batch\": \"b\"}",
        "{\"batch\":\"b\" }",      "{\"args\":[], \"batch\":\"b\"}",
        "{\"batch\":\"\\u0062\"}", "{\"batch\":\"b\",\"args\":[]}",
    };
    for (size_t i = 0; i < sizeof(spellings) / sizeof(*spellings); i++) {
        rules_clean(NULL);
        EXPECT("", "queue_task", join("0"), "a", "f", "+0", "", "batch=b",
               spellings[i]);
        assert_string_equal(rules_field("a", "batch"), i == 0 ? "" : "b");
        COUNTS("1 0 0 0 0 0 0");
        rules_run_once("a", "COMPLETED");
        COUNTS("0 1 0 0 0 0 0");
    }
}

TEST(test_arguments_that_look_like_a_batch_make_no_member)
{
    static const char *const lookalikes[] = {
        "{\"vars\":{\"batch\":\"b\"}}",
        "{\"args\":[{\"batch\":\"b\"}]}",
        "{\"task_name\":\",\\\"batch\\\":\\\"b\"}",
        "{\"x,\\\"batch\":\"b\"}",
        "{\"after_batch\":\"b\"}",
    };
    for (size_t i = 0; i < sizeof(lookalikes) / sizeof(*lookalikes); i++) {
        rules_clean(NULL);
        EXPECT("", "queue_task", "0", "a", "f", "+0", "", "", lookalikes[i]);
        rules_now += 1;
        EXPECT("", "queue_task", join("0"), "member", "f", "+5000", "",
               "batch=b", "{\"batch\":\"b\"}");
        rules_run_once("a", "COMPLETED");
        assert_string_equal(rules_field("a", "batch"), "");
        COUNTS("1 0 0 0 0 0 0");
    }
}

RULES_MAIN()
