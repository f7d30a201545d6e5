/* SPDX-License-Identifier: MIT */
/* set_limit: what docs/guides/limits.md promises of limits. */
#include "rules.h"

/* Reports a task of w1, and has it ask for n more; their ids. */
static const char *next_of(const char *id, int n)
{
    assert_string_equal(rules_report(id, "COMPLETED"), "OK");
    return rules_assign("w1", n, 0, "f");
}

static void nothing_is_left(void)
{
    static const char *const kinds[] = {"slots:", "line",   "turns:", "claims:",
                                        "ready",  "timers", "naming", "peers:"};
    for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++)
        REDIS("", "KEYS *:%s*", kinds[i]);
}

static void advance(int64_t ms)
{
    rules_now += ms;
}

TEST(test_never_over_running_and_nothing_left)
{
    EXPECT("OK", "set_limit", "api", "running", "2");
    for (int i = 0; i < 5; i++)
        rules_queue(rules_text("t%d", i), "limit=api");
    rules_queue("other", "");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "t0 t1 other");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    assert_string_equal(next_of("t1", 9), "t2");
    assert_string_equal(next_of("t0", 9), "t3");
    assert_string_equal(next_of("t2", 9), "t4");
    assert_string_equal(next_of("t3", 9), "");
    assert_string_equal(next_of("t4", 9), "");
    nothing_is_left();
}

/* What a worker had when it died goes on elsewhere, and nobody else instead. */
TEST(test_never_over_running_when_a_worker_dies)
{
    EXPECT("OK", "set_limit", "api", "running", "2");
    for (int i = 0; i < 4; i++)
        rules_queue(rules_text("t%d", i), "limit=api");
    assert_string_equal(rules_assign("w1", 1, 1, "f"), "t0 t1");
    ASK("heartbeat", "w1", "1000", "0");
    advance(HOUR);
    assert_string_equal(rules_assign("w2", 9, 0, "f"), "");
    EXPECT("2 0", "recover", "100", "0");
    assert_string_equal(rules_assign("w2", 9, 0, "f"), "t0 t1");
}

TEST(test_strict_order_with_running_1)
{
    EXPECT("OK", "set_limit", "api", "running", "1");
    rules_queue("t0", "limit=api/acme retry=2 delay=5000");
    rules_queue("t1", "limit=api/acme");
    rules_queue("b0", "limit=api/b");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "t0 b0");
    /* A task that is tried again keeps its slot. */
    assert_string_equal(rules_report("t0", "FAILED"), "OK");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    advance(4999);
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    advance(1);
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "t0");
    /* And so does one that its worker gives back. */
    EXPECT("OK", "release", "w1", "t0", rules_ticket("t0"));
    assert_string_equal(rules_assign("w2", 9, 0, "f"), "t0");
    ASK("heartbeat", "w2", "1000", "0");
    advance(HOUR);
    EXPECT("1 0", "recover", "100", "0");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "t0");
    assert_string_equal(next_of("t0", 9), "t1");
    assert_string_equal(next_of("t1", 9), "");
}

/* Only a retry keeps it: the next run of a series lines up again. */
TEST(test_next_run_lets_others_pass)
{
    EXPECT("OK", "set_limit", "api", "running", "1");
    rules_queue("t0", "limit=api repeats=0 period=5000");
    rules_queue("t1", "limit=api");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "t0");
    assert_string_equal(next_of("t0", 9), "t1");
    advance(5000);
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    assert_string_equal(next_of("t1", 9), "t0");
}

/* With more than one at a time a retry waits without a slot. */
TEST(test_retry_waits_without_a_slot)
{
    EXPECT("OK", "set_limit", "api", "running", "2");
    rules_queue("t0", "limit=api retry=2 delay=5000");
    rules_queue("t1", "limit=api");
    rules_queue("t2", "limit=api");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "t0 t1");
    assert_string_equal(rules_report("t0", "FAILED"), "OK");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "t2");
}

