/* SPDX-License-Identifier: MIT */
/* What a full Redis takes: the children of workflows that hold memory,
 * requeues and signals. */
#include "rules.h"

#define DIGEST                 "1111111111111111111111111111111111111111"
#define FULL()                 REDIS("OK", "CONFIG SET maxmemory 1")
#define ROOM()                 REDIS("OK", "CONFIG SET maxmemory 0")
#define CHILD(verb, id, rules) ASK(verb, "0", id, "f", "+0", "", rules, "{}")
#define TAKES(id, rules)                                                       \
    assert_string_equal(CHILD("queue_child_tasks", id, rules), "")
#define REFUSES(id, rules)                                                     \
    ASSERT_NO_WRITE(                                                           \
        assert_memory_equal(CHILD("queue_child_tasks", id, rules), "-OOM", 4))

/* Opens a call of a RUNNING task, and returns the rule for its children. */
static const char *call_open(const char *id)
{
    EXPECT_START("OK", "open_call", id, rules_ticket(id), "c", "", "{}");
    return rules_text("caller=main/%s@%s", id, rules_field(id, "life"));
}

TEST(test_a_workflow_waits_at_its_first_child)
{
    rules_bring("a", "RUNNING", "");
    const char *rules = call_open("a");
    FULL();
    REFUSES("k1", rules);
    REFUSES("k1", "");
    REFUSES("k1", "caller=main/gone@1");
    ROOM();
    assert_string_equal(CHILD("queue_task", "k1", rules), "");
    FULL();
    assert_memory_equal(CHILD("queue_task", "k2", rules), "-OOM", 4);
    TAKES("k2", rules);
    REFUSES("k3", rules_text("%s detached=1", rules));
    ASSERT_NO_WRITE(EXPECT_START("-OOM", "queue_child_tasks", "0", "k3", "f",
                                 "+0", "", rules, "{}", "other", "f", "+0", "",
                                 "", "{}"));
}

TEST(test_a_workflow_with_a_large_value_goes_on_and_so_does_its_child)
{
    rules_bring("a", "RUNNING", "");
    FULL();
    EXPECT("OK", "put_piece", "a", rules_ticket("a"), "s", DIGEST, "0", "1",
           "3", "0", "f", "=abc");
    TAKES("k", call_open("a"));
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "k");
    TAKES("grandchild", call_open("k"));
}

TEST(test_the_workflow_may_be_in_another_group)
{
    rules_bring("a", "RUNNING", "");
    const char *rules = call_open("a");
    FULL();
    rules_group = "other";
    REFUSES("k", rules);
    rules_group = "main";
    EXPECT("OK", "put_piece", "a", rules_ticket("a"), "s", DIGEST, "0", "1",
           "3", "0", "f", "=abc");
    rules_group = "other";
    TAKES("k", rules);
}

TEST(test_a_failed_workflow_is_requeued_and_stopped)
{
    rules_bring("a", "RUNNING", "");
    EXPECT("OK", "put_piece", "a", rules_ticket("a"), "s", DIGEST, "0", "1",
           "3", "0", "f", "=abc");
    assert_string_equal(rules_report("a", "FAILED"), "OK");
    FULL();
    EXPECT("OK", "requeue_task", "a", "0");
    assert_string_equal(rules_status("a"), "QUEUED");
    ASK("stop_task", "a");
    assert_string_equal(rules_status("a"), "STOPPED");
}

TEST(test_a_signal_is_taken_even_before_its_wait)
{
    rules_queue("a", "");
    FULL();
    EXPECT("KEPT", "signal_task", "a", "key", "{\"signal\":true}", "go");
}

RULES_MAIN()
