/* SPDX-License-Identifier: MIT */
/* What a group has counted does not depend on over how many parts it is spread
 * today: 1, 4, 1 and 4 in turn. And what is forgotten is gone in all of them. */
#include "redis/part.h"

#include "handle.h"

static int parts = 1;

/* Calls a rule for the part of an id as a worker does. Returns element i. */
static char *rule(const char *id, int i, const char *verb, int n, ...)
{
    const char *argv[20] = {"FCALL", NULL, "1", NULL, "1", "0"};
    char name[40], key[160], part[STINT_NAME_LEN + 1];
    va_list ap;
    part_name(part, "main", part_of_id(id, parts));
    snprintf(name, sizeof(name), "stint_%s", verb);
    snprintf(key, sizeof(key), "{stint:%s}", part);
    argv[1] = name;
    argv[3] = key;
    va_start(ap, n);
    for (int k = 0; k < n; k++)
        argv[6 + k] = va_arg(ap, const char *);
    va_end(ap);
    redisReply *r = redisCommandArgv(redis, 6 + n, argv, NULL);
    assert_non_null(r);
    if (r->type != REDIS_REPLY_ARRAY)
        fail_msg("%s: %s", verb, r->str);
    char *text = strdup(r->elements > (size_t)i ? r->element[i]->str : "");
    freeReplyObject(r);
    return text;
}

/* The reaper looks at all parts there are, each time a little later. A worker
 * serves them: of a group that has nothing there are no samples. */
static void sample_parts(void)
{
    static long long at_ms;
    redisReply *t = redisCommand(redis, "TIME");
    if (at_ms == 0)
        at_ms = (atoll(t->element[0]->str) - 1800) * 1000;
    freeReplyObject(t);
    at_ms += 30000;
    for (int k = 0; k < parts; k++) {
        char part[STINT_NAME_LEN + 1];
        part_name(part, "main", k);
        freeReplyObject(redisCommand(redis,
                                     "FCALL stint_heartbeat 1 "
                                     "{stint:%s} 1 0 w 60000 0",
                                     part));
        freeReplyObject(redisCommand(redis,
                                     "FCALL stint_sample 1 {stint:%s} "
                                     "1 %lld",
                                     part, at_ms));
        freeReplyObject(redisCommand(redis,
                                     "FCALL stint_heartbeat 1 "
                                     "{stint:%s} 1 0 w 0 0",
                                     part));
    }
}

/* Eight tasks are queued, run, and are deleted. */
static void run_eight(const char *ids)
{
    for (int i = 0; i < 8; i++) {
        struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
        struct stint_err err = {0};
        char id[16], ticket[60];
        snprintf(id, sizeof(id), "%s%d", ids, i);
        o.function = "f";
        o.id = id;
        if (stint_queue_task(s, &o, NULL, NULL, &err))
            fail_msg("%s", err.text);
        free(rule(id, 0, "heartbeat", 3, "w", "60000", "0"));
        char *record = rule(id, 4, "assign", 5, "w", "t", "1", "0", "f");
        assert_int_equal(sscanf(record, "RUNNING %59[^ ] t", ticket), 1);
        strcat(ticket, " t");
        char *word =
            rule(id, 1, "report", 5, "w", id, ticket, "COMPLETED @f", "");
        assert_string_equal(word, "OK");
        free(word);
        free(record);
        free(rule(id, 0, "heartbeat", 3, "w", "0", "0"));
        assert_int_equal(stint_delete_task(s, "main", id, &err), 0);
    }
    sample_parts();
}

static int see_stats(const struct stint_stats *t, void *arg)
{
    if (strcmp(t->group, "main") == 0)
        *(int64_t *)arg = t->completed;
    return 0;
}

static int see_measure(const struct stint_measure *m, void *arg)
{
    if (strcmp(m->function, "f") == 0)
        *(int64_t *)arg = m->completed;
    return 0;
}

static int see_point(const struct stint_point *p, void *arg)
{
    *(int64_t *)arg += p->completed;
    return 0;
}

/* By its name and among all, by a handle that is new and by one that is not. */
static void counts_are(int64_t wanted)
{
    for (int is_new = 0; is_new < 2; is_new++) {
        struct stint_err err = {0};
        for (int i = 0; i < 2; i++) {
            const char *group = i == 0 ? NULL : "main";
            int64_t completed = -1, measured = -1;
            assert_int_equal(stint_stats(s, group, see_stats, &completed, &err),
                             0);
            assert_int_equal(completed, wanted);
            assert_int_equal(
                stint_measures(s, group, see_measure, &measured, &err), 0);
            assert_int_equal(measured, wanted);
        }
        int64_t were = 0;
        assert_int_equal(
            stint_history(s, "main", STINT_HOUR, NULL, see_point, &were, &err),
            0);
        assert_int_equal(were, wanted);
        stint_close(s);
        struct stint_options o = STINT_OPTIONS_INIT;
        o.url = server.url;
        s = stint_open(&o, &err);
        assert_non_null(s);
    }
}

static void set_parts(int n)
{
    struct stint_err err = {0};
    uint64_t checked, faults;
    if (stint_set_parts(s, "main", n, &err))
        fail_msg("%d parts: %s", n, err.text);
    parts = n;
    sample_parts();
    assert_int_equal(stint_fsck(s, NULL, NULL, &checked, &faults, &err), 0);
    assert_int_equal(faults, 0);
}

TEST(counts_stay)
{
    sample_parts();
    run_eight("a");
    counts_are(8);
    set_parts(4);
    counts_are(8);
    run_eight("b");
    counts_are(16);
    set_parts(1);
    counts_are(16);
    run_eight("c");
    counts_are(24);
    set_parts(4);
    counts_are(24);
    set_parts(2);
    counts_are(24);
}

TEST(nothing_is_left)
{
    struct stint_err err = {0};
    assert_int_equal(stint_pause_group(s, "main", &err), 0);
    if (stint_forget_group(s, "main", NULL, &err))
        fail_msg("%s", err.text);
    redisReply *r = redisCommand(redis, "KEYS {stint:main*");
    for (size_t i = 0; i < r->elements; i++) /* :changed goes by itself */
        if (strstr(r->element[i]->str, ":changed") == NULL)
            fail_msg("%s is left", r->element[i]->str);
    freeReplyObject(r);
    r = redisCommand(redis, "EXISTS {stint}:parts {stint}:groups");
    assert_int_equal(r->integer, 0);
    freeReplyObject(r);
}

TEST_MAIN(.up = handle_up, .down = handle_down)
