/* SPDX-License-Identifier: MIT */
/* Which task starts next, behind a backlog: see docs/guides/groups.md. A task
 * keeps its place whatever happens to it while it waits. */
#include "rules.h"
#include "why.h"

#define NEXT(id) assert_string_equal(take("w1", "f g"), id)

/* As a worker does, it asks again after tasks were only moved. */
static const char *take(const char *worker, const char *functions)
{
    const char *id = "";
    for (int i = 0; i < 3 && *id == '\0'; i++)
        id = rules_assign(worker, 1, 0, functions);
    return id;
}

/* Queues PREFIX0, PREFIX1 and so on, one in each ms. */
static void queue_many(const char *prefix, int n, const char *fn,
                       const char *rules)
{
    for (int i = 0; i < n; i++) {
        rules_now++;
        rules_queue_at(rules_text("%s%d", prefix, i), fn, "+0", "", rules);
    }
    rules_now++;
}

static void completes(const char *id)
{
    NEXT(id);
    assert_string_equal(rules_report(id, "COMPLETED"), "OK");
}

static void continues(const char *id, const char *ending)
{
    EXPECT("OK", "report", "w1", id, rules_ticket(id), ending, "0:");
}

static void replace(const char *start, const char *rules)
{
    EXPECT("0 REPLACED id a", "queue_task", "0", "new", "f", start, "",
           rules_text("unique=k dup=2%s", rules), "{\"args\":[2]}");
}

/* ---- Replaced tasks ------------------------------------------------------- */

TEST(test_a_replaced_task_keeps_its_place)
{
    static const char *const limits[] = {"", " limit=api"};
    for (int i = 0; i < 2; i++) {
        rules_clean(NULL);
        EXPECT("OK", "set_limit", "api", "running", "2");
        queue_many("before", 1, "f", "");
        rules_queue("a", rules_text("unique=k%s", limits[i]));
        queue_many("after", 2, "f", "");
        replace("+0", limits[i]);
        if (i == 0)
            completes("before0"); /* Otherwise its line has the first turn. */
        completes("a");
    }
}

TEST(test_a_replaced_task_keeps_its_place_at_a_limit)
{
    EXPECT("OK", "set_limit", "api", "running", "1");
    queue_many("before", 1, "f", "limit=api");
    rules_queue("a", "unique=k limit=api");
    queue_many("after", 2, "f", "limit=api");
    replace("+0", " limit=api");
    completes("before0");
    completes("a");
}

TEST(test_a_later_start_time_moves_it_back)
{
    rules_queue("a", "unique=k");
    queue_many("after", 1, "f", "");
    replace("+1", "");
    rules_now++;
    completes("after0");
    completes("a");
}

/* ---- Limits --------------------------------------------------------------- */

TEST(test_a_run_that_is_cut_off_is_first_in_its_line)
{
    for (int has_rate = 0; has_rate < 2; has_rate++) {
        rules_clean(NULL);
        EXPECT("OK", "set_limit", "api", "running", "2");
        if (has_rate)
            EXPECT("OK", "set_limit", "api", "rate", "9", "per", "1000");
        queue_many("a", 5, "f", "limit=api");
        queue_many("backlog", 5, "f", "");
        NEXT("a0");
        EXPECT("OK", "release", "w1", "a0", rules_ticket("a0"));
        completes("backlog0"); /* Its line has had a turn. */
        completes("a0");
    }
}

TEST(test_a_workflow_keeps_its_place_only_at_a_shutdown)
{
    queue_many("a", 1, "f", "");
    queue_many("backlog", 2, "f", "");
    NEXT("a0");
    continues("a0", "CONTINUED !left0");
    NEXT("a0");
    continues("a0", "CONTINUED !next0");
    NEXT("backlog0");
}

TEST(test_a_backlog_keeps_no_rate_from_being_used)
{
    EXPECT("OK", "set_limit", "api", "rate", "1", "per", "1000");
    queue_many("a", 2, "f", "limit=api");
    queue_many("backlog", 5, "f", "");
    completes("a0");
    completes("backlog0");
    rules_now += 1000;
    completes("a1");
}

/* w2 lacks the function of both customers, and looks at each task first. */
TEST(test_a_worker_without_the_function_changes_no_turn)
{
    static const char *const order[] = {"big0", "small0", "big1", "big2"};
    EXPECT("OK", "set_limit", "customer", "running", "2");
    EXPECT("", "offer", "w1", "0", "g");
    queue_many("big", 20, "g", "limit=customer/big");
    queue_many("small", 1, "g", "limit=customer/small");
    for (int i = 0; i < 4; i++) {
        assert_string_equal(take("w2", "f"), "");
        rules_now += 100000;
        assert_string_equal(take("w2", "f"), "");
        completes(order[i]);
    }
}

/* w2 is idle and lacks the function g, which the busy w1 has. */
static void idle_worker_looks(void)
{
    const char *reply;
    do
        reply = ASK("assign", "w2", "abc", "1", "0", "f");
    while (strcmp(strchr(reply, ' '), " 1") == 0); /* There is more to do. */
    assert_string_equal(strchr(reply, ' '), " 0");
}

