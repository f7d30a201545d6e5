/* SPDX-License-Identifier: MIT */
/* Sessions: their verbs, and how a task blocks its key. */
#include "flow.h"
#include "why.h"

#define CHAT    "limit=chat/42"
#define ONE     "{\"result\":1}"
#define TWO     "{\"result\":2}"
#define CHANGED "the session chat/42 has changed since this task began: "

#define LOADS(id, value)                                                       \
    EXPECT("OK " value, "load_session", id, rules_ticket(id), "chat")
#define STEP_IS_TAKEN(id, verdict)                                             \
    EXPECT(verdict, "take_slots", id, rules_ticket(id), "s", "limit=db")
#define VALUE_IS(value) assert_string_equal(value_of("chat/42"), value)

static void declare(const char *settings)
{
    EXPECT("", "declare_limits", "w1 aa", "chat", settings, "db",
           "group main running 1");
}

static void chat_declare(void)
{
    declare("group main session 60000");
}

static const char *value_of(const char *limit)
{
    const char *value = ASK("session", limit) + strlen("OK ");
    return rules_text("%.*s", (int)strcspn(value, " "), value);
}

static const char *store_as(const char *id, const char *ending,
                            const char *value)
{
    return ASK("report", "w1", id, rules_ticket(id), ending,
               rules_text("chat %zu:%s;{\"result\":7}", strlen(value), value));
}

static void store(const char *id, const char *value)
{
    assert_string_equal(store_as(id, "COMPLETED + @f", value), "OK");
}

static void turn(const char *id, const char *value)
{
    rules_queue(id, CHAT);
    TAKES(id);
    store(id, value);
}

/* Stores ONE, starts a, and queues b behind it. */
static void begin(const char *rules)
{
    chat_declare();
    turn("first", ONE);
    flow_start(rules);
    rules_queue("b", CHAT);
}

static void child_join(const char *rules)
{
    flow_queue("main", "k", rules_text("%s%s", flow_call("c"), rules));
    STEP_OK("await_children", "c", "", "", "main/k");
}

TEST(test_a_task_loads_what_the_last_completed_one_has_stored)
{
    begin(CHAT);
    LOADS("a", ONE);
    ASSERT_NO_WRITE(LOADS("a", ONE));
    store("a", TWO);
    ASSERT_NO_WRITE(
        assert_string_equal(store_as("a", "COMPLETED +", ONE), "AGAIN"));
    REDIS("{\"result\":7}", "HGET {stint:main}:run a");
    FIELD_IS("sessions", "");
    TAKES("b");
    LOADS("b", TWO);
    EXPECT("OK " TWO " 1000000000001 1000000060001 b 1", "session", "chat/42");
    EXPECT("0 chat/42 1000000000001 1000000060001 12 0", "sessions", "0");
    EXPECT("0", "sessions", "0", "cart");
    EXPECT("STALE", "load_session", "b", "1 other", "chat");
    store("b", "");
    EXPECT("OK  0 0  1", "session", "chat/42");
    REDIS("0", "EXISTS {stint:main}:session_ends {stint:main}:session_heads");
}

TEST(test_a_stopped_task_stores_nothing)
{
    begin(CHAT " repeats=0 period=1000");
    ASK("stop_task", "a");
    store("a", TWO);
    STATUS_IS("a", "STOPPED");
    VALUE_IS(ONE);
    TAKES("b");
}

TEST(test_a_schedule_commits_and_lets_go_after_each_round)
{
    begin(CHAT " repeats=0 period=1000");
    LOADS("a", ONE);
    store("a", TWO);
    TAKES("b");
    store("b", ONE);
    flow_wait(1000);
    TAKES("a");
    LOADS("a", ONE);
    STEP_OK("sleep_step", "nap", "+500", "");
    PAUSES();
    rules_queue("c", CHAT);
    flow_wait(500);
    TAKES("a");
    ASK("stop_run", "a");
    ENDS("STOPPED");
    TAKES("c");
}

TEST(test_a_retry_keeps_the_key_even_while_it_is_disabled)
{
    begin(CHAT " retry=1 delay=1000");
    ENDS("FAILED");
    TAKES("");
    ASK("disable_task", "a");
    flow_wait(60000);
    TAKES("");
    ASK("enable_task", "a");
    TAKES("a");
    LOADS("a", ONE);
    ENDS("FAILED");
    TAKES("b");
}

