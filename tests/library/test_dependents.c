/* SPDX-License-Identifier: MIT */
/* The library and tasks that depend on others: purged and stopped by the
 * hundred, queued again, in groups that are forgotten. */
#include "links/parents.h"

#include "bounds.h"
#include "handle.h"

static struct stint_err err;

static int clean(void **state)
{
    err = (struct stint_err){0};
    return handle_clean(state);
}

/* ---- Tasks ------------------------------------------------------------------ */

static struct {
    stint_task *at[4000];
    size_t n;
} batch;

/* One more for the next queue_batch; the JSON in single quotes. */
static void add(const char *format, ...)
{
    struct stint_errors errors = {0};
    char json[1000];
    va_list ap;
    va_start(ap, format);
    vsnprintf(json, sizeof(json), format, ap);
    va_end(ap);
    for (char *p = json; *p != '\0'; p++)
        *p = *p == '\'' ? '"' : *p;
    stint_task *t = stint_task_from_json(json, strlen(json), &errors, &err);
    if (t == NULL)
        fail_msg("%s: %s", json, err.text);
    batch.at[batch.n++] = t;
}

static void queue_batch(void)
{
    size_t n, bad;
    if (stint_queue_tasks(s, batch.at, batch.n, &n, &bad, NULL, NULL, &err))
        fail_msg("%s", err.text);
    while (batch.n > 0)
        stint_task_free(batch.at[--batch.n]);
}

static const char *status(const char *group, const char *id)
{
    static char word[12];
    struct stint_status *t = stint_task_status(s, group, id, 0, &err);
    snprintf(word, sizeof(word), "%s", t != NULL ? t->status : "");
    stint_status_free(t);
    return word;
}

static const char *text_of(const char *id)
{
    static char text[400];
    redisReply *r = redisCommand(redis, "HGET {stint:main}:task %s", id);
    snprintf(text, sizeof(text), "%s", r->str);
    freeReplyObject(r);
    return text;
}

/* ---- A worker that takes all that is due, whenever it is asked ---------------- */

static struct {
    char ids[4000][32];
    int n;
} taken;

static void take_of(const char *group)
{
    freeReplyObject(redisCommand(
        redis, "FCALL stint_heartbeat 1 {stint:%s} 1 0 w1 60000 0", group));
    redisReply *r = redisCommand(
        redis, "FCALL stint_assign 1 {stint:%s} 1 0 w1 t 1000 0 f", group);
    assert_int_equal(r->type, REDIS_REPLY_ARRAY);
    for (size_t i = 3; i < r->elements; i += 3)
        snprintf(taken.ids[taken.n++], 32, "%s", r->element[i]->str);
    freeReplyObject(r);
}

static const char *const parts[] = {"main", "main~1", "main~2", "main~3"};

static void take(void)
{
    for (int i = 0; i < 4; i++)
        take_of(parts[i]);
}

/* What groups and parts have to tell each other. */
static void deliver(void)
{
    for (int i = 0; i < 4; i++)
        parents_deliver(s, parts[i]);
    parents_deliver(s, "other");
}

static int is_taken(const char *id)
{
    for (int i = 0; i < taken.n; i++)
        if (strcmp(taken.ids[i], id) == 0)
            return 1;
    return 0;
}

/* ---- Stopping and deleting many ------------------------------------------------ */

static void on_task(const char *group, const char *id,
                    const struct stint_err *why, void *arg)
{
    (void)group, (void)arg;
    if (why != NULL)
        fail_msg("%s: %s", id, why->text);
    take();
}

/* All steps; the worker takes what is due between them and after each task. */
static struct stint_acted act(const char *action,
                              struct stint_search_options filter, size_t limit)
{
    struct stint_acted sum = STINT_ACTED_INIT, step = STINT_ACTED_INIT;
    struct stint_act_options o = STINT_ACT_OPTIONS_INIT;
    char *cursor = NULL, *next = NULL;
    int steps = 0;
    o.action = action;
    o.filter = &filter;
    o.on_task = on_task;
    o.limit = limit;
    taken.n = 0;
    do {
        o.cursor = cursor;
        if (stint_act(s, &o, &step, &next, &err))
            fail_msg("%s: %s", action, err.text);
        free(cursor);
        cursor = next;
        sum.matched += step.matched;
        sum.done += step.done;
        sum.failed += step.failed;
        take();
        assert_true(++steps < 300);
    } while (cursor != NULL);
    return sum;
}

#define FILTER(...)                                                            \
    (struct stint_search_options)                                              \
    {                                                                          \
        .size = sizeof(struct stint_search_options), __VA_ARGS__               \
    }

