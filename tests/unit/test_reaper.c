/* SPDX-License-Identifier: MIT */
/* The guard against jumps of Redis's clock: what the reaper asks for, by what it
 * has seen. The store notes the call and answers by hand. */
#include <hiredis/hiredis.h>

#include "../test.h"
#include "reaper_group.h"
#include "redis/connection/store.h"
#include "redis/script.h"
#include "text/log.h"

#define EPOCH_MS INT64_C(1700000000000)
#define LEASE_MS 9500
#define BEAT_MS  5000 /* a lease is 1.9 heartbeats */

struct noting {
    struct store store;                    /* first */
    char name[40], before[40], spares[40]; /* of the last call */
    store_reply_fn fn;
    void *arg;
};

static int64_t now_mono_ms;

static int64_t clock_of_test(void)
{
    return now_mono_ms;
}

static void noting_call(struct store *s, int argc, const char *const *argv,
                        const size_t *len, store_reply_fn fn, void *arg)
{
    struct noting *n = (struct noting *)s;
    assert_true(argc > 4);
    snprintf(n->name, sizeof(n->name), "%.*s", (int)len[1], argv[1]);
    n->before[0] = '\0';
    if (argc > 7)
        snprintf(n->before, sizeof(n->before), "%.*s", (int)len[7], argv[7]);
    n->spares[0] = '\0';
    if (argc > 10)
        snprintf(n->spares, sizeof(n->spares), "%.*s", (int)len[10], argv[10]);
    n->fn = fn;
    n->arg = arg;
}

static const struct store_ops noting_ops = {.call = noting_call};

struct setting {
    struct noting noting;
    struct script_caller caller;
    struct log log;
    struct reaper reaper;
};

static void set_up(struct setting *s)
{
    *s = (struct setting){.noting.store.ops = &noting_ops};
    now_mono_ms = 50000;
    script_caller_init(&s->caller, &s->noting.store, NULL);
    reaper_init(&s->reaper, &s->caller, &s->log, "me", 1000, LEASE_MS,
                clock_of_test);
    reaper_add_group(&s->reaper, "main", 4);
    s->reaper.list_mono_ms = INT64_MAX; /* it asks for no others */
}

/* Answers the call that is outstanding with these words. */
static void answer(struct setting *s, const char *const *words, size_t n)
{
    redisReply reply = {.type = REDIS_REPLY_ARRAY, .elements = n};
    redisReply parts[12], *at[12];
    assert_true(n <= 12);
    for (int i = 0; i < s->reaper.n_groups; i++) /* No test is about samples. */
        s->reaper.groups[i]->sample_mono_ms = INT64_MAX / 2;
    for (size_t i = 0; i < n; i++) {
        parts[i] = (redisReply){.type = REDIS_REPLY_STRING,
                                .str = (char *)(uintptr_t)words[i],
                                .len = strlen(words[i])};
        at[i] = &parts[i];
    }
    reply.element = at;
    store_reply_fn fn = s->noting.fn;
    s->noting.fn = NULL;
    assert_non_null(fn);
    fn(&reply, NULL, s->noting.arg);
}

/* It has asked, and hears Redis's time and when the next lease ends. */
static void hear(struct setting *s, int64_t redis_ms, int64_t lease_ms)
{
    char us[32], lease[32];
    snprintf(us, sizeof(us), "%lld000", (long long)redis_ms);
    snprintf(lease, sizeof(lease), "%lld", (long long)lease_ms);
    assert_string_equal(s->noting.name, "stint_wake");
    const char *const words[] = {us, "", lease, "", "", "0", "0", "0"};
    answer(s, words, 8);
}

static void look(struct setting *s, int64_t redis_ms, int64_t lease_ms)
{
    reaper_look(&s->reaper, "main");
    hear(s, redis_ms, lease_ms);
}

static void close_down(struct setting *s)
{
    const char *const none[] = {"1", "0", "0"};
    if (s->noting.fn != NULL)
        answer(s, none, 3);
    reaper_close(&s->reaper);
}

