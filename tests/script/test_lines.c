/* SPDX-License-Identifier: MIT */
/* The lines of limits: order and progress while limits and workers change. */
#include "rules.h"
#include "why.h"

#define TAKES(ids) assert_string_equal(take("w1", "f g"), ids)

/* As a worker does, it asks again after tasks were only moved. */
static const char *take(const char *worker, const char *functions)
{
    const char *ids = "";
    for (int i = 0; i < 3 && *ids == '\0'; i++)
        ids = rules_assign(worker, 50, 0, functions);
    return ids;
}

/* These tasks run, each alone, in this order. */
static void run_in_order(const char *ids)
{
    char copy[200], *at = NULL;
    snprintf(copy, sizeof(copy), "%s", ids);
    for (char *id = strtok_r(copy, " ", &at); id;
         id = strtok_r(NULL, " ", &at)) {
        TAKES(id);
        assert_string_equal(rules_report(id, "COMPLETED"), "OK");
    }
    TAKES("");
}

static void nothing_is_left(void)
{
    static const char *const kinds[] = {"slots:", "line",   "turns:", "claims:",
                                        "ready",  "timers", "naming", "peers:"};
    for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++)
        REDIS("", "KEYS *:%s*", kinds[i]);
}

static void limit(const char *name, const char *running)
{
    EXPECT("OK", "set_limit", name, "running", running);
}

static void fails(const char *id)
{
    TAKES(id);
    assert_string_equal(rules_report(id, "FAILED"), "OK");
}

static const char *check_keys(const char *verb, const char *key)
{
    return rules_raw(verb, 1, &key);
}

/* ---- Limits that change --------------------------------------------------- */

TEST(test_lowered_while_a_retry_waits)
{
    limit("cust", "1");
    limit("api", "5");
    rules_queue("t1", "limit=api limit=cust/a retry=1 delay=1000");
    fails("t1");
    rules_queue("t2", "limit=api limit=cust/a");
    rules_queue("t3", "limit=api");
    limit("api", "1");
    rules_now += 1000;
    run_in_order("t1 t2 t3");
    nothing_is_left();
}

/* The limit has other settings, or none, when the first run ends. */
TEST(test_lowered_to_1_while_a_task_is_under_way)
{
    for (int i = 0; i < 4; i++) {
        rules_clean(NULL);
        if (i % 2)
            limit("k", "2");
        rules_queue("a0", "limit=k retry=1 delay=1000");
        TAKES("a0");
        EXPECT("OK", "report", "w1", "a0", rules_ticket("a0"),
               i < 2 ? "FAILED" : "CONTINUED !1000", i < 2 ? "" : "0:");
        rules_queue("a1", "limit=k");
        limit("k", "1");
        rules_queue("a2", "limit=k");
        TAKES("");
        rules_now += 1000;
        run_in_order("a0 a1 a2");
        nothing_is_left();
    }
}

/* Each of the two has failed while another limit said running=1. */
TEST(test_retries_do_not_wait_for_each_other)
{
    limit("a", "1");
    rules_queue("t1", "limit=a limit=b retry=1 delay=2000");
    fails("t1");
    limit("a", "5");
    rules_queue("t2", "limit=a limit=b retry=1 delay=1000");
    TAKES("t2");
    limit("b", "1");
    rules_report("t2", "FAILED");
    limit("a", "1");
    rules_queue("t3", "limit=a");
    rules_now += 2000;
    run_in_order("t2 t1 t3");
    nothing_is_left();
}

/* The line of `late` has the earlier turn. */
TEST(test_a_key_is_lowered_to_1)
{
    limit("api/k", "2");
    rules_queue("r1", "limit=api/k");
    rules_queue("r2", "limit=api/k");
    TAKES("r1 r2");
    rules_queue("late", "limit=api/k limit=x");
    rules_queue_at("early", "f", "-5", "", "limit=api/k limit=y");
    TAKES("");
    limit("api/k", "1");
    rules_report("r1", "COMPLETED");
    rules_report("r2", "COMPLETED");
    run_in_order("early late");
}

