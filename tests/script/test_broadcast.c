/* SPDX-License-Identifier: MIT */
/* Broadcasts: fire makes one part for each live worker, assign hands a part
 * out beyond all slots, and the last part that ends ends the broadcast. */
#include "rules.h"

#define LEASE "1000000000000"

/* Only the broadcast is left of it. */
static void assert_no_parts(void)
{
    REDIS("b", "HKEYS {stint:main}:task");
    REDIS("b", "HKEYS {stint:main}:state");
    REDIS("0", "EXISTS {stint:main}:cast:w1 {stint:main}:cast:w2 "
               "{stint:main}:cast:w3 {stint:main}:running:w1 "
               "{stint:main}:running:w2 {stint:main}:running:w3 "
               "{stint:main}:casting {stint:main}:stops:w1");
    REDIS("", "KEYS {stint:main}:run:b@*");
    assert_string_equal(rules_field("b", "parts"), "");
    assert_string_equal(rules_field("b", "open"), "");
    assert_string_equal(rules_field("b", "ran"), "");
    assert_string_equal(rules_field("b", "bad"), "");
    assert_string_equal(rules_field("b", "gone"), "");
    assert_string_equal(rules_field("b", "stopping"), "");
}

static void assert_ended(const char *status, const char *output)
{
    assert_string_equal(rules_status("b"), status);
    REDIS(output, "HGET {stint:main}:run b");
    REDIS("1", "HGET {stint:main}:ended %s", status);
    assert_no_parts();
}

/* Queued and fired: b@1 is w1's part, b@2 is w2's. */
static void fired(const char *rules)
{
    rules_queue("b", rules_text("cast=1 %s", rules));
    EXPECT("1 0", "fire", "9");
    assert_string_equal(rules_status("b"), "RUNNING");
    REDIS("b@1", "ZRANGE {stint:main}:cast:w1 0 -1");
    REDIS("b@2", "ZRANGE {stint:main}:cast:w2 0 -1");
}

static const char *part_of(const char *worker)
{
    return strcmp(worker, "w1") == 0 ? "b@1" : "b@2";
}

static void take(const char *worker)
{
    assert_string_equal(rules_assign(worker, 0, 0, "f"), part_of(worker));
    assert_string_equal(rules_status(part_of(worker)), "RUNNING");
}

static void report(const char *worker, const char *status)
{
    EXPECT("OK", "report", worker, part_of(worker),
           rules_ticket(part_of(worker)), status,
           rules_text("{\"by\":\"%s\"}", worker));
}

static void run(const char *worker, const char *status)
{
    take(worker);
    report(worker, status);
}

/* ---- Who gets a part --------------------------------------------------- */

TEST(test_every_live_worker)
{
    EXPECT("NEW 0 0 0 0", "heartbeat", "w0", "500", "0");
    EXPECT("NEW 0 0 0 0", "heartbeat", "w3", LEASE, "0r");
    EXPECT("NEW 0 0 0 0", "heartbeat", "w4", LEASE, "0");
    EXPECT("OK 0 0 0 0", "heartbeat", "w4", "0", "0");
    rules_now += 501;
    fired("");
    assert_string_equal(rules_field("b", "parts"), "2");
    REDIS("3", "HLEN {stint:main}:state");
    REDIS("0", "EXISTS {stint:main}:cast:w0 {stint:main}:cast:w3 "
               "{stint:main}:cast:w4");
}

TEST(test_only_when_due)
{
    rules_queue_at("b", "f", "+5000", "", "cast=1");
    EXPECT("0 0", "fire", "9");
    rules_now += 4999;
    EXPECT("0 0", "fire", "9");
    rules_now += 1;
    EXPECT("1 0", "fire", "9");
    EXPECT("0 0", "fire", "9");
}

/* But one that rests, and one that has left. */
TEST(test_nobody_there)
{
    EXPECT("OK 0 0 0 0", "heartbeat", "w1", LEASE, "0r");
    EXPECT("OK 0 0 0 0", "heartbeat", "w2", "0", "0");
    rules_queue("b", "cast=1");
    EXPECT("0 0", "fire", "9");
    assert_string_equal(rules_status("b"), "QUEUED");
    EXPECT("NEW 0 0 0 0", "heartbeat", "w2", LEASE, "0");
    EXPECT("1 0", "fire", "9");
    assert_string_equal(rules_field("b", "parts"), "1");
    REDIS("b@1", "ZRANGE {stint:main}:cast:w2 0 -1");
}