TEST(recover_goes_by_the_time_that_was_seen)
{
    struct setting s;
    set_up(&s);
    look(&s, EPOCH_MS - LEASE_MS, EPOCH_MS + LEASE_MS);
    now_mono_ms += LEASE_MS;
    look(&s, EPOCH_MS, EPOCH_MS - 1);
    assert_string_equal(s.noting.name, "stint_recover");
    /* Not 0, which is Redis's own time when the call arrives. */
    char seen[32];
    snprintf(seen, sizeof(seen), "%lld", (long long)EPOCH_MS);
    assert_string_equal(s.noting.before, seen);
    /* There is more, and both clocks have gone on by 7 ms. */
    now_mono_ms += 7;
    const char *const more[] = {"1", "100", "1"};
    answer(&s, more, 3);
    hear(&s, EPOCH_MS + 7, EPOCH_MS - 1);
    assert_string_equal(s.noting.name, "stint_recover");
    snprintf(seen, sizeof(seen), "%lld", (long long)EPOCH_MS + 7);
    assert_string_equal(s.noting.before, seen);
    close_down(&s);
}

TEST(a_lost_worker_does_not_wait_for_pruning)
{
    struct setting s;
    char us[32];
    set_up(&s);
    look(&s, EPOCH_MS - LEASE_MS, EPOCH_MS + 1);
    now_mono_ms += LEASE_MS;
    snprintf(us, sizeof(us), "%lld000", (long long)EPOCH_MS);
    reaper_look(&s.reaper, "main");
    const char *const prune_is_due[] = {us, "", "", "1", "", "0", "0", "0"};
    const char *const more[] = {"1", "100", "1"};
    answer(&s, prune_is_due, 8);
    assert_string_equal(s.noting.name, "stint_prune");
    now_mono_ms += 5;
    answer(&s, more, 3);
    hear(&s, EPOCH_MS + 5, EPOCH_MS + 1);
    assert_string_equal(s.noting.name, "stint_recover");
    answer(&s, more, 3);
    assert_string_equal(s.noting.name, "stint_prune");
    const char *const none[] = {"1", "0", "0"};
    answer(&s, none, 3);
    hear(&s, EPOCH_MS + 5, EPOCH_MS + LEASE_MS);
    close_down(&s);
}

TEST(tasks_that_expire_in_one_second_are_deleted_together)
{
    struct setting s;
    char us[32], first[32];
    set_up(&s);
    snprintf(first, sizeof(first), "%lld", (long long)EPOCH_MS + 10);
    const char *const words[] = {us, "", "", first, "", "0", "0", "0"};
    for (int64_t ms = 500; ms <= 1000; ms += 500) {
        now_mono_ms += 500;
        snprintf(us, sizeof(us), "%lld000", (long long)(EPOCH_MS + ms));
        reaper_look(&s.reaper, "main");
        answer(&s, words, 8);
        assert_string_equal(s.noting.name,
                            ms < 1000 ? "stint_wake" : "stint_prune");
    }
    close_down(&s);
}

/* At so many ms after the first look, with a lease that ends so many ms after
 * it: is somebody held for lost? */
static int recovers(struct setting *s, int64_t at_ms, int64_t lease_ms)
{
    now_mono_ms = 50000 + at_ms;
    look(s, EPOCH_MS + at_ms, EPOCH_MS + lease_ms);
    const char *const none[] = {"1", "0", "0"};
    if (strcmp(s->noting.name, "stint_recover") != 0)
        return 0;
    int is_spared = EPOCH_MS + lease_ms < strtoll(s->noting.spares, NULL, 10);
    answer(s, none, 3);
    return !is_spared;
}

/* The clock may have jumped just before: who lives renews its lease meanwhile. */
TEST(a_new_reaper_waits_a_lease)
{
    struct setting s;
    set_up(&s);
    assert_false(recovers(&s, 0, -1));
    assert_false(recovers(&s, BEAT_MS, -1));
    assert_false(recovers(&s, LEASE_MS - 1, -1));
    assert_true(recovers(&s, LEASE_MS, -1));
    close_down(&s);
}