/* The ids fall, so only their turns keep these tasks in order. */
static void queue_backlog(const char *rules)
{
    for (char id[] = "f"; *id >= 'a'; --*id)
        rules_queue(id, rules);
}

TEST(test_a_new_limit_reaches_tasks_that_have_slots)
{
    queue_backlog("limit=api/k");
    assert_string_equal(rules_assign("w1", 1, 1, "f"), "f e");
    limit("api", "1");
    EXPECT("STALE", "start", "w1", "e", rules_ticket("e"));
    TAKES("");
    rules_report("f", "COMPLETED");
    run_in_order("e d c b a");
    nothing_is_left();
}

TEST(test_lowered_to_1_while_tasks_are_parked)
{
    limit("k", "2");
    rules_queue_at("z", "g", "+0", "", "limit=k");
    queue_backlog("limit=k");
    for (int i = 0; i < 5; i++, rules_now++)
        assert_string_equal(take("w2", "h"), "");
    limit("k", "1");
    for (int i = 0; i < 5; i++)
        assert_string_equal(take("w2", "f"), "");
    run_in_order("z f e d c b a");
    nothing_is_left();
}

TEST(test_more_children_than_one_call_tells)
{
    rules_is_quick = 1;
    limit("k", "1");
    rules_queue("p", "");
    for (int i = 0; i < 200; i++, rules_now++)
        rules_queue(rules_text("c%d", i), "limit=k after=p");
    rules_run_once("p", "COMPLETED");
    TAKES("c0");
}

TEST(test_each_stricter_value_reaches_tasks_that_wait)
{
    static const char *const rows[][3] = {
        {"running", "2", "f e"}, {"rate", "3", "f e d"}, {"burst", "1", "f"}};

    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        rules_clean(NULL);
        EXPECT("OK", "set_limit", "api", "running", "9", "rate", "9", "per",
               "1000");
        queue_backlog("limit=api limit=x");
        EXPECT("OK", "set_limit", "api", rows[i][0], rows[i][1]);
        TAKES(rows[i][2]);
        TAKES("");
    }
}

/* The lines are looked at by their names, so the later one comes first. */
TEST(test_a_raised_limit_lets_the_line_behind_another_pass)
{
    limit("api", "2");
    rules_queue("a", "limit=api");
    rules_queue("b", "limit=api");
    TAKES("a b");
    rules_queue("c", "limit=api limit=x");
    rules_queue("d", "limit=api");
    limit("api", "4");
    TAKES("c d");
}

TEST(test_a_wider_limit_takes_no_slot_away)
{
    limit("api", "2");
    queue_backlog("limit=api");
    assert_string_equal(rules_assign("w1", 0, 1, "f"), "f");
    limit("api", "3");
    EXPECT("OK", "start", "w1", "f", rules_ticket("f"));
    TAKES("e d");
}

TEST(test_a_retry_that_loses_its_slot_keeps_its_place)
{
    limit("one", "1");
    queue_backlog("limit=one retry=1 delay=1000");
    fails("f");
    rules_now += 1000;
    limit("one", "1");
    assert_string_equal(rules_assign("w1", 0, 1, "f"), "f");
    EXPECT("OK", "release", "w1", "f", rules_ticket("f"));
    EXPECT("OK", "set_limit", "one", "rate", "9", "per", "1");
    run_in_order("f e d c b a");
}

/* ---- Changes of many tasks ------------------------------------------------ */

TEST(test_no_task_passes_a_doomed_one)
{
    limit("one", "1");
    queue_backlog("limit=one");
    rules_queue("g", "limit=one limit=x");
    DOOM("e");
    DOOM("d");
    run_in_order("f");
    assert_non_null(
        strstr(why_of("g"), "is about to be stopped, deleted or disabled"));
    assert_non_null(
        strstr(why_of("e"), "is about to be stopped, deleted or disabled"));
    ASK("stop_task", "e");
    TAKES("");
    rules_now += 5000; /* the caller has died */
    REDIS("1", "DEL {stint:main}:hold:7");
    run_in_order("d c b a g");
    nothing_is_left();
}