TEST(test_limit)
{
    for (int i = 0; i < 3; i++)
        rules_queue(rules_text("b%d", i), "cast=1");
    EXPECT("2 1", "fire", "2");
    EXPECT("1 0", "fire", "2");
}

/* assign fires, too, and tells the others. */
TEST(test_assign_fires)
{
    rules_queue("b", "cast=1");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
    assert_string_equal(rules_status("b"), "RUNNING");
    REDIS("1", "EXISTS {stint:main}:signal:w2");
    EXPECT("OK 0 1 0 0", "heartbeat", "w2", LEASE, "0");
    run("w1", "COMPLETED");
    run("w2", "COMPLETED");
}

TEST(test_a_busy_worker)
{
    rules_queue("a", "");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    fired("");
    rules_queue("c", "");
    take("w1"); /* no slot, and the part all the same */
    assert_string_equal(rules_status("c"), "QUEUED");
    assert_string_equal(rules_field("b@1", "worker"), "w1");
}

TEST(test_not_from_other_states)
{
    for (int i = 0; i < RULES_STATES; i++) {
        rules_clean(NULL);
        rules_bring("a", rules_states[i], "");
        ASSERT_NO_WRITE(EXPECT("0 0", "fire", "9"));
    }
}

/* ---- What comes of it -------------------------------------------------- */

TEST(test_gathers)
{
    fired("");
    const char *fence = rules_text("%s", rules_field("b", "fence"));
    REDIS("b", "ZRANGE {stint:main}:casting 0 -1");
    run("w1", "COMPLETED");
    assert_string_equal(rules_status("b"), "RUNNING");
    rules_now += 1000;
    run("w2", "COMPLETED");
    assert_ended("COMPLETED", "{\"result\":{\"runs\":2,\"completed\":2}}");
    assert_string_equal(rules_field("b", "run"), "1");
    assert_string_equal(rules_field("b", "fence"), fence);
    const char *all = ASK_ALL("task_status", "3", "b");
    assert_non_null(strstr(all, "[COMPLETED 1000000001000000 w2 1000000001000 "
                                "1000000001000 {\"by\":\"w2\"},"
                                "COMPLETED 1000000000000000 w1 1000000000000 "
                                "1000000000000 {\"by\":\"w1\"}]"));
}

TEST(test_one_fails)
{
    static const char *const rows[] = {"FAILED", "TIMEOUT", "STOPPED"};

    for (int i = 0; i < 3; i++) {
        rules_clean(NULL);
        fired("repeats=3 period=0");
        run("w1", rows[i]);
        assert_string_equal(rules_status("b"), "RUNNING");
        run("w2", "COMPLETED");
        assert_ended("FAILED", "{\"result\":{\"runs\":2,\"completed\":1},"
                               "\"error\":\"1 of 2 runs did not complete\"}");
        assert_string_equal(rules_field("b", "run"), "");
        REDIS("2", "LLEN {stint:main}:run:b");
    }
}

TEST(test_function_not_known)
{
    fired("");
    assert_string_equal(rules_assign("w1", 1, 0, "g"), "");
    REDIS("", "HGET {stint:main}:state b@1");
    run("w2", "COMPLETED");
    assert_ended("COMPLETED", "{\"result\":{\"runs\":1,\"completed\":1}}");
    rules_clean(NULL);
    fired("");
    assert_string_equal(rules_assign("w1", 1, 0, "g"), "");
    assert_string_equal(rules_assign("w2", 1, 0, "g"), "");
    assert_ended("FAILED", "{\"result\":{\"runs\":0,\"completed\":0},\"error\":"
                           "\"no worker of the group knows its function\"}");
    REDIS("0", "LLEN {stint:main}:run:b");
}

/* A series goes on, if its failures are tried again: whoever knows the function may be
 * away for a while. */
TEST(test_function_not_known_now)
{
    fired("repeats=0 retry=-1 period=60000");
    assert_string_equal(rules_assign("w1", 1, 0, "g"), "");
    assert_string_equal(rules_assign("w2", 1, 0, "g"), "");
    assert_string_equal(rules_status("b"), "QUEUED");
    assert_int_equal(rules_number("b", "next"), RULES_START + 60000);
    assert_int_equal(rules_number("b", "failed"), 1);
    rules_now += 60000;
    EXPECT("1 0", "fire", "9");
    run("w1", "COMPLETED");
    run("w2", "COMPLETED");
    assert_string_equal(rules_field("b", "failed"), "");
}

