/* SPDX-License-Identifier: MIT */
/* How many runs a pool takes ahead, by how long its runs have taken. */
#include "../test.h"
#include "run/pool/pools.h"

/* Notes n runs that have each taken so long, and returns how many may wait. */
static int after_runs(struct pool *pool, int n, int64_t ms, int is_concurrent)
{
    for (int i = 0; i < n; i++) {
        const struct pool_run e = {.came_ms = pool->answered_ms,
                                   .is_concurrent = is_concurrent};
        pool_note_answer(pool, &e, e.came_ms + ms);
    }
    return pool->n_ahead;
}

TEST(test_quick_runs_raise_it_and_slow_ones_lower_it)
{
    struct pool pool = {0};
    assert_int_equal(after_runs(&pool, 5, 1, 0), 5);
    assert_int_equal(after_runs(&pool, 1000, 1, 0), 64);
    assert_int_equal(after_runs(&pool, 1, 50, 0), 32);
    assert_int_equal(after_runs(&pool, 1, 1000, 0), 0);
    assert_int_equal(after_runs(&pool, 100, 50, 0), 0);
}

/* They tell nothing about the functions that need a process to themselves. */
TEST(test_overlapping_runs_do_not_raise_it)
{
    struct pool pool = {0};
    assert_int_equal(after_runs(&pool, 100, 1, 1), 0);
}

TEST_MAIN(NO_FIXTURES)
