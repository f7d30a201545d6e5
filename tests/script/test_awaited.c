/* SPDX-License-Identifier: MIT */
/* awaited: may tasks on which others depend still end? Workers that drain ask. */
#include "rules.h"

TEST(test_states)
{
    static const char *const rows[][3] = {
        {"QUEUED", "", "MOVES "},         {"QUEUED", "disabled=1", "STANDS "},
        {"ASSIGNED", "", "MOVES "},       {"RUNNING", "", "MOVES "},
        {"COMPLETED", "", "STANDS "},     {"FAILED", "", "STANDS "},
        {"QUEUED", "repeats=3", "MOVES "}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        rules_clean(NULL);
        rules_bring("p", rows[i][0], rows[i][1]);
        EXPECT(rows[i][2], "awaited", "", "p");
        EXPECT("STANDS ", "awaited", "", "nobody");
        EXPECT("STANDS ", "awaited", "0");
    }
}

/* Of a function that no worker knows, or in a group without workers. */
TEST(test_nobody_runs_it)
{
    rules_queue_at("p", "strange", "+0", "", "");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
    EXPECT("STANDS ", "awaited", "", "p");
    rules_queue("q", "");
    EXPECT("MOVES ", "awaited", "", "q");
    rules_now += 1000000000001;
    EXPECT("STANDS ", "awaited", "", "q");
}

/* Whom it waits for is told: elsewhere others know. */
TEST(test_a_task_that_waits)
{
    rules_queue("p", "disabled=1");
    rules_queue("c", "after=p after=far/a after=far/b");
    REDIS("1", "DEL {stint:main}:messages"); /* they are delivered */
    const char *words = ASK("awaited", "", "c");
    assert_memory_equal(words, "STANDS ", 7);
    assert_non_null(strstr(words, "main/p"));
    assert_non_null(strstr(words, "far/a"));
    assert_non_null(strstr(words, "far/b"));
    /* Those in its own group are judged there. */
    words = ASK("awaited", "0");
    assert_null(strstr(words, "main/p"));
    assert_non_null(strstr(words, "far/a"));
}

TEST(test_news_on_the_way)
{
    rules_queue("c", "after=far/a");
    EXPECT("MOVES ", "awaited", "0"); /* its link is not delivered yet */
}

/* As many as a call looks at, and where to go on. */
TEST(test_steps)
{
    rules_queue("p", "disabled=1");
    for (int i = 0; i < 300; i++)
        rules_queue(rules_text("c%03d", i), "after=p");
    EXPECT("STANDS 250", "awaited", "0");
    EXPECT("STANDS ", "awaited", "250");
    EXPECT("STANDS  main/p", "awaited", "", "c000", "c299");
}

RULES_MAIN()
