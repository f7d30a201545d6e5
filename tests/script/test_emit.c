/* SPDX-License-Identifier: MIT */
/* emit and read_stream, and what the life of a task does to its stream. */
#include <stdio.h>
#include <stdlib.h>

#include "rules.h"

#define TAKES(ids) assert_string_equal(rules_assign("w1", 9, 0, "f"), ids)
#define RUN(...)   EXPECT("OK", __VA_ARGS__)
#define EMITS(...) EXPECT("OK", "emit", "a", rules_ticket("a"), __VA_ARGS__)
#define ENDS(status, payload)                                                  \
    EXPECT("OK", "report", "w1", "a", rules_ticket("a"), status, payload)
#define COMPLETES(name)                                                        \
    EXPECT_START("OK", "complete_step", "a", rules_ticket("a"), name, "0", "{}")
#define READS(after, words) EXPECT(words, "read_stream", "a", after)

#define V(x)            "{\"value\":" #x "}"
#define GOT(id, x)      " {\"id\":" #id ",\"value\":" #x "}"
#define OF(id, step, x) " {\"id\":" #id ",\"step\":\"" step "\"," x "}"
#define RESTART(id, at) " {\"id\":" #id ",\"restart\":true,\"keep\":" #at "}"
#define MISSED(id, n)   " {\"id\":" #id ",\"missed\":" #n "}"
#define KEY             "{stint:main}:stream:a"

TEST(test_each_value_comes_once_and_in_order)
{
    rules_bring("a", "RUNNING", "");
    ASSERT_NO_WRITE(READS("0", "wait RUNNING"));
    EMITS("1", "1", V(7), "2", V(8));
    EMITS("1", "1", V(7), "2", V(8), "3", V(9));
    ASSERT_NO_WRITE(EMITS("2", "2", V(8)));
    READS("0", "wait RUNNING" GOT(1, 7) GOT(2, 8) GOT(3, 9));
    EMITS("7", "7", V(1));
    ENDS("COMPLETED", "");
    READS("2", "end COMPLETED" GOT(3, 9) MISSED(4, 3) GOT(5, 1));
    READS("5", "end COMPLETED");
    EXPECT_START("end COMPLETED" RESTART(0, 0) GOT(1, 7), "read_stream", "a",
                 "6");
}

TEST(test_a_task_that_emits_nothing_stores_nothing)
{
    rules_bring("a", "RUNNING", "retry=1");
    ENDS("FAILED !0", "");
    READS("0", "wait QUEUED");
    REDIS("0", "EXISTS " KEY);
    assert_string_equal(rules_field("a", "emitted"), "");
}

#define EVER "99999999999999"

/* Returns the word of trim's reply at that position, counted from 0. */
static long long trim(const char *kind, int position)
{
    const char *word = ASK("trim", kind, "0", EVER, EVER, EVER);
    while (position-- > 0)
        word = strchr(word, ' ') + 1;
    return atoll(word);
}

enum { FREED = 2, COMPLETED_BYTES = 4, FAILED_BYTES = 6 };

/* Lets task a emit n values of that many bytes. */
static void emit_many(int n, int bytes)
{
    char *value = malloc((size_t)bytes + 20);
    sprintf(value, "{\"value\":\"%0*d\"}", bytes, 0);
    rules_is_quick = 1;
    for (int i = 1; i <= n; i += 2)
        EMITS(rules_text("%d", i), "", value, "", value);
    rules_is_quick = 0;
    free(value);
}

TEST(test_the_size_of_a_task_includes_its_stream)
{
    static const int cases[][2] = {{100, 4}, {600, 4}, {200, 100}, {4, 30000}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        rules_clean(NULL);
        rules_bring("a", "RUNNING", "");
        emit_many(cases[i][0], cases[i][1]);
        ENDS("COMPLETED", "");
        rules_now += 1000;
        long long least = cases[i][0] * (cases[i][1] + 20);
        long long most = cases[i][0] * (cases[i][1] + 100) + 1000;
        assert_in_range(trim("none", COMPLETED_BYTES), least, most);
        assert_in_range(trim("completed", FREED), least, most);
        REDIS("0", "EXISTS " KEY);
    }
}