/* A lost worker may only be cut off, and then lives on without its run. */
TEST(test_worker_lost)
{
    for (int running = 0; running < 2; running++) {
        rules_clean(NULL);
        fired("retry=5");
        if (running)
            take("w1");
        run("w2", "COMPLETED");
        ASK("heartbeat", "w1", "0", "0");
        EXPECT("1 0", "recover", "9", "0");
        assert_ended("FAILED",
                     "{\"result\":{\"runs\":2,\"completed\":1,\"lost\":1},"
                     "\"error\":\"1 of 2 workers were lost, and may not have "
                     "run it\"}");
        assert_memory_equal(rules_redis("LINDEX {stint:main}:run:b 0"), "LOST ",
                            5);
        REDIS("", "ZSCORE {stint:main}:workers w1");
        EXPECT(rules_text("NEW 0 fired=%lld:b 0 0 0", (long long)RULES_START),
               "heartbeat", "w1", LEASE, "0");
    }
}

/* Lets the lease of w3 end, and `ms` pass. */
static void w3_lapses(const char *listed, int is_recovered, int64_t ms)
{
    rules_clean(NULL);
    ASK("heartbeat", "w3", "1000", listed);
    rules_now += 1001;
    if (is_recovered)
        EXPECT("0 0", "recover", "9", "0");
    rules_now += ms - 1;
}

static void assert_cast_ends(const char *status)
{
    fired("");
    run("w1", "COMPLETED");
    run("w2", "COMPLETED");
    assert_ended(status, strcmp(status, "COMPLETED") == 0
                             ? "{\"result\":{\"runs\":2,\"completed\":2}}"
                             : "{\"result\":{\"runs\":3,\"completed\":2,"
                               "\"lost\":1},\"error\":\"1 of 3 workers were "
                               "lost, and may not have run it\"}");
    assert_string_equal(rules_field("b", "absent"), "");
}

TEST(test_worker_lost_before)
{
    for (int is_recovered = 0; is_recovered < 2; is_recovered++) {
        w3_lapses("0", is_recovered, 120000);
        assert_cast_ends("FAILED");
        w3_lapses("0", is_recovered, 120001);
        assert_cast_ends("COMPLETED");
        w3_lapses("0r", is_recovered, 1);
        assert_cast_ends("COMPLETED");
        w3_lapses("0", is_recovered, 1);
        ASK("recover", "9", "0", "w3", "{}"); /* by its supervisor */
        assert_cast_ends("COMPLETED");
        w3_lapses("0", is_recovered, 1);
        ASK("heartbeat", "w3", "0", "0");
        assert_cast_ends("COMPLETED");
        w3_lapses("0", is_recovered, 1);
        ASK("heartbeat", "w3", LEASE, "0r");
        assert_cast_ends("COMPLETED");
    }
}

/* The reply to the first heartbeat may be lost. */
TEST(test_a_list_repeats_the_missed_broadcast)
{
    w3_lapses("0", 1, 1);
    const char *news = rules_text("0 fired=%lld:b 0 0 0", (long long)rules_now);
    assert_cast_ends("FAILED");
    EXPECT(rules_text("NEW %s", news), "heartbeat", "w3", LEASE, "0");
    EXPECT("OK 0 0 0 0", "heartbeat", "w3", LEASE, "0");
    EXPECT(rules_text("OK %s", news), "heartbeat", "w3", LEASE, "1");
    EXPECT("OK 0 0 0 0", "heartbeat", "w1", LEASE, "1");
    ASK("heartbeat", "w3", "0", "0");
    REDIS("0", "EXISTS {stint:main}:missed {stint:main}:absent");
}

/* The error counts the failed runs, too. */
TEST(test_one_lost_one_failed)
{
    fired("");
    ASK("heartbeat", "w1", "0", "0");
    EXPECT("1 0", "recover", "9", "0");
    assert_string_equal(rules_field("b", "gone"), "1");
    run("w2", "FAILED");
    assert_ended("FAILED",
                 "{\"result\":{\"runs\":2,\"completed\":0,\"lost\":1},"
                 "\"error\":\"2 of 2 runs did not complete\"}");
}

