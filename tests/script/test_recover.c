/* SPDX-License-Identifier: MIT */
/* recover: what lapsed workers held -> QUEUED, the run LOST; three times lost:
 * FAILED. */
#include "rules.h"

#define CRASH "{\"how\":\"killed by signal 6 (SIGABRT)\",\"signal\":6}"

static void w1_lapses(void)
{
    ASK("heartbeat", "w1", "0", "0");
}

/* w1 takes the task, and vanishes so many ms later. */
static void lose(const char *id, int after_ms)
{
    ASK("heartbeat", "w1", "1000000", "0");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), id);
    rules_now += after_ms;
    ASK("heartbeat", "w1", "1000", "0");
    rules_now += 1001;
    EXPECT("1 0", "recover", "9", "0");
}

/* How often it was lost, as a suspect or not. */
static int times_lost(const char *id)
{
    return (int)(rules_number(id, "lost") + rules_number(id, "away"));
}

TEST(test_from_every_state)
{
    for (int i = 0; i < RULES_STATES; i++) {
        for (int ruled = 0; ruled < 2; ruled++) {
            rules_clean(NULL);
            const char *ticket =
                rules_bring("a", rules_states[i], ruled ? "level=5" : "");
            int running = strcmp(rules_states[i], "RUNNING") == 0;
            int held = running || strcmp(rules_states[i], "ASSIGNED") == 0;
            const char *record = rules_text("%s", rules_record("a"));
            EXPECT("0 0", "recover", "100", "0"); /* the lease holds */
            assert_string_equal(rules_record("a"), record);
            w1_lapses();
            EXPECT(held ? "1 0" : "0 0", "recover", "100", "0");
            if (!held) {
                assert_string_equal(rules_record("a"), record);
                continue;
            }
            assert_string_equal(rules_status("a"), "QUEUED");
            assert_int_equal(rules_number("a", "next"), RULES_START);
            assert_int_equal(rules_number("a", "away"), running);
            assert_string_equal(rules_field("a", "lost"), "");
            assert_string_equal(rules_field("a", "failed"), "");
            REDIS(running ? "1" : "0", "LLEN {stint:main}:run:a");
            if (running)
                assert_memory_equal(rules_redis("LINDEX {stint:main}:run:a 0"),
                                    "LOST ", 5);
            const char *before = rules_digest();
            EXPECT("STALE", "report", "w1", "a", ticket, "COMPLETED", "{}");
            EXPECT("STALE", "start", "w1", "a", ticket);
            EXPECT("STALE", "release", "w1", "a", ticket);
            assert_string_equal(rules_digest(), before);
            REDIS("", "ZSCORE {stint:main}:workers w1");
        }
    }
}

TEST(test_third_time)
{
    static const char *const after[] = {"QUEUED", "QUEUED", "FAILED"};

    rules_queue("a", "");
    for (int i = 0; i < 3; i++) {
        ASK("heartbeat", "w1", "1000", "0");
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
        rules_now += 1001;
        EXPECT("1 0", "recover", "100", "0");
        assert_string_equal(rules_status("a"), after[i]);
        assert_int_equal(rules_number("a", i == 0 ? "away" : "lost"), i + 1);
        REDIS(i == 1 ? "1" : "0", "EXISTS {stint:main}:suspects");
    }
    REDIS("3", "LLEN {stint:main}:run:a");
    REDIS("1", "HGET {stint:main}:ended FAILED");
    assert_string_equal(rules_field("a", "worker"), "w1");
}

TEST(test_limit)
{
    for (int i = 0; i < 5; i++)
        rules_queue(rules_text("t%d", i), "");
    assert_string_equal(rules_assign("w1", 3, 2, "f"), "t0 t1 t2 t3 t4");
    w1_lapses();
    EXPECT("2 1", "recover", "2", "0");
    EXPECT("2 1", "recover", "2", "0");
    REDIS("0", "ZSCORE {stint:main}:workers w1");
    EXPECT("1 0", "recover", "2", "0");
    REDIS("5", "ZCARD {stint:main}:queued");
    REDIS("", "ZSCORE {stint:main}:workers w1");
}

TEST(test_holds_back)
{
    ASK("heartbeat", "w3", "1000", "0");
    rules_queue("a", "");
    assert_string_equal(rules_assign("w3", 1, 0, "f"), "a");
    rules_now += 5000;
    EXPECT("0 0", "recover", "100", "1000000000500");
    assert_string_equal(rules_status("a"), "RUNNING");
    EXPECT("1 0", "recover", "100", "1000000001001");
}

