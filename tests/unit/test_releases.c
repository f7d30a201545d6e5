/* SPDX-License-Identifier: MIT */
/* Which releases of Redis and Valkey stint doctor takes for safe. */
#include "../test.h"
#include "diagnose/doctor.h"

TEST(test_judge)
{
    static const struct {
        int is_valkey;
        const char *version;
        enum release_state state;
    } rows[] = {{0, "7.4.8", RELEASE_BEHIND},
                {0, "8.2.5", RELEASE_BEHIND},
                {0, "8.4.2", RELEASE_BEHIND},
                {0, "8.6.2", RELEASE_BEHIND},
                {1, "8.1.8", RELEASE_BEHIND},
                {0, "6.2.0", RELEASE_BEHIND},
                {0, "7.4.99", RELEASE_FIXED},
                {0, "8.10.99", RELEASE_FIXED},
                {1, "9.0.99", RELEASE_FIXED},
                {0, "7.0.15", RELEASE_LEFT},
                {0, "8.0.6", RELEASE_LEFT},
                {0, "5.0.14", RELEASE_LEFT},
                {0, "8.11.0", RELEASE_UNKNOWN},
                {0, "9.0.0", RELEASE_UNKNOWN},
                {1, "9.2.0", RELEASE_UNKNOWN},
                {1, "10.0.0", RELEASE_UNKNOWN},
                {0, "255.255.255", RELEASE_UNKNOWN},
                {0, "unstable", RELEASE_UNKNOWN},
                {0, "", RELEASE_UNKNOWN}};

    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        assert_int_equal(release_judge(rows[i].is_valkey, rows[i].version),
                         rows[i].state);
}

TEST_MAIN(NO_FIXTURES)