/* The ms of each start, in order, of tasks of a limit: not more than n in any ms. */
TEST(test_never_over_the_rate)
{
    int64_t starts[40];
    int n = 0;
    char held[8] = "";

    rules_is_quick = 1;
    EXPECT("OK", "set_limit", "api", "rate", "5", "per", "1000");
    for (int i = 0; i < 40; i++)
        rules_queue(rules_text("t%02d", i), "limit=api");
    for (int step = 0; n < 40; step++) {
        assert_true(step < 400);
        /* Some are prefetched, and start later than others that came after. */
        const char *ids = rules_assign("w1", step % 3, *held == '\0', "f");
        for (; *ids != '\0'; ids += strcspn(ids, " "), ids += *ids == ' ') {
            char id[8];
            snprintf(id, sizeof(id), "%.3s", ids);
            if (strcmp(rules_status(id), "RUNNING") == 0)
                starts[n++] = rules_now;
            else
                strcpy(held, id);
        }
        advance(step * 37 % 190);
        if (*held != '\0' && step % 5 == 0) {
            EXPECT("OK", "start", "w1", held, rules_ticket(held));
            starts[n++] = rules_now;
            *held = '\0';
        }
    }
    for (int i = 5; i < n; i++)
        assert_true(starts[i] - starts[i - 5] >= 1000);
    /* It is no slower than it has to be. */
    assert_true(starts[n - 1] - starts[0] < 12000);
}

/* The time of the next start is known, and nothing has to look before. */
TEST(test_rate_has_a_time)
{
    EXPECT("OK", "set_limit", "api", "rate", "4", "per", "1000", "burst", "2");
    for (int i = 0; i < 5; i++)
        rules_queue(rules_text("t%d", i), "limit=api");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "t0 t1");
    REDIS("1", "DEL {stint:main}:wake"); /* a worker has taken it */
    EXPECT_START(rules_text("%lld", (long long)(rules_now + 500)), "assign",
                 "w1", "1-a", "9", "0", "f");
    REDIS(rules_text("w %lld", (long long)(rules_now + 500)),
          "ZRANGE {stint:main}:wake 0 -1 WITHSCORES");
    advance(500);
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "t2 t3");
    advance(500);
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "t4");
    for (int i = 0; i < 5; i++)
        assert_string_equal(rules_report(rules_text("t%d", i), "COMPLETED"),
                            "OK");
    advance(1000);
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    nothing_is_left();
}

/* A customer with many tasks delays one with few by a round. */
TEST(test_keys_take_turns)
{
    EXPECT("OK", "set_limit", "api", "running", "2");
    for (int i = 0; i < 9; i++)
        rules_queue(rules_text("a%d", i), "limit=api/acme");
    advance(1);
    rules_queue("b0", "limit=api/b");
    advance(1);
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a0");
    assert_string_equal(next_of("a0", 1), "b0");
    assert_string_equal(next_of("b0", 1), "a1");
}

/* The same where both wait for a limit that they share. */
TEST(test_keys_take_turns_at_a_shared_limit)
{
    EXPECT("OK", "set_limit", "gpu", "running", "2");
    for (int i = 0; i < 9; i++)
        rules_queue(rules_text("a%d", i), "limit=gpu limit=api/acme");
    for (int i = 0; i < 3; i++)
        rules_queue(rules_text("b%d", i), "limit=api/b limit=gpu");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "a0 b0");
    assert_string_equal(next_of("a0", 9), "a1");
    assert_string_equal(next_of("a1", 9), "b1");
    assert_string_equal(next_of("b0", 9), "a2");
    assert_string_equal(next_of("b1", 9), "b2");
}

