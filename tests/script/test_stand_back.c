/* SPDX-License-Identifier: MIT */
/* stand_back and set_stand_back: a worker that keeps failing a function may leave
 * it to the others, unless most of them have had the same error. */
#include <string.h>

#include "why.h"

#define G       "{stint:main}"
#define DISK    "0123456789ab"
#define NETWORK "ba9876543210"
#define MINUTE  INT64_C(60000)

static void worker_join(const char *worker, const char *name)
{
    (void)ASK("heartbeat", worker, "86400000", "0");
    EXPECT("", "offer", worker, "0", name);
}

static void fleet_of(int n)
{
    for (int i = 1; i <= n; i++)
        worker_join(rules_text("w%d", i), "f");
}

/* Does what a worker does after a row of failures. */
static bool stands_back(const char *worker, const char *name,
                        const char *digest)
{
    const char *reply = ASK("stand_back", worker, name, digest, "9000");
    assert_true(*reply == '0' || *reply == '1');
    if (*reply == '1')
        EXPECT("", "offer", worker, "0", "g");
    return *reply == '1';
}

static void come_back(const char *worker)
{
    EXPECT_START("0", "stand_back", worker, "f", "-", "0");
    EXPECT("", "offer", worker, "0", "f");
}

static bool why_says(const char *id, const char *words)
{
    return strstr(why_of(id), words) != NULL;
}

TEST(test_at_most_half_of_the_workers_stand_back)
{
    fleet_of(4);
    assert_true(stands_back("w1", "f", DISK));
    assert_true(stands_back("w1", "f", DISK));
    assert_true(stands_back("w2", "f", NETWORK));
    assert_false(stands_back("w3", "f", "aaaaaaaaaaaa"));
    come_back("w2");
    assert_true(stands_back("w3", "f", "aaaaaaaaaaaa"));
}

TEST(test_a_worker_alone_goes_on)
{
    worker_join("w1", "f");
    assert_false(stands_back("w1", "f", DISK)); /* w2 has named nothing. */
    worker_join("w2", "g");
    assert_false(stands_back("w1", "f", DISK));
    worker_join("w2", "f");
    assert_true(stands_back("w1", "f", DISK));
}

TEST(test_an_error_of_most_workers_counts_for_ten_minutes)
{
    fleet_of(3);
    assert_true(stands_back("w1", "f", NETWORK));
    assert_false(stands_back("w2", "f", NETWORK));
    assert_false(stands_back("w1", "f", NETWORK));
    come_back("w1");
    rules_now += 10 * MINUTE - 1;
    assert_false(stands_back("w3", "f", NETWORK));
    assert_true(stands_back("w3", "f", DISK));
    rules_now += 1;
    assert_true(stands_back("w3", "f", NETWORK));
    REDIS("3", "ZCARD " G ":failing");
    assert_string_not_equal(rules_redis("TTL " G ":failing"), "-1");
}

TEST(test_a_row_of_another_function_does_not_count)
{
    fleet_of(2);
    assert_false(stands_back("w2", "g", DISK));
    assert_true(stands_back("w1", "f", DISK));
}

TEST(test_workers_that_rest_or_are_dead_do_not_count)
{
    fleet_of(2);
    REDIS("1", "ZADD " G ":resting %lld w2", (long long)(rules_now + DAY));
    assert_false(stands_back("w1", "f", DISK));
    REDIS("1", "DEL " G ":resting");
    (void)ASK("heartbeat", "w2", "1000", "0");
    assert_true(stands_back("w1", "f", DISK));
    rules_now += 1001;
    assert_false(stands_back("w1", "f", DISK));
}

TEST(test_workers_without_the_key_do_not_count)
{
    fleet_of(2);
    assert_false(stands_back("w1", "f@7", DISK));
    EXPECT("", "offer", "w2", "0", "f", "f@7");
    assert_true(stands_back("w1", "f@7", DISK));
}