/* 20 parents that are due later, 800 children that run however those end, and a
 * grandchild of every fourth. Some are of another priority. */
static void queue_families(int n_parts)
{
    assert_int_equal(stint_set_parts(s, "main", n_parts, &err), 0);
    for (int i = 0; i < 20; i++)
        add("{'function':'f','id':'p%d','start_time':'+%dm','tags':['x']}", i,
            1 + i * 7);
    for (int i = 0; i < 800; i++)
        add("{'function':'f','id':'c%d','depends_on':['p%d'],'tags':['x'],"
            "'start_time':'+%dm','on_dependency':'run','priority':%d}",
            i, i % 20, i % 3 == 0 ? 90 : 0, i % 2);
    for (int i = 0; i < 200; i++)
        add("{'function':'f','id':'g%d','depends_on':['c%d'],'tags':['x'],"
            "'on_dependency':'run'}",
            i, i * 4);
    queue_batch();
}

TEST(test_stopped_do_not_run)
{
    static const char *const actions[] = {"stop", "delete"};
    for (int i = 0; i < 4; i++) {
        clean(state);
        queue_families(i < 2 ? 1 : 3);
        struct stint_acted a =
            act(actions[i % 2], FILTER(.group = "main", .status = "QUEUED"),
                i < 2 ? 0 : 90);
        assert_int_equal(taken.n, 0);
        assert_int_equal(a.matched, 1020);
        assert_int_equal(a.done, 1020);
        assert_string_equal(status("main", "p19"), i % 2 ? "" : "STOPPED");
        assert_string_equal(status("main", "g199"), i % 2 ? "" : "STOPPED");
    }
}

/* Children that do not fit go on as if each parent had been stopped by itself:
 * at once. */
TEST(test_others_run_at_once)
{
    assert_int_equal(stint_set_parts(s, "main", 3, &err), 0);
    for (int i = 0; i < 20; i++)
        add("{'function':'f','id':'p%d','start_time':'+1h','tags':['x']}", i);
    for (int i = 0; i < 200; i++)
        add("{'function':'f','id':'c%d','depends_on':['p%d'],'tags':['%s'],"
            "'on_dependency':'run'}",
            i, i % 20, i % 2 ? "x" : "y");
    queue_batch();
    struct stint_acted a = act("stop", FILTER(.tag = "x"), 0);
    assert_int_equal(a.done, 120);
    deliver(); /* to children in other parts */
    take();
    assert_int_equal(taken.n, 100);
    for (int i = 0; i < 200; i += 2) {
        char id[8];
        snprintf(id, sizeof(id), "c%d", i);
        assert_true(is_taken(id));
    }
}

/* By when they are due: what was put off fits still, and nothing else does. */
TEST(test_stopped_by_time)
{
    for (int i = 0; i < 300; i++) {
        add("{'function':'f','id':'p%d','start_time':'+%dm'}", i,
            i < 200 ? 1 : 90);
        add("{'function':'f','id':'c%d','depends_on':['p%d'],"
            "'on_dependency':'run','start_time':'+%dm'}",
            i, i,
            i < 100   ? 0
            : i < 200 ? 40
                      : 70);
    }
    queue_batch();
    struct stint_acted a = act("delete", FILTER(.until = "+1h"), 50);
    assert_int_equal(taken.n, 0);
    assert_int_equal(a.done, 400);
    assert_int_equal(a.matched, 400);
    assert_string_equal(status("main", "c99"), "");
    assert_string_equal(status("main", "c199"), "");
    assert_string_equal(status("main", "c200"), "QUEUED");
    assert_string_equal(status("main", "p200"), "QUEUED");
}

/* Where nothing waits for others, one step does it. */
TEST(test_one_step)
{
    static const char *const ids[] = {"a", NULL};
    for (int i = 0; i < 2; i++) {
        struct stint_search_options filter =
            FILTER(.id = ids[i], .function = "f");
        struct stint_act_options o = STINT_ACT_OPTIONS_INIT;
        struct stint_acted acted = STINT_ACTED_INIT;
        char *cursor;
        add("{'function':'f','id':'a'}");
        queue_batch();
        o.action = "delete";
        o.filter = &filter;
        assert_int_equal(stint_act(s, &o, &acted, &cursor, &err), 0);
        assert_int_equal(acted.done, 1);
        assert_null(cursor);
    }
}

/* ---- The same ids again ----------------------------------------------------------- */

/* In a group of four parts, most parents are in another one than their child. What
 * they had to tell the first children does not concern the second. */