TEST(test_past_stop_time_and_wake)
{
    rules_queue_at("a", "f", "+0", "+1000", "");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    REDIS("1", "DEL {stint:main}:wake");
    rules_now += 2000;
    w1_lapses();
    EXPECT("1 0", "recover", "100", "0");
    REDIS("1000000000000", "ZSCORE {stint:main}:wake w");
    EXPECT("1 0", "expire", "100");
    assert_string_equal(rules_status("a"), "EXPIRED");
}

TEST(test_above_maxmemory)
{
    rules_bring("a", "RUNNING", "");
    w1_lapses();
    REDIS("OK", "CONFIG SET maxmemory 1");
    EXPECT("1 0", "recover", "100", "0");
}

TEST(test_crashes)
{
    static const struct {
        const char *rules;
        int losses; /* until FAILED; 0: never */
    } rows[] = {{"crashes=1", 1}, {"crashes=2", 2}, {"", 3},
                {"level=1", 3},   {"crashes=5", 5}, {"crashes=-1", 0}};

    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        rules_clean(NULL);
        rules_queue("a", rows[i].rules);
        for (int k = 1; k <= (rows[i].losses ? rows[i].losses : 30); k++) {
            lose("a", 0);
            assert_int_equal(times_lost("a"), k);
            assert_string_equal(rules_status("a"),
                                k == rows[i].losses ? "FAILED" : "QUEUED");
        }
        assert_string_equal(rules_field("a", "failed"), "");
    }
}

/* Hosts that are often taken away do not make a long task a suspect: ten such losses
 * say as much as one soon after the start. What somebody has set counts all. */
TEST(test_long_runs)
{
    rules_queue("a", "");
    for (int k = 1; k <= 30; k++) {
        lose("a", 60000);
        assert_int_equal(times_lost("a"), k);
        assert_int_equal(rules_number("a", "calm"), k);
        assert_string_equal(rules_status("a"), k < 30 ? "QUEUED" : "FAILED");
        REDIS(k >= 20 && k < 30 ? "1" : "0", "EXISTS {stint:main}:suspects");
    }
    rules_clean(NULL);
    rules_queue("a", "crashes=3");
    for (int k = 1; k <= 3; k++)
        lose("a", 60000);
    assert_string_equal(rules_status("a"), "FAILED");
    assert_memory_equal(
        rules_redis("HGET {stint:main}:run a"),
        "{\"error\":\"its worker was lost 3 times (max_crashes)", 51);
}

/* A success makes good what was, and so does a new life. */
TEST(test_forgiven)
{
    for (int i = 0; i < 2; i++) {
        rules_clean(NULL);
        rules_queue("a", "repeats=2 period=0 retry=1 delay=0");
        lose("a", 60000);
        lose("a", 0);
        lose("a", 0);
        assert_int_equal(rules_number("a", "lost"), 3);
        ASK("heartbeat", "w1", "1000000", "0");
        rules_run_once("a", i ? "COMPLETED" : "FAILED");
        assert_int_equal(times_lost("a"), i ? 0 : 3);
        assert_int_equal(rules_number("a", "calm"), i ? 0 : 1);
        rules_now += 1;
        EXPECT("STOPPED", "stop_task", "a");
        EXPECT("OK", "requeue_task", "a", "0");
        assert_int_equal(times_lost("a"), 0);
        assert_string_equal(rules_field("a", "calm"), "");
    }
}

/* A prefetched task that never began is no crash. */
TEST(test_only_running_counts)
{
    rules_queue("a", "crashes=1");
    for (int i = 0; i < 5; i++) {
        ASK("heartbeat", "w1", "1000000", "0");
        assert_string_equal(rules_assign("w1", 0, 1, "f"), "a");
        w1_lapses();
        EXPECT("1 0", "recover", "9", "0");
        assert_string_equal(rules_status("a"), "QUEUED");
        assert_int_equal(times_lost("a"), 0);
    }
    REDIS("0", "LLEN {stint:main}:run:a");
    lose("a", 0);
    assert_string_equal(rules_status("a"), "FAILED");
}