/* Without and with a sleep beside the call. */
TEST(test_its_children_get_its_other_limits_but_nobody_gets_its_key)
{
    for (int sleeps = 0; sleeps < 2; sleeps++) {
        rules_clean(nullptr);
        begin(CHAT " limit=db");
        child_join(" limit=db");
        if (sleeps)
            STEP_OK("sleep_step", "nap", "+500000", "");
        PAUSES();
        assert_string_equal(rules_assign("w1", 9, 0, "f g"), "k");
        assert_non_null(strstr(why_of("b"), "Task a is ahead"));
        assert_non_null(strstr(ASK("session", "chat/42"), " a 1"));
        rules_report("k", "COMPLETED");
        TAKES("a");
        LOADS("a", ONE);
        store("a", TWO);
        TAKES("b");
    }
}

/* The ids that start, when the worker has asked until it gets no more. */
static const char *starts(void)
{
    const char *ids = "";
    for (int i = 0; i < 4; i++)
        ids = rules_text("%s%s", ids, rules_assign("w1", 9, 0, "f g"));
    return ids;
}

/* The other limit has running=1, running=2 or a rate. The workflow has it or
 * not, and has a sleep beside its call or not. */
TEST(test_a_later_task_of_the_key_does_not_hold_up_the_children)
{
    static const char *const settings[][4] = {{"running", "1", "weight", "1"},
                                              {"running", "2", "weight", "1"},
                                              {"rate", "1", "per", "1000"}};
    for (int i = 0; i < 12; i++) {
        const char *const *set = settings[i / 4];
        rules_clean(nullptr);
        chat_declare();
        EXPECT("OK", "set_limit", "tenant", set[0], set[1], set[2], set[3]);
        flow_start(i & 1 ? CHAT " limit=tenant/x" : CHAT);
        rules_queue("b", CHAT " limit=tenant/x");
        flow_wait(1);
        child_join(" limit=tenant/x");
        const char *early = starts();
        if (i & 2)
            STEP_OK("sleep_step", "nap", "+500000", "");
        PAUSES();
        flow_wait(2000);
        assert_string_equal(rules_text("%s%s", early, starts()), "k");
        rules_report("k", "COMPLETED");
        assert_string_equal(starts(), "a");
        store("a", ONE);
        flow_wait(2000);
        assert_string_equal(starts(), "b");
    }
}

TEST(test_nor_its_own_step_or_that_of_a_child)
{
    chat_declare();
    flow_start(CHAT);
    rules_queue("b", CHAT " limit=db");
    flow_wait(1);
    STEP_IS_TAKEN("a", "WAITING");
    PAUSES();
    assert_string_equal(starts(), "a");
    STEP_IS_TAKEN("a", "OK");
    EXPECT("OK", "give_slots", "a", rules_ticket("a"), "s", "");
    child_join("");
    PAUSES();
    assert_string_equal(starts(), "k");
    STEP_IS_TAKEN("k", "OK");
}

/* Those tasks are few or many, and in one line or each in its own. */
TEST(test_the_tasks_that_pass_keep_their_order_and_so_do_those_passed)
{
    for (int i = 0; i < 4; i++) {
        rules_clean(nullptr);
        chat_declare();
        ASK("set_limit", "api", "running", "9");
        flow_start(CHAT);
        rules_is_quick = 1;
        for (int n = 0; n < (i & 1 ? 40 : 3); n++)
            rules_queue(
                rules_text("b%d", n),
                rules_text(CHAT " limit=db limit=api/%d", i & 2 ? n : 0));
        rules_is_quick = 0;
        rules_queue("c", i & 1 ? "limit=db" : "limit=db limit=api/c");
        flow_wait(1);
        child_join(" limit=db");
        assert_string_equal(starts(), "");
        PAUSES();
        assert_string_equal(starts(), "c");
        rules_report("c", "COMPLETED");
        assert_string_equal(starts(), "k");
        rules_queue("d", "limit=db");
        rules_report("k", "COMPLETED");
        assert_string_equal(starts(), "a");
        store("a", ONE);
        assert_string_equal(starts(), "b0");
        rules_report("b0", "COMPLETED");
        assert_string_equal(starts(), "b1");
    }
}

TEST(test_nor_at_the_key_of_another_session)
{
    EXPECT("", "declare_limits", "w1 aa", "chat", "group main session 60000",
           "cart", "group main session 60000");
    flow_start(CHAT);
    rules_queue("b", CHAT " limit=cart/42");
    flow_wait(1);
    child_join(" limit=cart/42");
    assert_string_equal(starts(), "");
    PAUSES();
    assert_string_equal(starts(), "k");
}

