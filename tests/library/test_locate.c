/* SPDX-License-Identifier: MIT */
/* An id alone, in two groups: nothing is changed or shown, both groups are named.
 * In one group, of many, it is found. */
#include "handle.h"

static int queue(const char *group, const char *id, const char *parents,
                 struct stint_err *err)
{
    struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
    o.function = "f";
    o.id = id;
    o.group_name = group;
    o.depends_on = parents;
    return stint_queue_task(s, &o, NULL, NULL, err);
}

/* "twice" is in a, b; "once" in b; a has another 600 groups beside it. */
static int fill(void **state)
{
    struct stint_err err = {0};
    assert_int_equal(handle_clean(state), 0);
    assert_int_equal(queue("a", "twice", NULL, &err), 0);
    for (int i = 0; i < 600; i++)
        freeReplyObject(redisCommand(redis, "ZADD {stint}:groups 5 g%d", i));
    assert_int_equal(queue("b", "twice", NULL, &err), 0);
    assert_int_equal(queue("b", "once", NULL, &err), 0);
    return 0;
}

static char *digest(void)
{
    redisReply *r = redisCommand(redis, "DEBUG DIGEST");
    char *text = strdup(r->str);
    freeReplyObject(r);
    return text;
}

static int on_node(const struct stint_graph_node *n, void *arg)
{
    (void)n, (void)arg;
    return 0;
}

/* Each way to name a task by its id; -1: it is refused. */
static int call(int nth, const char *group, const char *id,
                struct stint_err *err)
{
    struct stint_why why;
    struct stint_status *t;
    int rc = 0;
    switch (nth) {
    case 0: return stint_stop_task(s, group, id, err);
    case 1: return stint_disable_task(s, group, id, err);
    case 2: return stint_enable_task(s, group, id, err);
    case 3: return stint_set_priority(s, group, id, 5, err);
    case 4: return stint_run_now(s, group, id, err);
    case 5: return stint_requeue_task(s, group, id, 0, err);
    case 6: return stint_delete_task(s, group, id, err);
    case 7: return stint_why(s, group, id, &why, err);
    case 8:
        t = stint_task_status(s, group, id, 0, err);
        rc = t != NULL ? 0 : -1;
        stint_status_free(t);
        return rc;
    case 9: return stint_graph(s, group, id, 0, on_node, NULL, err);
    case 10:
        rc = stint_wait(s, group, &id, 1, 0, NULL, NULL, NULL, err);
        return err->code == STINT_TIMEOUT ? 0 : rc;
    default: return -2;
    }
}

TEST(in_two_groups)
{
    char *before = digest();
    for (int i = 0; i <= 10; i++) {
        struct stint_err err = {0};
        assert_int_equal(call(i, NULL, "twice", &err), -1);
        assert_int_equal(err.code, STINT_INVALID);
        assert_non_null(strstr(err.text, "groups a and b"));
        assert_non_null(strstr(err.text, "--group"));
    }
    char *after = digest();
    assert_string_equal(before, after);
    free(before);
    free(after);
    for (int i = 7; i <= 10; i++) {
        struct stint_err err = {0};
        assert_int_equal(call(i, "b", "twice", &err), 0);
    }
}

TEST(in_one_group)
{
    for (int i = 7; i <= 10; i++) {
        struct stint_err err = {0};
        if (call(i, NULL, "once", &err))
            fail_msg("%d: %s", i, err.text);
        err = (struct stint_err){0};
        assert_int_equal(call(i, NULL, "never", &err), -1);
        assert_int_equal(err.code, STINT_NOT_FOUND);
    }
    struct stint_err err = {0};
    assert_int_equal(stint_stop_task(s, NULL, "once", &err), 0);
    assert_int_equal(stint_delete_task(s, "a", "twice", &err), 0);
    assert_int_equal(stint_stop_task(s, NULL, "twice", &err), 0);
}

TEST(as_a_parent)
{
    struct stint_err err = {0};
    assert_int_equal(queue("c", "x", "[\"twice\"]", &err), -1);
    assert_int_equal(err.code, STINT_INVALID);
    assert_non_null(strstr(err.text, "groups a and b"));
    assert_non_null(strstr(err.text, "GROUP/ID"));
    err = (struct stint_err){0};
    assert_int_equal(queue("c", "x", "[\"b/twice\"]", &err), 0);
    assert_int_equal(queue("c", "y", "[\"once\"]", &err), 0);
    assert_int_equal(queue("a", "z", "[\"twice\"]", &err), 0); /* its own */
}

struct heard {
    size_t looks, n; /* how often it was told how far it is; ends */
    char ends[2][12];
};

static void hear_end(size_t i, const char *status, void *arg)
{
    struct heard *h = arg;
    assert_true(i < 2);
    assert_string_equal(h->ends[i], ""); /* once */
    snprintf(h->ends[i], sizeof(h->ends[i]), "%s", status);
    h->n++;
}

/* One is deleted while it is waited for, by the same handle. */
static void delete_one(size_t done, size_t total, void *arg)
{
    struct heard *h = arg;
    struct stint_err err = {0};
    assert_int_equal(total, 2);
    assert_int_equal(done, h->n);
    if (h->looks++ == 0)
        assert_int_equal(stint_delete_task(s, "b", "once", &err), 0);
}

