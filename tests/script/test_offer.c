/* SPDX-License-Identifier: MIT */
/* Offers, and the short ways of queue_task and report for a lone task. */
#include "rules.h"

#include <stdlib.h>
#include <string.h>

#define G "{stint:main}"

static const char *queued_as(const char *id, const char *rules)
{
    rules_queue(id, rules);
    return rules_status(id);
}

TEST(test_one_task_takes_an_offer)
{
    EXPECT("", "offer", "w1", "-7", "f");
    rules_queue("a", "");
    assert_string_equal(
        rules_record("a"),
        "RUNNING 1000000000000000 h7 w1 1000000000000 1000000000000 0");
    assert_non_null(strstr(rules_redis("ZRANGE " G ":signal:w1 0 -1"),
                           rules_text("a\n%s\nf {", rules_record("a"))));
    REDIS("0", "EXISTS " G ":wake " G ":idle");
    assert_string_equal(queued_as("b", ""), "QUEUED");
}

TEST(test_a_task_is_handed_over_unless_a_loss_would_count)
{
    EXPECT("", "offer", "w1", "-7", "f");
    assert_string_equal(queued_as("a", "retry=-1 crashes=-1"), "RUNNING");
    EXPECT("", "offer", "w1", "-8", "f");
    assert_string_equal(queued_as("b", "crashes=1"), "QUEUED");
}

/* Offers f and 32 more functions. Returns the word for their list. */
static const char *offer_many(const char *worker)
{
    const char *reply =
        rules_redis("FCALL stint_offer 1 " G
                    " 1 %lld %s -7 f a b c d e g h i j k l m n o p "
                    "q r s t u v w x y z A B C D E F G",
                    (long long)rules_now, worker);
    assert_non_null(strchr(reply, '!'));
    return rules_text("!list:%s", strchr(reply, '!'));
}

TEST(test_a_list_stands_for_many_functions)
{
    const char *list = rules_text("%s", offer_many("w1"));
    assert_string_equal(offer_many("w2"), list);
    assert_string_equal(queued_as("a", ""), "RUNNING");
    REDIS("1", "DEL " G ":idle");
    rules_queue("b", "");
    ASK("assign", "w1", "t", "1", "0", list, "!not:f");
    assert_string_equal(rules_field("b", "parked"), "1");
    REDIS("1", "EXISTS " G ":wake:%s", list + strlen("!list:"));
    ASK("assign", "w1", "t", "1", "0", list);
    assert_string_equal(rules_status("b"), "RUNNING");

    ASK("heartbeat", "w2", "0", "0"); /* Redis forgets its functions. */
    ASK("heartbeat", "w2", "60000", "1");
    assert_non_null(strstr(ASK("assign", "w2", "t", "1", "0", list), "LEASE"));
    REDIS("1", "ZCARD " G ":lists");
    EXPECT("", "offer", "w1", "0", "f");
    REDIS("", "KEYS " G ":list*");
}

TEST(test_the_functions_of_a_worker_last_as_long_as_its_lease)
{
    ASK("heartbeat", "w1", "1000", "0");
    EXPECT("", "offer", "w1", "-7", "f");
    ASK("heartbeat", "w1", "1000", "1");
    REDIS("0", "EXISTS " G ":idle");
    REDIS("1", "HEXISTS " G ":offers w1");
    rules_now += 1001;
    ASK("heartbeat", "w1", "1000", "1");
    REDIS("0", "HEXISTS " G ":offers w1");
}

TEST(test_a_report_offers_again_and_counts_the_start)
{
    EXPECT("", "offer", "w1", "-7", "f");
    rules_queue("a", "");
    rules_now += 4;
    const char *ticket = rules_ticket("a");
    EXPECT("OK", "report", "w1 -8", "a", ticket, "COMPLETED @f", "{}");
    EXPECT("AGAIN", "report", "w1", "a", ticket, "COMPLETED @f", "{}");
    REDIS("{}", "HGET " G ":run a");
    REDIS("1", "HGET " G ":ended COMPLETED");
    assert_non_null(strstr(ASK("measures", "0", "100"), "q1 f 1 C3 f 1"));
    rules_queue("b", "retry=2 delay=50");
    assert_string_equal(rules_field("b", "token"), "h8");
    EXPECT("OK", "report", "w1 -9", "b", rules_ticket("b"), "FAILED @f", "");
    assert_int_equal(rules_number("b", "next"), rules_now + 50);
    REDIS("1", "HGET " G ":measures q1");
    assert_string_equal(queued_as("c", ""), "RUNNING");
}