/* The child waits for c at api, and c for b at db. */
TEST(test_nor_does_it_hold_them_up_through_another_task)
{
    chat_declare();
    ASK("set_limit", "api", "running", "1");
    flow_start(CHAT);
    rules_queue("b", CHAT " limit=db");
    rules_queue("c", "limit=api limit=db");
    flow_wait(1);
    child_join(" limit=api");
    PAUSES();
    assert_string_equal(starts(), "c");
    rules_report("c", "COMPLETED");
    assert_string_equal(starts(), "k");
}

TEST(test_a_task_behind_a_blocker_does_not_lack_a_worker)
{
    begin(CHAT);
    STEP_OK("sleep_step", "nap", "+500000", "");
    PAUSES();
    assert_null(strstr(ASK_ALL("backlog"), "worker"));
    ASK("delete_task", "a");
    assert_non_null(strstr(ASK_ALL("backlog"), "worker"));
}

TEST(test_any_end_of_a_waiting_task_frees_its_key)
{
    static const char *const verbs[] = {"stop_task", "delete_task"};
    for (size_t i = 0; i < 2; i++) {
        rules_clean(nullptr);
        begin(CHAT);
        child_join("");
        PAUSES();
        TAKES("");
        ASK(verbs[i], "a");
        TAKES("b");
    }
}

TEST(test_a_child_with_the_same_key_is_refused)
{
    begin(CHAT);
    const char *rule = flow_call("c");
    ASSERT_NO_WRITE(EXPECT_START(
        "0 INVALID limits of a child cannot have chat/42", "queue_task", "0",
        "k", "g", "+0", "", rules_text("%s " CHAT, rule), "{}"));
    flow_queue("main", "k", rules_text("%s limit=chat/43", rule));
}

TEST(test_a_task_needs_one_key_of_a_session)
{
    chat_declare();
    flow_start("limit=db/1");
    STEP_REFUSED("-INVALID the task must name exactly one key", "load_session",
                 "chat");
    STEP_REFUSED("-INVALID the limit db is no session", "load_session", "db");
    store("a", ONE);
    STATUS_IS("a", "FAILED");
    assert_non_null(strstr(rules_redis("HGET {stint:main}:run a"), "chat/KEY"));
    rules_queue("b", CHAT);
    TAKES("b");
    ASSERT_NO_WRITE(EXPECT_START("-INVALID report: each store", "report", "w1",
                                 "b", rules_ticket("b"), "COMPLETED +",
                                 "chat 9:{};"));
}

TEST(test_steps_do_not_go_on_with_another_value)
{
    begin(CHAT);
    LOADS("a", ONE);
    DONE("one");
    ENDS("FAILED");
    flow_wait(1);
    EXPECT("OK", "requeue_task", "a", "0");
    TAKES("b");
    store("b", TWO);
    TAKES("a");
    STEP_REFUSED("-INVALID " CHANGED "requeue it with --reset", "load_session",
                 "chat");
    store("a", ONE);
    STATUS_IS("a", "FAILED");
    VALUE_IS(TWO);
    ASSERT_NO_WRITE(EXPECT_START("-STATE " CHANGED, "requeue_task", "a", "0"));
    EXPECT("OK", "requeue_task", "a", "1");
    TAKES("a");
    DONE("one");
    DONE("two");
    LOADS("a", TWO);
    store("a", ONE);
    ASSERT_NO_WRITE(
        EXPECT_START("-STATE " CHANGED, "requeue_task", "a", "=two"));
}

/* It has loaded and only failed, or it has a step and has not loaded. */
TEST(test_a_workflow_whose_steps_rest_on_no_value_may_be_requeued)
{
    for (int loads = 0; loads < 2; loads++) {
        rules_clean(nullptr);
        begin(CHAT);
        if (loads)
            LOADS("a", ONE);
        else
            DONE("one");
        STEP_OK("fail_step", "two", "0 never", "{}");
        ENDS("FAILED");
        TAKES("b");
        store("b", TWO);
        EXPECT("OK", "requeue_task", "a", "0");
        TAKES("a");
        LOADS("a", TWO);
        store("a", ONE);
        VALUE_IS(ONE);
    }
}