TEST(test_a_disabled_task_keeps_its_turn)
{
    limit("one", "1");
    queue_backlog("limit=one");
    for (char id[] = "f"; *id >= 'a'; --*id)
        ASK("disable_task", id);
    REDIS("f e d c b a", "ZRANGE {stint:main}:held 0 -1");
    nothing_is_left();
}

/* The later task has got the slot meanwhile, but has not started. */
TEST(test_an_enabled_task_comes_before_one_that_has_the_slot)
{
    limit("one", "1");
    queue_backlog("limit=one");
    ASK("disable_task", "f");
    ASK("disable_task", "e");
    ASK("enable_task", "e");
    assert_string_equal(rules_assign("w1", 0, 1, "f"), "e");
    ASK("enable_task", "f");
    EXPECT("STALE", "start", "w1", "e", rules_ticket("e"));
    run_in_order("f e d c b a");
    nothing_is_left();
}

/* ---- Order ---------------------------------------------------------------- */

#define TASK(id, rules) id, "f", "+0", "", rules, "{}"

TEST(test_tasks_of_one_line_fill_the_free_slots_in_order)
{
    limit("api", "3");
    EXPECT("", "queue_task", "0", TASK("e", "limit=api"),
           TASK("d", "limit=api"), TASK("c", "limit=api"),
           TASK("b", "limit=api"));
    TAKES("e d c");
    TAKES("");
    assert_string_equal(rules_report("e", "COMPLETED"), "OK");
    TAKES("b");
}

TEST(test_a_task_that_is_not_due_takes_no_free_slot)
{
    limit("api", "3");
    EXPECT("", "queue_task", "0", TASK("a", "limit=api"),
           TASK("b", "limit=api"), "c", "f", "+60000", "", "limit=api", "{}");
    TAKES("a b");
    REDIS("2", "ZCARD {stint:main}:slots:api");
}

TEST(test_a_line_does_not_take_all_slots_from_another)
{
    limit("api", "2");
    rules_queue_at("a", "f", "+50", "", "limit=api");
    rules_queue_at("b", "f", "+50", "", "limit=api limit=z");
    rules_queue_at("c", "f", "+50", "", "limit=api");
    rules_now += 100;
    TAKES("a b");
}

TEST(test_tasks_of_one_call_with_other_limits)
{
    limit("one", "1");
    /* By their ids, then against them; their lines are in neither order. */
    EXPECT("", "queue_task", "0", TASK("a", "limit=one limit=z"),
           TASK("b", "limit=one"), TASK("c", "limit=one limit=z"),
           TASK("d", "limit=one limit=y"), TASK("e", "limit=one"),
           TASK("4", "limit=one limit=y"), TASK("3", "limit=one"),
           TASK("2", "limit=one limit=z"));
    rules_queue("1", "limit=one limit=x");
    run_in_order("a b c d e 4 3 2 1");
    nothing_is_left();
}

TEST(test_a_worker_that_lacks_the_function_changes_no_order)
{
    limit("one", "1");
    rules_queue_at("c", "g", "+0", "", "limit=one");
    rules_queue_at("b", "f", "+0", "", "limit=one");
    rules_queue_at("a", "g", "+0", "", "limit=one");
    assert_string_equal(take("w2", "f"), "");
    TAKES("c");
    rules_report("c", "COMPLETED");
    assert_string_equal(take("w2", "h"), "");
    run_in_order("b a");
    nothing_is_left();
}

TEST(test_a_task_that_moves_back_lets_the_next_one_pass)
{
    limit("one", "1");
    rules_queue_at("a", "f", "+10", "", "limit=one limit=y");
    rules_queue_at("b", "f", "+20", "", "limit=one limit=x");
    rules_now += 20;
    ASK("set_limit", "y", "paused", "1");
    TAKES("");
    EXPECT("OK", "disable_task", "a");
    TAKES("b");
}

/* ---- The tasks of one call ------------------------------------------------ */

TEST(test_an_overdue_task_of_the_same_call_comes_first)
{
    limit("one", "1");
    EXPECT("", "queue_task", "0", TASK("a", "limit=one"), "b", "f", "-5", "",
           "limit=one", "{}");
    run_in_order("b a");
}