/* A series goes on, whatever became of one worker. */
TEST(test_series_loses_a_worker)
{
    static const char *const how[] = {"killed", "disabled", "left"};

    for (int i = 0; i < 3; i++) {
        rules_clean(NULL);
        fired("repeats=0 retry=-1 period=60000");
        if (i == 0)
            take("w1");
        ASK("heartbeat", "w1", i == 1 ? LEASE : "0", i == 1 ? "0r" : "0");
        if (i != 1)
            EXPECT("1 0", "recover", "9", "0");
        run("w2", "COMPLETED");
        if (strcmp(rules_status("b"), "QUEUED") != 0)
            fail_msg("%s: it is %s", how[i], rules_status("b"));
        assert_int_equal(rules_number("b", "next"), RULES_START + 60000);
        assert_int_equal(rules_number("b", "run"), 1);
        assert_string_equal(rules_field("b", "lost"), "");
        REDIS("2", "LLEN {stint:main}:run:b");
        rules_now += 60000;
        EXPECT("1 0", "fire", "9");
        assert_string_equal(rules_field("b", "parts"), "1");
    }
}

/* All that ran it were lost: nobody has done it, so those that are there now do,
 * unless that looks like its doing too often. */
TEST(test_all_workers_lost)
{
    rules_queue("b", "cast=1 repeats=0 period=60000");
    for (int i = 1; i <= 3; i++) {
        ASK("heartbeat", "w1", "1000", "0");
        ASK("heartbeat", "w2", "1000", "0");
        EXPECT("1 0", "fire", "9");
        take("w1");
        take("w2");
        rules_now += 1001;
        EXPECT("2 0", "recover", "9", "0");
        assert_int_equal(rules_number("b", i == 1 ? "away" : "lost"), i);
        assert_string_equal(rules_status("b"), i < 3 ? "QUEUED" : "FAILED");
        assert_int_equal(rules_number("b", "next"), RULES_START);
        if (i < 3)
            REDIS(rules_text("%lld", (long long)RULES_START),
                  "ZSCORE {stint:main}:wake w");
    }
    assert_ended("FAILED", "{\"error\":\"its workers were lost 3 times "
                           "(max_crashes)\"}");
    REDIS("6", "LLEN {stint:main}:run:b");
}

/* What nobody had begun is not to blame. */
TEST(test_all_workers_rest)
{
    fired("crashes=1");
    for (int i = 0; i < 3; i++) {
        ASK("heartbeat", "w1", LEASE, "0r");
        ASK("heartbeat", "w2", LEASE, "0r");
        assert_string_equal(rules_status("b"), "QUEUED");
        assert_string_equal(rules_field("b", "away"), "");
        EXPECT("0 0", "fire", "9");
        ASK("heartbeat", "w1", LEASE, "0");
        ASK("heartbeat", "w2", LEASE, "0");
        EXPECT("1 0", "fire", "9");
    }
}

/* A part is tried again by the same worker; its failed runs are kept. */
TEST(test_retry)
{
    fired("retry=1 delay=0");
    run("w1", "TIMEOUT");
    assert_string_equal(rules_status("b@1"), "QUEUED");
    assert_string_equal(rules_assign("w2", 9, 9, "f"), "b@2");
    report("w2", "COMPLETED");
    const char *old = rules_text("%s", rules_ticket("b@1"));
    take("w1");
    assert_string_not_equal(old, rules_ticket("b@1"));
    EXPECT("STALE", "report", "w1", "b@1", old, "COMPLETED", "");
    report("w1", "COMPLETED");
    assert_ended("COMPLETED", "{\"result\":{\"runs\":2,\"completed\":2}}");
    REDIS("3", "LLEN {stint:main}:run:b");
    assert_memory_equal(rules_redis("LINDEX {stint:main}:run:b -1"), "TIMEOUT ",
                        8);
    rules_clean(NULL);
    fired("retry=1 delay=0");
    run("w1", "FAILED");
    run("w1", "FAILED");
    run("w2", "COMPLETED");
    assert_string_equal(rules_status("b"), "FAILED");
}

/* A part that has failed for good does not end such a series, nor is the whole
 * tried again at once. */
