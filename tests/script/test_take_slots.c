/* SPDX-License-Identifier: MIT */
/* take_slots and give_slots, and the wait of a workflow for a step's limits. */
#include "flow.h"

#define TAKE(verdict, name, rules)                                             \
    EXPECT(verdict, "take_slots", "a", rules_ticket("a"), name, rules)
#define GIVE(name, rules)                                                      \
    EXPECT("OK", "give_slots", "a", rules_ticket("a"), name, rules)
#define SLOTS(n, limit) REDIS(n, "ZCARD {stint:main}:slots:" limit)
#define GETS(ids)       assert_string_equal(take(), ids)

/* As a worker does, it asks again after lines were only moved. */
static const char *take(void)
{
    const char *ids = "";
    for (int i = 0; i < 3 && *ids == '\0'; i++)
        ids = rules_assign("w1", 9, 0, "f");
    return ids;
}

/* The task b has the only slot of llm, and the step s of a finds none. */
static void begin_refused(const char *rules)
{
    ASK("set_limit", "llm", "running", "1");
    rules_queue("b", "limit=llm");
    GETS("b");
    flow_start(rules);
    TAKE("WAITING", "s", "limit=llm");
}

TEST(test_a_step_has_its_slots_until_it_gives_them_back)
{
    ASK("set_limit", "llm", "running", "2");
    flow_start("");
    TAKE("OK", "s", "limit=llm");
    ASSERT_NO_WRITE(TAKE("OK", "s", "limit=llm"));
    TAKE("OK", "t", "limit=llm");
    rules_queue("b", "limit=llm");
    GETS("");
    DONE("s");
    GIVE("s", "");
    ASSERT_NO_WRITE(GIVE("s", ""));
    TAKE("WAITING", "u", "limit=llm"); /* It is the turn of b. */
    GETS("b");
    EXPECT("OK", "release", "w1", "a", rules_ticket("a"));
    SLOTS("1", "llm");
    REDIS("0", "EXISTS {stint:main}:taken:a");
}

TEST(test_a_rate_keeps_the_cost_free_and_books_it_when_the_step_begins)
{
    ASK("set_limit", "llm", "rate", "10", "per", "1000");
    flow_start("");
    TAKE("OK", "s", "limit=llm cost=llm:2");
    GIVE("s", "spent=llm:8");
    TAKE("WAITING", "t", "limit=llm cost=llm:6");
    PAUSES();
    rules_now += 999;
    GETS("");
    rules_now++;
    GETS("a");
    FIELD_IS("limits", "");
    rules_queue("b", "limit=llm cost=llm:6");
    rules_now += 400; /* the replay */
    GETS("");
    TAKE("OK", "t", "limit=llm cost=llm:6");
    rules_now += 999;
    GETS("");
    rules_now++;
    GETS("b");
}

TEST(test_a_workflow_that_wakes_passes_a_line_that_waits_for_the_rate)
{
    ASK("set_limit", "llm", "running", "2", "rate", "3", "per", "60000");
    flow_start("limit=llm");
    STEP_OK("sleep_step", "nap", "+500", "");
    PAUSES();
    rules_queue("b", "limit=llm");
    GETS("b");
    rules_queue("c", "limit=llm");
    GETS("c");
    rules_queue("d", "limit=llm");
    GETS("");
    rules_now += 500;
    GETS("");
    rules_report("b", "COMPLETED");
    GETS("a");
}

TEST(test_a_prefetched_workflow_gets_the_promise_at_its_start)
{
    begin_refused("");
    PAUSES();
    rules_report("b", "COMPLETED");
    assert_string_equal(rules_assign("w1", 0, 1, "f"), "a");
    EXPECT("OK", "start", "w1", "a", rules_ticket("a"));
    SLOTS("1", "llm");
    TAKE("OK", "s", "limit=llm");
    ENDS("COMPLETED");
    SLOTS("0", "llm");
}

TEST(test_a_run_whose_start_redis_has_lost_takes_no_slots)
{
    ASK("set_limit", "llm", "running", "1");
    rules_queue("a", "");
    assert_string_equal(rules_assign("w1", 0, 1, "f"), "a");
    ASSERT_NO_WRITE(TAKE("STALE", "s", "limit=llm"));
}

TEST(test_a_sleep_beside_it_ends_on_time_and_the_step_keeps_its_place)
{
    begin_refused("");
    STEP_OK("sleep_step", "nap", "+500", "");
    PAUSES();
    rules_now += 499;
    rules_queue("c", "limit=llm");
    GETS("");
    rules_now++;
    GETS("a");
    TAKE("WAITING", "s", "limit=llm");
    STEP_OK("sleep_step", "nap", "+500", "");
    PAUSES();
    GETS("");
    rules_report("b", "COMPLETED");
    GETS("a");
}

TEST(test_a_signal_beside_it_wakes_the_workflow)
{
    begin_refused("");
    STEP_OK("await_signal", "go", "", "");
    PAUSES();
    GETS("");
    REDIS("0", "EXISTS {stint:main}:timers");
    EXPECT("WOKEN", "signal_task", "a", "k", "{\"signal\":1}", "go");
    GETS("a");
}