TEST(test_purged_and_queued_again)
{
    assert_int_equal(stint_set_parts(s, "main", 4, &err), 0);
    for (int round = 0; round < 3; round++) {
        for (int i = 0; i < 40; i++) {
            add("{'function':'f','id':'p%d'}", i);
            add("{'function':'f','id':'c%d','depends_on':['p%d']%s}", i, i,
                i % 2 ? ",'on_dependency':'run'" : "");
        }
        queue_batch();
        if (round < 2) {
            struct stint_act_options o = STINT_ACT_OPTIONS_INIT;
            struct stint_acted acted = STINT_ACTED_INIT;
            char *cursor = NULL;
            o.action = "delete";
            o.filter = &FILTER(.group = "main");
            do {
                char *at = cursor;
                o.cursor = at;
                assert_int_equal(stint_act(s, &o, &acted, &cursor, &err), 0);
                free(at);
            } while (cursor != NULL);
        }
    }
    deliver();
    taken.n = 0;
    take();
    assert_int_equal(taken.n, 40);
    for (int i = 0; i < taken.n; i++)
        assert_int_equal(taken.ids[i][0], 'p');
    for (int i = 0; i < 40; i++) {
        char id[8];
        snprintf(id, sizeof(id), "c%d", i);
        assert_string_equal(status("main", id), "QUEUED");
    }
}

/* A chain that fails with its first task is stopped from its end. */
TEST(test_chain)
{
    add("{'function':'f','id':'t0','start_time':'+1h'}");
    for (int i = 1; i < 60; i++)
        add("{'function':'f','id':'t%d','depends_on':['t%d']}", i, i - 1);
    queue_batch();
    struct stint_acted a = act("stop", FILTER(.group = "main"), 0);
    assert_int_equal(a.done, 60);
    assert_string_equal(status("main", "t59"), "STOPPED");
}

/* ---- Groups that are forgotten ------------------------------------------------------- */

/* Runs the only task that is due in the group, and reports it. */
static void run_one(const char *group, const char *id)
{
    taken.n = 0;
    take_of(group);
    assert_int_equal(taken.n, 1);
    assert_string_equal(taken.ids[0], id);
    redisReply *r = redisCommand(redis, "HGET {stint:%s}:state %s", group, id);
    char fence[24], token[24], ticket[50];
    assert_int_equal(sscanf(r->str, "RUNNING %23s %23s", fence, token), 2);
    freeReplyObject(r);
    snprintf(ticket, sizeof(ticket), "%s %s", fence, token);
    freeReplyObject(redisCommand(
        redis, "FCALL stint_report 1 {stint:%s} 1 0 w1 %s %s COMPLETED %s",
        group, id, ticket, ""));
    freeReplyObject(redisCommand(
        redis, "FCALL stint_heartbeat 1 {stint:%s} 1 0 w1 0 0", group));
    assert_string_equal(status(group, id), "COMPLETED");
}

/* After each task, another client requeues the next one, which then completes. */
static void overtake(const struct stint_status *t, void *arg)
{
    (void)t;
    freeReplyObject(
        redisCommand(redis, "FCALL stint_stop_task 1 {stint:main} 1 0 first"));
    freeReplyObject(
        redisCommand(redis, "FCALL stint_requeue_task 1 {stint:main} 1 0 %s 0",
                     (char *)arg));
    run_one("main", arg);
}

TEST(test_a_requeue_of_many_that_is_overtaken)
{
    struct stint_act_options o = STINT_ACT_OPTIONS_INIT;
    struct stint_acted acted = STINT_ACTED_INIT;
    char *cursor, *next, id[] = "second";
    add("{'function':'f','id':'first'}");
    add("{'function':'f','id':'second'}");
    queue_batch();
    assert_int_equal(act("stop", FILTER(.group = "main"), 0).done, 2);
    o.action = "requeue";
    o.filter = &FILTER(.status = "STOPPED");
    o.limit = 1;
    o.on_found = overtake;
    o.arg = id;
    assert_int_equal(stint_act(s, &o, &acted, &cursor, &err), 0);
    o.cursor = cursor;
    assert_int_equal(stint_act(s, &o, &acted, &next, &err), 0);
    free(cursor);
    assert_null(next);
    assert_int_equal(acted.done, 0);
    assert_string_equal(status("main", id), "COMPLETED");
}

TEST(test_a_requeue_leaves_what_completes_meanwhile)
{
    struct stint_act_options o = STINT_ACT_OPTIONS_INIT;
    char *cursor, *next;
    add("{'function':'f','id':'a'}");
    queue_batch();
    run_one("main", "a");
    o.action = "requeue";
    o.filter = &FILTER(.status = "COMPLETED");
    o.limit = 1;
    assert_int_equal(stint_act(s, &o, NULL, &cursor, &err), 0);
    run_one("main", "a");
    add("{'function':'f','id':'late'}");
    queue_batch();
    run_one("main", "late");
    o.cursor = cursor;
    assert_int_equal(stint_act(s, &o, NULL, &next, &err), 0);
    free(cursor);
    assert_null(next);
    assert_string_equal(status("main", "a"), "COMPLETED");
    assert_string_equal(status("main", "late"), "COMPLETED");
}