/* b waits for x, and c must not take the slot that comes to b first. */
TEST(test_no_task_passes_one_that_waits_in_the_same_call)
{
    limit("one", "1");
    limit("x", "1");
    EXPECT("", "queue_task", "0", TASK("a", "limit=x"),
           TASK("b", "limit=one limit=x"), TASK("c", "limit=one"));
    run_in_order("a b c");
    nothing_is_left();
}

TEST(test_the_tasks_of_one_call_share_the_room)
{
    static const char *const settings[] = {"running", "rate", "burst"};

    for (int i = 0; i < 3; i++) {
        rules_clean(NULL);
        ASK("set_limit", "api", "running", "9", "rate", "9", "per", "1000",
            settings[i], "3");
        rules_queue("a", "limit=api");
        TAKES("a");
        rules_queue("b", "limit=api");
        EXPECT("", "queue_task", "0", TASK("c", "limit=api"),
               TASK("d", "limit=api"));
        TAKES("b c");
        TAKES("");
    }
}

/* ---- Workers that know other functions ------------------------------------ */

/* w2 knows only f, and always asks first. Returns when w1 has sought g. */
static void free_a_slot(const char *id)
{
    EXPECT("OK", "report", "w2", id, rules_ticket(id), "COMPLETED", "");
}

static void share_a_limit_with(const char *rules_of_g)
{
    limit("api", "2");
    rules_queue_at("g", "g", "+0", "", rules_of_g);
    for (int i = 0; i < 5; i++)
        rules_queue(rules_text("f%d", i), "limit=api");
    assert_string_equal(take("w2", "f"), "f0 f1"); /* g takes no slot */
    assert_string_equal(take("w1", "g"), "");
    free_a_slot("f0");
    assert_string_equal(take("w2", "f"), "f2"); /* g moves to its own line */
    assert_string_equal(take("w1", "g"), "");
    free_a_slot("f1");
    assert_string_equal(take("w2", "f"), "f3");
    free_a_slot("f2");
    assert_string_equal(take("w2", "f"), ""); /* It is the turn of g. */
}

static void share_a_limit(void)
{
    share_a_limit_with("limit=api");
}

TEST(test_a_faster_worker_starves_no_function)
{
    share_a_limit();
    assert_string_equal(take("w1", "g"), "g");
    REDIS("0", "EXISTS {stint:main}:timers {stint:main}:claims:api");
}

TEST(test_an_edit_keeps_the_turn_of_a_function)
{
    share_a_limit();
    const char *version = rules_text("%.40s", ASK("edit_task", "g"));
    EXPECT("CHANGED", "edit_task", "g", version, "1", "0", "+0", "",
           "limit=api", "g {\"args\":[1]}");
    assert_string_equal(rules_field("g", "for"), "g");
    assert_string_equal(take("w2", "f"), "");
    assert_string_equal(take("w1", "g"), "g");
}

TEST(test_a_replacement_keeps_the_turn_of_a_function)
{
    const char *rules = "limit=api unique=k dup=2";
    share_a_limit_with(rules);
    EXPECT("0 REPLACED id g", "queue_task", "0", "new", "g", "+0", "", rules,
           "{\"args\":[1]}");
    assert_string_equal(rules_field("g", "for"), "g");
    assert_string_equal(take("w2", "f"), "");
    assert_string_equal(take("w1", "g"), "g");
}

TEST(test_a_slot_is_not_kept_for_a_worker_that_is_gone)
{
    share_a_limit();
    ASK("heartbeat", "w1", "0", "0");
    assert_string_equal(take("w2", "f"), "f4");
}

TEST(test_a_slot_is_not_kept_for_a_worker_that_has_lost_the_function)
{
    share_a_limit();
    EXPECT("", "offer", "w1", "0", "other");
    assert_string_equal(take("w2", "f"), "f4");
}