TEST(test_a_child_beside_it_wakes_the_workflow)
{
    begin_refused("");
    flow_queue("main", "kid", flow_call("c"));
    STEP_OK("await_children", "c", "", "", "main/kid");
    PAUSES();
    GETS("");
    flow_run("main", "kid", "COMPLETED");
    GETS("a");
}

TEST(test_a_step_with_other_limits_asks_again)
{
    begin_refused("");
    ASK("set_limit", "api", "hold", "100");
    TAKE("WAITING", "t", "limit=api");
    PAUSES();
    rules_now += 1000;
    GETS("a");
    TAKE("OK", "t", "limit=api");
}

TEST(test_a_limit_of_the_workflow_needs_no_second_slot)
{
    ASK("set_limit", "own", "running", "1", "rate", "2", "per", "1000");
    flow_start("limit=own");
    rules_queue("b", "limit=own cost=own:0");
    TAKE("OK", "s", "limit=own");
    SLOTS("1", "own");
    GIVE("s", "");
    TAKE("WAITING", "t", "limit=own");
    PAUSES();
    GETS(""); /* It keeps its place before b. */
    rules_now += 1000;
    GETS("a");
    TAKE("OK", "t", "limit=own");
    SLOTS("1", "own");
    ENDS("COMPLETED");
    GETS("b");
}

TEST(test_a_step_holds_only_its_key)
{
    ASK("set_limit", "api", "running", "9");
    flow_start("");
    TAKE("OK", "s", "limit=api/x");
    STEP_OK("fail_step", "s", "1 holds retry=0,500,1,0", "{}");
    GIVE("s", "hold=api:500");
    ENDS("FAILED !500 &api");
    FIELD_IS("failed", "");
    GETS("a");
    TAKE("WAITING", "s", "limit=api/x");
    PAUSES();
    rules_queue("x", "limit=api/x");
    rules_queue("y", "limit=api/y");
    GETS("y");
}

/* The step s fails and holds api. The workflow then pauses for that limit, and
 * another of its steps completes. Returns to the next try of s. */
static void hold_and_wait(int round)
{
    char other[16];
    snprintf(other, sizeof other, "other%d", round);
    TAKE("OK", "s", "limit=api");
    STEP_OK("fail_step", "s", "1 holds retry=1,500,1,0", "{}");
    GIVE("s", "hold=api:500");
    ENDS("FAILED !500 &api");
    rules_now += 500;
    ASK("set_limit", "api", "hold", "100");
    GETS("a");
    DONE(other);
    TAKE("WAITING", "s", "limit=api");
    PAUSES();
    rules_now += 100;
    GETS("a");
}

TEST(test_a_step_holds_only_100_times_for_free_until_a_requeue)
{
    ASK("set_limit", "api", "running", "9");
    flow_start("");
    for (int round = 0; round < 101; round++) /* The last uses the retry. */
        hold_and_wait(round);
    STEP_OK("fail_step", "s", "1 holds retry=1,500,1,0", "{}");
    ENDS("FAILED !never");
    STATUS_IS("a", "FAILED");
    EXPECT_START("OK", "requeue_task", "a", "0");
    GETS("a");
    for (int round = 101; round < 104; round++)
        hold_and_wait(round);
}

TEST(test_a_step_that_holds_another_limit_waits_for_that_time)
{
    ASK("set_limit", "api", "running", "9");
    flow_start("");
    TAKE("OK", "s", "limit=api");
    STEP_OK("fail_step", "s", "1 holds retry=0,500,1,0", "{}");
    GIVE("s", "hold=other:500");
    ENDS("FAILED !500 &other");
    DUE_IN(500);
}

TEST(test_a_waiting_workflow_can_be_disabled_and_stopped)
{
    ASK("set_limit", "own", "running", "5");
    begin_refused("limit=own");
    STEP_OK("sleep_step", "nap", "+500", "");
    PAUSES();
    FIELD_IS("limits", "llm+own");
    ASK("disable_task", "a");
    ASK("enable_task", "a");
    REDIS("1", "ZCARD {stint:main}:timers");
    ASK("stop_task", "a");
    STATUS_IS("a", "STOPPED");
    FIELD_IS("limits", "own");
    REDIS("0", "EXISTS {stint:main}:timers {stint:main}:lines");
}

TEST(test_an_older_workflow_ignores_the_limits_of_its_steps)
{
    ASK("set_limit", "llm", "running", "zero");
    flow_start("");
    DONE("first");
    TAKE("WAITING", "s", "limit=llm");
    REDIS("1", "HDEL " JOURNAL " limited");
    ASSERT_NO_WRITE(TAKE("IGNORED", "t", "limit=llm"));
}

