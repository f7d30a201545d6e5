/* SPDX-License-Identifier: MIT */
/* Structs of options that a program has not initialized with their macro. */
#include <string.h>

#include <stint/stint.h>

#include "../test.h"
#include "sized.h"

TEST(test_zeros_are_refused)
{
    struct stint_list_options full = STINT_LIST_OPTIONS_INIT, given;
    struct stint_err err = {0};
    memset(&given, 0, sizeof(given));
    assert_int_equal(sized_read(&full, &given, "stint_list_options", &err), -1);
    assert_int_equal(err.code, STINT_INVALID);
}

TEST(test_a_value_without_the_size_is_refused)
{
    struct stint_list_options full = STINT_LIST_OPTIONS_INIT;
    const struct stint_list_options given = {.limit = 5};
    struct stint_err err = {0};
    assert_int_equal(sized_read(&full, &given, "stint_list_options", &err), -1);
    assert_int_equal(err.code, STINT_INVALID);
}

TEST_MAIN(NO_FIXTURES)
