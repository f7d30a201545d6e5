/* SPDX-License-Identifier: MIT */
/* The rules of docs/reference/retention.md: a failed task is work that is still
 * owed, and a finished task stays while something needs it. */
#include "flow.h"

#define ALL     "99999999999999" /* as a time, and as a number of bytes */
#define FAILED  "ZRANGE {stint:main}:failed 0 -1"
#define MESSAGE "{\"error\":\"E: \\\"x\\\"\",\"error_class\":\"m.E\"}"

static const char *const groups[] = {"main", "other"};

static void prune(const char *keep)
{
    for (int round = 0; round < 3; round++) {
        for (int i = 0; i < 2; i++) {
            rules_group = groups[i];
            ASK("prune", "100", keep);
        }
        flow_deliver_all();
    }
    rules_group = "main";
}

/* Checks that the task, which has just ended, stays for exactly `ms`. */
static void stays_for(const char *id, int64_t ms)
{
    const char *status = rules_status(id);
    for (int64_t left = ms; left > 1; left /= 8) {
        rules_now = rules_number(id, "stop") + ms - left / 2;
        ASK("prune", "100", "1000");
        STATUS_IS(id, status);
    }
    rules_now = rules_number(id, "stop") + ms - 1;
    ASK("prune", "100", "1000");
    STATUS_IS(id, status);
    rules_now += 1;
    ASK("prune", "100", "1000");
    STATUS_IS(id, "");
    REDIS("", FAILED);
}

/* Returns the outcome of a run with a traceback of `n` bytes. */
static const char *traceback(int n)
{
    static char text[70000];
    int len = sprintf(text, "{\"output\":\"%0*d\",", n, 7);
    snprintf(text + len, sizeof(text) - (size_t)len, "%s", &MESSAGE[1]);
    return text;
}

static void fail_with(const char *id, const char *digest, const char *outcome)
{
    TAKES(id);
    EXPECT("OK", "report", "w1", id, rules_ticket(id),
           rules_text("FAILED #%s @f", digest), outcome);
}

/* Returns the outcome of an earlier run of a. */
static const char *earlier(int i)
{
    return strchr(rules_redis("LINDEX {stint:main}:run:a %d", i), '{');
}

static void expire_after_a_failure(const char *id)
{
    rules_queue_at(id, "f", "+0", "+5000", "retry=-1 delay=9000");
    rules_run_once(id, "FAILED");
    rules_now += 5001;
    EXPECT("1 0", "expire", "9");
    STATUS_IS(id, "EXPIRED");
}

TEST(test_a_failed_task_has_its_own_time)
{
    static const struct {
        const char *status, *rules;
        int64_t ms;
    } rows[] = {{"FAILED", "ttl=3600000", 14 * DAY},
                {"TIMEOUT", "ttl=0", 14 * DAY},
                {"FAILED", "ttl=2592000000", 30 * DAY},
                {"FAILED", "ttl=2592000000 fttl=5000", 5000},
                {"FAILED", "fttl=172800000", 2 * DAY},
                {"FAILED", "fttl=0 unique=k hold=7000", 7000},
                {"COMPLETED", "fttl=5000", DAY},
                {"STOPPED", "ttl=3600000", HOUR},
                {"EXPIRED", "", DAY}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        rules_clean(NULL);
        rules_bring("a", rows[i].status, rows[i].rules);
        stays_for("a", rows[i].ms);
    }
}

TEST(test_an_expiry_after_a_failed_run_counts_as_failed)
{
    expire_after_a_failure("a");
    REDIS("a", FAILED);
    ASK("trim", "completed", "0", ALL, ALL, ALL);
    stays_for("a", 14 * DAY);
}

TEST(test_the_index_follows_the_task)
{
    rules_bring("a", "FAILED", "");
    rules_bring("b", "TIMEOUT", "retry=0 period=5");
    rules_bring("c", "COMPLETED", "");
    rules_queue("d", "after=a");
    REDIS("a b d", FAILED);
    EXPECT("OK", "requeue_task", "a", "0");
    EXPECT("OK", "delete_task", "b");
    REDIS("d", FAILED);
}

TEST(test_neither_kind_displaces_the_other)
{
    for (int i = 0; i < 4; i++, rules_now++)
        rules_bring(rules_text("bad%d", i), "FAILED", "");
    for (int i = 0; i < 7; i++, rules_now++)
        rules_bring(rules_text("ok%d", i), "COMPLETED", "");
    assert_non_null(strstr(ASK("wake", "w1"), " 7 0 0 "));
    ASSERT_NO_WRITE(EXPECT("0 0", "prune", "100", "7"));
    prune("5");
    REDIS("bad0 bad1 bad2 bad3 ok2 ok3 ok4 ok5 ok6",
          "ZRANGE {stint:main}:finished 0 -1");
    EXPECT("0 0 4", "prune", "100", "5"); /* It warns beforehand. */
    for (int i = 4; i < 7; i++, rules_now++)
        rules_bring(rules_text("bad%d", i), "FAILED", "");
    prune("5");
    REDIS("bad2 bad3 bad4 bad5 bad6", FAILED);
    REDIS("10", "HLEN {stint:main}:task");
}

