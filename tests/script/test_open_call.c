/* SPDX-License-Identifier: MIT */
/* open_call, and what the option caller does: the tasks that a workflow has called
 * are stopped with it, and are kept for it. */
#include "flow.h"

#include <hiredis/hiredis.h>

#include "task/task_state.h"

static const char *const groups[] = {"main", "other"};
#define IN_EACH_GROUP(group)                                                   \
    for (const char *const *at = groups, *group;                               \
         at < groups + 2 && (group = *at, rules_clean(NULL), 1); at++)

#define CHILD_IS(group, id, status)                                            \
    assert_string_equal(flow_status(group, id), status)

static void sleep_long(void)
{
    STEP_OK("sleep_step", "nap", "+8640000000", "");
    PAUSES();
}

static void prune_in(const char *group, const char *keep)
{
    rules_group = group;
    ASK("prune", "100", keep);
    rules_group = "main";
    flow_deliver_all();
}

static int is_there(const char *group, const char *id)
{
    return *rules_redis("HEXISTS {stint:%s}:task %s", group, id) == '1';
}

TEST(test_the_first_call_stores_the_value)
{
    flow_start("");
    DONE("x");
    STEP_IS("1 call WAITING 1 +0 0 0 c", "open_call", "c", "", "one");
    const char *life = rules_field("a", "life");
    rules_now += 9;
    ASSERT_NO_WRITE(
        STEP_IS("1 call WAITING 1 +0 0 0 c one", "open_call", "c", "", "two"));
    assert_string_equal(flow_call("d"), rules_text("caller=main/a@%s.2", life));
    STEP_IS("1 call COMPLETED 1 +0 +9 0 c", "complete_step", "c", "0", "v");
    STEP_IS("1 call COMPLETED 1 +0 +9 0 c v", "open_call", "c", "", "one");
    PAUSES(); /* A call by itself is no wait. */
    DUE_IN(0);
}

TEST(test_malformed_callers)
{
    static const char *const rules[] = {"caller=a@1",
                                        "caller=main/a",
                                        "caller=main/a@12345678901234567",
                                        "caller=main/a@1.",
                                        "caller=main/a@1.12345678",
                                        "caller=main/a@1 declare=+0"};
    for (size_t i = 0; i < sizeof(rules) / sizeof(*rules); i++)
        ASSERT_NO_WRITE(EXPECT_START("0 INVALID", "queue_task", "0", "k", "f",
                                     "+0", "", rules[i], "{}"));
}

TEST(test_the_longest_caller_leaves_a_record_that_workers_can_read)
{
    struct task_state st;
    char id[129];
    snprintf(id, sizeof(id), "%0128d", 7);
    rules_queue(id, "");
    TAKES(id);
    const char *reply = ASK("open_call", id, rules_ticket(id), "c", "", "");
    flow_queue("main", "k", rules_text("caller=%s", strrchr(reply, ' ') + 1));
    flow_queue("main", "far",
               rules_text("caller=%s~255/%s@%016d.9999999", id, id, 1));
    const char *record = rules_record("far");
    assert_int_equal(task_state_decode(&st, record, strlen(record)), 0);
    assert_string_equal(
        ASK("messages", "1"),
        rules_text("called %s~255 %s main/far %016d.9999999@1000000000000", id,
                   id, 1));
    EXPECT("STOPPING", "stop_task", id);
    EXPECT("OK", "report", "w1", id, rules_ticket(id), "STOPPED", "");
    STATUS_IS("k", "STOPPED");
}

static void by_stop(void)
{
    sleep_long();
    EXPECT_START("STOPP", "stop_task", "a");
}

/* This does not wait for the children. */
static void by_stop_at_once(void)
{
    sleep_long();
    EXPECT("STOPPED", "stop_task", "a", "now");
}

static void by_stop_of_its_run(void)
{
    EXPECT("STOPPING", "stop_task", "a");
    PAUSES();
}

static void by_expiry(void)
{
    sleep_long();
    rules_now += 5001;
    EXPECT("1 0", "expire", "9");
}

static void by_deletion(void)
{
    sleep_long();
    EXPECT("OK", "delete_task", "a");
}

static void by_reset(void)
{
    ENDS("FAILED");
    const char *reply = ASK("requeue_task", "a", "1");
    assert_string_equal(reply, *ASK("messages", "1") ? "OK MORE" : "OK");
}