/* No slot is held while a task waits for another limit. */
TEST(test_all_limits_have_room_or_none_is_taken)
{
    EXPECT("OK", "set_limit", "a", "running", "2");
    EXPECT("OK", "set_limit", "b", "running", "2");
    rules_queue("b0", "limit=b");
    rules_queue("b1", "limit=b");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "b0 b1");
    rules_queue("ab", "limit=b limit=a");
    rules_queue("a0", "limit=a");
    rules_queue("a1", "limit=a");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "a0 a1");
    assert_string_equal(next_of("a0", 9), "");
    assert_string_equal(next_of("b0", 9), "ab");
    assert_string_equal(next_of("ab", 9), "");
    assert_string_equal(next_of("a1", 9), "");
    assert_string_equal(next_of("b1", 9), "");
    nothing_is_left();
}

/* Both limits stay full, and ab is passed at each: then both keep a slot for it.
 * The first free slot of a would go to a4. */
static void queue_one_that_claims(void)
{
    EXPECT("OK", "set_limit", "a", "running", "2");
    EXPECT("OK", "set_limit", "b", "running", "2");
    for (int i = 0; i < 7; i++) {
        rules_queue(rules_text("a%d", i), "limit=a");
        rules_queue(rules_text("b%d", i), "limit=b");
    }
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "a0 b0 a1 b1");
    rules_queue("ab", "limit=a limit=b");
    assert_string_equal(next_of("a0", 9), "a2");
    assert_string_equal(next_of("a1", 9), "a3");
    assert_string_equal(next_of("b0", 9), "b2");
    assert_string_equal(next_of("b1", 9), "");
    REDIS("a+b", "ZRANGE {stint:main}:claims:b 0 -1");
}

TEST(test_two_full_limits_starve_nobody)
{
    queue_one_that_claims();
    assert_string_equal(next_of("b2", 9), "b3"); /* one slot, no more */
    assert_string_equal(next_of("a2", 9), "ab");
    REDIS("", "KEYS *:claims:*");
}

TEST(test_a_claim_goes_with_its_task)
{
    queue_one_that_claims();
    ASK("stop_task", "ab");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "b3");
}

TEST(test_no_slot_is_kept_for_a_task_that_is_paused_or_held)
{
    for (int i = 0; i < 2; i++) {
        rules_clean(NULL);
        queue_one_that_claims();
        ASK("set_limit", "a", i ? "hold" : "paused", "1");
        assert_string_equal(rules_assign("w1", 9, 0, "f"), "b3");
    }
}

TEST(test_repair_drops_a_claim_without_a_task)
{
    rules_is_quick = 1;
    EXPECT("OK", "set_limit", "a", "running", "2");
    rules_bring("r", "RUNNING", "limit=a");
    REDIS("1", "ZADD {stint:main}:claims:a 1 a+b");
    rules_queue("t", "limit=a");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    ASK("repair_keys", ":claims:a");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "t");
}

/* The end of a task of acme frees both limits at once. */
TEST(test_a_full_key_leaves_turns_to_others)
{
    EXPECT("OK", "set_limit", "api", "running", "2");
    EXPECT("OK", "set_limit", "gpu", "running", "2");
    for (int i = 0; i < 9; i++)
        rules_queue(rules_text("a%d", i), "limit=api/acme limit=gpu");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "a0 a1");
    rules_queue("b0", "limit=api/b limit=gpu");
    assert_string_equal(next_of("a0", 9), "b0");
    assert_string_equal(next_of("a1", 9), "a2");
}

/* It has the slot, so it must not wait behind those that wait for the slot. */
TEST(test_retry_in_order_waits_for_the_rate)
{
    EXPECT("OK", "set_limit", "api", "running", "1", "rate", "1", "per",
           "1000");
    rules_queue("t0", "limit=api retry=2 delay=10");
    rules_queue("t1", "limit=api");
    rules_run_once("t0", "FAILED");
    advance(10);
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    advance(990);
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "t0");
}