TEST(test_the_maximum_passes_over_failed_tasks_that_are_needed)
{
    rules_bring("p", "FAILED", "");
    rules_queue("c", "after=p anyway=1 disabled=1");
    for (int i = 0; i < 3; i++) {
        rules_now++;
        rules_bring(rules_text("bad%d", i), "FAILED", "");
    }
    for (int i = 0; i < 3; i++)
        ASK("prune", "1", "1");
    REDIS("p bad2", FAILED);
    assert_non_null(strstr(ASK("wake", "w1"), " 1 0 0 "));
    EXPECT("STOPPED", "stop_task", "c");
    rules_now += 60000;
    prune("1");
    REDIS("bad2", FAILED);
    REDIS("0", "HEXISTS {stint:main}:settings passed");
}

/* An older version has no index, and no time of their own for these. */
TEST(test_failed_tasks_of_older_versions_are_protected)
{
    rules_is_quick = 1;
    rules_bring("a", "FAILED", "ttl=60000");
    rules_bring("b", "FAILED", "");
    REDIS("1", "DEL {stint:main}:failed");
    rules_now += 60000;
    rules_bring("ok", "COMPLETED", "");
    rules_bring("ok2", "COMPLETED", "");
    ASK("trim", "failed", "0", ALL, ALL, ALL);
    prune("2");
    REDIS("a b", FAILED);
    REDIS("4", "HLEN {stint:main}:task");
}

TEST(test_an_earlier_run_that_failed_alike_keeps_only_its_message)
{
    rules_queue("a", "retry=4 delay=0");
    fail_with("a", "aaaaaaaaaaaa", traceback(500));
    fail_with("a", "bbbbbbbbbbbb", traceback(500));
    assert_string_equal(earlier(1), traceback(500));
    fail_with("a", "aaaaaaaaaaaa", traceback(500));
    fail_with("a", "cccccccccccc", traceback(500));
    fail_with("a", "aaaaaaaaaaaa", traceback(500));
    STATUS_IS("a", "FAILED");
    REDIS(traceback(500), "HGET {stint:main}:run a");
    for (int i = 0; i < 4; i++)
        assert_string_equal(earlier(i), i % 2 ? MESSAGE : traceback(500));
}

TEST(test_what_is_left_of_other_outcomes)
{
    static char sealed[3100];
    snprintf(sealed, sizeof(sealed), "{\"sealed\":\"1.%03000d\"}", 0);
    const char *const rows[][2] = {
        {"{\"result\":{\"error\":\"no\"},\"error\":\"exit "
         "3\",\"exit_status\":3,"
         "\"max_rss_kb\":9,\"stderr\":\"\\\"error\\\":\\\"\"}",
         "{\"error\":\"exit 3\",\"exit_status\":3}"},
        {"{\"sealed\":\"1.AAAA\"}", "{\"sealed\":\"1.AAAA\"}"},
        {sealed, "{\"error\":\"it failed like a later run\"}"}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        rules_clean(NULL);
        rules_queue("a", "retry=1 delay=0");
        fail_with("a", "aaaaaaaaaaaa", rows[i][0]);
        fail_with("a", "aaaaaaaaaaaa", rows[i][0]);
        assert_string_equal(earlier(0), rows[i][1]);
    }
}

static void cut_all(void)
{
    char from[16] = "0";
    do
        *from = sscanf(ASK("trim", "failed", from, ALL, ALL, ALL),
                       "0%*1[ ]%15[0-9]", from) == 1
                    ? *from
                    : '\0';
    while (*from != '\0');
}

TEST(test_a_shortage_cuts_failed_runs_and_deletes_no_failed_task)
{
    rules_queue("a", "retry=7 delay=0");
    for (int i = 0; i < 7; i++)
        fail_with("a", rules_text("%d00000000000", i), traceback(60000));
    cut_all(); /* It waits for a retry. */
    for (int i = 0; i < 7; i++)
        assert_string_equal(earlier(i), MESSAGE);
    fail_with("a", "eeeeeeeeeeee", traceback(60000));
    rules_now += 1000;
    ASSERT_NO_WRITE(ASK("trim", "completed", "0", ALL, ALL, ALL));
    ASSERT_NO_WRITE(ASK("trim", "failed", "0", ALL, ALL, "0"));
    cut_all();
    STATUS_IS("a", "FAILED");
    REDIS(MESSAGE, "HGET {stint:main}:run a");
    ASSERT_NO_WRITE(cut_all());
}

