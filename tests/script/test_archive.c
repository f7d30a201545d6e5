/* SPDX-License-Identifier: MIT */
/* set_archive, unarchived and archived: an ended task stays until an archiver has
 * written it. */
#include "flow.h"

#define ALL     "99999999999999" /* as a time, and as a number of bytes */
#define WAITING "ZRANGE {stint:main}:unarchived 0 -1"

static const char *text_of(int64_t ms)
{
    return rules_text("%lld", (long long)ms);
}

static void delete_all_that_may_go(void)
{
    ASK("prune", "250", "1");
    ASK("prune", "250", "1");
    ASK("trim", "completed", "0", ALL, ALL, ALL);
}

TEST(test_each_end_stays_until_it_is_written)
{
    for (int i = 3; i < RULES_STATES; i++) {
        rules_clean(NULL);
        EXPECT("0 0", "set_archive", "1");
        rules_bring("a", rules_states[i], "");
        REDIS("a", WAITING);
        const char *end = rules_text(
            "%.13s",
            strchr(strstr(ASK("unarchived", "x", "9"), " a "), 'a') + 2);
        rules_now += 20 * 86400000LL;
        delete_all_that_may_go();
        EXPECT("NEEDED", "delete_task", "a", "unneeded");
        EXPECT("0", "archived", "x", "1", "a", "1");
        STATUS_IS("a", rules_states[i]);
        EXPECT("1", "archived", "x", "1", "a", end);
        EXPECT("0", "archived", "x", "1", "a", end);
        ASK("prune", "250", "1000");
        STATUS_IS("a", "");
    }
}

TEST(test_a_group_without_an_archive_notes_nothing)
{
    rules_bring("a", "COMPLETED", "");
    REDIS("", WAITING);
    ASSERT_NO_WRITE(EXPECT("0", "unarchived", "x", "1000"));
    ASSERT_NO_WRITE(EXPECT("0 0", "set_archive", "0"));
}

TEST(test_a_requeue_or_a_deletion_takes_the_end_back)
{
    EXPECT("0 0", "set_archive", "1");
    rules_bring("a", "FAILED", "");
    rules_bring("b", "COMPLETED", "");
    const char *first_end = text_of(rules_now);
    EXPECT("OK", "delete_task", "b");
    rules_now += 5;
    ASK("requeue_task", "a", "7");
    REDIS("", WAITING);
    ASK("stop_task", "a");
    EXPECT("0", "archived", "x", "1", "a", first_end);
    REDIS("a", WAITING);
}

TEST(test_a_shortage_cuts_nothing_that_waits)
{
    EXPECT("0 0", "set_archive", "1");
    rules_bring("a", "FAILED", "");
    rules_now += 5000;
    ASSERT_NO_WRITE(ASK("trim", "failed", "0", ALL, ALL, ALL));
}

TEST(test_one_archiver_has_the_lease)
{
    EXPECT("0 0", "set_archive", "1");
    rules_bring("a", "COMPLETED", "");
    const char *oldest = text_of(rules_now);
    assert_non_null(strstr(ASK("unarchived", "x", "600000"), " a "));
    EXPECT(oldest, "unarchived", "x", "600000", "a");
    EXPECT(oldest, "unarchived", "y", "600000");
    EXPECT("0", "archived", "y", "1");
    EXPECT("0", "archived", "x", "0");
    EXPECT(oldest, "unarchived", "y", "600000");
    EXPECT("0", "archived", "x", "1");
    assert_non_null(strstr(ASK("unarchived", "y", "600000"), " a "));
    EXPECT("0", "archived", "y", "1");
}

TEST(test_switching_it_off_releases_in_steps)
{
    EXPECT("0 0", "set_archive", "1");
    rules_bring("a", "COMPLETED", "");
    rules_now += 2 * 86400000LL;
    delete_all_that_may_go();
    STATUS_IS("a", "COMPLETED");
    for (int i = 0; i < 250; i++)
        REDIS("1", "ZADD {stint:main}:unarchived 1 t%d", i);
    EXPECT("250 1", "set_archive", "0");
    REDIS("1", "HGET {stint:main}:settings archive");
    EXPECT("1 0", "set_archive", "0");
    ASK("prune", "250", "1000");
    REDIS("0", "HLEN {stint:main}:task");
}

