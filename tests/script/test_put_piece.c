/* SPDX-License-Identifier: MIT */
/* put_piece and get_piece, and what the life of a task does to its large values. */
#include "rules.h"

#define ONE "1111111111111111111111111111111111111111"
#define TWO "2222222222222222222222222222222222222222"

#define REFERENCE(digest) "{\"sealed\":\"999999999." digest "\",\"rest\":{}}"
#define PUT_SIZED(step, digest, k, n, size, most)                              \
    ASK("put_piece", "a", rules_ticket("a"), step, digest, k, n, size, most,   \
        "f", "=abc")
#define PUTS(verdict, step, digest, k, n)                                      \
    assert_string_equal(PUT_SIZED(step, digest, k, n, "6", "0"), verdict)
#define REPORTS(verdict, digest)                                               \
    EXPECT(verdict, "report", "w1", "a", rules_ticket("a"),                    \
           "COMPLETED !large @f", REFERENCE(digest))
#define COMPLETES(start, name, value)                                          \
    EXPECT_START(start, "complete_step", "a", rules_ticket("a"), name, "0",    \
                 value)
#define PIECES(n) REDIS(n, "EVAL return(#redis.call('KEYS','*:piece:*')) 0")

static void store(const char *step, const char *digest, int n)
{
    rules_is_quick = 1;
    for (int k = 0; k < n; k++)
        PUTS("OK", step, digest, rules_text("%d", k), rules_text("%d", n));
    rules_is_quick = 0;
}

TEST(test_pieces_come_in_order_and_count_once)
{
    rules_bring("a", "RUNNING", "");
    ASSERT_NO_WRITE(PUTS("MISSING", "", ONE, "1", "3"));
    PUTS("OK", "", ONE, "0", "3");
    ASSERT_NO_WRITE(PUTS("OK", "", ONE, "0", "3"));
    ASSERT_NO_WRITE(PUTS("MISSING", "", ONE, "2", "3"));
    ASSERT_NO_WRITE(EXPECT("STALE", "put_piece", "a", "1 old", "", ONE, "1",
                           "3", "6", "0", "f", "=abc"));
    EXPECT_START("-NOTFOUND", "get_piece", "a", "", ONE, "0");
    store("", ONE, 3);
    EXPECT_START("3 =abc " ONE, "get_piece", "a", "", "", "2");
    EXPECT_START("-NOTFOUND", "get_piece", "a", "", ONE, "3");
    EXPECT_START("-NOTFOUND", "get_piece", "a", "", TWO, "0");
    EXPECT("f 12", "large_values");
    EXPECT_START("-INVALID", "put_piece", "a", rules_ticket("a"), "", ONE);
    EXPECT_START("-INVALID", "get_piece", "a", "", ONE, "-1");
}

TEST(test_no_reference_is_stored_without_all_its_pieces)
{
    rules_bring("a", "RUNNING", "");
    ASSERT_NO_WRITE(REPORTS("MISSING", ONE));
    PUTS("OK", "s", ONE, "0", "2");
    ASSERT_NO_WRITE(COMPLETES("MISSING", "s", REFERENCE(ONE)));
    PUTS("OK", "s", ONE, "1", "2");
    ASSERT_NO_WRITE(COMPLETES("MISSING", "s", REFERENCE(TWO)));
    COMPLETES("OK", "s", REFERENCE(ONE));
    assert_string_equal(rules_field("a", "seal"), "");
    ASSERT_NO_WRITE(PUTS("ENDED", "s", TWO, "0", "2"));
    PUTS("OK", "", ONE, "0", "2");
    ASSERT_NO_WRITE(REPORTS("MISSING", ONE));
    PUTS("OK", "", ONE, "1", "2");
    REPORTS("OK", ONE);
    REPORTS("AGAIN", ONE);
}

TEST(test_a_step_has_one_value)
{
    rules_bring("a", "RUNNING", "");
    store("s", ONE, 3);
    store("s", TWO, 2);
    PIECES("2");
    COMPLETES("OK", "s", "{\"result\":1}");
    PIECES("0");
    store("", ONE, 2);
    EXPECT("OK", "report", "w1", "a", rules_ticket("a"), "COMPLETED", "");
    PIECES("0");
    EXPECT("", "large_values");
}

TEST(test_a_task_has_a_maximum)
{
    rules_bring("a", "RUNNING", "");
    assert_string_equal(PUT_SIZED("s", ONE, "0", "9", "67108864", "0"), "OK");
    assert_string_equal(PUT_SIZED("t", ONE, "0", "9", "67108864", "0"), "OK");
    ASSERT_NO_WRITE(assert_non_null(
        strstr(PUT_SIZED("", ONE, "0", "1", "1", "0"), "more than 134217728")));
    ASSERT_NO_WRITE(assert_non_null(
        strstr(PUT_SIZED("t", TWO, "0", "1", "1", "9999"), "a quarter")));
}

TEST(test_a_deletion_leaves_most_pieces_to_prune)
{
    rules_bring("a", "RUNNING", "");
    store("s", ONE, 20);
    COMPLETES("OK", "s", REFERENCE(ONE));
    store("", TWO, 20);
    REPORTS("OK", TWO);
    ASK("delete_task", "a");
    EXPECT("", "large_values");
    PIECES("24");
    EXPECT("0 1", "prune", "100", "1000");
    EXPECT("0 0", "prune", "100", "1000");
    PIECES("0");
    REDIS("0", "EXISTS {stint:main}:dropped");
}

TEST(test_a_schedule_forgets_the_values_of_its_steps)
{
    rules_bring("a", "RUNNING", "repeats=0");
    store("s", ONE, 2);
    COMPLETES("OK", "s", REFERENCE(ONE));
    store("", TWO, 1);
    REPORTS("OK", TWO);
    PIECES("1");
    EXPECT_START("1 =abc", "get_piece", "a", "", TWO, "0");
}

TEST(test_a_worker_that_takes_a_reference_for_encrypted_leaves_the_task)
{
    const char *ticket = rules_bring("a", "RUNNING", "");
    EXPECT("OK", "release", "w1", "a", rules_text("%s @999999999", ticket));
    assert_string_equal(rules_assign("w2", 1, 0, "f"), "a");
}

RULES_MAIN()