TEST(test_onward)
{
    fired("repeats=0 period=60000 retry=1 delay=0 onward=1");
    run("w1", "FAILED");
    run("w1", "FAILED");
    run("w2", "COMPLETED");
    assert_string_equal(rules_status("b"), "QUEUED");
    assert_int_equal(rules_number("b", "next"), RULES_START + 60000);
    assert_int_equal(rules_number("b", "failed"), 1);
    assert_int_equal(rules_number("b", "run"), 0);
}

TEST(test_skipped_before_the_retry)
{
    fired("retry=1 delay=0");
    run("w1", "FAILED");
    REDIS("b@1", "ZRANGE {stint:main}:retries 0 -1");
    assert_string_equal(rules_assign("w1", 9, 9, "other"), "");
    REDIS("", "ZRANGE {stint:main}:retries 0 -1");
}

/* Dropped while it waits for its second try: that try was no run. */
TEST(test_dropped_before_the_retry)
{
    fired("retry=1 delay=5000");
    run("w1", "FAILED");
    run("w2", "COMPLETED");
    EXPECT("1 0", "recover", "9", "0", "w1", "");
    assert_ended("FAILED",
                 "{\"result\":{\"runs\":2,\"completed\":1,\"lost\":1},"
                 "\"error\":\"1 of 2 workers were lost, and may not have run "
                 "it\"}");
    assert_memory_equal(rules_redis("LINDEX {stint:main}:run:b 0"),
                        "LOST 0 w1 0 ", 12);
    assert_memory_equal(rules_redis("LINDEX {stint:main}:run:b 2"),
                        "FAILED 1000000000000000 w1 1000000000000 ", 41);
}

TEST(test_released_part)
{
    fired("");
    take("w1");
    EXPECT("OK", "release", "w1", "b@1", rules_ticket("b@1"));
    assert_string_equal(rules_status("b@1"), "QUEUED");
    assert_string_equal(rules_assign("w2", 9, 9, "f"), "b@2");
    run("w1", "COMPLETED");
    report("w2", "COMPLETED");
    assert_string_equal(rules_status("b"), "COMPLETED");
}

/* An assign reply with a part in it was lost. */
TEST(test_lost_reply)
{
    fired("");
    take("w1");
    EXPECT("OK 0 0 0 0", "heartbeat", "w1", LEASE, "1");
    EXPECT("OK 0 1 0 0", "heartbeat", "w1", LEASE, "0");
    run("w1", "COMPLETED");
    run("w2", "COMPLETED");
    assert_string_equal(rules_status("b"), "COMPLETED");
}

TEST(test_discard)
{
    fired("discard=1");
    run("w1", "COMPLETED");
    run("w2", "COMPLETED");
    assert_ended("COMPLETED", "");
    REDIS("0", "LLEN {stint:main}:run:b");
}

TEST(test_child_of_a_broadcast)
{
    rules_queue("a", "");
    rules_queue("b", "cast=1 after=a");
    rules_queue("c", "after=b");
    EXPECT("0 0", "fire", "9");
    rules_run_once("a", "COMPLETED");
    EXPECT("OK", "delete_task", "a");
    assert_string_equal(rules_assign("w2", 9, 9, "f"), "");
    /* By that its worker knows that there are results to ask for. */
    assert_string_equal(rules_field("b@1", "parents"), "1");
    run("w1", "COMPLETED");
    assert_string_equal(rules_field("c", "wait"), "1");
    run("w2", "COMPLETED");
    assert_string_equal(rules_field("c", "wait"), "");
}

/* ---- Again and again --------------------------------------------------- */

TEST(test_repeats)
{
    fired("repeats=2 period=60000");
    const char *fence = rules_text("%s", rules_field("b", "fence"));
    rules_now += 10;
    run("w1", "COMPLETED");
    run("w2", "COMPLETED");
    assert_string_equal(rules_status("b"), "QUEUED");
    assert_int_equal(rules_number("b", "next"), RULES_START + 60000);
    assert_no_parts();
    EXPECT("NEW 0 fired=1000000000000:b 0 0 0", "heartbeat", "w3", LEASE, "0");
    rules_now = RULES_START + 59999;
    EXPECT("0 0", "fire", "9");
    rules_now++;
    EXPECT("1 0", "fire", "9");
    assert_true(strtoll(fence, NULL, 10) < rules_number("b", "fence"));
    assert_string_equal(rules_field("b", "parts"), "3");
    run("w1", "COMPLETED");
    run("w2", "COMPLETED");
    assert_string_equal(rules_assign("w3", 0, 0, "f"), "b@3");
    EXPECT("OK", "report", "w3", "b@3", rules_ticket("b@3"), "COMPLETED", "");
    assert_ended("COMPLETED", "{\"result\":{\"runs\":3,\"completed\":3}}");
    assert_string_equal(rules_field("b", "run"), "2");
    REDIS("5", "LLEN {stint:main}:run:b");
}

