/* SPDX-License-Identifier: MIT */
/* trim, and what else deletes ended tasks before their time: a group's retention,
 * and delete_task in a bulk deletion. All leave the tasks that something needs. */
#include "flow.h"

#define ALL "99999999999999" /* as a time, and as a number of bytes */

static const char *const groups[] = {"main", "other"};
#define IN_EACH_GROUP(group)                                                   \
    for (const char *const *at = groups, *group;                               \
         at < groups + 2 && (group = *at, rules_clean(NULL), 1); at++)

static const char *text_of(int64_t ms)
{
    return rules_text("%lld", (long long)ms);
}

/* Returns whether the completed task survives all that may delete it early. */
static int stays(const char *group, const char *id)
{
    flow_wait(1000);
    for (int round = 0; round < 3; round++) {
        rules_group = group;
        ASK("trim", "completed", "0", ALL, ALL, "0");
        flow_deliver_all();
    }
    if (*flow_status(group, id) == '\0')
        return 0;
    rules_group = group;
    const char *verdict = ASK("delete_task", id, "unneeded");
    assert_true(!strcmp(verdict, "NEEDED") || !strcmp(verdict, "ASKED"));
    flow_deliver_all();
    return 1;
}

TEST(test_from_every_state)
{
    for (int i = 0; i < RULES_STATES; i++) {
        int is_failed = !strcmp(rules_states[i], "FAILED") ||
                        !strcmp(rules_states[i], "TIMEOUT");
        rules_clean(NULL);
        rules_bring("a", rules_states[i], "");
        rules_now += 999;
        ASSERT_NO_WRITE(ASK("trim", "completed", "0", ALL, ALL, ALL));
        rules_now += 1;
        ASSERT_NO_WRITE(ASK("trim", "none", "0", ALL, ALL, ALL));
        ASK("trim", "failed", "0", ALL, ALL, ALL);
        STATUS_IS("a", rules_states[i]);
        ASK("trim", "completed", "0", ALL, ALL, ALL);
        STATUS_IS("a", i < 3 || is_failed ? rules_states[i] : "");
        EXPECT_START("0 EXISTS", "queue_task", "0", "a", "f", "+0", "", "",
                     "{\"args\":[1]}");
    }
}

TEST(test_the_end_counts_and_not_the_ttl)
{
    rules_bring("old", "COMPLETED", "ttl=999999999");
    rules_now += 10;
    rules_bring("new", "COMPLETED", "ttl=60000");
    rules_bring("bad", "FAILED", "");
    rules_now += 5000;
    int64_t old_end = rules_number("old", "stop");
    long long n[8];
    const char *reply =
        ASK("trim", "completed", "0", ALL, text_of(old_end), "0");
    assert_int_equal(sscanf(reply, "%lld %lld %lld %lld %lld %lld %lld %lld", n,
                            n + 1, n + 2, n + 3, n + 4, n + 5, n + 6, n + 7),
                     8);
    assert_int_equal(n[0], 1);
    assert_in_range(n[1], 300, 600);
    assert_int_equal(n[2], old_end);
    assert_in_range(n[3], 300, 600);
    assert_int_equal(n[4], rules_number("new", "stop"));
    assert_in_range(n[5], 1, 100); /* only its outcome */
    assert_int_equal(n[6], rules_number("bad", "stop"));
    REDIS("new bad", "ZRANGE {stint:main}:finished 0 -1");
}

TEST(test_it_stops_when_it_has_freed_enough)
{
    rules_bring("bad", "FAILED", "");
    rules_bring("c1", "COMPLETED", "");
    rules_bring("c2", "COMPLETED", "");
    rules_now += 1000;
    EXPECT_START("1 1 ", "trim", "completed", "0", "1", ALL, "0");
    REDIS("bad c2", "ZRANGE {stint:main}:finished 0 -1");
    EXPECT_START("1  ", "trim", "completed", "1", "1", ALL, "0");
    ASSERT_NO_WRITE(
        EXPECT_START("-INVALID", "trim", "all", "0", "1", "0", "0"));
    ASSERT_NO_WRITE(EXPECT_START("-INVALID", "trim", "failed", "0", "1", "0"));
}