static void delete_other(size_t done, size_t total, void *arg)
{
    struct heard *h = arg;
    h->n = done;
    delete_one(done, total, arg);
}

TEST(gone_meanwhile)
{
    const char *const ids[] = {"once", "stopped"};
    struct heard h = {0};
    struct stint_err err = {0};
    size_t other = 0;
    assert_int_equal(queue("c", "stopped", NULL, &err), 0);
    assert_int_equal(stint_stop_task(s, "c", "stopped", &err), 0);
    assert_int_equal(
        stint_wait_each(s, NULL, ids, 2, 20, hear_end, delete_one, &h, &err),
        0);
    assert_string_equal(h.ends[0], "GONE");
    assert_string_equal(h.ends[1], "STOPPED");
    assert_int_equal(queue("b", "once", NULL, &err), 0);
    h = (struct heard){0};
    assert_int_equal(
        stint_wait(s, NULL, ids, 2, 20, delete_other, &h, &other, &err), 0);
    assert_int_equal(other, 2);
}

TEST(a_wait_for_many_ids_names_both_groups)
{
    const char *ids[300];
    struct stint_err err = {0};
    for (size_t i = 0; i < 300; i++)
        ids[i] = i == 249 ? "twice" : "once";
    assert_int_equal(stint_wait(s, NULL, ids, 300, 0, NULL, NULL, NULL, &err),
                     -1);
    assert_int_equal(err.code, STINT_INVALID);
}

static void hear_result(size_t i, const char *status, const char *result,
                        const char *error, void *arg)
{
    (void)error;
    snprintf(((char (*)[32])arg)[i], 32, "%s %s", status,
             result ? result : "-");
}

TEST(results_of_several_groups)
{
    const char *const ids[] = {"once", "a/twice", "b/twice"};
    char heard[3][32] = {""};
    struct stint_err err = {0};
    assert_int_equal(
        stint_results(s, NULL, ids, 3, 0, hear_result, heard, &err), -1);
    assert_int_equal(err.code, STINT_TIMEOUT);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(stint_stop_task(s, NULL, ids[i], NULL), 0);
    freeReplyObject(
        redisCommand(redis, "HSET {stint:a}:run twice {\"result\":[7]}"));
    assert_int_equal(
        stint_results(s, NULL, ids, 3, 0, hear_result, heard, NULL), 0);
    assert_string_equal(heard[0], "STOPPED -");
    assert_string_equal(heard[1], "STOPPED [7]");
    assert_string_equal(heard[2], "STOPPED -");
}

TEST(results_before_a_task_that_has_not_ended)
{
    const char *const ids[] = {"once", "a/twice", "b/twice"};
    char heard[3][32] = {""};
    struct stint_err err = {0};
    assert_int_equal(stint_stop_task(s, NULL, "once", NULL), 0);
    assert_int_equal(stint_stop_task(s, NULL, "b/twice", NULL), 0);
    assert_int_equal(
        stint_results(s, NULL, ids, 3, 0, hear_result, heard, &err), -1);
    assert_int_equal(err.code, STINT_TIMEOUT);
    assert_string_equal(heard[0], "STOPPED -");
    assert_string_equal(heard[2], "");
}

TEST(results_before_a_missing_id)
{
    const char *const ids[] = {"once", "nowhere", "a/twice", "b/twice"};
    char heard[4][32] = {""};
    struct stint_err err = {0};
    assert_int_equal(stint_stop_task(s, NULL, "a/twice", NULL), 0);
    assert_int_equal(
        stint_results(s, NULL, ids, 4, 0, hear_result, heard, &err), -1);
    assert_int_equal(err.code, STINT_TIMEOUT);
    assert_int_equal(stint_stop_task(s, NULL, "once", NULL), 0);
    err = (struct stint_err){0};
    assert_int_equal(
        stint_results(s, NULL, ids, 4, 0, hear_result, heard, &err), -1);
    assert_int_equal(err.code, STINT_NOT_FOUND);
    assert_non_null(strstr(err.text, "nowhere"));
    assert_string_equal(heard[0], "STOPPED -");
    assert_string_equal(heard[2], "");
}

/* A group that this user may not look into does not keep others from being
 * found. */
TEST(with_a_group_that_is_closed)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_err err = {0};
    char url[200];
    freeReplyObject(redisCommand(
        redis, "ACL SETUSER few on >pw +@all ~{stint} ~{stint}:* ~{stint:b}*"));
    snprintf(url, sizeof(url), "unix://few:pw@%s",
             server.url + strlen("unix://"));
    o.url = url;
    stint *few = stint_open(&o, &err);
    if (few == NULL)
        fail_msg("%s", err.text);
    assert_int_equal(stint_stop_task(few, NULL, "once", &err), 0);
    assert_int_equal(stint_stop_task(few, NULL, "never", &err), -1);
    assert_int_equal(err.code, STINT_AUTH);
    stint_close(few);
}

TEST_MAIN(.up = handle_up, .down = handle_down, .before = fill)
