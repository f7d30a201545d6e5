/* SPDX-License-Identifier: MIT */
/* A worker's own part in standing back, on a clock of the test's. The worker has
 * two groups and no lease, so it sends nothing, and the test answers for Redis. */
#include <limits.h>

#include "../test.h"
#include "decide/decide.h"
#include "held/standing.h"

enum { SHARED, OWN, GROUPS };

static struct worker w;
static struct worker_group groups[GROUPS];
static struct config config;
static struct task_type f;
static const struct log silent;
static int64_t now_ms, completed;

static int64_t clock_read(void)
{
    return now_ms;
}

static void wake(void *)
{
}

static int up(void **)
{
    now_ms = 1000000;
    completed = 0;
    f = (struct task_type){.name = "f"};
    config = (struct config){.types = &f, .n_types = 1};
    w = (struct worker){.config = &config,
                        .groups = {.at = groups, .n = GROUPS},
                        .log = &silent,
                        .driver.want_tick = wake,
                        .clock.mono_ms = clock_read,
                        .times.heartbeat_ms = 3000};
    for (int i = 0; i < GROUPS; i++)
        groups[i] = (struct worker_group){.worker = &w, .head = &groups[i]};
    return 0;
}

static void run_in(int group, enum run_outcome outcome)
{
    struct held h = {.config = &config,
                     .type = &f,
                     .group = &groups[group],
                     .run.id = "id",
                     .run_mono_ms = now_ms,
                     .status = "FAILED #0123456789ab"};
    standing_note_begin(&w, &h);
    standing_note_end(&w, &h, &(struct run_result){.outcome = outcome});
}

/* Only the shared group has other workers. */
static void answer(void)
{
    f.standing.answers = (struct standing_answers){.completed = completed};
    for (int i = 0; i < GROUPS; i++)
        standing_hear_part(&groups[i], &f, i == SHARED);
    standing_hear(&w, &f);
}

static void wait_ms(int64_t ms)
{
    now_ms += ms;
    (void)standing_tick(&w, now_ms);
}

static int room_in(int group)
{
    f.room = INT_MAX;
    standing_limit_room(&w, &f);
    return type_room(&f, &groups[group]);
}

static void stand_back(void)
{
    for (int i = 0; i < STANDING_ROW; i++)
        run_in(SHARED, RUN_FAILED);
    answer();
    assert_int_equal(room_in(SHARED), ROOM_BACK);
}

/* Others complete n runs during the pause before it. */
static void trial_fail(int n)
{
    wait_ms(f.standing.pause_ms);
    completed += n;
    assert_int_equal(room_in(SHARED), 1);
    run_in(SHARED, RUN_FAILED);
    answer();
}

TEST(test_it_goes_on_in_a_group_that_refuses)
{
    stand_back();
    assert_int_equal(room_in(OWN), INT_MAX);
    wait_ms(999);
    run_in(OWN, RUN_FAILED); /* This does not put the trial off. */
    wait_ms(1);
    run_in(OWN, RUN_FAILED); /* Nor does this use it up. */
    assert_int_equal(room_in(SHARED), 1);
    assert_int_equal(room_in(OWN), INT_MAX);
    run_in(OWN, RUN_COMPLETED);
    assert_int_equal(room_in(SHARED), INT_MAX);
}

TEST(test_trials_do_not_count_for_runs_that_complete_after_them)
{
    stand_back();
    for (int i = 0; i < 4; i++)
        trial_fail(0);
    completed += 100;
    answer();
    assert_false(f.standing.is_problem);
    trial_fail(0);
    trial_fail(0);
    trial_fail(0);
    assert_false(f.standing.is_problem);
    assert_false(f.standing.is_unready);
}

TEST(test_three_trials_between_completed_runs_are_a_problem)
{
    stand_back();
    trial_fail(5);
    trial_fail(5);
    assert_false(f.standing.is_problem);
    trial_fail(5);
    assert_true(f.standing.is_problem);
    assert_true(f.standing.is_unready);
}

TEST(test_it_ends_ten_minutes_after_the_last_completed_run)
{
    stand_back();
    wait_ms(60000);
    completed++;
    answer();
    wait_ms(599999);
    assert_int_equal(room_in(SHARED), 1);
    wait_ms(1);
    assert_int_equal(room_in(SHARED), INT_MAX);

    /* It stands back again only when some worker has completed a run. */
    run_in(SHARED, RUN_FAILED);
    answer();
    assert_int_equal(room_in(SHARED), INT_MAX);
    completed++;
    run_in(SHARED, RUN_FAILED);
    answer();
    assert_int_equal(room_in(SHARED), ROOM_BACK);
}

TEST_MAIN(.before = up)
