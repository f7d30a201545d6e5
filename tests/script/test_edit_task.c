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

RULES_MAIN()
