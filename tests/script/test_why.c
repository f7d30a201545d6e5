/* SPDX-License-Identifier: MIT */
/* why: the facts that older clients read, and the reasons that it chooses. It
 * changes nothing. */
#include "rules.h"

#define TASK "f {}"
#define T0   "1000000000000"

static void expect(const char *id, const char *record, const char *rest)
{
    const char *before = rules_digest();

    EXPECT_ALL(rules_text("%s%s%s", record, *record ? " " : "", rest), "why",
               id);
    assert_string_equal(rules_digest(), before);
}

TEST(test_not_there)
{
    expect("a", "", "0 0 2 0 [] 0");
}

TEST(test_fresh)
{
    rules_queue("a", "");
    expect("a", "", TASK " " T0 " 0 0 2 0 [] 0");
}

TEST(test_ahead)
{
    static const struct {
        const char *id, *ahead;
    } rows[] = {{"high", "0"}, {"a", "1"},     {"b", "2"},   {"c", "3"},
                {"low", "4"},  {"later", "0"}, {"held", "0"}};

    rules_queue("a", "");
    rules_queue("b", "");
    rules_queue("c", "");
    rules_queue("low", "level=-2");
    rules_queue("high", "level=7");
    rules_queue_at("later", "f", "+5000", "", "");
    rules_queue("held", "disabled=1");
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        const char *all = ASK_ALL("why", rows[i].id);
        const char *rest = rules_text(" %s 0 2 0 [] 0", rows[i].ahead);
        assert_string_equal(all + strlen(all) - strlen(rest), rest);
    }
}

TEST(test_every_state)
{
    for (int i = 1; i < RULES_STATES; i++) {
        rules_clean(NULL);
        rules_bring("a", rules_states[i], "");
        expect("a", rules_record("a"),
               rules_text(TASK " " T0 " 0 %s 2 0 [] 0", i < 3 ? "0" : "1"));
        rules_now += 60001; /* the last minute's only */
        expect("a", rules_record("a"), TASK " " T0 " 0 0 2 0 [] 0");
    }
}

TEST(test_workers)
{
    rules_queue("a", "");
    ASK("heartbeat", "w3", "1000", "0r");
    expect("a", "", TASK " " T0 " 0 0 3 1 [] 0");
    ASK("heartbeat", "w1", "1000", "0r");
    expect("a", "", TASK " " T0 " 0 0 3 2 [] 0");
    rules_now += 1001;
    expect("a", "", TASK " " T0 " 0 0 1 0 [] 0");
    ASK("heartbeat", "w2", "0", "0");
    expect("a", "", TASK " " T0 " 0 0 0 0 [] 0");
}

TEST(test_parents)
{
    rules_queue("p", "");
    rules_queue("a", "after=p");
    expect("a", rules_record("a"), TASK " " T0 " 0 0 2 0 [main/p] 0");
    rules_queue("b", "after=p after=other/q");
    const char *all = ASK_ALL("why", "b");
    assert_true(strstr(all, "[main/p,other/q]") ||
                strstr(all, "[other/q,main/p]"));
    rules_run_once("p", "COMPLETED");
    expect("b", rules_record("b"), TASK " " T0 " 0 1 2 0 [other/q] 0");
    for (int i = 0; i < 30; i++)
        rules_queue(rules_text("p%d", i), "");
    char *rules = (char *)rules_text("%s", "");
    for (int i = 0; i < 30; i++)
        sprintf(rules + strlen(rules), "after=p%d ", i);
    rules_queue("c", rules);
    int commas = 0; /* twenty of them */
    for (all = ASK_ALL("why", "c"); *all; all++)
        commas += *all == ',';
    assert_int_equal(commas, 19);
}

TEST(test_paused)
{
    rules_queue("a", "");
    EXPECT(T0, "pause_group", "");
    expect("a", "", TASK " " T0 " 0 0 2 0 [] " T0);
}

/* ---- The reasons ----------------------------------------------------------- */

/* `fleet` has one digit for each count: knowing, active, slots, busy, troubled.
 * An empty element of the reply shows as one more blank. */
static const char *reasons(const char *id, const char *fleet, const char *dead)
{
    char n[5][2] = {{fleet[0]}, {fleet[1]}, {fleet[2]}, {fleet[3]}, {fleet[4]}};
    const char *all;
    ASSERT_NO_WRITE(all = ASK_ALL("why", id, "reasons", n[0], n[1], n[2], n[3],
                                  n[4], dead));
    return all;
}

TEST(test_asks_about_the_fleet_until_the_end)
{
    EXPECT("-NOTFOUND no such task", "why", "a", "reasons");
    rules_bring("a", "RUNNING", "");
    EXPECT("FLEET f w1", "why", "a", "reasons");
    EXPECT_START("-INVALID", "why", "a", "reasons", "1", "x");
    rules_report("a", "COMPLETED");
    rules_now += 5;
    EXPECT_ALL("COMPLETED   [[ended_on_worker,at,1000000002000"
               ",past,5,status,COMPLETED,worker,w1]]",
               "why", "a", "reasons");
}