TEST(test_cron)
{
    fired("cron=1 repeats=0");
    long long next = (long long)rules_now + 86400000;
    for (int i = 0; i < 2; i++) {
        const char *worker = i ? "w2" : "w1";
        take(worker);
        EXPECT("OK", "report", worker, part_of(worker),
               rules_ticket(part_of(worker)),
               rules_text("COMPLETED %lld", next), "");
    }
    assert_string_equal(rules_status("b"), "QUEUED");
    assert_int_equal(rules_number("b", "next"), next);
    EXPECT("0 0", "fire", "9");
    rules_now = next;
    EXPECT("1 0", "fire", "9");
}

/* The last part may be one that is skipped: it knows no match. */
TEST(test_cron_skipped_last)
{
    fired("cron=1 repeats=0");
    long long next = (long long)rules_now + 86400000;
    take("w1");
    EXPECT("OK", "report", "w1", "b@1", rules_ticket("b@1"),
           rules_text("COMPLETED %lld", next), "");
    assert_string_equal(rules_assign("w2", 1, 0, "g"), "");
    assert_string_equal(rules_status("b"), "QUEUED");
    assert_int_equal(rules_number("b", "next"), next);
    assert_string_equal(rules_field("b", "match"), "");
}

TEST(test_stop_time)
{
    rules_queue_at("b", "f", "+1000", "+2000", "cast=1");
    rules_now += 2001;
    EXPECT("0 0", "fire", "9");
    EXPECT("1 0", "expire", "9");
    assert_ended("EXPIRED", "");
    rules_clean(NULL);
    rules_queue_at("b", "f", "+0", "+2000", "cast=1 repeats=0 period=5000");
    EXPECT("1 0", "fire", "9");
    rules_now += 3000; /* never aborts a run */
    EXPECT("0 0", "expire", "9");
    run("w1", "COMPLETED");
    run("w2", "COMPLETED");
    assert_ended("EXPIRED", "{\"result\":{\"runs\":2,\"completed\":2}}");
    assert_string_equal(rules_field("b", "run"), "1");
}

TEST(test_requeued)
{
    fired("");
    run("w1", "FAILED");
    run("w2", "COMPLETED");
    EXPECT("OK", "requeue_task", "b", "1");
    assert_no_parts();
    REDIS("2", "LLEN {stint:main}:run:b");
    REDIS("0", "HEXISTS {stint:main}:run b");
    EXPECT("1 0", "fire", "9");
    run("w1", "COMPLETED");
    run("w2", "COMPLETED");
    assert_string_equal(rules_status("b"), "COMPLETED");
    REDIS("4", "LLEN {stint:main}:run:b");
}

/* ---- Stopped, disabled ------------------------------------------------- */

TEST(test_stop_queued)
{
    rules_queue("b", "cast=1");
    EXPECT("STOPPED", "stop_task", "b");
    assert_ended("STOPPED", "");
    EXPECT("0 0", "fire", "9");
}

/* Neither of its parts was begun: it ends in the same step. */
TEST(test_stop_with_queued_parts)
{
    fired("");
    EXPECT("STOPPING", "stop_task", "b");
    assert_string_equal(rules_status("b"), "STOPPED");
    REDIS("1", "HGET {stint:main}:ended STOPPED");
    assert_no_parts();
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
}

TEST(test_stop_with_running_parts)
{
    static const char *const last[] = {"STOPPED", "FAILED", "COMPLETED"};

    for (int i = 0; i < 6; i++) {
        int both = i % 2;
        rules_clean(NULL);
        fired("repeats=3 retry=3 delay=0 period=0");
        take("w1");
        if (both)
            take("w2");
        EXPECT("STOPPING", "stop_task", "b");
        assert_string_equal(rules_status("b"), "RUNNING");
        assert_string_equal(rules_field("b", "stopping"), "1");
        assert_string_equal(rules_field("b@1", "stopping"), "1");
        EXPECT("OK 0 0 1 0 b@1", "heartbeat", "w1", LEASE, "0");
        EXPECT("STOPPING", "stop_task", "b");
        report("w1", last[i / 2]);
        if (both)
            report("w2", "STOPPED");
        assert_string_equal(rules_status("b"), "STOPPED");
        REDIS("1", "HGET {stint:main}:ended STOPPED");
        assert_no_parts();
    }
}

