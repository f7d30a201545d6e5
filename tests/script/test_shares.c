/* SPDX-License-Identifier: MIT */
/* Whose task with limits starts next: priorities, turns, weights, costs and holds. */
#include "rules.h"

#define TAKES(ids) assert_string_equal(take(9), ids)

/* As a worker does, it asks again after lines were only moved. */
static const char *take(int n)
{
    const char *ids = "";
    for (int i = 0; i < 8 && *ids == '\0'; i++)
        ids = rules_assign("w1", n, 0, "f");
    return ids;
}

/* Queues PREFIX000, PREFIX001 and so on. In `rules`, # stands for the number. */
static void queue_many(const char *given_prefix, int n, const char *given_rules)
{
    char prefix[16], rules[128]; /* rules_text() soon reuses its buffers. */
    snprintf(prefix, sizeof(prefix), "%s", given_prefix);
    snprintf(rules, sizeof(rules), "%s", given_rules);
    const char *mark = strchr(rules, '#');
    rules_is_quick = 1;
    for (int i = 0; i < n; i++)
        rules_queue(rules_text("%s%03d", prefix, i),
                    mark == NULL ? rules
                                 : rules_text("%.*s%d%s", (int)(mark - rules),
                                              rules, i, mark + 1));
}

static void ends(const char *id, const char *ending)
{
    EXPECT("OK", "report", "w1", id, rules_ticket(id), ending, "");
}

/* Runs n tasks one after the other, and counts them by the first letter of their
 * ids. While none may start, time passes. Runs of "a" end with `ending`. */
static const int *run_counted(int n, const char *ending)
{
    static int counts[128];
    memset(counts, 0, sizeof(counts));
    for (int idle = 0; n > 0; rules_now++) {
        char id[16];
        snprintf(id, sizeof(id), "%s", rules_assign("w1", 1, 0, "f"));
        if (*id == '\0') {
            assert_true(++idle < 100);
            rules_now += 50;
            continue;
        }
        ends(id, *id == 'a' ? ending : "COMPLETED");
        counts[(int)*id]++;
        idle = 0;
        n--;
    }
    return counts;
}

#define RUN(n) run_counted(n, "COMPLETED")

/* ---- Priorities ----------------------------------------------------------- */

TEST(test_an_urgent_task_passes_the_backlog_of_its_key)
{
    ASK("set_limit", "tenant", "running", "2");
    queue_many("a", 9, "limit=tenant/a");
    TAKES("a000 a001");
    rules_is_quick = 0;
    rules_queue("urgent", "limit=tenant/a level=1");
    queue_many("plain", 9, "");
    ends("a000", "COMPLETED");
    assert_string_equal(take(1), "urgent");
}

TEST(test_an_urgent_task_passes_other_keys_at_a_shared_rate)
{
    ASK("set_limit", "llm", "rate", "1", "per", "1000");
    queue_many("k", 300, "limit=llm limit=tenant/#");
    assert_int_equal(strlen(take(9)), 4);
    TAKES("");
    rules_queue("urgent", "limit=llm limit=tenant/7 level=1");
    TAKES("");
    rules_now += 1000;
    TAKES("urgent");
}

TEST(test_lines_and_queues_go_by_priority)
{
    rules_queue("d", "limit=x level=-1");
    rules_queue("e", "level=-2");
    rules_queue("c", "");
    rules_queue("a", "level=2");
    rules_queue("b", "limit=x level=0.5");
    TAKES("a b c d e");
}

TEST(test_running_1_stays_in_order)
{
    ASK("set_limit", "one", "running", "1");
    rules_bring("r", "RUNNING", "limit=one");
    rules_queue("first", "limit=one level=-1");
    rules_queue("urgent", "limit=one level=1");
    TAKES("");
    rules_queue("plain", "");
    ends("r", "COMPLETED");
    assert_string_equal(take(1), "first"); /* The urgent task waits for it. */
}

/* ---- Turns and weights ---------------------------------------------------- */

TEST(test_weights_hold_wherever_keys_compete)
{
    static const char *const shared[][2] = {
        {"waiting", "999"}, {"running", "2"}, {"rate", "10"}};

    for (size_t i = 0; i < sizeof(shared) / sizeof(*shared); i++) {
        rules_clean(NULL);
        ASK("set_limit", "llm", shared[i][0], shared[i][1], "per", "500");
        ASK("set_limit", "tenant/a", "weight", "4");
        rules_bring("r", "RUNNING", "limit=llm");
        queue_many("a", 130, "limit=llm limit=tenant/a");
        queue_many("b", 50, "limit=llm limit=tenant/b");
        queue_many("c", 50, "limit=llm limit=tenant/c");
        const int *n = RUN(150);
        assert_in_range(n['a'], 94, 104);
        assert_in_range(n['b'], 22, 28);
    }
}

