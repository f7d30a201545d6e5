/* SPDX-License-Identifier: MIT */
/* edit_task: it applies once, and only to the task that its caller has read. */
#include "rules.h"

static const char *version(void)
{
    return rules_text("%.40s", ASK("edit_task", "a"));
}

static const char *edit(const char *read, const char *mark, const char *rules)
{
    return ASK("edit_task", "a", read, mark, "0", "+0", "", rules,
               "f {\"args\":[1]}");
}

TEST(test_of_two_edits_of_one_version_the_second_is_stale)
{
    rules_queue("a", "");
    const char *read = version();
    ASSERT_NO_WRITE(
        assert_non_null(strstr(edit(read, "1", "retry=x"), "-INVALID")));
    assert_string_equal(edit(read, "1", "level=3"), "CHANGED");
    ASSERT_NO_WRITE(assert_string_equal(edit(read, "2", "retry=1"), "STALE"));
    ASSERT_NO_WRITE(
        assert_string_equal(edit(version(), "2", "level=3"), "UNCHANGED"));
    rules_run_once("a", "COMPLETED");
    ASSERT_NO_WRITE(assert_string_equal(edit(read, "1", "level=3"), "CHANGED"));
    EXPECT("-STATE it is COMPLETED", "edit_task", "a");
}

TEST(test_parents_limits_and_key_stay)
{
    rules_queue("p", "");
    rules_queue("a", "after=p limit=x unique=k ttl=5");
    assert_string_equal(edit(version(), "1", "level=3"), "CHANGED");
    assert_string_equal(rules_field("a", "unique"), "k");
    assert_string_equal(rules_field("a", "limits"), "x");
    assert_string_equal(rules_field("a", "ttl"), "5");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "p");
    rules_report("p", "COMPLETED");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "a");
}

TEST(test_a_worker_does_not_start_what_it_fetched_before)
{
    const char *ticket = rules_bring("a", "ASSIGNED", "");
    assert_string_equal(edit(version(), "1", ""), "CHANGED");
    EXPECT("STALE", "start", "w1", "a", ticket);
}

#define ANN "f24600f458f114d30401e2bc471965d3de3384b9" /* in part 0 of 2 */
#define BOB "f24600f458f114d30401e2bc471965d3de3384b7"
#define EVE "f24600f458f114d30401e2bc471965d3de3384b8" /* in part 1 */

TEST(test_a_key_that_was_made_follows_the_arguments)
{
    rules_queue("a", "unique=" ANN);
    assert_string_equal(edit(version(), "1", "unique=" BOB), "CHANGED");
    rules_queue("b", "unique=" ANN);
    EXPECT("0 KEPT id a", "queue_task", "0", "c", "f", "+0", "", "unique=" BOB,
           "{}");
    ASSERT_NO_WRITE(assert_string_equal(
        edit(version(), "2", "retry=1 unique=" ANN),
        "-EXISTS task b has these arguments, and is unique"));
    rules_is_quick = 1;
    rules_redis("SET {stint:main}:parts 2");
    assert_non_null(strstr(edit(version(), "2", "retry=1 unique=" EVE),
                           "-INVALID the unique key"));
}

RULES_MAIN()
