/* SPDX-License-Identifier: MIT */
/* why: the reasons that it chooses. It changes nothing. */
#include "why.h"

#define T0 "1000000000000"

/* Returns the status, `ahead`, `ended` and the sentences. An empty element of the
 * reply shows as one more blank. */
static const char *reasons(const char *id, const char *fleet, const char *dead)
{
    const char *all;
    ASSERT_NO_WRITE(all = why_in(id, fleet, dead));
    assert_memory_equal(all, "TEXT ", 5);
    return all + 5;
}

static void expect(const char *id, const char *words)
{
    const char *all = reasons(id, "11400", "");
    if (strstr(all, words) == NULL)
        fail_msg("%s lacks %s", all, words);
}

TEST(test_refusals)
{
    EXPECT("-NOTFOUND no such task", "why", "main/a", "text");
    rules_queue("a", "");
    EXPECT_START("-INVALID", "why", "a");
    EXPECT_START("-INVALID", "why", "a", "reasons");
}

TEST(test_ahead)
{
    static const char *const rows[][2] = {
        {"high", "0"}, {"a", "1"},    {"b", "2"},  {"c", "3"},
        {"low", "4"},  {"later", ""}, {"held", ""}};

    rules_queue("a", "");
    rules_queue("b", "");
    rules_queue("c", "");
    rules_queue("low", "level=-2");
    rules_queue("high", "level=7");
    rules_queue_at("later", "f", "+5000", "", "");
    rules_queue("held", "disabled=1");
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        expect(rows[i][0], rules_text("QUEUED %s  [", rows[i][1]));
}

TEST(test_every_state)
{
    for (int i = 1; i < RULES_STATES; i++) {
        rules_clean(NULL);
        rules_bring("a", rules_states[i], "");
        expect("a", rules_text("%s   [", rules_states[i]));
    }
}

TEST(test_workers)
{
    rules_queue("a", "");
    ASK("heartbeat", "w1", "1000", "0r");
    expect("a", "the next in line");
    ASK("heartbeat", "w2", "1000", "0r");
    expect("a", "All 2 workers of group main are disabled");
    rules_now += 1001;
    expect("a", "No live worker serves group main");
}

TEST(test_parents)
{
    rules_queue("p", "");
    rules_queue("q", "");
    rules_queue("a", "after=p after=q");
    rules_run_once("p", "COMPLETED");
    expect("a", "It waits for main/q (QUEUED).");
}

TEST(test_paused)
{
    rules_queue("a", "");
    EXPECT(T0, "pause_group", "");
    expect("a", "The group is paused");
}

TEST(test_asks_about_the_fleet_until_the_end)
{
    rules_bring("a", "RUNNING", "");
    EXPECT_START("NEXT fleet_list", "why", "main/a", "text");
    rules_report("a", "COMPLETED");
    rules_now += 5;
    assert_non_null(strstr(ASK_ALL("why", "main/a", "text"),
                           "It ended COMPLETED 0.0 s ago"));
}

TEST(test_reasons_of_the_fleet)
{
    static const char *const rows[][2] = {
        {"00000", "[No live worker of group main knows function f.,MUST,]"},
        {"10000", "[Every worker of group main that knows function f is "
                  "disabled or about to leave.,MUST,]"},
        {"11400", "[It is due and the next in line.,MUST,]"},
        {"11110", "[It is due and the next in line.,MUST,],[Its only worker is "
                  "busy.,MUST,]"},
        {"22880", "[It is due and the next in line.,MUST,],[The workers are "
                  "busy: they can run 8 tasks at once.,MUST,]"},
        {"11402",
         "[It is due and the next in line.,MUST,],[Worker w9 has trouble: no "
         "key.,MUST,],[In all, 2 workers of group main have trouble.,MUST,]"}};
    rules_queue("a", "");
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        assert_string_equal(reasons("a", rows[i][0], ""),
                            rules_text("QUEUED 0  [%s]", rows[i][1]));
    assert_non_null(
        strstr(ASK_ALL("why", "main/a", "text", "\036=f\037-\037", "away"),
               "What its 2 workers can run is not known"));
    rules_queue("b", "");
    assert_string_equal(
        reasons("b", "11400", ""),
        "QUEUED 1  [[It is due; 1 task is ahead of it, and nothing of its "
        "group ended in the last minute.,MUST,]]");
    rules_queue("c", "");
    rules_run_once("a", "COMPLETED");
    assert_string_equal(reasons("c", "11400", ""),
                        "QUEUED 1 1 [[It is due; 1 task is ahead of it, about "
                        "60.0 s at the rate of the last minute.,MUST,]]");
}