TEST(test_tasks_of_an_unknown_function_count_as_waiting)
{
    static const char *const running[] = {"0", "1", "2"};

    for (size_t k = 0; k < sizeof(running) / sizeof(*running); k++) {
        const char *name = rules_text("api%zu", k);
        int n = 0;
        ASK("set_limit", name, "running", running[k], "waiting", "2");
        while (n < 9 &&
               *ASK("queue_task", "0", rules_text("t%zu-%d", k, n), "h", "+0",
                    "", rules_text("limit=api%zu", k), "{}") == '\0') {
            n++;
            TAKES("");
        }
        assert_int_equal(n, 2);
    }
}

TEST(test_tasks_that_have_not_started_count_as_waiting)
{
    ASK("set_limit", "api", "waiting", "2");
    rules_queue("a", "limit=api");
    rules_queue("b", "limit=api");
    EXPECT_START("0 STATE limits ", "queue_task", "0", TASK("c", "limit=api"));
    TAKES("a b");
    rules_queue("c", "limit=api");
}

TEST(test_only_due_tasks_count_on_free_slots)
{
    ASK("set_limit", "api", "running", "2", "waiting", "1");
    EXPECT_START("1 STATE limits ", "queue_task", "0", "a", "f", "+9", "",
                 "limit=api", "{}", "b", "f", "+9", "", "limit=api", "{}");
    EXPECT("", "queue_task", "0", TASK("a", "limit=api"),
           TASK("b", "limit=api"), TASK("c", "limit=api"));
}

TEST(test_tasks_beyond_a_lowered_limit_count_as_waiting)
{
    queue_backlog("limit=api");
    ASK("set_limit", "api", "running", "1", "waiting", "5");
    EXPECT_START("0 STATE limits ", "queue_task", "0", TASK("g", "limit=api"));
}

/* ---- why ------------------------------------------------------------------ */

static void why_says(const char *id, const char *lack, const char *other)
{
    const char *text = why_of(id);
    if (strstr(text, lack) == NULL || strstr(text, other) == NULL)
        fail_msg("%s lacks %s, or %s", text, lack, other);
}

TEST(test_why_names_the_task_that_holds_it_up)
{
    limit("one", "1");
    rules_queue("a", "limit=one retry=1 delay=1000");
    rules_queue("b", "limit=one");
    why_says("b", "one: an earlier task comes first",
             "Task a is ahead, and waits for a worker.");
    assert_string_equal(take("w2", "g"), "");
    why_says("b", "one: an earlier task comes first",
             "Task a is ahead, and waits for a worker that can run it. To "
             "learn more, run stint why main/a.");
    TAKES("a");
    why_says("b", "one: the most tasks that it allows are running",
             "Task a keeps a slot, and is running.");
    rules_report("a", "FAILED");
    why_says("b", "one: an earlier task comes first",
             "Task a is ahead, and waits for its retry. To learn more, run "
             "stint why main/a.");
}

TEST(test_a_limit_lets_nothing_start_until_its_name_is_known)
{
    REDIS("1", "DEL {stint:main}:known");
    rules_queue("a", "limit=db/x");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
    assert_non_null(strstr(why_of("a"), "nobody has set it"));
    assert_non_null(
        strstr(ASK("heartbeat", "w1", "1000000000000", "0", "waits"), "unset"));
    limit("db/other", "1");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    EXPECT("0", "limits", "unset");
    ASK("set_limit", "db/other");
    rules_queue("b", "limit=db/x");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "b");
}

TEST(test_names_that_were_in_use_before_restrict_nothing)
{
    REDIS("1", "DEL {stint:main}:known");
    REDIS("1", "ZADD {stint:main}:unset 1 named");
    REDIS("1", "HSET {stint:main}:limits keyed/big running=9");
    rules_queue("a", "limit=named/x limit=keyed/x");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
}

TEST(test_limits_without_settings_are_noted)
{
    REDIS("1", "DEL {stint:main}:known");
    limit("api/k", "1");
    rules_queue("a", "limit=api/k limit=db/x");
    assert_non_null(strstr(why_of("a"), "limit db/x has no settings"));
    EXPECT("0 db", "limits", "unset");
    rules_now += DAY + 1;
    EXPECT("0", "limits", "unset");
    rules_is_quick = 1;
    for (int i = 0; i < 110; i++)
        rules_queue(rules_text("t%d", i), rules_text("limit=l%d", i));
    REDIS("100", "ZCARD {stint:main}:unknown");
}