TEST(test_a_page_goes_on_behind_a_task_and_says_where_that_is)
{
    EXPECT("0 0", "set_archive", "1");
    rules_bring("a", "COMPLETED", "");
    rules_now += 5;
    rules_bring("b", "COMPLETED", "");
    const char *end = text_of(rules_now);
    assert_non_null(strstr(ASK("unarchived", "x", "9000", "a", "tasks"),
                           rules_text("%s 1 b %s", end, end)));
    EXPECT("0 2", "unarchived", "x", "9000", "b", "tasks");
    EXPECT("0 0", "unarchived", "x", "9000", "c", "tasks");
}

/* ---- The children of a deleted workflow ---------------------------------- */

static void written(const char *id)
{
    EXPECT("1", "archived", "x", "1", id,
           rules_redis("ZSCORE {stint:main}:unarchived %s", id));
}

static void reap(void)
{
    ASK("prune", "250", "1000");
    ASK("settle", "250");
}

TEST(test_the_children_of_a_deleted_workflow_stay_until_they_are_written)
{
    EXPECT("0 0", "set_archive", "1");
    flow_start("");
    const char *rule = flow_call("c");
    flow_queue("main", "early", rule);
    flow_run("main", "early", "COMPLETED");
    written("early");
    flow_queue("main", "failed", rule);
    flow_run("main", "failed", "FAILED");
    flow_queue("main", "queued", rule);
    ENDS("FAILED");
    EXPECT("OK", "delete_task", "a");
    STATUS_IS("early", "");
    flow_wait(2 * DAY);
    reap();
    STATUS_IS("failed", "FAILED");
    STATUS_IS("queued", "STOPPED");
    written("failed");
    reap();
    STATUS_IS("failed", "");
    STATUS_IS("queued", "STOPPED");
    EXPECT("1 0", "set_archive", "0");
    reap();
    STATUS_IS("queued", "");
}

/* ---- Rounds -------------------------------------------------------------- */

#define HOURLY     "repeats=0 period=3600000 onward=1"
#define N_ROUNDS   "ZCARD {stint:main}:rounds"
#define LAST_ROUND rules_redis("ZRANGE {stint:main}:rounds -1 -1")

/* Runs the next round of a, and returns what its entry keeps of the outcome. */
static const char *round_keeps(const char *status, const char *outcome)
{
    flow_wait(HOUR);
    TAKES("a");
    EXPECT_START("OK", "report", "w1", "a", rules_ticket("a"), status, outcome);
    const char *entry = LAST_ROUND;
    assert_true(strlen(entry) <= 2048);
    return strstr(entry, "\"omitted\":true") ? "omitted"
                                             : strchr(entry, '\n') + 1;
}

TEST(test_a_round_leaves_an_entry_until_it_is_written)
{
    EXPECT("0 0", "set_archive", "1");
    EXPECT("", "queue_task", "0", "a", "f", "+0", "", HOURLY " retry=1",
           "{\"args\":[{\"tags\":[\"no\"]}],\"tags\": [\"x\", \"y\\/z\"]}");
    flow_wait(7);
    TAKES("a");
    ENDS("FAILED !1");
    REDIS("0", N_ROUNDS);
    flow_wait(2);
    TAKES("a");
    const char *fence = rules_field("a", "fence");
    flow_wait(3);
    ENDS("COMPLETED");
    const char *entry = rules_text(
        "{\"id\":\"a\",\"function\":\"f\",\"status\":\"COMPLETED\","
        "\"run_id\":\"a@%s\",\"tags\":[\"x\",\"y/z\"],\"start_time\":%s,"
        "\"last_run_time\":%s,\"end_time\":%s}\n",
        fence, text_of(RULES_START), text_of(RULES_START + 9),
        text_of(RULES_START + 12));
    assert_string_equal(LAST_ROUND, entry);
    STATUS_IS("a", "QUEUED");
    EXPECT("OK", "delete_task", "a");
    /* An archiver of 0.5.0 sees nothing. */
    ASSERT_NO_WRITE(EXPECT("0", "unarchived", "x", "9000"));
    assert_non_null(
        strstr(ASK("unarchived", "x", "9000", "", "rounds"), entry));
    flow_wait(61000);
    const char *stats = ASK("stats", "breakers");
    assert_string_equal(stats + strlen(stats) - 8, " 1 61000");
    EXPECT("1", "archived", "x", "1", entry, text_of(RULES_START + 12));
    REDIS("0", N_ROUNDS);
}