static void by_pruning(void)
{
    ENDS("FAILED");
    rules_now += 15 * DAY;
    ASK("prune", "9", "100");
}

static void replace(void)
{
    EXPECT("0 REPLACED id a", "queue_task", "0", "b", "f", "+0", "",
           "unique=k dup=2", "{}");
}

static void by_replacement(void)
{
    sleep_long();
    replace();
}

static void by_replacement_of_its_run(void)
{
    replace();
    PAUSES();
}

TEST(test_they_are_stopped_with_their_caller)
{
    static void (*const ways[])(void) = {
        by_stop,        by_stop_of_its_run,
        by_expiry,      by_deletion,
        by_reset,       by_pruning,
        by_replacement, by_replacement_of_its_run,
        by_stop_at_once};
    for (size_t i = 0; i < sizeof(ways) / sizeof(*ways); i++)
        IN_EACH_GROUP(group)
        {
            rules_is_quick = 1;
            rules_queue_at("a", "f", "+0", "+5000", "unique=k");
            TAKES("a");
            const char *rule = flow_call("c");
            flow_queue(group, "k", rule);
            flow_queue(group, "free", rules_text("%s detached=1", rule));
            flow_deliver_all();
            rules_is_quick = 0;
            ways[i]();
            int is_refused = strcmp(group, "main") == 0 &&
                             is_there("main", "a") &&
                             strcmp(rules_status("a"), "QUEUED") == 0;
            if (is_refused) /* It goes on, and may need that id. */
                EXPECT_START("0 STATE caller", "queue_task", "0", "late", "g",
                             "+0", "", rule, "{}");
            else
                flow_queue(group, "late", rule);
            flow_deliver_all();
            if (ways[i] != by_deletion)
                CHILD_IS(group, "k", "STOPPED");
            else
                assert_false(is_there(group, "k"));
            if (is_refused)
                assert_false(is_there(group, "late"));
            else
                CHILD_IS(group, "late", "STOPPED");
            CHILD_IS(group, "free", "QUEUED");
            REDIS("0", "EXISTS {stint:main}:endings");
        }
}

TEST(test_they_go_on_after_a_bug_but_not_after_a_success_of_their_caller)
{
    for (int i = 0; i < 2; i++) {
        rules_clean(NULL);
        flow_start("");
        flow_queue("main", "k", flow_call("c"));
        ENDS(i ? "COMPLETED" : "FAILED");
        STATUS_IS("k", i ? "STOPPED" : "QUEUED");
    }
}

TEST(test_one_that_is_queued_after_the_success_does_not_run)
{
    IN_EACH_GROUP(group)
    {
        flow_start("");
        const char *rule = flow_call("c");
        flow_queue(group, "before", rule);
        STEP_OK("complete_step", "c", "0", "v");
        ENDS("COMPLETED");
        rules_now++;
        flow_queue(group, "after", rule);
        flow_deliver_all();
        CHILD_IS(group, "before", "QUEUED");
        CHILD_IS(group, "after", "STOPPED");
    }
}

TEST(test_the_task_of_a_lost_call_is_refused)
{
    flow_start("");
    ASSERT_NO_WRITE(EXPECT_START("0 STATE caller", "queue_task", "0", "k", "g",
                                 "+0", "", "caller=main/a@7", "{}"));
    const char *rule = flow_call("c");
    ASSERT_NO_WRITE(EXPECT_START("0 STATE caller", "queue_task", "0", "k", "g",
                                 "+0", "", rules_text("%s.1", rule), "{}"));
    flow_queue("main", "k", rule);
    STATUS_IS("k", "QUEUED");
}

TEST(test_a_running_one_is_stopped_and_then_its_own)
{
    flow_start("");
    flow_queue("main", "k", flow_call("c"));
    sleep_long();
    assert_string_equal(rules_assign("w1", 1, 0, "g"), "k");
    const char *word =
        strrchr(ASK("open_call", "k", rules_ticket("k"), "c", "", ""), ' ') + 1;
    flow_queue("main", "grandchild", rules_text("caller=%s limit=one", word));
    EXPECT("STOPPING", "stop_task", "a");
    assert_string_equal(rules_field("k", "stopping"), "1");
    STATUS_IS("grandchild", "QUEUED");
    EXPECT("OK", "report", "w1", "k", rules_ticket("k"), "STOPPED", "");
    STATUS_IS("grandchild", "STOPPED");
    STATUS_IS("a", "STOPPED");
}