static int64_t waits(void)
{
    redisReply *r = redisCommand(redis, "ZCARD {stint:main}:waiting");
    int64_t n = r->integer;
    freeReplyObject(r);
    return n;
}

/* What it has to tell, and what others ask it, is delivered first. */
TEST(test_forget_a_group_of_parents)
{
    uint64_t n;
    for (int is_asked = 0; is_asked < 2; is_asked++) {
        clean(state);
        add("{'function':'f','id':'p','group_name':'other'}");
        add("{'function':'g','id':'near'}");
        queue_batch();
        if (is_asked) /* by a client that died before it told the other group */
            freeReplyObject(redisCommand(
                redis,
                "FCALL stint_queue_task 1 {stint:main} 1 0 0 c f +0 %s "
                "after=other/p {}",
                ""));
        else
            add("{'function':'f','id':'c','depends_on':['other/p']}");
        queue_batch();
        assert_int_equal(waits(), 1);
        run_one("other", "p");
        assert_int_equal(waits(), 1); /* there is no reaper here */
        assert_int_equal(stint_forget_group(s, "other", &n, &err), 0);
        assert_int_equal(n, 1);
        assert_int_equal(waits(), 0);
        assert_string_equal(status("main", "c"), "QUEUED");
        freeReplyObject(redisCommand(redis, "DEL {stint:other}:workers"));
        redisReply *r = redisCommand(redis, "KEYS {stint:other}*");
        assert_int_equal(r->elements, 0);
        freeReplyObject(r);
    }
}

/* More children than a step tells: somebody else does that. */
TEST(test_forget_a_group_that_is_telling)
{
    uint64_t n = 7;
    add("{'function':'f','id':'p','group_name':'other'}");
    for (int i = 0; i < 200; i++)
        add("{'function':'f','id':'c%d','depends_on':['p']}", i);
    queue_batch();
    run_one("other", "p");
    assert_int_equal(stint_forget_group(s, "other", &n, &err), -1);
    assert_int_equal(err.code, STINT_STATE);
    assert_non_null(strstr(err.text, "try again"));
    assert_string_equal(status("other", "p"), "COMPLETED");
    for (int i = 0; i < 2; i++)
        freeReplyObject(
            redisCommand(redis, "FCALL stint_settle 1 {stint:other} 1 0 9"));
    assert_int_equal(stint_forget_group(s, "other", &n, &err), 0);
    assert_int_equal(n, 1);
    assert_int_equal(waits(), 0);
}

/* ---- Calls that are repeated -------------------------------------------- */

static enum stint_code queue_again(const char *id, const char *parent)
{
    struct stint_err why = {0};
    size_t n, bad;
    add("{'function':'f','id':'%s','depends_on':['%s']}", id, parent);
    int rc =
        stint_queue_tasks_again(s, batch.at, 1, &n, &bad, NULL, NULL, &why);
    stint_task_free(batch.at[--batch.n]);
    return rc == 0 ? STINT_OK : why.code;
}

TEST(test_again_after_the_parent_was_deleted)
{
    static const char *const cases[][2] = {
        {"main", "main/p"}, {"other", "other/p"}, {"main", "p"}};
    for (int i = 0; i < 3; i++) {
        clean(state);
        add("{'function':'f','id':'p','group_name':'%s'}", cases[i][0]);
        queue_batch();
        assert_int_equal(queue_again("c", cases[i][1]), STINT_OK);
        assert_int_equal(stint_delete_task(s, cases[i][0], "p", &err), 0);
        assert_int_equal(queue_again("c", cases[i][1]), STINT_OK);
        assert_int_equal(queue_again("new", cases[i][1]), STINT_NOT_FOUND);
    }
}

static const struct store_ops *real_ops;
static int calls_to_crash;

/* One call fails, and Redis comes back without the link to the child. */
static void crashing_call(struct store *store, int argc,
                          const char *const *argv, const size_t *argv_len,
                          store_reply_fn fn, void *arg)
{
    if (--calls_to_crash != 0) {
        real_ops->call(store, argc, argv, argv_len, fn, arg);
        return;
    }
    freeReplyObject(redisCommand(redis, "DEL {stint:other}:children:p"));
    fn(NULL, &(struct stint_err){.code = STINT_UNKNOWN}, arg);
}