/* ---- Data of older versions ----------------------------------------------- */

/* Leaves the lines as 0.3 has them: with an entry of :gates, and in no other set. */
static void make_old(void)
{
    rules_redis(
        "DEL {stint:main}:gates {stint:main}:ready {stint:main}:timers");
    rules_redis("ZADD {stint:main}:gates 5 *");
}

/* The retry keeps this slot, instead of its place. */
static void keeps_a_slot(const char *id, const char *name)
{
    rules_redis("ZREM {stint:main}:naming:a %s", id);
    rules_redis("ZREM {stint:main}:naming:b %s", id);
    rules_redis("ZADD {stint:main}:slots:%s 5 %s", name, id);
}

TEST(test_kept_slots_are_given_back)
{
    rules_queue("t1", "limit=a limit=b retry=1 delay=1000");
    rules_queue("t2", "limit=a limit=b retry=1 delay=2000");
    TAKES("t1 t2");
    limit("a", "1");
    limit("b", "1");
    rules_report("t1", "FAILED");
    rules_report("t2", "FAILED");
    keeps_a_slot("t1", "a");
    keeps_a_slot("t2", "b");
    rules_queue("t3", "limit=a");
    make_old();
    rules_now += 2000;
    run_in_order("t1 t2 t3");
    nothing_is_left();
}

TEST(test_scores_without_turns)
{
    limit("one", "1");
    for (char id[] = "d"; *id >= 'a'; --*id) {
        rules_queue(id, "limit=one limit=x");
        rules_redis("ZADD {stint:main}:naming:one XX %lld %s",
                    (long long)rules_now, id);
    }
    make_old();
    run_in_order("d c b a");
}

TEST(test_old_tasks_with_a_priority_get_their_own_lines)
{
    rules_is_quick = 1;
    ASK("set_limit", "api", "paused", "1");
    for (int i = 0; i < 130; i++)
        rules_queue(rules_text("t%03d", i), rules_text("limit=api/%d", i % 2));
    for (int i = 127; i < 130; i++)
        rules_redis("HSET {stint:main}:state t%d %s", i,
                    rules_text("QUEUED 0 - - %lld 0 0 level=5 limits=api/%d",
                               (long long)rules_now, i % 2));
    make_old();
    for (int i = 0; i < 250; i++)
        rules_redis("ZADD {stint:main}:gates 5 +api/%d", i);
    rules_is_quick = 0;
    ASK("stop_task", "t127");
    for (int i = 0; i < 4; i++)
        TAKES("");
    REDIS("api/0 api/0^5 api/1 api/1^5", "ZRANGE {stint:main}:lines 0 -1");
    REDIS("0", "EXISTS {stint:main}:timers");
    ASK("set_limit", "api", "paused", "0");
    assert_string_equal(rules_assign("w1", 2, 0, "f"), "t128 t129");
}

TEST(test_the_call_that_converts_shares_its_room_with_the_queue)
{
    limit("a", "1");
    rules_queue("limited", "limit=a");
    rules_queue("plain", "");
    make_old();
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "limited");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "plain");
}

TEST(test_old_starts_count_in_the_rate)
{
    EXPECT("OK", "set_limit", "api", "rate", "3", "per", "1000");
    rules_redis("ZADD {stint:main}:starts:api %lld x %lld y",
                (long long)rules_now - 700, (long long)rules_now - 10);
    queue_backlog("limit=api");
    TAKES("f");
    REDIS("0", "EXISTS {stint:main}:starts:api");
    rules_now += 299;
    TAKES("");
    rules_now += 1;
    TAKES("e");
}

/* ---- Many lines, and the clock -------------------------------------------- */