/* What its supervisor saw goes into the run and the verdict. */
TEST(test_evidence)
{
    static const struct {
        const char *seen, *run, *verdict;
    } rows[] = {
        {"", "{\"error\":\"its worker was lost\"}",
         "{\"error\":\"its worker was lost 1 time (max_crashes)\"}"},
        {"{\"how\":\"signal 9\",\"rss\":5}",
         "{\"error\":\"its worker was lost: signal 9\","
         "\"worker_end\":{\"how\":\"signal 9\",\"rss\":5}}",
         "{\"error\":\"its worker was lost 1 time (max_crashes): signal 9\","
         "\"worker_end\":{\"how\":\"signal 9\",\"rss\":5}}"},
        {"{\"rss\":5}",
         "{\"error\":\"its worker was lost\",\"worker_end\":{\"rss\":5}}",
         NULL},
        {"no JSON", "{\"error\":\"its worker was lost\"}", NULL},
    };

    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        rules_clean(NULL);
        rules_bring("a", "RUNNING", "crashes=1");
        EXPECT("1 0", "recover", "9", "0", "w1", rows[i].seen);
        assert_string_equal(
            rules_redis("LINDEX {stint:main}:run:a 0"),
            rules_text("LOST 1000000000000000 w1 1000000000000 1000000002000 "
                       "%s",
                       rows[i].run));
        if (rows[i].verdict)
            REDIS(rows[i].verdict, "HGET {stint:main}:run a");
    }
}

/* Named by who saw it die: its lease need not end first, and others' tasks
 * stay where they are. */
TEST(test_named)
{
    rules_queue("a", "");
    rules_queue("b", "");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    assert_string_equal(rules_assign("w2", 1, 0, "f"), "b");
    EXPECT("0 0", "recover", "9", "0", "w9", "");
    EXPECT("1 0", "recover", "9", "0", "w1", "");
    assert_string_equal(rules_status("a"), "QUEUED");
    assert_string_equal(rules_status("b"), "RUNNING");
    REDIS("w2", "ZRANGE {stint:main}:workers 0 -1");
    EXPECT("0 0", "recover", "9", "0", "w1", "");
    EXPECT("NEW 0 0 0 0", "heartbeat", "w1", "1000", "0");
}

/* What runs and what was prefetched, each with its stop_time. */
TEST(test_stop_times_of_both)
{
    for (int i = 0; i < 2; i++) {
        rules_clean(NULL);
        rules_queue_at("a", "f", "+0", "+5000", "");
        rules_queue_at("b", "f", "+0", "+5000", "");
        assert_string_equal(rules_assign("w1", 1, 1, "f"), "a b");
        if (i == 0)
            EXPECT("2 0", "recover", "9", "0", "w1", "");
        else
            EXPECT("OK OK", "release", "w1", "a", rules_ticket("a"), "b",
                   rules_ticket("b"));
        REDIS("2", "ZCARD {stint:main}:expiry");
        rules_now += 5001;
        EXPECT("2 0", "expire", "9");
    }
}

/* Nothing of a worker that is gone stays. */
TEST(test_leaves_nothing)
{
    rules_bring("a", "RUNNING", "");
    EXPECT("STOPPING", "stop_task", "a");
    ASK("heartbeat", "w1", "1000", "0r");
    EXPECT("1 0", "recover", "9", "0", "w1", "");
    REDIS("", "KEYS {stint:main}:*:w1");
    REDIS("0", "EXISTS {stint:main}:resting");
}

/* A worker that vanished tells nothing of its tasks yet: all run at once. */
TEST(test_others_run_at_once)
{
    for (int i = 0; i < 6; i++)
        rules_queue(rules_text("t%d", i), i == 5 ? "level=7" : "");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "t5 t0 t1 t2 t3 t4");
    ASK("heartbeat", "w1", "1000", "0");
    rules_now += 4000;
    EXPECT("6 0", "recover", "100", "0");
    REDIS("1", "EXISTS {stint:main}:wake");
    assert_string_equal(rules_assign("w2", 20, 0, "f"), "t5 t0 t1 t2 t3 t4");
    /* The second time each of them may be the one. */
    ASK("heartbeat", "w2", "1000", "0");
    rules_now += 4000;
    EXPECT("6 0", "recover", "100", "0");
    REDIS("6", "ZCARD {stint:main}:suspects");
}