/* The calls: the messages, the link, its answers, the receipt. */
TEST(test_redis_forgets_a_delivery)
{
    for (int call = 1; call <= 4; call++) {
        clean(state);
        add("{'function':'f','id':'p','group_name':'other'}");
        queue_batch();
        freeReplyObject(redisCommand(
            redis,
            "FCALL stint_queue_task 1 {stint:main} 1 0 0 c f +0 %s "
            "after=other/p {}",
            ""));
        real_ops = s->store->ops;
        struct store_ops ops = *real_ops;
        ops.call = crashing_call;
        calls_to_crash = call;
        s->store->ops = &ops;
        parents_deliver(s, "main");
        s->store->ops = real_ops;
        assert_true(calls_to_crash <= 0);
        assert_int_equal(waits(), 1);
        run_one("other", "p");
        parents_deliver(s, "other");
        assert_int_equal(waits(), 0);
    }
}

/* Redis has lost the batch, and the name of its home, so no reaper looks there. */
TEST(test_an_interrupted_delivery_leaves_no_answer_behind)
{
    freeReplyObject(redisCommand(redis, "ZADD {stint:other}:messages 1 %s",
                                 "counted main @b other 5,1,busy,0"));
    real_ops = s->store->ops;
    struct store_ops ops = *real_ops;
    ops.call = crashing_call;
    calls_to_crash = 2;
    s->store->ops = &ops;
    parents_deliver(s, "other");
    s->store->ops = real_ops;
    assert_true(calls_to_crash < 0);
    redisReply *r = redisCommand(
        redis, "EXISTS {stint:main}:messages {stint:other}:messages");
    assert_int_equal(r->integer, 0);
    freeReplyObject(r);
}

static int most_words;

static void measuring_call(struct store *store, int argc,
                           const char *const *argv, const size_t *argv_len,
                           store_reply_fn fn, void *arg)
{
    most_words = argc > most_words ? argc : most_words;
    real_ops->call(store, argc, argv, argv_len, fn, arg);
}

/* test_bounded shows that a call with CHUNK_TIED_MAX of them is short enough. */
TEST(test_unique_tasks_and_children_are_queued_in_small_calls)
{
    enum { WORDS_A_TASK = 6 };
    static const char *const ties[] = {"'unique':true", "'depends_on':['p']"};
    add("{'function':'f','id':'p'}");
    queue_batch();
    for (int k = 0; k < 2; k++) {
        for (int i = 0; i < 250; i++)
            add("{'function':'f','args':[%d],%s}", i, ties[k]);
        real_ops = s->store->ops;
        struct store_ops ops = *real_ops;
        ops.call = measuring_call;
        most_words = 0;
        s->store->ops = &ops;
        queue_batch();
        s->store->ops = real_ops;
        assert_in_range(most_words / WORDS_A_TASK, CHUNK_TIED_MAX / 2,
                        CHUNK_TIED_MAX + 1);
    }
}

/* ---- Names ------------------------------------------------------------------------- */

TEST(test_parent_named_by_id_alone)
{
    add("{'function':'f','id':'far','group_name':'other'}");
    add("{'function':'f','id':'near'}");
    queue_batch();
    add("{'function':'f','id':'c','args':[{'depends_on':['far']},1.1],"
        "'depends_on':['near','far'],'tags':['x']}");
    add("{'function':'f','id':'d','depends_on':['late','near']}");
    add("{'function':'f','id':'late','group_name':'other'}");
    queue_batch();
    assert_string_equal(text_of("c"), "f {\"args\":[{\"depends_on\":[\"far\"]},"
                                      "1.1],\"depends_on\":[\"near\","
                                      "\"other/far\"],\"tags\":[\"x\"]}");
    assert_string_equal(text_of("d"),
                        "f {\"depends_on\":[\"other/late\",\"near\"]}");
}

/* ---- Many parents ------------------------------------------------------------------ */

static int calls(void)
{
    redisReply *r = redisCommand(redis, "INFO commandstats");
    const char *at = strstr(r->str, "cmdstat_fcall:calls=");
    int n = at != NULL ? atoi(at + strlen("cmdstat_fcall:calls=")) : 0;
    freeReplyObject(r);
    return n;
}

/* 300 children of the same 100 parents: 500 parents a call, so 60 of them, and a few
 * to ask for the parents. */