static void queue_many(const char *rule)
{
    enum { N = 150 };
    static char ids[N][8];
    const char *args[1 + 6 * N] = {"0"};
    for (int i = 0; i < N; i++) {
        snprintf(ids[i], sizeof(ids[i]), "k%03d", i);
        const char *task[] = {ids[i], "g", "+0", "", rule, "g {}"};
        memcpy(args + 1 + 6 * i, task, sizeof(task));
    }
    assert_string_equal(rules_call("queue_task", 1 + 6 * N, args), "");
}

static void sleep_with_many(void)
{
    flow_start("");
    rules_is_quick = 1;
    queue_many(flow_call("c"));
    sleep_long();
    rules_is_quick = 0;
}

TEST(test_many_are_stopped_in_steps)
{
    sleep_with_many();
    EXPECT("STOPPING", "stop_task", "a");
    REDIS("90", "ZCARD {stint:main}:queued");
    EXPECT("1 1", "settle", "9");
    EXPECT("1 0", "settle", "9");
    REDIS("151", "HGET {stint:main}:ended STOPPED");
}

TEST(test_a_requeue_spares_those_that_are_not_stopped_yet)
{
    sleep_with_many();
    EXPECT("STOPPED", "stop_task", "a", "now");
    EXPECT("OK", "requeue_task", "a", "0");
    EXPECT("1 0", "settle", "9");
    REDIS("91", "ZCARD {stint:main}:queued");
    EXPECT("STOPPED", "stop_task", "a", "now");
    EXPECT("1 0", "settle", "9");
    REDIS("0", "ZCARD {stint:main}:queued");
}

TEST(test_those_of_forgotten_calls_are_stopped)
{
    IN_EACH_GROUP(group)
    {
        char kept[128], old[128];
        flow_start("");
        DONE("first");
        snprintf(kept, sizeof(kept), "%s", flow_call("kept"));
        DONE("x");
        snprintf(old, sizeof(old), "%s", flow_call("c"));
        flow_queue(group, "kept", kept);
        flow_queue(group, "k", old);
        flow_queue(group, "free", rules_text("%s detached=1", old));
        flow_deliver_all();
        ENDS("FAILED");
        EXPECT(group == groups[0] ? "OK" : "OK MORE", "requeue_task", "a",
               "=x");
        flow_deliver_all();
        CHILD_IS(group, "k", "STOPPED");
        TAKES("a");
        DONE("x");
        flow_queue(group, "new", flow_call("c"));
        flow_queue(group, "late", old);
        flow_deliver_all();
        CHILD_IS(group, "late", "STOPPED");
        CHILD_IS(group, "new", "QUEUED");
        CHILD_IS(group, "kept", "QUEUED");
        ENDS("FAILED");
        EXPECT_START("OK", "requeue_task", "a", "=kept");
        flow_deliver_all();
        CHILD_IS(group, "new", "STOPPED");
        CHILD_IS(group, "kept", "STOPPED");
        CHILD_IS(group, "free", "QUEUED");
    }
}

TEST(test_many_of_a_forgotten_call_are_stopped_in_steps)
{
    flow_start("");
    DONE("x");
    rules_is_quick = 1;
    queue_many(flow_call("c"));
    ENDS("FAILED");
    rules_is_quick = 0;
    EXPECT("OK", "requeue_task", "a", "=c");
    TAKES("a");
    flow_queue("main", "new", flow_call("c"));
    EXPECT("1 1", "settle", "9");
    EXPECT("1 0", "settle", "9");
    REDIS("150", "HGET {stint:main}:ended STOPPED");
    STATUS_IS("new", "QUEUED");
}

TEST(test_a_requeued_one_belongs_to_its_caller_again)
{
    IN_EACH_GROUP(group)
    {
        flow_start("");
        flow_queue(group, "k", flow_call("c"));
        by_stop();
        flow_deliver_all();
        for (int with_caller = 0; with_caller < 2; with_caller++) {
            if (with_caller)
                EXPECT("OK", "requeue_task", "a", "0");
            rules_group = group;
            if (with_caller)
                EXPECT("STOPPED", "stop_task", "k");
            EXPECT_START("OK", "requeue_task", "k", "0");
            flow_deliver_all();
            CHILD_IS(group, "k", "QUEUED");
        }
        EXPECT_START("STOPP", "stop_task", "a");
        flow_deliver_all();
        CHILD_IS(group, "k", "STOPPED");
        STATUS_IS("a", "STOPPED");
    }
}