TEST(test_measures_add_up_both_ways_to_a_worker)
{
    for (int i = 0; i < 3; i++) {
        const char *id = rules_text("t%d", i);
        if (i > 0)
            EXPECT("", "offer", "w1", rules_text("-%d", i), "f");
        rules_queue(id, "");
        rules_assign("w1", 1, 0, "f");
        rules_now += i < 2 ? 4 : 40;
        EXPECT("OK", "report", "w1", id, rules_ticket(id), "COMPLETED @f", "");
    }
    const char *all = ASK("measures", "0", "100");
    static const char *const sums[] = {" q1 f 3", " C3 f 2", " C6 f 1", " q1 3",
                                       " C3 2"};
    for (int i = 0; i < 5; i++)
        assert_non_null(strstr(all, sums[i]));
    assert_null(strstr(all, " C3 f 1"));
}

TEST(test_idle_workers_come_first_if_they_know_the_function)
{
    EXPECT("", "offer", "w1", "5", "f", "g");
    EXPECT("", "offer", "w2", "-6", "f", "gg");
    rules_queue_at("a", "g", "+0", "", "");
    assert_string_equal(rules_field("a", "worker"), "w1");
    EXPECT("", "offer", "w1", "7", "f", "g");
    rules_queue("b", "");
    assert_string_equal(rules_field("b", "worker"), "w2");
}

TEST(test_it_passes_no_due_task)
{
    static const char *const before[] = {"", "level=5", "level=-5", "limit=x"};
    for (int i = 0; i < 4; i++) {
        rules_clean(NULL);
        rules_queue_at("a", "f", "+5", "", before[i]);
        EXPECT("", "offer", "w1", "-7", "f");
        assert_string_equal(queued_as("b", ""), "RUNNING");
        rules_now += 5;
        EXPECT("", "offer", "w1", "8", "f");
        assert_string_equal(queued_as("c", ""), "QUEUED");
    }
}

TEST(test_some_tasks_are_for_assign)
{
    static const char *const rules[] = {"disabled=1", "crashes=1", "limit=x",
                                        "unique=k"};
    for (int i = 0; i < 4; i++) {
        rules_clean(NULL);
        REDIS("1", "DEL {stint:main}:known");
        EXPECT("", "offer", "w1", "-7", "f");
        assert_string_equal(queued_as("a", rules[i]), "QUEUED");
    }
}

/* Queues a task while w1 offers to run one. */
static const char *offered(const char *id, const char *rules)
{
    static int number;
    EXPECT("", "offer", "w1", rules_text("-%d", ++number), "f");
    return queued_as(id, rules);
}

static void completes(const char *id)
{
    EXPECT("OK", "report", "w1", id, rules_ticket(id), "COMPLETED @f", "");
}

TEST(test_a_task_with_limits_takes_an_offer_if_they_have_room)
{
    EXPECT("OK", "set_limit", "api", "running", "2");
    EXPECT("OK", "set_limit", "gpu", "running", "9");
    rules_queue_at("later", "f", "+60000", "", "limit=api/k");
    assert_string_equal(offered("a", "limit=api/k retry=1"), "RUNNING");
    assert_string_equal(offered("b", "limit=gpu limit=api/k"), "RUNNING");
    assert_string_equal(offered("c", "limit=api/k"), "QUEUED");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), ""); /* c has its turn */
    assert_string_equal(offered("d", "limit=api/other"), "RUNNING");
    completes("b");
    REDIS("a", "ZRANGE " G ":slots:api/k 0 -1");
    REDIS("0", "EXISTS " G ":slots:gpu");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "c");
    completes("a");
    completes("c");
    completes("d");
    REDIS("", "KEYS *:slots:*");
}