TEST(test_many_parents)
{
    char names[1000] = "'p0'";
    for (int i = 1; i < 100; i++)
        sprintf(names + strlen(names), ",'p%d'", i);
    for (int i = 0; i < 100; i++)
        add("{'function':'f','id':'p%d'}", i);
    queue_batch();
    int before = calls();
    for (int i = 0; i < 300; i++)
        add("{'function':'f','id':'c%d','depends_on':[%s]}", i, names);
    queue_batch();
    assert_in_range(calls() - before, 60, 70);
    taken.n = 0;
    take();
    assert_int_equal(taken.n, 100);
}

/* ---- Changes of many tasks that move, and of batches --------------------------- */

static int count(const char *status)
{
    redisReply *r = redisCommand(redis, "HGET {stint:main}:ended %s", status);
    int n = r->type == REDIS_REPLY_STRING ? atoi(r->str) : 0;
    freeReplyObject(r);
    return n;
}

TEST(test_a_chain_of_several_pages_is_stopped_whole)
{
    add("{'function':'f','id':'t0','start_time':'+1h'}");
    for (int i = 1; i < 300; i++)
        add("{'function':'f','id':'t%d','depends_on':['t%d']}", i, i - 1);
    queue_batch();
    assert_int_equal(act("stop", FILTER(.status = "QUEUED"), 70).done, 300);
    assert_int_equal(count("STOPPED"), 300);
}

/* Each task that is disabled lets the next one out of the line. */
TEST(test_tasks_that_move_are_not_missed)
{
    struct stint_limit_options limit = STINT_LIMIT_OPTIONS_INIT;
    struct stint_act_options o = STINT_ACT_OPTIONS_INIT;
    char *cursor = NULL, *next = NULL;
    limit.running = 5;
    assert_int_equal(stint_set_limit(s, "main", "api", &limit, &err), 0);
    for (int i = 0; i < 100; i++)
        add("{'function':'f','id':'t%d','limits':['api']}", i);
    queue_batch();
    o.action = "disable";
    o.filter = &FILTER(.group = "main");
    o.limit = 20;
    do {
        o.cursor = cursor;
        assert_int_equal(stint_act(s, &o, NULL, &next, &err), 0);
        free(cursor);
    } while ((cursor = next) != NULL);
    redisReply *r = redisCommand(redis, "ZCARD {stint:main}:held");
    assert_int_equal(r->integer, 100);
    freeReplyObject(r);
}

/* The later phases must not take the id for a prefix. */
TEST(test_an_id_means_one_task_to_the_end)
{
    add("{'function':'f','id':'p','start_time':'+1h'}");
    add("{'function':'f','id':'c1','depends_on':['p']}");
    add("{'function':'f','id':'c10','depends_on':['p']}");
    queue_batch();
    assert_int_equal(act("delete", FILTER(.id = "c1"), 0).done, 1);
    assert_string_equal(status("main", "c10"), "QUEUED");
}

/* Tasks wait at a limit that nobody has set. This one restricts nothing. */
static void limit_make_known(const char *name)
{
    assert_int_equal(stint_set_limit(s, "main", name, NULL, &err), 0);
}

TEST(test_a_key_is_requeued_in_its_order)
{
    struct stint_act_options o = STINT_ACT_OPTIONS_INIT;
    char *cursor = NULL, *next = NULL;
    limit_make_known("one");
    for (int i = 0; i < 60; i++)
        add("{'function':'f','id':'t%d','limits':['one'],'start_time':'+1h'}",
            i * 7 % 60);
    queue_batch();
    assert_int_equal(act("stop", FILTER(.group = "main"), 0).done, 60);
    o.action = "requeue";
    o.filter = &FILTER(.status = "STOPPED");
    o.limit = 10;
    do {
        o.cursor = cursor;
        assert_int_equal(stint_act(s, &o, NULL, &next, &err), 0);
        free(cursor);
    } while ((cursor = next) != NULL);
    for (int i = 0; i < 4; i++)
        take();
    assert_int_equal(taken.n, 60);
    for (int i = 0; i < 60; i++)
        assert_int_equal(atoi(taken.ids[i] + 1), i * 7 % 60);
}

TEST(test_dependents_are_requeued_in_their_order)
{
    add("{'function':'f','id':'p'}");
    for (int i = 0; i < 14; i++)
        add("{'function':'f','id':'t%d','limits':['one'],'depends_on':['p']}",
            i);
    queue_batch();
    assert_int_equal(stint_stop_task(s, "main", "p", &err), 0);
    struct stint_act_options o = STINT_ACT_OPTIONS_INIT;
    char *cursor = NULL;
    o.action = "requeue";
    o.filter = &FILTER(.id = "p", .status = "STOPPED");
    o.dependents = 1;
    assert_int_equal(stint_act(s, &o, NULL, &cursor, &err), 0);
    redisReply *r = redisCommand(redis, "ZRANGE {stint:main}:waiting 0 -1");
    assert_int_equal(r->elements, 14);
    for (int i = 0; i < 14; i++)
        assert_int_equal(atoi(r->element[i]->str + 1), i);
    freeReplyObject(r);
}