TEST(test_a_newcomer_waits_for_one_round)
{
    ASK("set_limit", "tenant", "rate", "1000", "per", "1000");
    queue_many("a", 200, "limit=tenant/a");
    RUN(100);
    queue_many("b", 20, "limit=tenant/b");
    assert_in_range(RUN(10)['b'], 4, 5);
}

TEST(test_workers_that_ask_in_turn_each_serve_lines_and_queues)
{
    enum { WORKERS = 60 };
    queue_many("a", 2 * WORKERS, "limit=api");
    queue_many("p", 2 * WORKERS, "");
    for (int i = 0; i < 3 * WORKERS; i++) {
        char worker[16];
        snprintf(worker, sizeof(worker), "w%d", i % WORKERS);
        ASK("heartbeat", worker, "1000000", "0");
        assert_int_equal(*rules_assign(worker, 1, 0, "f"), "apa"[i / WORKERS]);
    }
    REDIS("1", "SISMEMBER {stint:main}:queues_next w7");
    ASK("heartbeat", "w7", "0", "0");
    REDIS("0", "SISMEMBER {stint:main}:queues_next w7");
}

TEST(test_a_prefetched_task_that_is_replaced_gives_back_its_turn)
{
    queue_many("a", 3, "limit=api");
    rules_queue("p", "unique=k dup=2");
    assert_string_equal(take(1), "a000");
    assert_string_equal(rules_assign("w1", 0, 1, "f"), "p");
    EXPECT("0 REPLACED id p", "queue_task", "0", "q", "f", "+0", "",
           "unique=k dup=2", "{}");
    assert_string_equal(take(1), "p");
    assert_string_equal(take(1), "a001");
}

TEST(test_tasks_without_limits_get_half)
{
    queue_many("a", 60, "limit=tenant/#");
    queue_many("plain", 60, "");
    assert_int_equal(RUN(20)['p'], 10);
    assert_string_equal(take(6) + strlen("a000 a000 a000 "),
                        "plain010 plain011 plain012");
}

TEST(test_further_keys_give_a_customer_no_further_turns)
{
    ASK("set_limit", "tenant", "weight", "1");
    for (int i = 0; i < 5; i++)
        queue_many(rules_text("a%d-", i), 20, "limit=tenant/a limit=hook/#");
    queue_many("b", 100, "limit=tenant/b");
    RUN(20);
    assert_in_range(RUN(80)['b'], 36, 44);
}

/* Customer a has `n_hooks` keys beside tenant/a, and customer b has one. */
static void queue_hooks(int n_hooks, const char *rules)
{
    for (int i = 0; i < 400 / n_hooks; i++)
        queue_many(rules_text("a%d-", i), n_hooks,
                   rules_text("%slimit=tenant/a limit=hook/a@#", rules));
    queue_many("b", 300, rules_text("%slimit=tenant/b limit=hook/b@1", rules));
}

TEST(test_keys_of_a_customer_share_its_turns)
{
    static const char *const shared[] = {"", "limit=llm "};
    for (size_t i = 0; i < sizeof(shared) / sizeof(*shared); i++) {
        rules_clean(NULL);
        ASK("set_limit", "llm", "running", "1000", "rate", "10", "per", "100");
        queue_hooks(50, shared[i]);
        RUN(100);
        assert_in_range(RUN(200)['b'], 80, 120);
    }
}

TEST(test_a_weight_raises_the_share_of_a_customer_with_many_keys)
{
    ASK("set_limit", "tenant/a", "weight", "4");
    queue_hooks(20, "");
    RUN(50);
    assert_in_range(RUN(200)['a'], 145, 170);
}

TEST(test_a_weight_is_not_divided_among_keys_that_customers_share)
{
    ASK("set_limit", "tenant/a", "weight", "4");
    for (int i = 0; i < 20; i++) {
        queue_many(rules_text("a%d-", i), 10, "limit=tenant/a limit=region/#");
        queue_many(rules_text("b%d-", i), 10, "limit=tenant/b limit=region/#");
    }
    RUN(20);
    assert_in_range(RUN(150)['a'], 108, 132);
}

TEST(test_keys_that_cannot_start_cost_their_customer_no_turns)
{
    ASK("set_limit", "hook", "running", "5");
    queue_many("ap", 20, "limit=tenant/a limit=hook/a@p#");
    queue_many("al", 20, "level=-1 limit=tenant/a limit=hook/a@l#");
    for (int i = 0; i < 20; i++)
        ASK("set_limit", rules_text("hook/a@p%d", i), "paused", "1");
    queue_many("a", 150, "limit=tenant/a limit=hook/a@1");
    queue_many("b", 150, "limit=tenant/b limit=hook/b@1");
    RUN(60);
    assert_in_range(RUN(100)['a'], 45, 55);
}