TEST(test_a_child_needs_its_parent)
{
    IN_EACH_GROUP(group)
    for (int is_late = 0; is_late < 2; is_late++) {
        rules_clean(NULL);
        flow_queue("main", "p", "");
        if (is_late)
            flow_run("main", "p", "COMPLETED");
        flow_queue(group, "c", "after=main/p");
        flow_deliver_all();
        if (!is_late)
            flow_run("main", "p", "COMPLETED");
        flow_deliver_all();
        assert_true(stays("main", "p"));

        flow_run(group, "c", "FAILED");
        rules_group = group;
        EXPECT_START("OK", "requeue_task", "c", "0", "7", "all", "main/p");
        flow_deliver_all();
        assert_true(stays("main", "p"));

        flow_run(group, "c", "COMPLETED");
        assert_false(stays("main", "p"));
    }
}

TEST(test_many_children_take_several_calls)
{
    rules_is_quick = 1;
    rules_bring("p", "COMPLETED", "");
    for (int i = 0; i < 130; i++) {
        rules_queue(rules_text("c%03d", i), "after=p");
        if (i < 129)
            ASK("stop_task", rules_text("c%03d", i));
    }
    rules_is_quick = 0;
    ASSERT_NO_WRITE(EXPECT("OK", "delete_task", "c000", "dry"));
    EXPECT("MORE", "delete_task", "p", "unneeded");
    EXPECT("NEEDED", "delete_task", "p", "unneeded");
    ASSERT_NO_WRITE(EXPECT("NEEDED", "delete_task", "p", "dry"));
    EXPECT("OK", "delete_task", "c129", "unneeded"); /* It has not ended. */
    EXPECT("OK", "delete_task", "p", "unneeded");
    REDIS("0", "EXISTS {stint:main}:children:p");
}

TEST(test_a_workflow_needs_what_it_has_called)
{
    IN_EACH_GROUP(group)
    {
        flow_start("");
        flow_queue(group, "k", flow_call("c"));
        flow_deliver_all();
        flow_run(group, "k", "COMPLETED");
        assert_true(stays(group, "k"));
        ENDS("COMPLETED");
        assert_false(stays(group, "k"));
    }
}

#define BY_KIND(verdict, id)                                                   \
    EXPECT(verdict, "delete_task", id, "unneeded", "queued")

TEST(test_a_deletion_by_kind_takes_only_queued_tasks)
{
    for (int i = 0; i < RULES_STATES; i++) {
        int is_queued = !strcmp(rules_states[i], "QUEUED");
        rules_clean(NULL);
        rules_bring("a", rules_states[i], "");
        BY_KIND(is_queued ? "OK" : "LEFT", "a");
        STATUS_IS("a", is_queued ? "" : rules_states[i]);
        BY_KIND("LEFT", "unknown");
    }
}

TEST(test_a_deletion_by_kind_leaves_a_due_task_that_has_waited)
{
    char id[27] = "0000000000e008000000000000"; /* as Stint makes them */
    for (int64_t i = 9, ms = rules_now; i >= 0; i--, ms /= 32)
        id[i] = "0123456789abcdefghjkmnpqrstvwxyz"[ms % 32];
    const char *const ids[] = {"reminder", "with-rules", id, "child"};
    rules_bring("parent", "COMPLETED", "");
    EXPECT("", "queue_task", "0", ids[0], "f", "+1", "", "", "{}");
    EXPECT("", "queue_task", "0", ids[1], "f", "+1", "", "retry=1", "{}");
    EXPECT("", "queue_task", "0", ids[2], "f", "+11000", "", "", "{}");
    EXPECT("", "queue_task", "0", ids[3], "f", "+0", "", "after=parent", "{}");
    EXPECT("", "queue_task", "0", "later", "f", "+99000", "", "", "{}");
    id[25] = '1';
    EXPECT("", "queue_task", "0", id, "f", "+0", "", "", "{}");
    rules_now += 11000;
    BY_KIND("OK", id);
    BY_KIND("OK", "later");
    id[25] = '0';
    for (size_t i = 0; i < sizeof(ids) / sizeof(*ids); i++)
        BY_KIND("NEEDED", ids[i]);
}

TEST(test_a_deletion_by_kind_leaves_what_a_workflow_has_called)
{
    IN_EACH_GROUP(group)
    {
        flow_start("");
        flow_queue(group, "k", flow_call("c"));
        flow_deliver_all();
        rules_group = group;
        ASSERT_NO_WRITE(EXPECT("NEEDED", "delete_task", "k", "dry", "queued"));
        BY_KIND("NEEDED", "k");
        rules_group = "main";
        ENDS("COMPLETED");
        rules_group = group;
        /* The end stops the child: at once, or else by a message. */
        BY_KIND(strcmp(group, "main") ? "NEEDED" : "LEFT", "k");
        STATUS_IS("k", strcmp(group, "main") ? "QUEUED" : "STOPPED");
    }
}