/* Order holds among all that name the limit. */
TEST(test_strict_order_with_other_limits)
{
    EXPECT("OK", "set_limit", "one", "running", "1");
    EXPECT("OK", "set_limit", "gpu", "running", "1");
    rules_queue("g", "limit=gpu");
    advance(1);
    rules_queue("t0", "limit=one limit=gpu");
    advance(1);
    rules_queue("t1", "limit=one");
    advance(1);
    rules_queue("t2", "limit=gpu limit=one");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "g");
    assert_string_equal(next_of("g", 9), "t0");
    assert_string_equal(next_of("t0", 9), "t1");
    assert_string_equal(next_of("t1", 9), "t2");
    assert_string_equal(next_of("t2", 9), "");
    nothing_is_left();
}

/* Asks for tasks until none is left to start. Returns how many run then. */
static int start_all(void)
{
    for (int i = 0; i < 999; i++)
        if (strchr(ASK("assign", "w1", "t", "30", "0", "f"), ' ')[1] == '0')
            break;
    return atoi(rules_redis("SCARD {stint:main}:running:w1"));
}

TEST(test_changed_while_thousands_wait)
{
    rules_is_quick = 1;
    EXPECT("OK", "set_limit", "api", "running", "1");
    for (int i = 0; i < 3000; i++)
        rules_queue(rules_text("t%04d", i),
                    rules_text("limit=api/%d", i % 500));
    assert_int_equal(start_all(), 500);
    EXPECT("OK", "set_limit", "api", "running", "3");
    assert_int_equal(start_all(), 1500);
    EXPECT("OK", "set_limit", "api/7", "running", "5");
    assert_int_equal(start_all(), 1502);
    EXPECT("OK", "set_limit", "api", "running", "2"); /* The runs go on. */
    assert_int_equal(start_all(), 1502);
    EXPECT("NONE", "set_limit", "api/7");
    EXPECT("NONE", "set_limit", "api");
    assert_int_equal(start_all(), 3000);
}

TEST(test_zero_allows_nothing_and_0_everything)
{
    static const char *const settings[] = {"running", "rate"};

    for (int i = 0; i < 2; i++) {
        rules_clean(NULL);
        EXPECT("OK", "set_limit", "api", settings[i], "zero");
        EXPECT("OK", "set_limit", "api/old", settings[i], "0");
        rules_queue("a", "limit=api/a");
        rules_queue("old", "limit=api/old");
        assert_string_equal(rules_assign("w1", 9, 0, "f"), "old");
        EXPECT("OK", "set_limit", "api/a", settings[i], "none");
        assert_string_equal(rules_assign("w1", 9, 0, "f"), "a");
    }
}

TEST(test_more_than_may_wait_are_refused)
{
    EXPECT("OK", "set_limit", "api", "running", "1", "waiting", "2");
    rules_queue("t0", "limit=api");
    rules_queue("t1", "limit=api");
    rules_queue("t2", "limit=api");
    EXPECT("0 STATE limits at most 2 may wait for api; waiting now: 2",
           "queue_task", "0", "t3", "f", "+0", "", "limit=api", "{}");
    EXPECT("2 STATE limits at most 2 may wait for api/b; waiting now: 0, and "
           "before this task in the same call: 2",
           "queue_task", "0", "b0", "f", "+9", "", "limit=api/b", "{}", "b1",
           "f", "+9", "", "limit=api/b", "{}", "b2", "f", "+9", "",
           "limit=api/b", "{}");
    rules_queue("t3", "limit=api/acme"); /* another key */
    rules_run_once("t0", "COMPLETED");
    rules_queue("t4", "limit=api");
}