TEST(test_a_longer_ttl_reaches_the_stored_values)
{
    chat_declare();
    turn("first", ONE);
    declare("group main session 90000");
    flow_wait(60000);
    VALUE_IS(ONE);
    EXPECT("0 chat/42 1000000000000 1000000090000 12 0", "sessions", "0");
    ASK("prune", "99", "0");
    REDIS("1000000090000", "ZSCORE {stint:main}:session_ends chat/42");
    declare("group main session forever");
    flow_wait(DAY);
    VALUE_IS(ONE);
    ASK("prune", "99", "0");
    VALUE_IS(ONE);
    REDIS("0", "EXISTS {stint:main}:session_ends");
}

TEST(test_owed_undos_need_a_stop_first)
{
    begin(CHAT);
    LOADS("a", ONE);
    STEP_OK("store_part", "one#owed", "", "{}");
    ENDS("FAILED");
    TAKES("b");
    store("b", TWO);
    EXPECT_START("-STATE " CHANGED "stop it", "requeue_task", "a", "0");
    ASK("stop_task", "a");
    TAKES("a");
    LOADS("a", TWO);
}

TEST(test_a_deletion_wins_and_replays_keep_their_value)
{
    begin(CHAT);
    LOADS("a", ONE);
    child_join("");
    PAUSES();
    EXPECT("OK", "delete_session", "chat/42");
    EXPECT("NONE", "delete_session", "chat/42");
    VALUE_IS("");
    flow_run("main", "k", "COMPLETED");
    TAKES("a");
    LOADS("a", ONE);
    ASSERT_NO_WRITE(
        assert_string_equal(store_as("a", "COMPLETED +", TWO), "DELETED"));
    assert_string_equal(store_as("a", "COMPLETED +told", TWO), "OK");
    STATUS_IS("a", "COMPLETED");
    REDIS("0", "EXISTS {stint:main}:deleted:a {stint:main}:session_values");
    TAKES("b");
    EXPECT("NONE", "delete_session", "chat/42");
    LOADS("b", "");
    assert_string_equal(store_as("b", "COMPLETED +", TWO), "DELETED");
}

TEST(test_a_value_stays_for_its_ttl_and_while_its_key_has_tasks)
{
    chat_declare();
    turn("first", ONE);
    flow_wait(59999);
    ASK("prune", "99", "0");
    VALUE_IS(ONE);
    rules_queue("b", CHAT);
    ASK("disable_task", "b");
    flow_wait(1);
    ASK("prune", "99", "0");
    VALUE_IS(ONE);
    ASK("delete_task", "b");
    VALUE_IS("");
    flow_wait(5000);
    assert_non_null(strstr(ASK("wake", "w1"), " 1000000065000 "));
    ASK("prune", "99", "0");
    REDIS("0", "EXISTS {stint:main}:session_values");

    declare("group main session forever");
    turn("c", TWO);
    flow_wait(4000 * DAY);
    ASK("prune", "99", "0");
    VALUE_IS(TWO);
    EXPECT_START("-STATE the parts of a group can change only while its sess",
                 "set_parts", "see", "t", "2", "2");
}

TEST(test_another_encryption_key_keeps_the_version)
{
    begin(CHAT);
    LOADS("a", ONE);
    EXPECT("CHANGED", "seal_session", "chat/42", "7", "{\"sealed\":\"5.AA\"}");
    EXPECT("OK", "seal_session", "chat/42", "1000000000000",
           "{\"sealed\":\"5.AA\"}");
    EXPECT("0 chat/42 1000000000000 1000000060000 17 5", "sessions", "0");
    store("a", TWO);
    VALUE_IS(TWO);
}

TEST(test_running_stays_1)
{
    chat_declare();
    EXPECT_START("-INVALID chat is a session", "set_limit", "chat", "running",
                 "2");
    EXPECT_START("-INVALID chat is a session", "set_limit", "chat/4", "running",
                 "none");
    EXPECT("-INVALID chat is a session, so its limit cannot be deleted",
           "set_limit", "chat");
    EXPECT_START("-INVALID a session is", "declare_limits", "w1 aa", "cart",
                 "group main running 2 session 5");
    EXPECT("OK", "set_limit", "chat", "paused", "1");
    EXPECT("", "declare_limits", "w2 bb", "chat", "group main running 5");
    REDIS("running=1 paused=1 session=60000", "HGET {stint:main}:limits chat");
    EXPECT("", "declare_limits", "w1 bb", "chat", "group main running 5");
    REDIS("running=5 paused=1", "HGET {stint:main}:limits chat");
}

RULES_MAIN()
