/* SPDX-License-Identifier: MIT */
/* What the ids of pruned tasks cost Redis: bytes of a real one, for a hundred
 * thousand of them, and what a call of prune may do at once. */
#include "rules.h"

#include <inttypes.h>

enum { IDS = 100000, MOST_BYTES = 64 };

static int64_t used_memory(void)
{
    const char *text = strstr(rules_redis("INFO memory"), "used_memory:");
    assert_non_null(text);
    return strtoll(text + strlen("used_memory:"), NULL, 10);
}

/* Ended tasks as reports leave them, with ids of 26 characters. */
static void end_tasks(int n)
{
    static const char script[] =
        "for i = 1, ARGV[1] do "
        "local id = string.format('01jf3k2m9q%016d', i) "
        "redis.call('HSET', '{stint:main}:task', id, 'f {\"args\":[1]}') "
        "redis.call('HSET', '{stint:main}:state', id, 'COMPLETED 7 5b8217bdeba5"
        " w1 ' .. ARGV[2] .. ' ' .. ARGV[2] .. ' ' .. ARGV[2] .. ' ttl=1') "
        "redis.call('ZADD', '{stint:main}:finished', ARGV[2], id) end "
        "return redis.call('ZCARD', '{stint:main}:finished')";
    REDIS(rules_text("%d", n), "EVAL %s 0 %d %s", script, n,
          rules_text("%" PRId64, rules_now));
}

TEST(test_bytes)
{
    static const char *const args[] = {"150", "1000000"};
    int64_t before = used_memory();
    end_tasks(IDS);
    rules_now += 1;
    /* A hundred a call. */
    for (int i = 1; i <= IDS / 100; i++)
        assert_string_equal(rules_raw("prune", 2, args),
                            i < IDS / 100 ? "100 1" : "100 0");
    REDIS("0", "EXISTS {stint:main}:task {stint:main}:state "
               "{stint:main}:finished");
    REDIS("listpack", "OBJECT ENCODING {stint:main}:kept:277777:17c");
    int64_t bytes = used_memory() - before;
    print_message("an id takes %.1f bytes\n", (double)bytes / IDS);
    assert_true(bytes > 0 && bytes <= (int64_t)MOST_BYTES * IDS);
    EXPECT_START("0 EXISTS", "queue_task", "0", "01jf3k2m9q0000000000099999",
                 "f", "+0", "", "", "{}");
}

RULES_MAIN()