TEST(test_an_urgent_task_passes_an_import_that_an_idle_worker_cannot_run)
{
    EXPECT("OK", "set_limit", "customer", "running", "2");
    EXPECT("", "offer", "w1", "0", "g");
    for (int i = 0; i < 8; i++)
        queue_many(rules_text("c%d-", i), 3, "g",
                   rules_text("limit=customer/%d", i));
    idle_worker_looks();
    queue_many("urgent", 1, "g", "limit=customer/7 level=5");
    idle_worker_looks();
    completes("urgent0");
}

TEST(test_tasks_that_wait_for_a_busy_worker_hold_up_no_others)
{
    static const char *const settings[] = {"running", "rate"};
    for (int i = 0; i < 2; i++) {
        rules_clean(NULL);
        EXPECT("OK", "set_limit", "llm", settings[i], "2", "per", "60000");
        EXPECT("OK", "set_limit", "customer", "running", "5");
        EXPECT("", "offer", "w1", "0", "g");
        queue_many("import", 20, "g", "limit=llm limit=customer/a");
        idle_worker_looks();
        queue_many("same", 1, "f", "limit=llm limit=customer/a");
        queue_many("other", 1, "f", "limit=llm limit=customer/b");
        assert_string_equal(rules_assign("w2", 9, 0, "f"), "same0 other0");
    }
}

TEST(test_weights_hold_beside_an_idle_worker_without_the_function)
{
    int n_gold = 0;
    EXPECT("OK", "set_limit", "customer/gold", "weight", "4");
    EXPECT("", "offer", "w1", "0", "g");
    queue_many("free", 40, "g", "limit=customer/free");
    idle_worker_looks();
    queue_many("gold", 40, "g", "limit=customer/gold");
    for (int i = 0; i < 25; i++) {
        idle_worker_looks();
        n_gold += take("w1", "g")[0] == 'g';
    }
    assert_in_range(n_gold, 19, 21);
}

/* The worker that has only f is always the first to see room at the limit. */
TEST(test_a_line_keeps_the_turn_that_the_wrong_worker_gives_it)
{
    int n[2] = {0};
    EXPECT("OK", "set_limit", "api", "rate", "1", "per", "1000");
    EXPECT("", "offer", "w1", "0", "g");
    EXPECT("", "offer", "w2", "0", "f");
    EXPECT("OK", "set_limit", "customer", "running", "99");
    queue_many("f", 30, "f", "limit=api limit=customer/f");
    queue_many("g", 30, "g", "limit=api limit=customer/g");
    for (int i = 0; i < 20; i++, rules_now += 1000) {
        n[0] += take("w2", "f")[0] != '\0';
        n[1] += take("w1", "g")[0] != '\0';
    }
    assert_int_equal(n[0] + n[1], 20);
    assert_in_range(n[1], 6, 12);
}

TEST(test_weights_hold_at_a_rate_whose_turns_the_wrong_worker_gives)
{
    int n_gold = 0;
    EXPECT("OK", "set_limit", "api", "rate", "1", "per", "1000");
    EXPECT("OK", "set_limit", "customer/gold", "weight", "4");
    EXPECT("", "offer", "w1", "0", "g");
    queue_many("free", 25, "g", "limit=api limit=customer/free");
    queue_many("gold", 25, "g", "limit=api limit=customer/gold");
    for (int i = 0; i < 25; i++, rules_now += 1000) {
        idle_worker_looks();
        n_gold += take("w1", "g")[0] == 'g';
        NEXT("");
    }
    assert_in_range(n_gold, 18, 21);
}

TEST(test_a_worker_that_leaves_a_line_wakes_another_and_rests)
{
    EXPECT("OK", "set_limit", "api", "running", "2");
    EXPECT("", "offer", "w1", "0", "g");
    queue_many("g", 2, "g", "limit=api");
    idle_worker_looks();
    rules_redis("DEL {stint:main}:wake {stint:main}:wake:g");
    EXPECT("0 0", "assign", "w2", "abc", "1", "0", "f");
    assert_string_equal(rules_redis("EXISTS {stint:main}:wake"), "0");
    assert_string_equal(rules_redis("EXISTS {stint:main}:wake:g"), "1");
}

TEST(test_lines_that_wait_for_a_busy_worker_give_no_newcomer_credit)
{
    int n_new = 0;
    EXPECT("OK", "set_limit", "customer", "running", "99");
    EXPECT("", "offer", "w1", "0", "g");
    queue_many("g", 1, "g", "limit=customer/g");
    queue_many("old", 40, "f", "limit=customer/old");
    for (int i = 0; i < 20; i++)
        assert_int_equal(take("w2", "f")[0], 'o');
    queue_many("new", 20, "f", "limit=customer/new");
    for (int i = 0; i < 10; i++)
        n_new += take("w2", "f")[0] == 'n';
    assert_in_range(n_new, 4, 6);
}