TEST(test_disabled)
{
    rules_queue("b", "cast=1 disabled=1 repeats=2 period=0");
    EXPECT("0 0", "fire", "9");
    EXPECT("OK", "enable_task", "b");
    EXPECT("1 0", "fire", "9");
    EXPECT("OK", "disable_task", "b");
    run("w1", "COMPLETED");
    run("w2", "COMPLETED");
    REDIS("b", "ZRANGE {stint:main}:held 0 -1");
    EXPECT("0 0", "fire", "9");
    EXPECT("OK", "enable_task", "b");
    EXPECT("1 0", "fire", "9");
}

/* What it has not begun, a worker that comes to rest drops. */
TEST(test_worker_rests)
{
    fired("");
    EXPECT("OK 0 1 0 0", "heartbeat", "w1", LEASE, "0r");
    REDIS("0", "EXISTS {stint:main}:cast:w1");
    run("w2", "COMPLETED");
    assert_ended("COMPLETED",
                 "{\"result\":{\"runs\":2,\"completed\":1,\"lost\":1}}");
    assert_memory_equal(rules_redis("LINDEX {stint:main}:run:b 1"), "STOPPED ",
                        8);
    rules_clean(NULL); /* what it runs goes on */
    fired("");
    take("w1");
    EXPECT("OK 0 0 1 0", "heartbeat", "w1", LEASE, "0r");
    report("w1", "COMPLETED");
    run("w2", "COMPLETED");
    assert_string_equal(rules_status("b"), "COMPLETED");
}

/* It passes a marker on, say, before its heartbeat says that it rests. */
TEST(test_resting_takes_none)
{
    fired("");
    EXPECT("0 0", "assign", "w1", "t", "0 r", "0", "f");
    assert_string_equal(rules_status("b@1"), "QUEUED");
    run("w1", "COMPLETED");
    run("w2", "COMPLETED");
    assert_string_equal(rules_status("b"), "COMPLETED");
}

/* A worker takes as many parts as it has room for. The others wait, and it is not
 * asked to come again before it has room. */
TEST(test_room)
{
    for (int i = 0; i < 3; i++)
        rules_queue(rules_text("c%d", i), "cast=1");
    EXPECT("3 0", "fire", "9");
    rules_redis("DEL {stint:main}:signal:w1");
    EXPECT("0 0", "assign", "w1", "t", "0  0", "0", "f");
    EXPECT_START("0 0 c0@1 ", "assign", "w1", "t", "0  1", "0", "f");
    assert_string_equal(rules_status("c1@1"), "QUEUED");
    REDIS("0", "EXISTS {stint:main}:signal:w1");
    EXPECT("OK 0 1 1 0", "heartbeat", "w1", LEASE, "0");
    EXPECT_START("0 0 c1@1 ", "assign", "w1", "t", "0 s 9", "0", "f");
    assert_string_equal(rules_status("c2@1"), "RUNNING");
    REDIS("0", "EXISTS {stint:main}:cast:w1");
}

/* More than go into one reply, by number or bytes: it hears of the others at once. */
TEST(test_more_than_a_reply)
{
    const char *large = rules_text("{\"args\":[\"%070000d\"]}", 0);

    for (int i = 0; i < 60; i++)
        rules_queue(rules_text("c%02d", i), "cast=1");
    EXPECT("60 0", "fire", "99");
    /* What w2 drops, as it comes to rest, are as many at once. */
    rules_redis("DEL {stint:main}:signal:w1 {stint:main}:signal:w2");
    ASK("heartbeat", "w2", LEASE, "0r");
    REDIS("10", "ZCARD {stint:main}:cast:w2");
    REDIS("1", "DEL {stint:main}:signal:w2");
    ASK("heartbeat", "w2", LEASE, "0r");
    REDIS("0", "EXISTS {stint:main}:cast:w2 {stint:main}:signal:w2");
    rules_assign("w1", 0, 0, "f");
    REDIS("50", "SCARD {stint:main}:running:w1");
    REDIS("1", "DEL {stint:main}:signal:w1");
    rules_assign("w1", 0, 0, "f");
    REDIS("60", "SCARD {stint:main}:running:w1");
    REDIS("0", "EXISTS {stint:main}:signal:w1");
    rules_clean(NULL);
    for (int i = 0; i < 9; i++)
        EXPECT("", "queue_task", "0", rules_text("c%d", i), "f", "+0", "",
               "cast=1", large);
    EXPECT("9 0", "fire", "99");
    rules_redis("DEL {stint:main}:signal:w1");
    rules_assign("w1", 0, 0, "f");
    REDIS("7", "SCARD {stint:main}:running:w1"); /* 7 * 70,000 bytes */
    REDIS("1", "EXISTS {stint:main}:signal:w1");
}