TEST(test_refused)
{
    static const char no_name[] =
        "limits are not NAME or NAME/KEY of A-Za-z0-9_.-, with %XX "
        "for the other bytes of a KEY";
    static const char no_cost[] =
        "costs must be from 0 to 1000000000, each for a limit of the task";
    static const struct {
        const char *rules, *text;
    } rows[] = {{"limit=a//b", no_name},
                {"limit=a+b", no_name},
                {"limit=a limit=b limit=c limit=d limit=e",
                 "limits are more than four"},
                {"limit=a cost=b:5", no_cost},
                {"cost=a:5", no_cost},
                {"limit=a cost=a:1000000001", no_cost},
                {"limit=a cost=a:-1", no_cost},
                {"limit=a cast=1", "limits do not go with broadcast"}};

    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        EXPECT(rules_text("0 INVALID %s", rows[i].text), "queue_task", "0", "t",
               "f", "+0", "", rows[i].rules, "{}");
    EXPECT("-INVALID a limit is NAME or NAME/KEY, with a NAME of "
           "A-Za-z0-9_.- and any KEY of up to 512 bytes",
           "set_limit", "a b", "running", "1");
    EXPECT("-INVALID the settings of a limit are running, rate, per, burst, "
           "waiting, weight, paused and hold",
           "set_limit", "a", "runing", "1");
    EXPECT("-INVALID running must be from 0 to 1000000", "set_limit", "a",
           "running", "1000001");
    EXPECT("-INVALID a rate needs its period: set per, too", "set_limit", "a",
           "rate", "1");
    REDIS("", "KEYS *:limits");
}

/* Whatever takes a task away lets the next one through. */
TEST(test_each_end_frees_a_slot)
{
    static const char *const verbs[] = {"stop_task", "delete_task",
                                        "disable_task"};

    EXPECT("OK", "set_limit", "api", "running", "1");
    for (size_t i = 0; i < sizeof(verbs) / sizeof(*verbs); i++) {
        rules_queue(rules_text("a%zu", i), "limit=api");
        rules_queue(rules_text("b%zu", i), "limit=api");
        rules_queue(rules_text("c%zu", i), "limit=api");
        ASK(verbs[i], rules_text("b%zu", i)); /* in the line */
        ASK(verbs[i], rules_text("a%zu", i)); /* it has the slot */
        assert_string_equal(rules_assign("w1", 9, 0, "f"),
                            rules_text("c%zu", i));
        assert_string_equal(next_of(rules_text("c%zu", i), 9), "");
    }
    EXPECT("OK", "enable_task", "a2");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "a2");
    assert_string_equal(next_of("a2", 9), "");
    rules_queue_at("e", "f", "+0", "+50", "limit=api");
    rules_queue("g", "limit=api");
    advance(51);
    assert_string_equal(rules_assign("w1", 9, 0, "f"), ""); /* it expires */
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "g");
    assert_string_equal(rules_status("e"), "EXPIRED");
}

/* It waits for the others first, and then for its limit. */
TEST(test_meets_the_other_rules)
{
    EXPECT("OK", "set_limit", "api", "running", "1");
    rules_queue("p", "");
    rules_queue("c", "limit=api after=p");
    rules_queue("t", "limit=api");
    rules_queue_at("l", "f", "+9000", "", "limit=api");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "t p");
    assert_string_equal(next_of("p", 9), "");
    assert_string_equal(next_of("t", 9), "c");
    /* run_now makes it due, and does not pass the gate. */
    EXPECT("QUEUED", "run_now", "l");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    EXPECT("QUEUED", "set_priority", "l", "5");
    assert_string_equal(next_of("c", 9), "l");
    assert_string_equal(next_of("l", 9), "");
    EXPECT("OK", "requeue_task", "l", "0");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "l");
    rules_queue("x", "limit=api");
    EXPECT("OK", "disable_task", "x");
    assert_string_equal(next_of("l", 9), "");
    /* A pause of the group is none of the limit's business. */
    rules_queue("y", "limit=api");
    ASK("pause_group");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    ASK("resume_group");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "y");
}