TEST(test_an_entry_keeps_the_result_or_the_message_if_that_fits)
{
    char filler[3001] = "";
    memset(filler, 'x', sizeof(filler) - 1);
    const struct {
        const char *status, *outcome, *kept;
    } cases[] = {
        {"COMPLETED", "{\"result\":1}", "{\"result\":1}"},
        {"COMPLETED", "{\"output\":\"@\"}", ""},
        {"COMPLETED", "{\"result\":\"{\",\"output\":\"@\"}",
         "{\"result\":\"{\"}"},
        {"COMPLETED", "{\"result\":{\"a\":1,\"output\":\"b\"}}",
         "{\"result\":{\"a\":1,\"output\":\"b\"}}"},
        {"COMPLETED", "{\"result\":{\"a\":1,\"output\":\"@\"}}", "omitted"},
        {"COMPLETED", "{\"sealed\":\"1.abc\"}", "{\"sealed\":\"1.abc\"}"},
        {"COMPLETED", "{\"sealed\":\"1.@\"}", "omitted"},
        {"FAILED", "{\"output\":\"@\",\"error\":\"no\"}", "{\"error\":\"no\"}"},
        {"FAILED", "{\"error\":\"@\"}", "omitted"},
    };
    EXPECT("0 0", "set_archive", "1");
    rules_queue("a", HOURLY);
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        char outcome[4000];
        const char *text = cases[i].outcome, *at = strchr(text, '@');
        snprintf(outcome, sizeof(outcome), "%.*s%s%s", (int)strcspn(text, "@"),
                 text, at ? filler : "", at ? at + 1 : "");
        assert_string_equal(round_keeps(cases[i].status, outcome),
                            cases[i].kept);
    }
    REDIS("9", N_ROUNDS);
    EXPECT("0 0", "set_archive", "0");
    flow_wait(HOUR);
    assert_string_equal(rules_run_once("a", "COMPLETED"), "OK");
    REDIS("0", N_ROUNDS);
}

TEST(test_a_round_that_is_stopped_or_cut_off_has_one_entry)
{
    EXPECT("0 0", "set_archive", "1");
    flow_start(HOURLY " crashes=1");
    EXPECT("OK", "stop_run", "a");
    ENDS("STOPPED");
    REDIS("1", N_ROUNDS);
    flow_wait(HOUR);
    TAKES("a");
    EXPECT("OK", "stop_run", "a");
    ASK("release", "w1", "a", rules_ticket("a"));
    REDIS("2", N_ROUNDS);
    assert_non_null(strstr(LAST_ROUND, "STOPPED"));
    flow_wait(HOUR);
    TAKES("a");
    ASK("release", "w1", "a", rules_ticket("a"));
    REDIS("3", N_ROUNDS);
    assert_non_null(strstr(LAST_ROUND, "the run is not repeated"));
}

TEST(test_a_round_of_a_broadcast_has_one_entry)
{
    EXPECT("0 0", "set_archive", "1");
    rules_queue("a", HOURLY " cast=1");
    for (int i = 0; i < 2; i++) {
        const char *worker = i == 0 ? "w1" : "w2";
        const char *copy = rules_assign(worker, 1, 0, "f");
        copy = *copy ? copy : rules_assign(worker, 1, 0, "f");
        REDIS("0", N_ROUNDS);
        EXPECT_START("OK", "report", worker, copy, rules_ticket(copy),
                     "COMPLETED", "");
    }
    REDIS("1", N_ROUNDS);
    assert_non_null(strstr(LAST_ROUND, "\"runs\":2"));
}

TEST(test_wrong_arguments)
{
    ASSERT_NO_WRITE(
        EXPECT_START("-INVALID", "unarchived", "x", "9", "", "all"));
    ASSERT_NO_WRITE(EXPECT_START("-INVALID", "set_archive", "on"));
    ASSERT_NO_WRITE(EXPECT_START("-INVALID", "unarchived", "x", "0"));
    ASSERT_NO_WRITE(EXPECT_START("-INVALID", "archived", "x", "1", "a"));
}

RULES_MAIN()