TEST(test_a_batch_needs_its_members)
{
    IN_EACH_GROUP(group)
    for (int i = 0; i < 2; i++) {
        rules_clean(NULL);
        batch_queue(group, "m", "batch=b", "{\"batch\":\"b\"}");
        batch_queue(groups[i], "then", "behind=b", "{\"after_batch\":\"b\"}");
        flow_run(group, "m", "COMPLETED");
        assert_true(stays(group, "m")); /* The batch is open. */
        ASK("change_batch", "b", "close");
        flow_deliver_all();
        assert_true(stays(group, "m"));
        flow_run(groups[i], "then", "COMPLETED");
        assert_false(stays(group, "m"));
        ASK("change_batch", "b", "delete");
        REDIS("0", "EXISTS {stint:main}:after:b");
    }
}

TEST(test_a_member_that_comes_late_outweighs_the_answer_of_the_batch)
{
    batch_queue("other", "m", "batch=b", "{\"batch\":\"b\"}");
    flow_run("other", "m", "COMPLETED");
    const char *head =
        rules_text("0%s", ASK("join_batch", "other", "0", "batch=b"));
    rules_group = "other";
    EXPECT("", "queue_task", head, "late", "g", "+0", "", "batch=b",
           "{\"batch\":\"b\"}");
    EXPECT("1", "deliver", "unwanted", "@b", "main/@b", "-");
    assert_true(stays("other", "m"));
}

TEST(test_a_client_needs_what_it_waits_for)
{
    rules_queue("a", "");
    EXPECT("OK", "watch", "77", "end", "a");
    rules_run_once("a", "COMPLETED");
    assert_true(stays("main", "a"));
    REDIS("1", "DEL {stint:main}:inbox:77");
    assert_false(stays("main", "a"));

    rules_queue("b", "");
    EXPECT("OK", "watch", "77", "end", "b");
    EXPECT("OK", "watch", "88", "end", "b");
    rules_run_once("b", "COMPLETED");
    assert_true(stays("main", "b"));
    flow_wait(23000);
    assert_false(stays("main", "b"));
}

TEST(test_a_group_retention_applies_to_ended_tasks)
{
    rules_bring("done", "COMPLETED", "ttl=999999999");
    rules_bring("bad", "FAILED", "");
    rules_bring("p", "COMPLETED", "");
    rules_queue("c", "after=p disabled=1");
    rules_now += 50000;
    rules_bring("young", "COMPLETED", "");
    rules_now += 50000;
    EXPECT("0 0", "prune", "100", "1000");
    EXPECT("OK", "set_retention", "100");
    EXPECT("2 0", "prune", "100", "1000");
    REDIS("p young", "ZRANGE {stint:main}:finished 0 -1");
    /* The next sweep comes after a tenth of the retention. */
    assert_non_null(strstr(ASK("wake", "w1"), text_of(rules_now + 10000)));
    ASSERT_NO_WRITE(EXPECT("0 0", "prune", "100", "1000"));
    rules_now += 50000;
    EXPECT("OK", "set_retention", "0");
    EXPECT("0 0", "prune", "100", "1000");
    EXPECT("OK", "set_retention", "100");
    EXPECT("1 0", "prune", "100", "1000");
    ASSERT_NO_WRITE(EXPECT_START("-INVALID", "set_retention", "-1"));
    ASSERT_NO_WRITE(EXPECT_START("-INVALID", "set_retention", "1000000000"));
}

TEST(test_the_settings_of_the_fleet)
{
    EXPECT("80 0", "fleet_memory");
    EXPECT("OK", "fleet_set_memory", "limits", "", "4096");
    EXPECT("OK", "fleet_set_memory", "limits", "0", "");
    EXPECT("OK", "fleet_set_memory", "short", "500", "h:1", "9", "10", "7",
           "0");
    EXPECT("0 4096 h:1 9 10 7 0", "fleet_memory");
    rules_now += 500;
    EXPECT("0 4096", "fleet_memory");
    ASSERT_NO_WRITE(
        EXPECT_START("-INVALID", "fleet_set_memory", "limits", "100", "1"));
    ASSERT_NO_WRITE(
        EXPECT_START("-INVALID", "fleet_set_memory", "limits", "50", "-1"));
    ASSERT_NO_WRITE(
        EXPECT_START("-INVALID", "fleet_set_memory", "short", "500", "h:1"));
}

RULES_MAIN()