TEST(test_a_task_that_nobody_can_run_any_more_is_parked)
{
    EXPECT("OK", "set_limit", "api", "running", "2");
    EXPECT("", "offer", "w1", "0", "g");
    queue_many("g", 2, "g", "limit=api");
    idle_worker_looks();
    assert_string_equal(rules_field("g1", "parked"), "");
    EXPECT("", "offer", "w1", "0", "other");
    idle_worker_looks();
    assert_string_equal(rules_field("g1", "parked"), "1");
}

TEST(test_a_disabled_worker_keeps_no_slot_for_a_task)
{
    EXPECT("OK", "set_limit", "api", "running", "2");
    EXPECT("", "offer", "w1", "0", "g");
    ASK("heartbeat", "w1", "9000", "0r");
    queue_many("g", 2, "g", "limit=api");
    queue_many("f", 1, "f", "limit=api");
    assert_string_equal(take("w2", "f"), "f0");
}

/* ---- Functions ------------------------------------------------------------ */

TEST(test_one_breaker_holds_no_other_function)
{
    static const char *const names[] = {"billing", "zbilling"};
    for (int i = 0; i < 2; i++) {
        const char *both = rules_text("%s mail", names[i]);
        rules_clean(NULL);
        EXPECT("OK", "set_breaker", "1", "60000");
        queue_many("b", 3, names[i], "");
        queue_many("m", 3, "mail", "");
        assert_string_equal(take("w1", both), "b0");
        rules_report("b0", rules_text("FAILED #aa @%s", names[i]));
        assert_string_equal(take("w1", both), "m0");
        rules_report("m0", "FAILED #aa @mail");
        assert_string_equal(take("w1", both), "");
        ASK("close_breaker", "mail");
        rules_now += 100;
        assert_string_equal(take("w1", both), "m1");
    }
}

TEST(test_a_call_looks_past_tasks_that_it_sets_aside)
{
    queue_many("unknown", 90, "unknown", "");
    queue_many("a", 2, "f", "");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a0");
    REDIS("90", "ZCARD {stint:main}:queued:0:unknown");
    REDIS("a1", "ZRANGE {stint:main}:queued 0 -1");
}

/* ---- why ------------------------------------------------------------------ */

TEST(test_why_counts_parked_and_prefetched_tasks)
{
    EXPECT("", "offer", "w1", "0", "f", "g");
    queue_many("unknown", 2, "unknown", "");
    queue_many("g", 4, "g", "");
    assert_string_equal(take("w2", "f"), "");
    assert_string_equal(rules_assign("w1", 0, 1, "f g"), "g0");
    queue_many("f", 1, "f", "");
    assert_non_null(strstr(why_of("g3"), "2 tasks are ahead of it"));
    assert_non_null(strstr(why_of("f0"), "3 tasks are ahead of it"));
    assert_non_null(
        strstr(why_of("f0"), "Workers have also prefetched 1 task"));
}

TEST(test_why_blames_a_rate_only_for_starts)
{
    EXPECT("OK", "set_limit", "api", "rate", "1", "per", "1000");
    queue_many("a", 2, "f", "limit=api");
    assert_non_null(strstr(why_of("a0"), "next"));
    assert_non_null(strstr(why_of("a1"), "an earlier task comes first"));
    NEXT("a0");
    assert_non_null(strstr(why_of("a1"), "its rate is used up"));
}

TEST(test_why_names_the_turn)
{
    EXPECT("OK", "set_limit", "customer", "running", "5", "weight", "3");
    queue_many("a", 2, "f", "limit=customer/a");
    queue_many("b", 2, "f", "limit=customer/b");
    queue_many("plain", 1, "f", "");
    assert_non_null(strstr(why_of("b1"), "it waits for its turn."));
    assert_non_null(strstr(why_of("b1"), "1 task is ahead of it."));
    assert_non_null(strstr(why_of("b1"), "1 other key have their turn first."));
    assert_non_null(strstr(why_of("b1"), "it gets 3 turns for one."));
    assert_non_null(strstr(why_of("plain0"), "every second start"));
    queue_many("urgent", 1, "f", "limit=customer/b level=1");
    assert_non_null(
        strstr(why_of("plain0"), "a higher priority also go first"));
    assert_non_null(strstr(why_of("a0"), "a higher priority also go first"));
    assert_non_null(strstr(why_of("urgent0"), "next"));
}

TEST(test_why_names_the_cost_and_the_hold)
{
    EXPECT("OK", "set_limit", "llm", "rate", "100", "per", "1000");
    queue_many("a", 2, "f", "limit=llm cost=llm:70");
    NEXT("a0");
    assert_non_null(strstr(why_of("a1"), "costs 70, and 30 of 100 are left"));
    ASK("set_limit", "llm", "hold", "5000");
    assert_non_null(strstr(why_of("a1"), "llm: it is held"));
    assert_non_null(strstr(why_of("a1"), "There is room in 5"));
}

RULES_MAIN()