TEST(test_a_line_alone_fills_its_limit_and_goes_on_waiting)
{
    limit("a", "3");
    for (char id[] = "a"; *id <= 'g'; ++*id)
        rules_queue(id, "limit=a");
    TAKES("a b c");
    REDIS("a", "ZRANGE {stint:main}:turns:a 0 -1");
    REDIS("0", "EXISTS {stint:main}:ready");
    limit("a", "5");
    TAKES("d e");
    REDIS("a", "ZRANGE {stint:main}:turns:a 0 -1");
    for (char id[] = "a"; *id <= 'e'; ++*id)
        rules_report(id, "COMPLETED");
    TAKES("f g");
    rules_report("f", "COMPLETED");
    rules_report("g", "COMPLETED");
    nothing_is_left();
}

TEST(test_many_keys_keep_their_own_values)
{
    limit("k", "1");
    limit("k/e", "2");
    for (char id[] = "a1"; *id <= 'f'; ++*id) {
        char rules[20];
        snprintf(rules, sizeof(rules), "limit=k/%c", *id);
        for (id[1] = '1'; id[1] <= '3'; id[1]++)
            rules_queue(id, rules);
    }
    TAKES("a1 b1 c1 d1 e1 e2 f1");
    limit("k", "3"); /* one call looks at all keys */
    assert_int_equal(strlen(take("w1", "f")),
                     strlen("a2 a3 b2 b3 c2 c3 d2 d3 f2 f3"));
    REDIS("3", "ZCARD {stint:main}:slots:k/d");
    REDIS("2", "ZCARD {stint:main}:slots:k/e");
    REDIS("3", "ZCARD {stint:main}:slots:k/f");
}

TEST(test_a_clock_that_goes_back_frees_the_slots_of_later_tasks)
{
    limit("a", "1");
    rules_queue("dated", "limit=a");
    rules_now -= 3600000;
    rules_queue("due", "limit=a");
    rules_raw("rewind", 4, (const char *[]){"150", "3600000", "1", "0"});
    run_in_order("due");
    rules_now += 3600000;
    run_in_order("dated");
    nothing_is_left();
}

TEST(test_a_task_that_its_worker_loses_stays_due_after_the_clock_went_back)
{
    limit("a", "3");
    rules_queue("held", "limit=a");
    rules_queue("off", "limit=a");
    assert_string_equal(rules_assign("w1", 0, 2, "f"), "held off");
    rules_now -= HOUR;
    ASK("set_limit", "a", "paused", "1");
    EXPECT("STALE", "start", "w1", "held", rules_ticket("held"));
    ASK("set_limit", "a", "paused", "0");
    EXPECT("OK", "disable_task", "off");
    run_in_order("held");
    EXPECT("OK", "enable_task", "off");
    run_in_order("off");
    nothing_is_left();
}

/* ---- fsck ----------------------------------------------------------------- */

static void is_found_and_mended(const char *key)
{
    assert_non_null(strstr(check_keys("fsck_keys", key), "for ever"));
    assert_non_null(strstr(check_keys("repair_keys", key), "MENDED"));
}

TEST(test_fsck_finds_a_line_without_a_place)
{
    limit("a", "1");
    rules_queue("t1", "limit=a limit=b");
    REDIS("1", "DEL {stint:main}:ready");
    is_found_and_mended(":line:a+b");
    run_in_order("t1");
}

TEST(test_fsck_finds_a_free_limit_that_is_not_open)
{
    limit("a", "1");
    rules_queue("t1", "limit=a");
    TAKES("t1");
    rules_queue("t2", "limit=a");
    TAKES("");
    rules_report("t1", "COMPLETED");
    REDIS("1", "DEL {stint:main}:ready");
    is_found_and_mended(":turns:a");
    run_in_order("t2");
}

TEST(test_fsck_finds_a_rate_without_its_time)
{
    EXPECT("OK", "set_limit", "a", "rate", "1", "per", "1000");
    rules_queue("t1", "limit=a");
    rules_queue("t2", "limit=a");
    TAKES("t1");
    REDIS("1", "DEL {stint:main}:timers");
    is_found_and_mended(":turns:a");
    rules_now += 1000;
    TAKES("t2");
}

RULES_MAIN()