/* A lease that was seen to end later, and was not renewed by the heartbeat that
 * a live worker sends, is that of a dead one. */
TEST(but_not_with_leases_that_end_later)
{
    struct setting s;
    set_up(&s);
    assert_false(recovers(&s, 0, 100));
    assert_false(recovers(&s, 200, 100));
    assert_true(recovers(&s, BEAT_MS, 100));
    close_down(&s);
    set_up(&s);
    assert_false(recovers(&s, 0, BEAT_MS + 100));
    assert_false(recovers(&s, BEAT_MS, BEAT_MS + 100));
    assert_true(recovers(&s, BEAT_MS + 101, BEAT_MS + 100));
    close_down(&s);
}

TEST(nobody_is_lost_right_after_a_jump)
{
    struct setting s;
    set_up(&s);
    look(&s, EPOCH_MS, EPOCH_MS + LEASE_MS);
    now_mono_ms += LEASE_MS;
    look(&s, EPOCH_MS + LEASE_MS, EPOCH_MS + 2 * LEASE_MS);
    now_mono_ms += 1000;
    look(&s, EPOCH_MS + 3600000, EPOCH_MS + LEASE_MS);
    assert_string_equal(s.noting.name, "stint_wake");
    now_mono_ms += LEASE_MS - 1;
    look(&s, EPOCH_MS + 3600000 + LEASE_MS - 1, EPOCH_MS + LEASE_MS);
    assert_string_equal(s.noting.name, "stint_wake");
    now_mono_ms += 1;
    look(&s, EPOCH_MS + 3600000 + LEASE_MS, EPOCH_MS + LEASE_MS);
    assert_string_equal(s.noting.name, "stint_recover");
    close_down(&s);
}

/* Sends what is due; the name of the last call, "" if there was none. */
static const char *tick(struct setting *s)
{
    s->noting.name[0] = '\0';
    (void)reaper_tick(&s->reaper, now_mono_ms);
    return s->noting.name;
}

TEST(a_rewind_that_fails_is_not_hurried)
{
    struct setting s;
    const struct stint_err err = {STINT_REDIS, "no"};
    set_up(&s);
    s.reaper.apart = 1; /* no call for the fleet beside it */
    look(&s, EPOCH_MS, EPOCH_MS + LEASE_MS);
    now_mono_ms += 100;
    look(&s, EPOCH_MS - 3600000, EPOCH_MS + LEASE_MS);
    assert_string_equal(tick(&s), "stint_rewind");
    s.noting.fn(NULL, &err, s.noting.arg);
    s.noting.fn = NULL;
    for (int i = 0; i < 199; i++) {
        now_mono_ms++;
        assert_string_not_equal(tick(&s), "stint_rewind");
        if (s.noting.fn != NULL) {
            s.noting.fn(NULL, &err, s.noting.arg);
            s.noting.fn = NULL;
        }
    }
    now_mono_ms++;
    assert_string_equal(tick(&s), "stint_rewind");
    close_down(&s);
}

/* A million of a group, whatever the number of its parts. */
TEST(ended_tasks_are_kept_by_group)
{
    struct setting s;
    set_up(&s);
    reaper_add_group(&s.reaper, "main 4", 6);
    static const char *const kept[] = {"199999", "200000", "250000", "250001"};
    /* Near the maximum, it has the failed tasks counted once a minute. */
    for (int i = 0; i < 4; i++) {
        const char *const words[] = {"1", "", "", "", "", kept[i], "0", "0"};
        reaper_look(&s.reaper, "main~3");
        answer(&s, words, 8);
        assert_string_equal(s.noting.name,
                            i % 2 ? "stint_prune" : "stint_wake");
        if (i == 1) {
            const char *const pruned[] = {"1", "0", "0"};
            answer(&s, pruned, 3);
        }
    }
    assert_string_equal(s.noting.before, "250000");
    close_down(&s);
}