TEST(test_workers_of_another_module_do_not_count)
{
    fleet_of(2);
    EXPECT("", "offer_modules", "w1", "f=shop");
    EXPECT("", "offer_modules", "w2", "f=billing");
    assert_false(stands_back("w1", "f", DISK));
    worker_join("w3", "f");
    EXPECT("", "offer_modules", "w3", "f=shop");
    assert_true(stands_back("w1", "f", DISK));
}

TEST(test_workers_with_a_list_of_functions_count)
{
    const char *args[43] = {"w2", "0", "f"};
    for (int i = 3; i < 43; i++)
        args[i] = rules_text("g%d", i);
    worker_join("w1", "f");
    assert_int_equal(*rules_call("offer", 43, args), '!');
    assert_false(stands_back("w1", "h", DISK));
    assert_true(stands_back("w1", "f", DISK));
}

TEST(test_the_reply_counts_completed_runs)
{
    fleet_of(2);
    rules_queue("a", "");
    rules_queue("b", "");
    assert_string_equal(rules_assign("w2", 2, 0, "f"), "a b");
    (void)ASK("report", "w2", "a", rules_ticket("a"), "COMPLETED @f", "", "b",
              rules_ticket("b"), "FAILED @f", "");
    EXPECT("1 1", "stand_back", "w1", "f", DISK, "9000");
}

TEST(test_without_a_time_only_the_row_is_noted)
{
    fleet_of(2);
    EXPECT("0 0", "stand_back", "w1", "f", DISK, "0");
    assert_false(stands_back("w2", "f", DISK));
    assert_true(stands_back("w2", "f", NETWORK));
}

TEST(test_the_switch)
{
    fleet_of(2);
    EXPECT("OK", "set_stand_back", "0");
    assert_false(stands_back("w1", "f", DISK));
    EXPECT("OK", "set_stand_back", "1");
    REDIS("0", "EXISTS " G ":settings");
    assert_true(stands_back("w1", "f", DISK));
}

TEST(test_why_names_the_rule_while_it_holds)
{
    fleet_of(4);
    rules_queue("a", "");
    rules_queue_at("later", "f", "+60000", "", "");
    rules_queue_at("other", "g", "+0", "", "");
    assert_false(why_says("a", "back from"));
    assert_true(stands_back("w2", "f", DISK));
    assert_true(why_says("a", "Worker w2 stands back from f,"));
    assert_false(why_says("later", "back from"));
    assert_false(why_says("other", "back from"));
    assert_true(stands_back("w1", "f", DISK));
    assert_true(why_says("a", "Worker w1 and 1 other stand back from f,"));
    come_back("w1");
    assert_true(why_says("a", "Worker w2 stands back from f,"));
    rules_now += 9000; /* w2 has not asked again. */
    assert_false(why_says("a", "back from"));
}

TEST(test_the_backlog_names_the_function_while_the_rule_holds)
{
    fleet_of(2);
    rules_queue("a", "");
    rules_queue_at("other", "g", "+0", "", "");
    EXPECT_START("0", "stand_back", "w2", "g", DISK, "0"); /* only a row */
    assert_null(strstr(ASK("backlog", "0", "1"), "back"));
    assert_true(stands_back("w1", "f", DISK));
    assert_non_null(strstr(ASK("backlog", "0", "1"), "back f 1"));
    assert_null(strstr(ASK("backlog"), "back"));
    rules_now += 9000;
    assert_null(strstr(ASK("backlog", "0", "1"), "back"));
}

TEST(test_wrong_calls_write_nothing)
{
    ASSERT_NO_WRITE(EXPECT_START("-INVALID", "stand_back", "w1"));
    ASSERT_NO_WRITE(
        EXPECT_START("-INVALID", "stand_back", "w1", "@7", DISK, "1"));
    ASSERT_NO_WRITE(
        EXPECT_START("-INVALID", "stand_back", "w1", "f", "a b", "1"));
    ASSERT_NO_WRITE(
        EXPECT_START("-INVALID", "stand_back", "w1", "f", DISK, "-1"));
    ASSERT_NO_WRITE(EXPECT_START("-INVALID", "set_stand_back", "off"));
}

RULES_MAIN()