/* 300 tasks of a key, in two lines. Task number i has the id t(i * 7 % 300). */
static void queue_key(void)
{
    freeReplyObject(redisCommand(
        redis, "FCALL stint_set_limit 1 {stint:main} 1 0 one running 1"));
    limit_make_known("x");
    for (int i = 0; i < 300; i++)
        add("{'function':'f','id':'t%d','limits':['one'%s],'retry_failed':1,"
            "'retry_delay':0}",
            i * 7 % 300, i % 2 ? ",'x'" : "");
    queue_batch();
}

static void report(const char *id, const char *outcome)
{
    char fence[32];
    redisReply *r = redisCommand(redis, "HGET {stint:main}:state %s", id);
    assert_int_equal(sscanf(r->str, "RUNNING %28s", fence), 1);
    freeReplyObject(r);
    memcpy(fence + strlen(fence), " t", 3);
    freeReplyObject(redisCommand(
        redis, "FCALL stint_report 1 {stint:main} 1 0 w1 %s %s %s {}", id,
        fence, outcome));
}

/* The worker completes one task, which has to be the next in the order. */
static int run_next(void)
{
    int n = taken.n;
    take_of("main");
    if (taken.n == n)
        return 0;
    assert_int_equal(atoi(taken.ids[n] + 1), n * 7 % 300);
    report(taken.ids[n], "COMPLETED");
    return 1;
}

static void act_beside_a_worker(const char *action, const char *states)
{
    struct stint_search_options filter =
        FILTER(.group = "main", .status = states, .scan = 20);
    struct stint_act_options o = STINT_ACT_OPTIONS_INIT;
    char *cursor = NULL, *next = NULL;
    o.action = action;
    o.filter = &filter;
    do {
        o.cursor = cursor;
        assert_int_equal(stint_act(s, &o, NULL, &next, &err), 0);
        free(cursor);
        run_next();
    } while ((cursor = next) != NULL);
}

TEST(test_no_task_of_a_key_passes_those_that_go)
{
    static const char *const actions[] = {"stop", "delete", "disable"};
    for (size_t i = 0; i < sizeof(actions) / sizeof(*actions); i++) {
        freeReplyObject(redisCommand(redis, "FLUSHALL"));
        taken.n = 0;
        queue_key();
        act_beside_a_worker(actions[i], "QUEUED");
        assert_false(run_next());
        assert_in_range(taken.n, 0, 20);
    }
}

/* The first task waits for its retry, so its time is the latest. */
TEST(test_a_key_is_enabled_in_its_order)
{
    queue_key();
    taken.n = 0;
    take_of("main");
    freeReplyObject(
        redisCommand(redis, "FCALL stint_disable_task 1 {stint:main} 1 0 t0"));
    assert_int_equal(act("disable", FILTER(.group = "main"), 0).done, 299);
    report("t0", "FAILED");
    act_beside_a_worker("enable", NULL);
    while (run_next())
        continue;
    assert_int_equal(taken.n, 300);
}

/* Requeues all stopped and failed tasks, in steps of `limit`. */
static struct stint_acted requeue_ended(size_t limit)
{
    struct stint_acted sum = STINT_ACTED_INIT, step = STINT_ACTED_INIT;
    struct stint_search_options filter = FILTER(.status = "FAILED,STOPPED");
    struct stint_act_options o = STINT_ACT_OPTIONS_INIT;
    char *cursor = NULL, *next = NULL;
    o.action = "requeue";
    o.filter = &filter;
    o.limit = limit;
    do {
        o.cursor = cursor;
        assert_int_equal(stint_act(s, &o, &step, &next, &err), 0);
        free(cursor);
        sum.done += step.done;
        sum.failed += step.failed;
    } while ((cursor = next) != NULL);
    return sum;
}

TEST(test_a_refused_ancestor_counts_once)
{
    add("{'function':'f','id':'p','unique':'u'}");
    add("{'function':'f','id':'c','depends_on':['p']}");
    add("{'function':'f','id':'d','depends_on':['c']}");
    queue_batch();
    assert_int_equal(stint_stop_task(s, "main", "p", &err), 0);
    add("{'function':'f','id':'owner','unique':'u'}");
    queue_batch();
    for (size_t limit = 0; limit < 2; limit++) {
        assert_int_equal(requeue_ended(limit).failed, 1);
        assert_string_equal(status("main", "d"), "FAILED");
    }
}

static void ignore_requeued(const struct stint_requeued *t, void *arg)
{
    (void)t, (void)arg;
}

