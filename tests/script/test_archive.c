/* SPDX-License-Identifier: MIT */
/* set_archive, unarchived and archived: an ended task stays until an archiver has
 * written it. */
#include "flow.h"

#define ALL     "99999999999999" /* as a time, and as a number of bytes */
#define WAITING "ZRANGE {stint:main}:unarchived 0 -1"

static const char *text_of(int64_t ms)
{
    return rules_text("%lld", (long long)ms);
}

static void delete_all_that_may_go(void)
{
    ASK("prune", "250", "1");
    ASK("prune", "250", "1");
    ASK("trim", "completed", "0", ALL, ALL, ALL);
}

TEST(test_each_end_stays_until_it_is_written)
{
    for (int i = 3; i < RULES_STATES; i++) {
        rules_clean(NULL);
        EXPECT("0 0", "set_archive", "1");
        rules_bring("a", rules_states[i], "");
        REDIS("a", WAITING);
        const char *end = rules_text(
            "%.13s",
            strchr(strstr(ASK("unarchived", "x", "9"), " a "), 'a') + 2);
        rules_now += 20 * 86400000LL;
        delete_all_that_may_go();
        EXPECT("NEEDED", "delete_task", "a", "unneeded");
        EXPECT("0", "archived", "x", "1", "a", "1");
        STATUS_IS("a", rules_states[i]);
        EXPECT("1", "archived", "x", "1", "a", end);
        EXPECT("0", "archived", "x", "1", "a", end);
        ASK("prune", "250", "1000");
        STATUS_IS("a", "");
    }
}

TEST(test_a_group_without_an_archive_notes_nothing)
{
    rules_bring("a", "COMPLETED", "");
    REDIS("", WAITING);
    ASSERT_NO_WRITE(EXPECT("0", "unarchived", "x", "1000"));
    ASSERT_NO_WRITE(EXPECT("0 0", "set_archive", "0"));
}

TEST(test_a_requeue_or_a_deletion_takes_the_end_back)
{
    EXPECT("0 0", "set_archive", "1");
    rules_bring("a", "FAILED", "");
    rules_bring("b", "COMPLETED", "");
    const char *first_end = text_of(rules_now);
    EXPECT("OK", "delete_task", "b");
    rules_now += 5;
    ASK("requeue_task", "a", "7");
    REDIS("", WAITING);
    ASK("stop_task", "a");
    EXPECT("0", "archived", "x", "1", "a", first_end);
    REDIS("a", WAITING);
}

TEST(test_a_shortage_cuts_nothing_that_waits)
{
    EXPECT("0 0", "set_archive", "1");
    rules_bring("a", "FAILED", "");
    rules_now += 5000;
    ASSERT_NO_WRITE(ASK("trim", "failed", "0", ALL, ALL, ALL));
}

TEST(test_one_archiver_has_the_lease)
{
    EXPECT("0 0", "set_archive", "1");
    rules_bring("a", "COMPLETED", "");
    const char *oldest = text_of(rules_now);
    assert_non_null(strstr(ASK("unarchived", "x", "600000"), " a "));
    EXPECT(oldest, "unarchived", "x", "600000", "a");
    EXPECT(oldest, "unarchived", "y", "600000");
    EXPECT("0", "archived", "y", "1");
    EXPECT("0", "archived", "x", "0");
    EXPECT(oldest, "unarchived", "y", "600000");
    EXPECT("0", "archived", "x", "1");
    assert_non_null(strstr(ASK("unarchived", "y", "600000"), " a "));
    EXPECT("0", "archived", "y", "1");
}

TEST(test_switching_it_off_releases_in_steps)
{
    EXPECT("0 0", "set_archive", "1");
    rules_bring("a", "COMPLETED", "");
    rules_now += 2 * 86400000LL;
    delete_all_that_may_go();
    STATUS_IS("a", "COMPLETED");
    for (int i = 0; i < 250; i++)
        REDIS("1", "ZADD {stint:main}:unarchived 1 t%d", i);
    EXPECT("250 1", "set_archive", "0");
    REDIS("1", "HGET {stint:main}:settings archive");
    EXPECT("1 0", "set_archive", "0");
    ASK("prune", "250", "1000");
    REDIS("0", "HLEN {stint:main}:task");
}

TEST(test_wrong_arguments)
{
    ASSERT_NO_WRITE(EXPECT_START("-INVALID", "set_archive", "on"));
    ASSERT_NO_WRITE(EXPECT_START("-INVALID", "unarchived", "x", "0"));
    ASSERT_NO_WRITE(EXPECT_START("-INVALID", "archived", "x", "1", "a"));
}

RULES_MAIN()