TEST(test_a_handed_task_counts_for_its_rate)
{
    EXPECT("OK", "set_limit", "api", "rate", "1", "per", "1000");
    assert_string_equal(offered("a", "limit=api"), "RUNNING");
    completes("a");
    rules_now += 999;
    assert_string_equal(offered("b", "limit=api"), "QUEUED");
    ASK("stop_task", "b");
    rules_now += 1;
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    assert_string_equal(offered("c", "limit=api"), "RUNNING");
    rules_now += 1000;
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    REDIS("0", "EXISTS " G ":ready " G ":timers");
}

TEST(test_a_handed_task_passes_no_retry)
{
    EXPECT("OK", "set_limit", "one", "running", "1");
    assert_string_equal(offered("a", "limit=one retry=1 delay=50"), "RUNNING");
    EXPECT("OK", "report", "w1", "a", rules_ticket("a"), "FAILED @f", "");
    assert_string_equal(offered("b", "limit=one"), "QUEUED");
    rules_now += 50;
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "a");
}

TEST(test_an_offer_admits_no_more_than_may_wait)
{
    EXPECT("OK", "set_limit", "api", "running", "5", "waiting", "1");
    rules_queue_at("later", "f", "+60000", "", "limit=api");
    EXPECT("", "offer", "w1", "-7", "f");
    EXPECT_START("0 STATE limits ", "queue_task", "0", "a", "f", "+0", "",
                 "limit=api", "{}");
}

TEST(test_not_in_a_pause)
{
    EXPECT("", "offer", "w1", "-7", "f");
    ASK("pause_group");
    assert_string_equal(queued_as("a", ""), "QUEUED");
}

TEST(test_not_without_a_lease)
{
    EXPECT_START("-LEASE", "offer", "w3", "-7", "f");
    EXPECT_START("-INVALID", "offer", "w1", "x", "f");
    ASK("heartbeat", "w1", "1000", "0");
    EXPECT("", "offer", "w1", "-7", "f");
    rules_now += 1001;
    assert_string_equal(queued_as("a", ""), "QUEUED");
}

TEST(test_a_task_that_is_there_leaves_the_offer)
{
    rules_bring("a", "COMPLETED", "");
    EXPECT("", "offer", "w1", "-7", "f");
    ASSERT_NO_WRITE(EXPECT_START("0 EXISTS", "queue_task", "0", "a", "f", "+0",
                                 "", "", "{}"));
}

TEST(test_a_dead_worker_loses_a_run_only_if_it_read_the_task)
{
    for (int has_read = 0; has_read < 2; has_read++) {
        rules_clean(NULL);
        ASK("heartbeat", "w1", "1000", "0");
        EXPECT("", "offer", "w1", "-7", "f");
        rules_queue("a", "");
        if (has_read)
            rules_redis("ZPOPMIN " G ":signal:w1");
        rules_now += 1001;
        EXPECT("1 0", "recover", "10", "0");
        assert_string_equal(rules_status("a"), "QUEUED");
        assert_string_equal(rules_field("a", "away"), has_read ? "1" : "");
        assert_string_equal(rules_field("a", "failed"), "");
        REDIS("0", "EXISTS " G ":offers " G ":signal:w1");
    }
}

TEST(test_a_foreign_key_undoes_a_lone_report)
{
    static const char *const keys[] = {G ":finished", G ":run", G ":ended"};
    for (int i = 0; i < 3; i++) {
        rules_clean(NULL);
        const char *args[] = {"w1", "a", rules_bring("a", "RUNNING", ""),
                              "COMPLETED @f", "{}"};
        rules_us = 1; /* it does not look for tasks to prune */
        rules_redis("SET %s x", keys[i]);
        ASSERT_NO_WRITE(
            assert_non_null(strstr(rules_raw("report", 5, args), "WRONGTYPE")));
    }
}

RULES_MAIN()
