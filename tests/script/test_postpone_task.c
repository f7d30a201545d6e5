/* SPDX-License-Identifier: MIT */
/* postpone_task: a task that waits for others is due later. */
#include "rules.h"

#define LATER "1000000600000"

TEST(test_postponed)
{
    rules_queue("p", "");
    rules_queue_at("c", "f", "+50", "+900000", "level=3 after=p");
    EXPECT("OK", "postpone_task", "c", LATER);
    assert_string_equal(rules_field("c", "next"), LATER);
    assert_string_equal(rules_field("c", "begin"), "1000000000050");
    const char *before = rules_digest();
    EXPECT("OK", "postpone_task", "c", LATER);
    EXPECT("OK", "postpone_task", "c", "1000000599999"); /* never earlier */
    assert_string_equal(rules_digest(), before);
    /* Its parent sets it free as ever. */
    rules_run_once("p", "COMPLETED");
    assert_string_equal(rules_field("c", "wait"), "");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    rules_now += 600000;
    ASK("heartbeat", "w1", "1000", "0");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "c");
}

TEST(test_refused)
{
    static const struct {
        const char *status, *rules, *text;
    } rows[] = {
        {"QUEUED", "", "-STATE it waits neither for parents nor for a limit"},
        {"QUEUED", "after=p disabled=1",
         "-STATE it waits neither for parents nor for a limit"},
        {"RUNNING", "", "-STATE it waits neither for parents nor for a limit"},
        {"COMPLETED", "", "-STATE it is COMPLETED"}};

    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        rules_clean(NULL);
        rules_queue_at("p", "f", "+9000", "", "");
        rules_bring("a", rows[i].status, rows[i].rules);
        ASSERT_NO_WRITE(EXPECT(rows[i].text, "postpone_task", "a", LATER));
    }
    EXPECT("-NOTFOUND no such task", "postpone_task", "b", LATER);
    EXPECT("-INVALID not a time", "postpone_task", "a", "+5");
}

TEST(test_a_doomed_task_is_stopped_by_its_parent)
{
    rules_queue("p", "");
    rules_queue("c", "after=p disabled=1");
    rules_queue("g", "after=c");
    EXPECT("OK", "postpone_task", "c", LATER, "doom");
    EXPECT("STOPPED", "stop_task", "p");
    assert_string_equal(rules_status("c"), "STOPPED");
    assert_string_equal(rules_status("g"), "FAILED");
    EXPECT("STOPPED", "stop_task", "c");
    EXPECT("-STATE it is STOPPED", "stop_task", "c");
}

TEST(test_a_doom_ends)
{
    rules_queue("p", "");
    rules_queue("c", "after=p");
    EXPECT("OK", "postpone_task", "c", LATER, "doom");
    rules_now += 600000;
    EXPECT("STOPPED", "stop_task", "p");
    assert_string_equal(rules_status("c"), "FAILED");
}

RULES_MAIN()