/* A message may have been posted after Redis has answered the first look. */
TEST(a_look_during_another_one_follows_it)
{
    struct setting s;
    set_up(&s);
    const char *const wake[] = {"5000", "", "", "", "", "0", "0", "0"};
    reaper_look(&s.reaper, "main");
    reaper_look(&s.reaper, "main");
    answer(&s, wake, 8);
    assert_string_equal(s.noting.name, "stint_wake");
    answer(&s, wake, 8);
    assert_null(s.noting.fn);
    close_down(&s);
}

/* A requeue that was cut short leaves a message that is not due for minutes. */
TEST(a_message_that_stays_holds_up_no_other_duty)
{
    struct setting s;
    set_up(&s);
    const char *const wake[] = {"5000", "1", "", "", "", "0", "1", "0"};
    reaper_look(&s.reaper, "main");
    answer(&s, wake, 8);
    assert_string_equal(s.noting.name, "stint_messages");
    answer(&s, wake, 1);
    assert_string_equal(s.noting.name, "stint_expire");
    close_down(&s);
}

TEST(a_part_with_other_settings_gets_those_of_part_0)
{
    struct setting s;
    set_up(&s);
    reaper_add_group(&s.reaper, "main 2", 6);
    const char *wake[] = {"1", "",  "", "",  "",        "0",
                          "0", "0", "", "1", "events=5"};
    for (int i = 0; i < 2; i++) {
        reaper_look(&s.reaper, i ? "main~1" : "main");
        answer(&s, wake, 11);
        assert_null(s.noting.fn);
    }
    wake[10] = "";
    reaper_look(&s.reaper, "main~1");
    answer(&s, wake, 11);
    assert_string_equal(s.noting.name, "stint_set_parts");
    const char *const first[] = {"1", "OK", "2", "0",       "2",
                                 "0", "0",  "0", "events=6"};
    answer(&s, first, 9);
    assert_string_equal(s.noting.name, "stint_set_parts");
    assert_string_equal(s.noting.spares, "events=6");
    close_down(&s);
}

/* Of a step that another reaper has followed nothing is left for the next. */
TEST(steps_do_not_add_up)
{
    struct setting s;
    set_up(&s);
    s.reaper.apart = 1;
    look(&s, EPOCH_MS, EPOCH_MS + LEASE_MS);
    look(&s, EPOCH_MS - 7200000, EPOCH_MS + LEASE_MS);
    now_mono_ms += 100 * LEASE_MS; /* and it did not lead */
    look(&s, EPOCH_MS + 100 * LEASE_MS, EPOCH_MS + LEASE_MS);
    look(&s, EPOCH_MS + 100 * LEASE_MS - 3600000, EPOCH_MS + LEASE_MS);
    assert_string_equal(tick(&s), "stint_rewind");
    assert_string_equal(s.noting.before, "3600000");
    close_down(&s);
}

/* Of two steps soon after each other the first may be followed or not: the last
 * one is followed by itself, then the one before. */
TEST(steps_are_followed_one_by_one)
{
    struct setting s;
    const char *const done[] = {"1", "2", "0", "0"};
    set_up(&s);
    s.reaper.apart = 1;
    look(&s, EPOCH_MS, EPOCH_MS + LEASE_MS);
    look(&s, EPOCH_MS - 7200000, EPOCH_MS + LEASE_MS);
    look(&s, EPOCH_MS - 10800000, EPOCH_MS + LEASE_MS);
    assert_string_equal(tick(&s), "stint_rewind");
    assert_string_equal(s.noting.before, "3600000");
    answer(&s, done, 4);
    assert_string_equal(tick(&s), "stint_rewind");
    assert_string_equal(s.noting.before, "7200000");
    answer(&s, done, 4);
    assert_string_not_equal(tick(&s), "stint_rewind");
    close_down(&s);
}

TEST(small_steps_are_waited_for)
{
    struct setting s;
    set_up(&s);
    look(&s, EPOCH_MS, EPOCH_MS + LEASE_MS);
    now_mono_ms += 100;
    look(&s, EPOCH_MS - 3 * LEASE_MS, EPOCH_MS + LEASE_MS);
    assert_string_not_equal(tick(&s), "stint_rewind");
    close_down(&s);
}

TEST_MAIN(NO_FIXTURES)