/* Besides w1 and w2 there are so many workers, as the key says. */
static void many_workers(int n, const char *key)
{
    for (int i = 0; i < n; i++)
        REDIS("1", "ZADD {stint:main}:%s 2000000000000 w%04d", key, i);
}

/* Without a look by fsck: with many workers it takes long. */
static const char *fire(void)
{
    const char *const args[] = {"9"};
    return rules_raw("fire", 1, args);
}

/* Several at once, but not more than a step may take. */
TEST(test_many_workers)
{
    for (int i = 0; i < 5; i++)
        rules_queue(rules_text("c%d", i), "cast=1");
    many_workers(58, "workers");
    assert_string_equal(fire(), "2 0"); /* 60 parts each */
    assert_string_equal(fire(), "2 0");
    assert_string_equal(fire(), "1 0");
    assert_string_equal(fire(), "0 0");
}

/* Beyond a thousand it is refused: nobody would know who is left out. Those that
 * rest do not count. */
TEST(test_too_many_workers)
{
    rules_queue("b", "cast=1");
    many_workers(999, "workers");
    assert_string_equal(fire(), "1 0");
    assert_ended("FAILED", "{\"error\":\"the group has over 1000 workers: no "
                           "broadcast reaches all\"}");
    rules_clean(NULL);
    rules_queue("b", "cast=1");
    many_workers(1200, "workers");
    many_workers(1190, "resting");
    assert_string_equal(fire(), "1 0");
    assert_string_equal(rules_field("b", "parts"), "12");
}

/* What is large is not kept once more for each worker, and comes to each. */
TEST(test_large)
{
    const char *large = rules_text("{\"args\":[\"%070000d\"]}", 0);

    many_workers(8, "workers");
    EXPECT("", "queue_task", "0", "b", "f", "+0", "", "cast=1", large);
    EXPECT("1 0", "fire", "9");
    REDIS("f {}", "HGET {stint:main}:task b@10");
    const char *words = ASK("assign", "w0001", "t", "0", "0", "f");
    assert_string_equal(words + strlen(words) - strlen(large), large);
}

/* A part is no task of its own. */
TEST(test_parts_are_not_tasks)
{
    static const char *const verbs[] = {"stop_task", "delete_task",
                                        "enable_task", "disable_task"};

    fired("");
    take("w1");
    const char *before = rules_digest();
    for (int i = 0; i < 4; i++) {
        EXPECT_START("-NOTFOUND", verbs[i], "b@1");
        EXPECT_START("-NOTFOUND", verbs[i], "b@2");
    }
    EXPECT_START("-STATE", "requeue_task", "b@2", "0");
    EXPECT_START("-STATE", "delete_task", "b");
    assert_string_equal(rules_digest(), before);
}

TEST(test_long_id)
{
    const char *id = rules_text("%0121d", 0);

    EXPECT_START("0 INVALID id", "queue_task", "0", id, "f", "+0", "", "cast=1",
                 "{}");
    EXPECT("", "queue_task", "0", id + 1, "f", "+0", "", "cast=1", "{}");
}

TEST(test_a_declaration_outlives_a_last_run_that_fails)
{
    fired("declare=+0");
    take("w1");
    take("w2");
    EXPECT("0 REPLACED id b", "queue_task", "0", "b", "f", "+0", "",
           "cast=1 declare=+0", "{\"args\":[\"mended\"]}");
    report("w1", "FAILED");
    report("w2", "COMPLETED");
    assert_string_equal(rules_status("b"), "QUEUED");
    EXPECT("1 0", "fire", "9");
}

RULES_MAIN()