TEST(test_a_shortage_cuts_the_stream_of_a_failed_task)
{
    rules_bring("a", "RUNNING", "");
    emit_many(1100, 100);
    ENDS("FAILED", "");
    ASSERT_NO_WRITE(
        assert_in_range(trim("none", FAILED_BYTES), 130000, 260000));
    assert_in_range(trim("failed", FREED), 120000, 240000);
    REDIS("101", "HLEN " KEY);
    assert_in_range(trim("failed", FREED), 12000, 24000);
    READS("0", "end FAILED" MISSED(1100, 1100));
    ASSERT_NO_WRITE(assert_int_equal(trim("failed", FAILED_BYTES), 0));
    ASK("requeue_task", "a", "0");
    READS("7", "wait QUEUED" MISSED(1100, 1093) RESTART(1101, 0));
}

TEST(test_a_shortage_cuts_only_void_values_before_a_retry)
{
    rules_bring("a", "RUNNING", "retry=2");
    EMITS("1", "1", V(7), "2", V(8));
    ENDS("FAILED !0", "");
    ASK("trim", "failed", "1000000000", EVER, EVER, EVER); /* in :retries */
    READS("1", "wait QUEUED" MISSED(2, 1) RESTART(3, 0));
    TAKES("a");
    EMITS("1", "1", V(7));
    COMPLETES("s");
    ENDS("FAILED !0", "");
    ASK("trim", "failed", "1000000000", EVER, EVER, EVER); /* in :retries */
    READS("2", "wait QUEUED" RESTART(3, 0) GOT(4, 7));
}

TEST(test_wrong_calls_write_nothing)
{
    const char *t = rules_bring("a", "RUNNING", "");
    const char *digest = rules_digest();
    EXPECT_START("-INVALID", "emit", "a", t, "1");
    EXPECT_START("-INVALID", "emit", "a", t, "0", "", V(1));
    EXPECT_START("-INVALID", "emit", "a", t, "1", "", V(1), "");
    EXPECT_START("-INVALID", "emit", "a", t, "1", "", V(1), "x", V(1));
    EXPECT_START("-INVALID", "emit", "a", t, "1", "=a\nb", V(1));
    EXPECT_START("-INVALID", "emit", "a", t, "1", "", "7");
    EXPECT("STALE", "emit", "a", "1 old", "1", "", V(1));
    EXPECT_START("-INVALID", "read_stream", "a", "-1");
    EXPECT_START("-INVALID", "watch_stream", "a", "0", "1");
    EXPECT_START("-NOTFOUND", "watch_stream", "b", "0", "77");
    assert_string_equal(rules_digest(), digest);
}

TEST(test_a_follower_is_woken_by_a_value_and_by_the_end)
{
    rules_queue("a", "");
    EXPECT("wait QUEUED", "watch_stream", "a", "0", "77");
    TAKES("a");
    REDIS("a 0", "ZPOPMIN {stint:main}:inbox:77");
    EXPECT("wait RUNNING", "watch_stream", "a", "0", "77");
    REDIS("0", "EXISTS {stint:main}:inbox:77");
    EMITS("1", "1", V(7));
    REDIS("a 0", "ZPOPMIN {stint:main}:inbox:77");
    EXPECT("wait RUNNING" GOT(1, 7), "watch_stream", "a", "0", "77");
    ENDS("COMPLETED", "");
    REDIS("a 0", "ZPOPMIN {stint:main}:inbox:77");
}

TEST(test_a_retry_a_lost_run_and_a_requeue_begin_anew)
{
    const char *old = rules_bring("a", "RUNNING", "retry=2");
    EMITS("1", "1", V(7));
    ENDS("FAILED !0", "");
    READS("1", "wait QUEUED" RESTART(2, 0));
    TAKES("a");
    ASSERT_NO_WRITE(EXPECT("STALE", "emit", "a", old, "2", "2", V(0)));
    ENDS("FAILED !0", "");
    TAKES("a");
    EMITS("1", "1", V(8));
    RUN("release", "w1", "a", rules_ticket("a"));
    TAKES("a");
    EMITS("1", "1", V(9));
    ENDS("COMPLETED", "");
    RUN("requeue_task", "a", "0");
    READS("2", "wait QUEUED" GOT(3, 8) RESTART(4, 0) GOT(5, 9) RESTART(6, 0));
}

TEST(test_what_comes_before_a_state_stays_valid)
{
    rules_bring("a", "RUNNING", "retry=2");
    EMITS("1", "1", V(1));
    ENDS("CONTINUED !0", "0:");
    TAKES("a");
    EMITS("1", "1", V(2));
    RUN("save_state", "a", rules_ticket("a"), "1", "{}");
    EMITS("2", "2", V(3));
    ENDS("FAILED !0", "");
    TAKES("a");
    EMITS("1", "1", V(4));
    ENDS("COMPLETED", "");
    RUN("requeue_task", "a", "0");
    READS("0", "wait QUEUED" GOT(1, 1) GOT(2, 2) GOT(3, 3) RESTART(4, 2)
                   GOT(5, 4) RESTART(6, 0));
}