/* fsck finds the slot of a task that is not there, and a repair frees it. */
TEST(test_no_slot_can_leak)
{
    const char *call = "FCALL stint_%s 1 {stint:main} 1 %lld %s";
    long long now = (long long)rules_now;

    rules_is_quick = 1;
    EXPECT("OK", "set_limit", "api", "running", "1");
    REDIS("1", "ZADD {stint:main}:slots:api 5 ghost");
    rules_queue("t0", "limit=api");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    const char *words =
        rules_redis(rules_text(call, "fsck_keys", now, ":slots:api"));
    assert_non_null(strstr(words, " 1 :slots:api"));
    words = rules_redis(rules_text(call, "repair", now, "0 0:slots:api 1000"));
    assert_non_null(strstr(words, "MENDED"));
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "t0");
}

/* Many keys: no call looks at all of them. STINT_KEYS=1000000 for the long form. */
TEST(test_a_million_keys)
{
    enum { BATCH = 250 };
    static const char *args[1 + 6 * BATCH];
    static char text[BATCH][2][64];
    const char *many = getenv("STINT_KEYS");
    int keys = many != NULL ? atoi(many) : 4000, n = 0;

    rules_is_quick = 1;
    EXPECT("OK", "set_limit", "api", "running", "1");
    for (int i = 0; i < keys; i += BATCH) {
        args[0] = "0";
        for (int k = 0; k < BATCH; k++) {
            snprintf(text[k][0], 32, "t%d", i + k);
            snprintf(text[k][1], 32, "limit=api/%d", (i + k) / 2);
            const char *task[] = {text[k][0], "f", "+0", "", text[k][1], "{}"};
            memcpy(args + 1 + 6 * k, task, sizeof(task));
        }
        assert_string_equal(rules_call("queue_task", 1 + 6 * BATCH, args), "");
    }
    for (int idle = 0; n < keys && idle < 100; idle++) {
        static char taken[BATCH * 10];
        char wanted[BATCH * 3] = "";
        int k = 0;
        strcpy(taken, rules_assign("w1", BATCH, 0, "f"));
        args[0] = "w1";
        for (char *id = strtok(taken, " "); id != NULL;
             id = strtok(NULL, " "), k++) {
            strcpy(text[k][0], rules_ticket(id));
            const char *run[] = {id, text[k][0], "COMPLETED", "{\"r\":1}"};
            memcpy(args + 1 + 4 * k, run, sizeof(run));
            strcat(wanted, k > 0 ? " OK" : "OK");
        }
        if (k > 0) {
            assert_string_equal(rules_call("report", 1 + 4 * k, args), wanted);
            n += k;
            idle = 0;
        }
    }
    assert_int_equal(n, keys);
    nothing_is_left();
}

static void queue_keys(int n, const char *start)
{
    rules_is_quick = 1;
    for (int i = 0; i < n; i++)
        rules_queue_at(rules_text("t%03d", i), "f", start, "",
                       rules_text("limit=api/%d", i));
}

TEST(test_many_keys_hold_up_no_other_limit)
{
    queue_keys(400, "+1");
    advance(2);
    rules_queue("urgent", "limit=db level=1");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "urgent");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "t000");
}

TEST(test_many_keys_are_recovered_in_steps)
{
    queue_keys(42, "+0");
    rules_is_quick = 0;
    rules_assign("w1", 250, 0, "f");
    EXPECT("40 1", "recover", "150", "0", "w1", "");
    EXPECT("2 0", "recover", "150", "0", "w1", "");
    /* Their order is by chance, so they must not stay for both.c to compare. */
    rules_is_quick = 1;
    for (int i = 0; i < 42; i++)
        EXPECT("OK", "delete_task", rules_text("t%03d", i));
    REDIS("0", "EXISTS {stint:main}:lines {stint:main}:task");
}

TEST(test_a_line_is_listed_behind_a_task_that_stays_out_of_it)
{
    EXPECT("", "queue_task", "0", "a", "f", "+0", "", "limit=x disabled=1",
           "{}", "b", "f", "+500", "", "limit=x", "{}");
    REDIS("x", "ZRANGE {stint:main}:lines 0 -1");
    EXPECT_START("1 0 1 ", "stats");
}

RULES_MAIN()