TEST(test_reasons_of_the_fleet)
{
    static const char *const rows[][2] = {
        {"00000", "[function_unknown,fn,f]"},
        {"10000", "[knowing_workers_disabled,fn,f]"},
        {"11400", "[next_in_line]"},
        {"11110", "[next_in_line],[only_slot_taken]"},
        {"22880", "[next_in_line],[all_slots_taken,slots,8]"},
        {"11402", "[next_in_line],[worker_has_trouble],[workers_have_trouble,"
                  "workers,2]"}};
    rules_queue("a", "");
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        assert_string_equal(reasons("a", rows[i][0], ""),
                            rules_text("QUEUED 0  [%s]", rows[i][1]));
    EXPECT_ALL("QUEUED 0  [[fleet_missing,workers,2]]", "why", "a", "reasons",
               "-1", "0", "0", "0", "0", "");
    rules_queue("b", "");
    assert_string_equal(reasons("b", "11400", ""),
                        "QUEUED 1  [[in_standing_line,ahead,1]]");
    rules_queue("c", "");
    rules_run_once("a", "COMPLETED");
    assert_string_equal(reasons("c", "11400", ""),
                        "QUEUED 1 1 [[in_line,ahead,1,left,60000]]");
}

TEST(test_a_suspect_waits_for_other_suspects)
{
    rules_queue("a", "");
    rules_is_quick = 1; /* The record does not match the task's set. */
    rules_redis("HSET {stint:main}:state a %s",
                "QUEUED 0 - - " T0 " 0 0 lost=2");
    assert_string_equal(reasons("a", "11400", ""),
                        "QUEUED 0  [[suspect_waits],[next_in_line]]");
}

TEST(test_reasons_of_records)
{
    static const char *const rows[][2] = {
        {"disabled=1", "[disabled],[first_run_due,left,900]"},
        {"run=1", "[next_run_due,left,900]"},
        {"failed=3 past=3", "[run_after_failure_due,left,900]"},
        {"failed=3 past=1 retry=5",
         "[counted_retry_due,left,900,retries,5,retry,2]"},
        {"failed=1 retry=-1", "[retry_due,left,900,retry,1]"},
        {"awaits=1", "[step_due,left,900]"},
        {"awaits=2", "[waits_for_signal_until,left,900]"},
        {"expire=5 late=1", "[first_run_due,left,900],[runs_once]"},
        {"expire=1000000000300",
         "[first_run_due,left,900],[expires_first,left,300]"},
        {"parked=1 seal=7", "[first_run_due,left,900],[needs_key,key,7]"},
        {"parked=1 seal=7 zoned=1", "[first_run_due,left,900],[needs_zone]"},
        {"wait=2",
         "[waits_for_unnamed_parents,count,2],[first_run_due,left,900]"}};
    rules_is_quick = 1; /* These records do not match the task's set. */
    rules_queue("a", "");
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        rules_redis(
            "HSET {stint:main}:state a %s",
            rules_text("QUEUED 0 - - 1000000000900 0 " T0 " %s", rows[i][0]));
        assert_string_equal(reasons("a", "11400", ""),
                            rules_text("QUEUED   [%s]", rows[i][1]));
    }
    rules_redis("HSET {stint:main}:state a nonsense");
    assert_string_equal(reasons("a", "11400", ""), "BROKEN   [[broken]]");
}

TEST(test_a_stopped_child_names_its_workflow)
{
    rules_is_quick = 1; /* This record does not match the task's set. */
    rules_queue("a", "");
    rules_redis("HSET {stint:main}:state a %s",
                "STOPPED 0 - - " T0 " 0 " T0 " caller=main/w@1.0");
    assert_non_null(
        strstr(reasons("a", "11400", ""), "[child_stopped,workflow,main/w]"));
}

/* The worker may have changed between the two calls of a client. */
TEST(test_only_its_own_worker_counts_as_dead)
{
    rules_bring("a", "ASSIGNED", "");
    assert_string_equal(reasons("a", "11400", "w2"),
                        "ASSIGNED   [[assigned,worker,w1]]");
    assert_string_equal(reasons("a", "11400", "w1"),
                        "ASSIGNED   [[assigned,worker,w1],[worker_dead]]");
}

/* A worker whose application has died leaves no record in the fleet. */
TEST(test_a_worker_whose_lease_has_ended_counts_as_dead)
{
    rules_bring("a", "ASSIGNED", "");
    ASK("heartbeat", "w1", "1000", "0");
    assert_string_equal(reasons("a", "00000", ""),
                        "ASSIGNED   [[assigned,worker,w1]]");
    rules_now += 1001;
    assert_string_equal(reasons("a", "00000", ""),
                        "ASSIGNED   [[assigned,worker,w1],[worker_dead]]");
}

RULES_MAIN()