TEST(test_a_replay_emits_nothing_twice)
{
    rules_bring("a", "RUNNING", "retry=2");
    EMITS("1", "1", V(1));
    COMPLETES("one");
    EMITS("2", "2", V(2));
    ENDS("FAILED !0", "");
    TAKES("a");
    EMITS("1", "1", V(1), "2", V(3), "", V(4));
    ENDS("CONTINUED !next0", "0:");
    TAKES("a");
    EMITS("1", "1", V(1), "2", V(3), "3", V(5));
    READS("0", "wait RUNNING" GOT(1, 1) GOT(2, 2) RESTART(3, 1) GOT(4, 3)
                   GOT(5, 4) GOT(6, 5));
}

TEST(test_a_step_that_runs_again_begins_anew)
{
    rules_bring("a", "RUNNING", "retry=2");
    EMITS("1", "=\"", V(1), "=b", V(2));
    COMPLETES("b");
    ENDS("FAILED !0", "");
    TAKES("a");
    EMITS("1", "=\"", V(3));
    EMITS("2", "=\"", V(4));
    READS("2", "wait RUNNING" OF(3, "\\\"", "\"restart\":true")
                   OF(4, "\\\"", "\"value\":3") OF(5, "\\\"", "\"value\":4"));
    COMPLETES("\"");
    REDIS("6", "HLEN " KEY);
}

TEST(test_a_requeue_from_a_step_keeps_the_values_of_earlier_steps)
{
    rules_bring("a", "RUNNING", "");
    COMPLETES("quiet");
    EMITS("1", "1", V(1), "=a", V(2));
    COMPLETES("a");
    EMITS("3", "2", V(3), "=b", V(4));
    COMPLETES("b");
    EMITS("5", "=c", V(5));
    COMPLETES("c");
    ENDS("COMPLETED", "");
    RUN("requeue_task", "a", "=b");
    TAKES("a");
    EMITS("1", "1", V(1), "2", V(3), "=b", V(6));
    COMPLETES("b");
    READS("5",
          "wait RUNNING" RESTART(6, 2) GOT(7, 3) OF(8, "b", "\"value\":6"));
    ENDS("COMPLETED", "");
    RUN("requeue_task", "a", "=a");
    READS("8", "wait QUEUED" RESTART(9, 0));
}

TEST(test_a_forgotten_step_that_ran_beside_a_kept_one_begins_anew)
{
    rules_bring("a", "RUNNING", "");
    EMITS("1", "=b", V(1), "=a", V(2));
    COMPLETES("a");
    COMPLETES("b");
    ENDS("COMPLETED", "");
    RUN("requeue_task", "a", "=b");
    TAKES("a");
    EMITS("1", "=b", V(3));
    READS("2", "wait RUNNING" OF(3, "b", "\"restart\":true")
                   OF(4, "b", "\"value\":3"));
}

TEST(test_the_oldest_values_are_dropped)
{
    static char value[65000];
    rules_is_quick = 1;
    rules_bring("a", "RUNNING", "");
    snprintf(value, sizeof(value), "{\"value\":\"%064980d\"}", 0);
    for (int n = 1; n <= 130; n++)
        EMITS(rules_text("%d", n), "", value);
    REDIS("129", "HLEN " KEY);
    REDIS("0", "HEXISTS " KEY " 2");
    REDIS("1", "HEXISTS " KEY " 3");
}

TEST(test_the_stream_goes_with_its_task)
{
    rules_bring("a", "RUNNING", "");
    EMITS("1", "1", V(1));
    ENDS("COMPLETED", "");
    RUN("delete_task", "a");
    REDIS("0", "EXISTS " KEY);
}

TEST(test_discard_results_lets_the_stream_expire)
{
    rules_bring("a", "RUNNING", "discard=1");
    EMITS("1", "1", V(1));
    ENDS("COMPLETED", "");
    assert_string_not_equal(rules_redis("TTL " KEY), "-1");
    READS("0", "end COMPLETED" GOT(1, 1));
    RUN("requeue_task", "a", "0");
    REDIS("-1", "TTL " KEY);
    READS("0", "wait QUEUED" MISSED(1, 1) RESTART(2, 0));
}

RULES_MAIN()