/* What a supervisor saw tells more: SIGKILL is no crash. */
TEST(test_seen)
{
    static const struct {
        const char *seen;
        int is_suspect;
    } rows[] = {
        {CRASH, 1},
        {"{\"how\":\"exit status 3\",\"exit_status\":3}", 1},
        {"{\"how\":\"killed by signal 9 (SIGKILL)\",\"signal\":9,\"x\":1}", 0},
        {"{\"how\":\"a \\\"b\\\" \\\\\", \"signal\": 9}", 0},
        {"{\"how\":\"signal 90\",\"signal\":90}", 1},
        {"{\"exit_status\":3,\"child\":{\"signal\":9}}", 1},
        {"", 0}};

    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        rules_clean(NULL);
        rules_queue("a", "");
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
        rules_now += 10 * HOUR;
        EXPECT("1 0", "recover", "9", "0", "w1", rows[i].seen);
        assert_string_equal(rules_field("a", "lost"),
                            rows[i].is_suspect ? "1" : "");
        assert_string_equal(rules_field("a", "calm"),
                            rows[i].seen[0] ? "" : "1");
    }
}

/* As older versions left them: whatever was lost once is a suspect. */
TEST(test_older_data)
{
    rules_queue("a", "");
    REDIS("1", "HSET {stint:main}:state a %s",
          "QUEUED 5 - - 1000000000000 999999999000 1000000000000 lost=2");
    REDIS("1", "ZREM {stint:main}:queued a");
    REDIS("1", "ZADD {stint:main}:suspects 1000000000000 a");
    lose("a", 0); /* found there, and by fsck */
    assert_string_equal(rules_status("a"), "FAILED");
}

/* Large tasks are not read to be moved: nobody is told which function it was. */
TEST(test_large)
{
    const char *large = rules_text("{\"args\":[\"%03000d\"]}", 0);

    for (int i = 0; i < 2; i++)
        EXPECT("", "queue_task", "0", i ? "b" : "a", "f", "+0", "", "level=3",
               i ? "{}" : large);
    assert_string_equal(rules_assign("w1", 2, 0, "f"), "a b");
    EXPECT("2 0", "recover", "9", "0", "w1", "");
    REDIS("a b", "ZRANGE {stint:main}:queued:3 0 -1");
    REDIS("1", "HGET {stint:main}:measures %s", "L f");
    REDIS("1", "HGET {stint:main}:measures %s", "L (other)");
    assert_string_equal(rules_assign("w2", 2, 0, "f"), "a b");
    EXPECT("OK OK", "release", "w2", "a", rules_ticket("a"), "b",
           rules_ticket("b"));
    REDIS("a b", "ZRANGE {stint:main}:queued:3 0 -1");
}

/* One that may be the cause goes to a worker alone, and the others go on. */
TEST(test_suspects_are_handed_out_alone)
{
    rules_queue("a", "");
    rules_queue("b", "level=7");
    rules_queue("c", "");
    assert_string_equal(rules_assign("w1", 3, 0, "f"), "b a c");
    EXPECT("3 0", "recover", "100", "0", "w1", CRASH);
    rules_queue("new", "");
    REDIS("3", "ZCARD {stint:main}:suspects");
    REDIS("0", "EXISTS {stint:main}:queued:7");
    assert_string_equal(rules_assign("w2", 5, 0, "f"), "a new");
    REDIS("1", "EXISTS {stint:main}:wake:!lost");
    /* It says that it has one: nothing, and whoever has none is to be woken. */
    REDIS("1", "DEL {stint:main}:wake:!lost");
    EXPECT_START("0 0", "assign", "w2", "token", "5 s", "0", "f");
    REDIS("1", "EXISTS {stint:main}:wake:!lost");
    /* A function it does not know does not stand in the way. */
    EXPECT_START("0 0", "assign", "w2", "token", "5 s", "0", "g");
    ASK("heartbeat", "w3", "9000000", "0");
    assert_string_equal(rules_assign("w3", 5, 0, "f"), "b");
    /* A success clears a series; others stay apart. */
    EXPECT("OK", "report", "w3", "b", rules_ticket("b"), "COMPLETED", "");
    assert_string_equal(rules_field("b", "lost"), "");
    assert_string_equal(rules_assign("w3", 5, 0, "f"), "c");
    EXPECT("OK", "report", "w3", "c", rules_ticket("c"), "FAILED", "");
    assert_string_equal(rules_field("c", "lost"), "1");
    REDIS("0", "EXISTS {stint:main}:suspects");
}

RULES_MAIN()
