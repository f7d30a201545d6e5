/* SPDX-License-Identifier: MIT */
/* How many tasks a worker takes ahead and prefetches, and for how long it lets
 * its reports gather. */
#include "../test.h"
#include "decide/decide.h"

#define SLOTS  200
#define NOW_MS 1000

static struct config config;
static struct worker_group group;
static struct worker w;

/* A worker with processes, in which n runs have ended within the last 20 ms. It
 * has just called Redis, and holds all the tasks that it may. */
static void after_runs(int n, int n_brief, int has_backlog)
{
    config = (struct config){.concurrency = SLOTS, .n_pools = 1};
    group =
        (struct worker_group){.stay = GROUP_SERVED, .has_more = has_backlog};
    w = (struct worker){.config = &config,
                        .groups = {.at = &group, .n = 1},
                        .slots = {.rate_mono_ms = NOW_MS - 20,
                                  .called_mono_ms = NOW_MS,
                                  .n_ended = n,
                                  .n_brief = n_brief}};
    pace_tick(&w, NOW_MS);
    w.held.in[HELD_RUNNING].n = SLOTS + w.slots.ahead;
}

TEST(test_reports_gather_for_longer_only_under_a_backlog)
{
    after_runs(80, 80, 0);
    assert_int_equal(w.slots.ahead, 20);
    assert_int_equal(pace_lull_end_ms(&w, NOW_MS), NOW_MS + 2);

    after_runs(80, 80, 1);
    assert_int_equal(w.slots.ahead, 80);
    assert_int_equal(pace_lull_end_ms(&w, NOW_MS), NOW_MS + 10);
    group.has_more = 0;
    assert_int_equal(pace_lull_end_ms(&w, NOW_MS + 2), 0);
}

TEST(test_a_lull_ends_in_time_or_when_half_of_the_tasks_ahead_are_gone)
{
    after_runs(80, 80, 1);
    assert_int_equal(pace_lull_end_ms(&w, NOW_MS + 10), 0);
    w.held.in[HELD_RUNNING].n = SLOTS + 41;
    assert_int_equal(pace_lull_end_ms(&w, NOW_MS + 11), NOW_MS + 20);
    w.held.in[HELD_RUNNING].n = SLOTS + 40;
    assert_int_equal(pace_lull_end_ms(&w, NOW_MS + 11), 0);
}

TEST(test_a_lone_task_is_reported_at_once_even_behind_a_backlog)
{
    after_runs(5000, 5000, 1);
    w.held.in[HELD_RUNNING].n = 0;
    assert_int_equal(pace_lull_end_ms(&w, NOW_MS), 0);
}

TEST(test_few_runs_or_long_ones_that_end_together_bring_no_long_lull)
{
    after_runs(12, 12, 1);
    assert_int_equal(w.slots.ahead, 3);
    after_runs(80, 0, 1);
    assert_int_equal(w.slots.ahead, 20);
    assert_int_equal(pace_lull_end_ms(&w, NOW_MS), NOW_MS + 2);
}

TEST(test_a_short_gap_between_two_waves_of_runs_changes_little)
{
    after_runs(80, 80, 1);
    pace_tick(&w, NOW_MS + 25);
    assert_int_equal(w.slots.ahead, 60);
    pace_tick(&w, NOW_MS + 125);
    assert_int_equal(w.slots.ahead, 0);
}

TEST(test_workflows_that_send_steps_have_no_long_lull)
{
    after_runs(80, 80, 1);
    w.slots.n_ended = w.slots.n_brief = 80;
    w.steps.sent_mono_ms = NOW_MS + 1;
    pace_tick(&w, NOW_MS + 20);
    assert_int_equal(w.slots.ahead, 60);
    assert_false(w.slots.gathers_long);
}

TEST(test_quick_tasks_are_not_prefetched)
{
    after_runs(80, 80, 1);
    w.slots.prefetch = 100;
    assert_int_equal(rooms_prefetch(&w), 0);
}

TEST(test_a_backlog_is_prefetched_in_halves)
{
    after_runs(1, 1, 1);
    w.slots.prefetch = 100;
    w.held.in[HELD_ASSIGNED].n = 51;
    assert_int_equal(rooms_prefetch(&w), 0);
    group.has_more = 0;
    assert_int_equal(rooms_prefetch(&w), 49);
    group.has_more = 1;
    w.held.in[HELD_ASSIGNED].n = 50;
    assert_int_equal(rooms_prefetch(&w), 50);
}

TEST_MAIN(NO_FIXTURES)
