/* SPDX-License-Identifier: MIT */
/* The troubles that the INFO of a shard shows. */
#include <stdio.h>
#include <string.h>

#include "../test.h"
#include "diagnose/trouble.h"

enum { TOLD_CAP = 200 };

static int trouble_note(const struct stint_trouble *t, void *arg)
{
    char *told = arg;
    size_t len = strlen(told);
    snprintf(told + len, TOLD_CAP - len, "%s%s%s", len > 0 ? " " : "", t->code,
             t->is_fading ? "(fading)" : "");
    return 0;
}

/* Workers take a full Redis just below its limit again and again. Its alert must
 * not be resolved each time. */
TEST(test_a_full_redis_fades_until_it_has_room)
{
    static const struct {
        int percent, with_fading;
        const char *told;
    } rows[] = {{101, 0, "memory_full"},
                {99, 0, "memory_full"},
                {99, 1, "memory_full"},
                {97, 0, "memory_high"},
                {97, 1, "memory_high memory_full(fading)"},
                {91, 1, "memory_high memory_full(fading)"},
                {89, 1, ""}};

    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        char info[100], told[TOLD_CAP] = "";
        struct trouble_look l = {.o.with_fading = rows[i].with_fading,
                                 .fn = trouble_note,
                                 .arg = told};
        snprintf(info, sizeof(info),
                 "# Memory\r\nused_memory:%d000\r\nmaxmemory:100000\r\n",
                 rows[i].percent);
        trouble_judge_info(&l, info);
        assert_string_equal(told, rows[i].told);
    }
}

TEST_MAIN(NO_FIXTURES)