TEST(test_a_suspect_waits_for_other_suspects)
{
    rules_queue("a", "");
    rules_is_quick = 1; /* The record does not match the task's set. */
    rules_redis("HSET {stint:main}:state a %s",
                "QUEUED 0 - - " T0 " 0 0 lost=2");
    assert_string_equal(
        reasons("a", "11400", ""),
        "QUEUED 0  [[It was lost with its worker and may have been the cause, "
        "so each worker runs only one such task at a time.,MUST,],[It is due "
        "and the next in line.,MUST,]]");
}

TEST(test_reasons_of_records)
{
    static const char *const rows[][2] = {
        {"disabled=1", "[It is disabled until somebody enables it.,MUST,],[It "
                       "is due in 0.9 s.,MUST,]"},
        {"run=1", "[Its next run is due in 0.9 s.,MUST,]"},
        {"failed=3 past=3",
         "[Its last run failed; the next one is due in 0.9 s.,MUST,]"},
        {"failed=3 past=1 retry=5", "[Retry 2 of 5 is due in 0.9 s.,MUST,]"},
        {"failed=1 retry=-1", "[Retry 1 is due in 0.9 s.,MUST,]"},
        {"awaits=1", "[Its next step is due in 0.9 s.,MUST,]"},
        {"awaits=2",
         "[It waits for a signal; without one it continues in 0.9 s.,MUST,]"},
        {"expire=5 late=1", "[It is due in 0.9 s.,MUST,],[Its stop_time has "
                            "passed: it runs once, and may be retried for as "
                            "long as it first had.,MUST,]"},
        {"expire=1000000000300",
         "[It is due in 0.9 s.,MUST,],[Its stop_time comes first: it will "
         "expire in 0.3 s.,MUST,]"},
        {"parked=1 seal=7",
         "[It is due in 0.9 s.,MUST,],[It is encrypted, and waits for a worker "
         "with key 7 in its STINT_KEY_FILE.,MUST,]"},
        {"parked=1 seal=7 zoned=1", "[It is due in 0.9 s.,MUST,],[It waits for "
                                    "a worker that has its time zone.,MUST,]"},
        {"wait=2",
         "[It waits for 2 tasks.,MUST,],[It is due in 0.9 s.,MUST,]"}};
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
    assert_string_equal(
        reasons("a", "11400", ""),
        "BROKEN   [[Its record in Redis cannot be read.,MUST,]]");
}

TEST(test_a_stopped_child_names_its_workflow)
{
    rules_is_quick = 1; /* This record does not match the task's set. */
    rules_queue("a", "");
    rules_redis("HSET {stint:main}:state a %s",
                "STOPPED 0 - - " T0 " 0 " T0 " caller=main/w@1.0");
    assert_non_null(
        strstr(reasons("a", "11400", ""),
               "[It is a child of the workflow main/w, which stops its "
               "children when it starts over, or is itself stopped, deleted or "
               "requeued without them.,MUST,]"));
}

/* The worker may have changed between the two calls of a client. */
TEST(test_only_its_own_worker_counts_as_dead)
{
    rules_bring("a", "ASSIGNED", "");
    assert_string_equal(reasons("a", "11400", "w2"),
                        "ASSIGNED   [[Worker w1 has taken it, and starts it as "
                        "soon as it has room.,MUST,]]");
    assert_string_equal(
        reasons("a", "11400", "w1"),
        "ASSIGNED   [[Worker w1 has taken it, and starts it as soon as it has "
        "room.,MUST,],[That worker gives no sign of life; its tasks will be "
        "given to others.,MUST,]]");
}

/* A worker whose application has died leaves no record in the fleet. */
TEST(test_a_worker_whose_lease_has_ended_counts_as_dead)
{
    rules_bring("a", "ASSIGNED", "");
    ASK("heartbeat", "w1", "1000", "0");
    assert_string_equal(reasons("a", "00000", ""),
                        "ASSIGNED   [[Worker w1 has taken it, and starts it as "
                        "soon as it has room.,MUST,]]");
    rules_now += 1001;
    assert_string_equal(
        reasons("a", "00000", ""),
        "ASSIGNED   [[Worker w1 has taken it, and starts it as soon as it has "
        "room.,MUST,],[That worker gives no sign of life; its tasks will be "
        "given to others.,MUST,]]");
}

RULES_MAIN()