TEST(test_late_messages)
{
    flow_start("");
    flow_queue("other", "k", flow_call("c"));
    flow_deliver_all();
    by_stop_at_once();
    EXPECT("OK", "requeue_task", "a", "0");
    rules_group = "other";
    EXPECT("STOPPED", "stop_task", "k");
    EXPECT("OK MORE", "requeue_task", "k", "0");
    flow_deliver("main"); /* This stop is meant for the time before. */
    CHILD_IS("other", "k", "QUEUED");
    rules_now += 5;
    EXPECT("STOPPED", "stop_task", "a", "now");
    flow_deliver_all(); /* The announcement dates from before this stop. */
    CHILD_IS("other", "k", "STOPPED");
}

TEST(test_they_are_kept_until_their_caller_has_completed)
{
    IN_EACH_GROUP(group)
    {
        flow_start("");
        flow_queue(group, "k", rules_text("%s ttl=0", flow_call("c")));
        sleep_long();
        flow_run(group, "k", "COMPLETED");
        for (int day = 0; day < 3; day++) {
            prune_in(group, "1");
            assert_true(is_there(group, "k"));
            rules_group = group;
            EXPECT("0 0", "prune", "1", "1"); /* It is not asked for again. */
            rules_now += DAY;
        }
        rules_group = "main";
        flow_wait(100 * DAY);
        TAKES("a");
        ENDS("COMPLETED");
        prune_in(group, "100");
        prune_in(group, "100");
        assert_false(is_there(group, "k"));
    }
}

TEST(test_kept_ones_crowd_out_nothing_and_go_with_their_group)
{
    flow_start("");
    flow_queue("main", "k", flow_call("c"));
    sleep_long();
    flow_run("main", "k", "COMPLETED");
    rules_now++;
    flow_queue("main", "plain", "");
    flow_run("main", "plain", "COMPLETED");
    prune_in("main", "1");
    prune_in("main", "1");
    assert_true(is_there("main", "k") && is_there("main", "plain"));
    prune_in("main", "0");
    prune_in("main", "0");
    assert_false(is_there("main", "k"));
}

TEST(test_a_replaced_one_is_kept_but_not_stopped)
{
    flow_start("");
    const char *rule = flow_call("c");
    flow_queue("main", "k", rules_text("%s unique=u", rule));
    EXPECT("0 REPLACED id k", "queue_task", "0", "b", "g", "+0", "",
           "unique=u dup=2", "{}");
    by_stop();
    STATUS_IS("k", "QUEUED");
    assert_string_equal(rules_field("k", "caller"), strchr(rule, '=') + 1);
}

static void settle_in(const char *group)
{
    for (int i = 0; i < 4; i++) {
        rules_group = i % 2 ? group : "main";
        ASK("settle", "100");
        rules_group = "main";
        flow_deliver_all();
    }
}

TEST(test_they_are_deleted_with_their_caller_however_it_has_ended)
{
    static const char *const ends[] = {"COMPLETED", "FAILED", "STOPPED"};
    for (size_t i = 0; i < sizeof(ends) / sizeof(*ends); i++)
        IN_EACH_GROUP(group)
        {
            flow_start("");
            const char *rule = flow_call("c");
            flow_queue(group, "done", rule);
            flow_run(group, "done", "COMPLETED");
            for (int k = 0; k < 20; k++)
                flow_queue(group, rules_text("k%d", k), rule);
            flow_queue(group, "free", rules_text("%s detached=1", rule));
            flow_deliver_all();
            ENDS(ends[i]);
            flow_deliver_all();
            ASK("delete_task", "a");
            settle_in(group);
            REDIS("1", "HLEN {stint:%s}:task", group);
            assert_true(is_there(group, "free"));
            REDIS("", "KEYS *:called:*");
            REDIS("", "KEYS *:endings");
        }
}