TEST(test_refusals)
{
    flow_start("");
    STEP_REFUSED("-INVALID", "take_slots", "s", "");
    STEP_REFUSED("-INVALID", "take_slots", "s", "limit=a cost=b:1");
    STEP_REFUSED("-INVALID", "take_slots", "s",
                 "limit=a limit=b limit=c limit=d limit=e");
    STEP_REFUSED("-INVALID", "give_slots", "s", "spent=a");
    ASSERT_NO_WRITE(EXPECT("STALE", "take_slots", "a", "1 x", "s", "limit=a"));
    ASSERT_NO_WRITE(EXPECT("STALE", "give_slots", "a", "1 x", "s", ""));
    rules_redis("SET {stint:main}:parts 4");
    assert_non_null(strstr(
        UNCHECKED("take_slots", "a", rules_ticket("a"), "s", "limit=llm"),
        "make the step a child"));
}

/* ---- Random orders -------------------------------------------------------- */

enum { N_FLOWS = 6, N_STEPS = 3, RUNNING_MAX = 2, RATE = 3, PER_MS = 100 };

struct flow {
    char id[2];
    int n_done, is_at_work, was_refused;
};

struct world {
    struct flow flows[N_FLOWS];
    int64_t starts[RATE]; /* of the last steps, as a ring */
    unsigned n_starts, dice;
};

static void step_ask(struct world *w, struct flow *f, const char *name)
{
    static const char *const rules[] = {"limit=llm", "limit=llm limit=own/a",
                                        "limit=llm limit=own/b"};
    const char *its = rules[(*f->id + f->n_done) % 3];
    f->is_at_work =
        *ASK("take_slots", f->id, rules_ticket(f->id), name, its) == 'O';
    f->was_refused = !f->is_at_work;
    if (f->was_refused)
        return;
    int n = 0;
    for (int i = 0; i < N_FLOWS; i++)
        n += w->flows[i].is_at_work;
    assert_in_range(n, 1, RUNNING_MAX);
    int64_t *start = &w->starts[w->n_starts++ % RATE];
    assert_true(*start + PER_MS <= rules_now);
    *start = rules_now;
}

/* Does the next thing that the run of a workflow does. */
static void run_on(struct world *w, struct flow *f)
{
    const char *name = rules_text("s%d", f->n_done),
               *ticket = rules_ticket(f->id);
    if (f->is_at_work) {
        ASK("complete_step", f->id, ticket, name, "0", "{}");
        ASK("give_slots", f->id, ticket, name, "");
        f->is_at_work = 0;
        f->n_done++;
    } else if (f->was_refused) {
        if (*f->id % 2 == 0)
            ASK("sleep_step", f->id, ticket, name + 1, "+40", "");
        ASK("report", "w1", f->id, ticket, "CONTINUED !flow0", "0:");
        f->was_refused = 0;
    } else if (f->n_done == N_STEPS) {
        ASK("report", "w1", f->id, ticket, "COMPLETED", "");
    } else {
        step_ask(w, f, name);
    }
}

static void disturb(struct flow *f, int how)
{
    const char *status = rules_status(f->id);
    if (*status == 'R' || *status == 'A') {
        ASK("release", "w1", f->id, rules_ticket(f->id));
        f->is_at_work = f->was_refused = 0;
    } else if (*status == 'Q' && how == 0) {
        ASK("disable_task", f->id);
        ASK("enable_task", f->id);
    } else if (*status == 'Q' && how == 1) {
        ASK("set_priority", f->id, "1");
    } else if (*status == 'Q') {
        ASK("stop_task", f->id);
        ASK("requeue_task", f->id, "0");
    }
}

static void play(unsigned seed)
{
    struct world w = {.dice = seed};
    rules_clean(NULL);
    ASK("set_limit", "llm", "running", "2", "rate", "3", "per", "100");
    ASK("set_limit", "own", "running", "1");
    for (int i = 0; i < N_FLOWS; i++) {
        *w.flows[i].id = (char)('a' + i);
        rules_queue(w.flows[i].id, i % 3 == 0 ? "limit=own/a" : "");
    }
    for (int turn = 0, n_left = N_FLOWS; n_left > 0; turn++) {
        assert_in_range(turn, 0, 3000);
        rules_is_quick = turn % 8 != 0;
        rules_now += rand_r(&w.dice) % 10;
        struct flow *f = &w.flows[rand_r(&w.dice) % N_FLOWS];
        int dice = rand_r(&w.dice) % 24;
        char status = *rules_status(f->id);
        if (dice < 3 && turn < 200) {
            disturb(f, dice);
        } else if (status == 'Q') {
            rules_assign("w1", dice % 2, 1, "f");
        } else if (status == 'A') {
            ASK("start", "w1", f->id, rules_ticket(f->id));
        } else if (status == 'R') {
            run_on(&w, f);
            n_left -= *rules_status(f->id) == 'C';
        }
    }
    REDIS("0", "EXISTS {stint:main}:slots:llm {stint:main}:slots:own/a "
               "{stint:main}:slots:own/b {stint:main}:lines");
}

TEST(test_in_any_order_no_limit_is_exceeded_and_all_complete)
{
    for (unsigned seed = 1; seed <= 6; seed++)
        play(seed);
}

RULES_MAIN()