TEST(test_a_requeue_after_stop_time_gives_the_retries_a_deadline)
{
    expire_after_a_failure("a");
    for (int life = 0; life < 2; life++) {
        EXPECT("ONCE", "requeue_task", "a", "0");
        flow_wait(20000); /* Its first run has no deadline. */
        EXPECT("0 0", "expire", "9");
        rules_run_once("a", "FAILED");
        flow_wait(5000);
        EXPECT("0 0", "expire", "9");
        flow_wait(1);
        EXPECT("1 0", "expire", "9");
        REDIS("a", FAILED);
    }
}

TEST(test_a_parent_outlives_its_time_while_it_is_needed)
{
    for (int i = 0; i < 2; i++) {
        const char *group = groups[i];
        rules_clean(NULL);
        flow_queue("main", "p", "");
        flow_queue("main", "slow", "");
        flow_queue(group, "c", "after=main/p after=main/slow");
        flow_deliver_all();
        flow_run("main", "p", "COMPLETED");
        flow_wait(2 * DAY);
        prune("1000");
        flow_run("main", "slow", "COMPLETED");
        prune("1"); /* The maximum takes no needed task either. */
        STATUS_IS("p", "COMPLETED");
        flow_run(group, "c", "FAILED");
        flow_wait(13 * DAY);
        prune("1000");
        STATUS_IS("p", "COMPLETED"); /* The child may be requeued. */
        for (int day = 0; day < 2; day++) {
            flow_wait(DAY);
            prune("1000");
        }
        REDIS("0", "EXISTS {stint:main}:task {stint:main}:children:p");
    }
}

TEST(test_a_task_that_fails_when_it_is_queued_needs_its_other_parents)
{
    for (int i = 0; i < 2; i++) {
        rules_clean(NULL);
        flow_queue(groups[i], "done", "");
        flow_run(groups[i], "done", "COMPLETED");
        flow_queue(groups[i], "open", "");
        rules_bring("bad", "FAILED", "");
        rules_queue("c", rules_text("after=%s/done after=bad after=%s/open",
                                    groups[i], groups[i]));
        STATUS_IS("c", "FAILED");
        flow_deliver_all();
        flow_run(groups[i], "open", "COMPLETED");
        flow_wait(2 * DAY);
        prune("1000");
        assert_string_equal(flow_status(groups[i], "done"), "COMPLETED");
        assert_string_equal(flow_status(groups[i], "open"), "COMPLETED");
    }
}

TEST(test_a_workflow_that_repeats_keeps_no_child_of_an_earlier_run)
{
    for (int i = 0; i < 2; i++) {
        rules_clean(NULL);
        flow_start("repeats=0 period=999999999");
        flow_queue(groups[i], "k", flow_call("c"));
        flow_deliver_all();
        flow_run(groups[i], "k", "COMPLETED");
        rules_group = groups[i]; /* The workflow has waited for it. */
        EXPECT("1", "deliver", "link", "k", "main/a", "-");
        assert_string_equal(rules_field("k", "kids"), "1");
        rules_group = "main";
        flow_deliver_all();
        ENDS("COMPLETED");
        STATUS_IS("a", "QUEUED");
        flow_wait(DAY);
        prune("1000");
        assert_string_equal(flow_status(groups[i], "k"), "");
    }
}

TEST(test_a_report_deletes_no_task_that_is_owed_or_needed)
{
    rules_bring("bad", "FAILED", "ttl=60000");
    rules_bring("p", "COMPLETED", "ttl=60000");
    rules_bring("gone", "COMPLETED", "ttl=60000");
    rules_queue("c", "after=p disabled=1");
    rules_now += 60000;
    rules_bring("other", "FAILED", "");
    REDIS("p bad other", "ZRANGE {stint:main}:finished 0 -1");
}

TEST(test_a_member_outlives_its_time_while_its_batch_needs_it)
{
    for (int i = 0; i < 2; i++) {
        rules_clean(NULL);
        batch_queue(groups[i], "m", "batch=b", "{\"batch\":\"b\"}");
        batch_queue("main", "then", "behind=b", "{\"after_batch\":\"b\"}");
        flow_run(groups[i], "m", "COMPLETED");
        ASK("change_batch", "b", "close");
        flow_deliver_all();
        flow_wait(3 * DAY);
        prune("1000");
        flow_wait(3 * DAY);
        prune("1000");
        assert_string_equal(flow_status(groups[i], "m"), "COMPLETED");
        flow_run("main", "then", "COMPLETED");
        for (int day = 0; day < 2; day++) {
            flow_wait(DAY);
            prune("1000");
        }
        assert_string_equal(flow_status(groups[i], "m"), "");
    }
}

RULES_MAIN()