TEST(test_a_running_one_is_deleted_when_its_run_has_ended)
{
    flow_start("");
    flow_queue("main", "k", flow_call("c"));
    assert_string_equal(rules_assign("w1", 1, 0, "g"), "k");
    sleep_long();
    ASK("delete_task", "a");
    STATUS_IS("k", "RUNNING");
    assert_string_equal(rules_field("k", "stopping"), "1");
    EXPECT_START("OK", "report", "w1", "k", rules_ticket("k"), "STOPPED", "");
    settle_in("main");
    assert_false(is_there("main", "k"));
}

TEST(test_they_outlast_the_retention_of_their_caller)
{
    flow_start("");
    flow_queue("main", "k", flow_call("c"));
    STEP_OK("complete_step", "c", "0", "v");
    ENDS("COMPLETED");
    prune_in("main", "0");
    assert_false(is_there("main", "a"));
    STATUS_IS("k", "QUEUED");
    REDIS("", "KEYS *:called:*");
}

/* Requeues the child k as the run of its workflow does. `children` is the value
 * of that option. */
static void child_requeue(const char *group, const char *children)
{
    static int n_actions;
    char token[16], part[16], state[2048] = "", ref[16];
    snprintf(token, sizeof(token), "%d", 1000 + n_actions++);
    snprintf(part, sizeof(part), "%s", group);
    snprintf(ref, sizeof(ref), "%s/k", group);
    for (int is_asked = 0; *part != '\0';) {
        const char *const args[] = {
            state, "10",  "action", "requeue",  "token",  token, "mark",
            "99",  "ids", "1",      "children", children, "1",   ref};
        rules_group = strcmp(part, "main") == 0 ? "main" : "other";
        struct redisReply *reply =
            rules_fcall("requeue_tasks", is_asked ? 14 : 12, args);
        assert_int_equal(reply->type, REDIS_REPLY_ARRAY);
        snprintf(part, sizeof(part), "%s", reply->element[2]->str);
        snprintf(state, sizeof(state), "%s", reply->element[3]->str);
        const struct redisReply *asks = reply->element[5];
        is_asked = asks->elements > 0 &&
                   strcmp(asks->element[0]->element[0]->str, "ids") == 0;
        freeReplyObject(reply);
    }
    rules_group = "main";
    flow_deliver_all();
}

static void user_requeue(const char *group, const char *id, const char *mark)
{
    rules_group = group;
    EXPECT_START("OK", "requeue_task", id, "0", mark, "all +incomplete");
    rules_group = "main";
    flow_deliver_all();
}

static void fail_with_child(const char *group, const char *rule)
{
    flow_start("");
    flow_queue(group, "k", rules_text("%s%s", flow_call("c"), rule));
    flow_run(group, "k", "FAILED");
    ENDS("FAILED");
}

TEST(test_one_action_gives_a_child_one_new_life)
{
    static const char *const forms[][2] = {
        {"1", ""}, {"main/a", ""}, {"main/a", " detached=1"}};
    for (size_t i = 0; i < sizeof(forms) / sizeof(*forms); i++) {
        IN_EACH_GROUP(group)
        {
            fail_with_child(group, forms[i][1]);

            /* The action comes to the child first. */
            user_requeue(group, "k", "7");
            flow_run(group, "k", "FAILED");
            user_requeue("main", "a", "7");
            TAKES("a");
            child_requeue(group, forms[i][0]);
            CHILD_IS(group, "k", "FAILED");
            ENDS("FAILED");

            /* In the next action, the workflow comes first, and twice. */
            user_requeue("main", "a", "8");
            TAKES("a");
            child_requeue(group, forms[i][0]);
            flow_run(group, "k", "FAILED");
            child_requeue(group, forms[i][0]);
            user_requeue(group, "k", "8");
            CHILD_IS(group, "k", "FAILED");
        }
    }
}

TEST(test_a_shared_child_follows_the_workflow_that_requeues_it)
{
    fail_with_child("main", " detached=1");
    user_requeue("main", "k", "7");
    flow_run("main", "k", "FAILED");
    user_requeue("main", "a", "7");
    rules_queue("b", "");
    EXPECT("STOPPED", "stop_task", "b");
    user_requeue("main", "b", "8");
    child_requeue("main", "main/b");
    flow_run("main", "k", "FAILED");
    user_requeue("main", "k", "7");
    flow_run("main", "k", "FAILED");
    child_requeue("main", "1");
    STATUS_IS("k", "QUEUED");
}

RULES_MAIN()