/* They are requeued by a filter, and by their ids. */
TEST(test_a_refused_member_fails_the_task_behind_its_batch)
{
    for (int i = 0; i < 2; i++) {
        freeReplyObject(redisCommand(redis, "FLUSHALL"));
        add("{'function':'f','id':'m','unique':'u','batch':'b',"
            "'group_name':'other'}");
        add("{'function':'f','id':'z','after_batch':'b'}");
        queue_batch();
        assert_int_equal(stint_stop_task(s, "other", "m", &err), 0);
        assert_int_equal(stint_change_batch(s, "b", "close", &err), 0);
        add("{'function':'f','unique':'u','group_name':'other'}");
        queue_batch();
        if (i == 0)
            assert_int_equal(requeue_ended(0).failed, 1);
        else
            assert_int_equal(
                stint_requeue_tasks(s, NULL, (const char *[]){"z", "other/m"},
                                    2, 0, ignore_requeued, NULL, &err),
                0);
        for (int k = 0; k < 3; k++)
            deliver();
        assert_string_equal(status("main", "z"), "FAILED");
    }
}

/* The parent is due later, so its child comes first on the page. */
TEST(test_a_requeued_ancestor_counts_once)
{
    add("{'function':'f','id':'p','start_time':'+1h'}");
    add("{'function':'f','id':'c','depends_on':['p']}");
    queue_batch();
    assert_int_equal(stint_stop_task(s, "main", "p", &err), 0);
    assert_int_equal(act("requeue", FILTER(.status = "FAILED,STOPPED"), 0).done,
                     2);
}

static void on_requeued(const struct stint_requeued *t, void *arg)
{
    (void)arg;
    assert_null(t->why);
    take();
}

/* The callback comes first, and a worker takes what it can in between. */
TEST(test_a_callback_waits_for_members_that_are_requeued_behind_it)
{
    static const char *const ids[] = {"then", "m"};
    for (int i = 0; i < 2; i++) {
        clean(state);
        add("{'function':'f','id':'then','after_batch':'b','result_ttl':3600}");
        add("{'function':'f','id':'m','batch':'b','depends_on':['p']}");
        add("{'function':'f','id':'p','start_time':'+1h','group_name':'other'"
            "}");
        queue_batch();
        assert_int_equal(stint_change_batch(s, "b", "stop", &err), 0);
        assert_string_equal(status("main", "then"), "FAILED");
        taken.n = 0;
        if (i == 0)
            assert_int_equal(
                act("requeue", FILTER(.status = "FAILED,STOPPED"), 1).done, 2);
        else
            assert_int_equal(stint_requeue_tasks(s, "main", ids, 2, 0,
                                                 on_requeued, NULL, &err),
                             0);
        take();
        assert_int_equal(taken.n, 0);
        assert_int_equal(stint_stop_task(s, "main", "m", &err), 0);
        assert_string_equal(status("main", "then"), "FAILED");
    }
}

static void assert_cycle(const char *text)
{
    size_t n, bad;
    err = (struct stint_err){0};
    assert_int_equal(
        stint_queue_tasks(s, batch.at, batch.n, &n, &bad, NULL, NULL, &err),
        -1);
    assert_string_equal(err.text, text);
    assert_int_equal(n, 0);
    while (batch.n > 0)
        stint_task_free(batch.at[--batch.n]);
    err = (struct stint_err){0};
}

#define OWN_BATCH " a cycle: it would wait for its own batch "

TEST(test_no_member_waits_for_its_own_batch)
{
    assert_int_equal(stint_set_parts(s, "main", 3, &err), 0);
    add("{'function':'f','id':'m','batch':'b','depends_on':['then']}");
    add("{'function':'f','id':'then','after_batch':'b'}");
    assert_cycle("m: depends_on" OWN_BATCH "b");
    add("{'function':'f','id':'then','after_batch':'b','group_name':'other'}");
    add("{'function':'f','id':'kid','depends_on':['then'],'batch':'c'}");
    add("{'function':'f','id':'free'}");
    queue_batch();
    add("{'function':'f','id':'m','batch':'b','depends_on':['free','kid']}");
    assert_cycle("m: depends_on" OWN_BATCH "b");
    add("{'function':'f','id':'m','batch':'b','after_batch':'c'}");
    assert_cycle("m: after_batch" OWN_BATCH "b");
    add("{'function':'f','id':'m','batch':'b','depends_on':['free']}");
    add("{'function':'f','id':'n','batch':'c','depends_on':['kid']}");
    queue_batch();
}

TEST_MAIN(.up = handle_up, .down = handle_down, .before = clean)