TEST(test_high_tags_are_set_back)
{
    const long long high = (1LL << 41) + (1LL << 40) - 8;
    queue_many("a", 60, "limit=tenant/#");
    queue_many("b", 60, "limit=tenant/#");
    for (int i = 0; i < 60; i++)
        rules_redis("ZADD {stint:main}:ready %lld tenant/%d", high, i);
    assert_in_range(RUN(60)['a'], 59, 60);
    REDIS("0", "ZCOUNT {stint:main}:ready %lld +inf", high);
}

TEST(test_a_worker_that_collects_looks_at_lines)
{
    rules_queue_at("other", "g", "+0", "", "limit=x/a");
    rules_queue("b", "limit=x/b");
    rules_queue("c", "limit=x/b");
    assert_non_null(
        strstr(ASK("assign", "w1", "t", "9 so 0", "0", "f"), " c "));
    assert_string_equal(rules_status("b"), "RUNNING");
    REDIS("other", "ZRANGE {stint:main}:line:x/a 0 -1");
    assert_string_equal(rules_assign("w1", 9, 0, "g"), "other");
}

/* ---- Costs ---------------------------------------------------------------- */

static void set_tokens(void)
{
    EXPECT("OK", "set_limit", "llm", "rate", "100", "per", "1000");
}

TEST(test_each_limit_has_its_own_cost)
{
    EXPECT("OK", "set_limit", "b", "rate", "1000000000", "per", "1000");
    set_tokens();
    rules_queue("t", "limit=llm/k limit=a limit=b limit=c cost=llm:7 "
                     "cost=b:1000000000");
    assert_string_equal(rules_field("t", "costs"), "1,1000000000,1,7");
    TAKES("t");
    EXPECT("0 llm/k  1 1 0 7", "limits", "0", "llm/k");
    rules_queue("free", "limit=b cost=b:0");
    rules_queue("one", "limit=b");
    TAKES("free");
}

TEST(test_a_declaration_changes_a_cost)
{
    for (int cost = 7; cost <= 8; cost++) {
        ASK("queue_task", "0", "t", "f", "+0", "",
            rules_text("limit=llm cost=llm:%d declare=+0", cost), "{}");
        assert_int_equal(rules_number("t", "costs"), cost);
    }
}

TEST(test_small_tasks_never_starve_a_large_one)
{
    set_tokens();
    queue_many("a", 200, "limit=llm limit=tenant/a cost=llm:10");
    RUN(25);
    rules_queue("large", "limit=llm limit=tenant/b cost=llm:95");
    assert_int_equal(RUN(25)['l'], 1);
}

TEST(test_keys_get_equal_parts_of_a_rate)
{
    set_tokens();
    queue_many("a", 200, "limit=llm limit=tenant/a cost=llm:5");
    queue_many("b", 200, "limit=llm limit=tenant/b cost=llm:25");
    RUN(10);
    assert_in_range(RUN(120)['b'], 18, 22);
}

TEST(test_keys_take_turns_at_once_when_a_rate_is_lifted_or_raised)
{
    for (int i = 0; i < 4; i++) {
        rules_clean(NULL);
        ASK("set_limit", "llm", "running", "2", "rate", "1", "per", "100");
        rules_bring("r", "RUNNING", "limit=llm");
        queue_many("a", 25, "limit=llm limit=tenant/a");
        queue_many("b", 25, "limit=llm limit=tenant/b");
        RUN(3 + i % 2);
        ASK("set_limit", "llm", "rate", i < 2 ? "none" : "100000");
        assert_in_range(RUN(20)['a'], 8, 12);
    }
}

TEST(test_a_cost_above_the_rate_starts_alone_and_is_paid_off)
{
    set_tokens();
    rules_queue("a", "limit=llm");
    rules_queue("huge", "limit=llm cost=llm:250");
    rules_queue("z", "limit=llm");
    TAKES("a");
    rules_now += 1000;
    TAKES("huge");
    rules_now += 2499;
    TAKES("");
    rules_now += 1;
    TAKES("z");
}

TEST(test_a_higher_rate_pays_a_debt_off_sooner)
{
    set_tokens();
    queue_many("t", 3, "limit=llm cost=llm:60");
    rules_is_quick = 0;
    TAKES("t000");
    ends("t000", "COMPLETED $llm=1000000 @f");
    ASK("set_limit", "llm", "rate", "1000000");
    TAKES("");
    ASK("set_limit", "llm", "rate", "100");
    rules_now += 1000;
    TAKES("t001");
}

