/* SPDX-License-Identifier: MIT */
/* cmocka without a list of tests to keep. TEST defines a test, and TEST_MAIN runs
 * all tests of its file from top to bottom. */
#ifndef STINT_TESTS_TEST_H
#define STINT_TESTS_TEST_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { TESTS_MAX = 200 }; /* in a file */

/* Each may be NULL. */
struct test_fixtures {
    CMFixtureFunction up, down;      /* around all tests */
    CMFixtureFunction before, after; /* around each test without its own */
};

static inline struct CMUnitTest *tests_of_file(void)
{
    static struct CMUnitTest tests[TESTS_MAX];

    return tests;
}

/* Returns how many tests failed. A file without tests fails, too. */
static inline int tests_run(struct test_fixtures f)
{
    struct CMUnitTest tests[TESTS_MAX];
    size_t n = 0;

    for (size_t i = 0; i < TESTS_MAX; i++) {
        struct CMUnitTest t = tests_of_file()[i];
        if (t.setup_func == NULL && t.teardown_func == NULL) {
            t.setup_func = f.before;
            t.teardown_func = f.after;
        }
        if (t.name != NULL)
            tests[n++] = t;
    }
    return n > 0 ? _cmocka_run_group_tests("tests", tests, n, f.up, f.down) : 1;
}

/* A test with fixtures of its own. Its body may use cmocka's `state`. The counter
 * gives its place, because constructors run in any order. */
#define TEST_WITH(name, before, after)                                         \
    static void name(void **state);                                            \
    __attribute__((constructor)) static void name##_register(void)             \
    {                                                                          \
        enum { PLACE = __COUNTER__ };                                          \
        static_assert(PLACE < (int)TESTS_MAX, "too many tests in a file");     \
        tests_of_file()[PLACE] =                                               \
            (struct CMUnitTest){#name, name, before, after, NULL};             \
    }                                                                          \
    static void name([[maybe_unused]] void **state)
#define TEST(name) TEST_WITH(name, NULL, NULL)

/* Both take members of struct test_fixtures, or NO_FIXTURES. */
#define NO_FIXTURES    .up = NULL
#define TESTS_RUN(...) tests_run((struct test_fixtures){__VA_ARGS__})
#define TEST_MAIN(...)                                                         \
    int main(void)                                                             \
    {                                                                          \
        return TESTS_RUN(__VA_ARGS__);                                         \
    }

#endif