TEST(test_a_run_corrects_its_cost)
{
    set_tokens();
    queue_many("t", 4, "limit=llm cost=llm:60");
    rules_is_quick = 0;
    TAKES("t000");
    rules_now += 10;
    ends("t000", "COMPLETED $llm=40 $other=5 @f");
    TAKES("t001");
    ends("t001", "FAILED $llm=160 @f"); /* 100 too much: a debt of one period */
    rules_now += 1999;
    TAKES("");
    rules_now += 1;
    TAKES("t002");
}

TEST(test_booking_too_little_wins_no_turns)
{
    set_tokens();
    queue_many("a", 150, "limit=llm limit=tenant/a cost=llm:2");
    queue_many("b", 150, "limit=llm limit=tenant/b cost=llm:10");
    run_counted(20, "COMPLETED $llm=10");
    assert_in_range(run_counted(100, "COMPLETED $llm=10")['a'], 46, 54);
}

/* The period has far more starts than its record has slices. */
TEST(test_no_period_exceeds_a_high_rate)
{
    static int64_t starts[900];
    EXPECT("OK", "set_limit", "llm", "rate", "300", "per", "1000");
    queue_many("a", 900, "limit=llm");
    for (int n = 0; n < 900; rules_now += 2)
        if (*rules_assign("w1", 1, 0, "f") != '\0')
            starts[n++] = rules_now;
    for (int i = 300; i < 900; i++)
        assert_in_range(starts[i] - starts[i - 300], 1000, 1040);
    assert_in_range(atoi(rules_redis("STRLEN {stint:main}:spent:llm")), 1,
                    1300);
}

TEST(test_a_rate_keeps_the_cost_of_a_task_free_that_has_had_its_turn)
{
    set_tokens();
    EXPECT("", "offer", "w2", "0", "g");
    rules_queue_at("g", "g", "+0", "", "limit=llm cost=llm:80");
    queue_many("t", 3, "limit=llm cost=llm:15");
    rules_is_quick = 0;
    TAKES("t000 t001 t002");
    assert_string_equal(rules_assign("w2", 9, 0, "g"), "");
    rules_now += 1000;
    TAKES("");
    queue_many("u", 3, "limit=llm cost=llm:15");
    TAKES("u000");
    assert_string_equal(rules_assign("w2", 9, 0, "g"), "g");
    rules_now += 1000;
    TAKES("u001 u002");
}

/* ---- Holds ---------------------------------------------------------------- */

TEST(test_a_run_holds_its_key_and_costs_no_attempt)
{
    rules_queue("z", "limit=llm/a");
    TAKES("z");
    rules_queue("later", "limit=llm/a");
    rules_now++;
    rules_queue("other", "limit=llm/b");
    ends("z", "FAILED !30000 &llm @f");
    assert_string_equal(rules_field("z", "failed"), "");
    EXPECT("0 llm/a held=30000 0 0 2 0", "limits", "0", "llm/a");
    TAKES("other");
    rules_now += 29999;
    TAKES("");
    rules_now += 1;
    assert_non_null(strchr(take(9), 'z'));
    REDIS("0", "EXISTS {stint:main}:holds");
}

TEST(test_a_task_that_always_holds_its_limit_ends)
{
    int n = 0;
    rules_is_quick = 1;
    rules_queue("t", "limit=llm retry=0");
    for (; n < 200 && *take(1) != '\0'; n++, rules_now += 10)
        ends("t", "FAILED !10 &llm");
    assert_int_equal(n, 101);
    assert_string_equal(rules_status("t"), "FAILED");
}

TEST(test_a_hold_of_a_name_holds_its_keys_until_it_is_ended)
{
    rules_queue("a", "limit=llm/a");
    assert_string_equal(rules_assign("w1", 0, 1, "f"), "a");
    ASK("set_limit", "llm", "hold", "30000");
    EXPECT("STALE", "start", "w1", "a", rules_ticket("a"));
    TAKES("");
    ASK("set_limit", "llm", "hold", "0");
    TAKES("a");
    REDIS("0", "EXISTS {stint:main}:holds {stint:main}:limits");
}

TEST(test_malformed_words_are_refused)
{
    static const char *const endings[] = {"COMPLETED !5 &llm",
                                          "FAILED &llm",
                                          "FAILED !5 &a+b",
                                          "COMPLETED $llm=",
                                          "COMPLETED $llm=1000000001",
                                          "COMPLETED $a=1 $b=1 $c=1 $d=1 $e=1"};
    const char *ticket = rules_bring("t", "RUNNING", "limit=llm");
    for (size_t i = 0; i < sizeof(endings) / sizeof(*endings); i++)
        ASSERT_NO_WRITE(EXPECT_START("-INVALID", "report", "w1", "t", ticket,
                                     endings[i], ""));
}

RULES_MAIN()
