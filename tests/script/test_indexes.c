/* SPDX-License-Identifier: MIT */
/* The index of tags follows the payloads, and searches rely on it only while it
 * has all tasks. */
#include "rules.h"

static void queue_json(const char *id, const char *rules, const char *json)
{
    EXPECT("", "queue_task", "0", id, "f", "+0", "", rules, json);
}

static const char *tags_of(const char *id)
{
    return rules_redis("HGET {stint:main}:tagged %s", id);
}

static const char *entries(void)
{
    return rules_redis("ZRANGE {stint:main}:tags 0 -1");
}

/* Queues tasks PREFIX0, PREFIX1 and so on, 50 in a call. */
static void many_queue(const char *prefix, int n, const char *json)
{
    rules_is_quick = 1;
    for (int from = 0; from < n; from += 50) {
        const char *args[1 + 6 * 50] = {"0"}, **at = args + 1;
        for (int i = from; i < from + 50; i++, at += 6) {
            at[0] = rules_text("%s%d", prefix, i);
            at[1] = "f";
            at[2] = "+0";
            at[3] = at[4] = "";
            at[5] = json;
        }
        assert_string_equal(rules_call("queue_task", 1 + 6 * 50, args), "");
    }
}

/* Stores a task as a library that keeps no index does. */
static void old_store(const char *id, const char *task)
{
    REDIS("1", "HSET {stint:main}:task %s %s", id, task);
    REDIS("1", "ZADD {stint:main}:queued 1000000000000 %s", id);
}

/* As 0.4.0 leaves a group whose walk it has finished. */
static void version_lose(void)
{
    rules_redis("HSET {stint:main}:ended walk 1700000000000");
}

/* Returns how many calls of the reaper the walk has taken. */
static int walk_finish(void)
{
    int calls = 1;
    while (strstr(ASK("sample"), " 1") != NULL)
        calls++;
    return calls;
}

/* Runs fsck or repair through the group. Returns how often it has said `text`. */
static int faults_with(const char *verb, const char *text)
{
    char key[16] = "1", cursor[256] = "0";
    int n = 0;
    do {
        const char *args[] = {key, cursor, "100"};
        const char *reply = rules_raw(verb, 3, args);
        for (const char *at = reply; (at = strstr(at, text)) != NULL; at++)
            n++;
        assert_int_equal(sscanf(reply, "%15s %255s", key, cursor), 2);
    } while (strcmp(key, "0") != 0 || strcmp(cursor, "0") != 0);
    return n;
}

TEST(test_a_task_is_under_its_tags_until_it_is_deleted)
{
    queue_json("a", "", "{\"tags\":[\"x\"]}");
    queue_json("b", "unique=k", "{\"tags\":[\"x\",\"x\"]}");
    rules_queue("c", "");
    assert_string_equal(entries(), "a x b x");
    rules_run_once("a", "COMPLETED");
    assert_string_equal(entries(), "a x b x");
    rules_now += 2 * DAY;
    ASK("prune", "100", "100");
    assert_string_equal(entries(), "b x");
    ASK("delete_task", "b");
    REDIS("0", "EXISTS {stint:main}:tags {stint:main}:tagged");
}

TEST(test_an_edit_moves_a_task_to_its_new_tags)
{
    const char *tasks[] = {"f {\"tags\":[\"y\"]}", "f {}",
                           "f {\"tags\":[\"z\"]}"};
    const char *wanted[] = {"a y", "", "a z"};
    queue_json("a", "", "{\"tags\":[\"x\"]}");
    for (int i = 0; i < 3; i++) {
        EXPECT("CHANGED", "edit_task", "a",
               rules_text("%.40s", ASK("edit_task", "a")),
               rules_text("%d", i + 1), "0", "+0", "", "", tasks[i]);
        assert_string_equal(entries(), wanted[i]);
    }
}

TEST(test_a_task_is_under_the_keys_of_its_limits)
{
    ASK("set_limit", "api", "running", "5");
    ASK("set_limit", "gpu", "running", "5");
    queue_json("a", "limit=api/x limit=gpu", "{\"tags\":[\"t\"]}");
    queue_json("b", "limit=api/x limit=gpu/y unique=k", "{}");
    queue_json("c", "limit=gpu", "{}");
    EXPECT("", "queue_task", "0", "d", "f", "+0", "", "limit=api/z", "{}", "e",
           "f", "+0", "", "limit=api/z", "{}");
    assert_string_equal(tags_of("a"), "t @api/x");
    assert_string_equal(tags_of("b"), "@api/x @gpu/y");
    assert_string_equal(tags_of("c"), "");
    assert_string_equal(tags_of("e"), "@api/z");
    EXPECT("CHANGED", "edit_task", "a",
           rules_text("%.40s", ASK("edit_task", "a")), "1", "0", "+0", "", "",
           "f {\"tags\":[\"u\"]}");
    assert_string_equal(tags_of("a"), "u @api/x");
    ASK("queue_task", "0", "a", "f", "+0", "", "limit=api/w declare=+0",
        "{\"tags\":[\"u\"]}");
    assert_string_equal(tags_of("a"), "u @api/w");
    REDIS("6", "ZCARD {stint:main}:tags");
    for (const char *id = "abde"; *id != '\0'; id++)
        ASK("delete_task", rules_text("%c", *id));
    REDIS("0", "EXISTS {stint:main}:tags {stint:main}:tagged");
}

TEST(test_a_task_is_under_the_keys_that_it_inherits)
{
    ASK("set_limit", "api", "running", "5");
    EXPECT("", "queue_task", "0i", "early", "f", "+0", "", "", "{}");
    ASK("declare_functions", "w0 0", "f", "limit=api/x");
    EXPECT("", "queue_task", "0i", "late", "f", "+0", "", "", "{}");
    assert_string_equal(entries(), "late @api/x");
    rules_assign("w1", 2, 0, "f");
    assert_string_equal(entries(), "early @api/x late @api/x");
}

TEST(test_the_keys_of_limits_count_only_while_their_walk_is_noted)
{
    ASK("set_limit", "api", "running", "5");
    many_queue("t", 150, "{}");
    queue_json("a", "limit=api/x", "{\"tags\":[\"t\"]}");
    /* 0.5.0 leaves no field with EVALSHA, and a time with FUNCTION. */
    const char *const left[] = {"HDEL {stint:main}:ended keyed",
                                "HSET {stint:main}:ended keyed 1700000000000"};
    for (int i = 0; i < 2; i++) {
        for (int is_noted = 1; is_noted >= 0; is_noted--) {
            REDIS("1", "ZREM {stint:main}:tags %s", "a @api/x");
            REDIS("0", "HSET {stint:main}:tagged a t");
            if (!is_noted)
                rules_redis(left[i]);
            assert_int_equal(faults_with("repair", "not in the index"),
                             is_noted);
        }
        walk_finish();
        assert_string_equal(tags_of("a"), "t @api/x");
        REDIS("2", "ZCARD {stint:main}:tags");
    }
    ASSERT_NO_WRITE(ASK("sample"));
}

TEST(test_tags_are_told_from_arguments_of_the_same_name)
{
    static const char *const cases[][2] = {
        {"{\"tags\":[\"a/b\",\"C\"],\"timeout\":5}", "a/b C"},
        {"{ \"tags\" : [ \"a\\/b\" ] , \"args\" : [\"}\", \"\\\"}\", {}] }",
         "a/b"},
        {"{\"vars\":{\"tags\":[\"no\"]}}", ""},
        {"{\"args\":[{\"tags\":[\"n o\"],\"b\":\"{\"}],\"context\":{}}", ""},
        {"{\"vars\":{\"tags\":[\"no\"]},\"tags\":[\"a\"],"
         "\"context\":{\"tags\":[\"no\"]}}",
         "a"},
        {"{\"args\":[\"\\\"tags\\\":[\\\"no\\\"]\"],\"tags\":[]}", ""},
        {"{\"tags\":[\"\\u0061\"]}", "*"},
        {"{\"args\":[\"tags\",\"tags\",\"tags\",\"tags\"],\"tags\":[\"a\"]}",
         "*"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        const char *id = rules_text("t%zu", i);
        queue_json(id, "", cases[i][0]);
        assert_string_equal(tags_of(id), cases[i][1]);
    }
}

/* Whatever stands around the tags, the index has them, or has the task as `*`. */
TEST(test_no_json_hides_a_tag)
{
    static const char *const values[] = {"\"}\"",    "\"{\"",
                                         "\"\\\\\"", "\"\\\"}\"",
                                         "{}",       "\"tags\"",
                                         "[]",       "{\"tags\":[\"n\"]}",
                                         "\"]\"",    "{\"\\\"tags\":[{}]}"};
    rules_is_quick = 1;
    for (int i = 0; i < 1000; i++) {
        const char *id = rules_text("t%d", i);
        queue_json(
            id, "",
            rules_text("{\"args\":[%s],\"tags\":[\"x\"],\"vars\":{\"a\":%s},"
                       "\"context\":%s}",
                       values[i % 10], values[i / 10 % 10], values[i / 100]));
        const char *found = tags_of(id);
        assert_true(strcmp(found, "x") == 0 || strcmp(found, "*") == 0);
    }
}

TEST(test_plain_tasks_make_no_index)
{
    many_queue("t", 200, "{\"args\":[1]}");
    REDIS("0", "EXISTS {stint:main}:tags {stint:main}:tagged");
}

TEST(test_the_walk_indexes_what_an_older_library_has_stored)
{
    many_queue("t", 1000, "{\"tags\":[\"x\"]}");
    walk_finish();
    version_lose();
    old_store("old", "f {\"tags\":[\"y\"]}");
    REDIS("1", "HDEL {stint:main}:task t7");
    REDIS("1", "ZREM {stint:main}:queued t7");
    rules_redis("HDEL {stint:main}:state t7");
    REDIS("0", "HSET {stint:main}:task t8 %s", "f {\"tags\":[\"z\"]}");
    assert_int_equal(faults_with("fsck", ": "), 0);
    assert_true(walk_finish() > 2);
    assert_string_equal(tags_of("old"), "y");
    assert_string_equal(tags_of("t7"), "");
    assert_string_equal(tags_of("t8"), "z");
    REDIS("1000", "ZCARD {stint:main}:tags");
    assert_int_equal(faults_with("fsck", ": "), 0);
    ASSERT_NO_WRITE(ASK("sample"));
}

TEST(test_fsck_finds_and_repairs_a_wrong_index)
{
    many_queue("t", 150, "{\"tags\":[\"x\"]}");
    REDIS("1", "ZREM {stint:main}:tags %s", "t1 x");
    REDIS("1", "HDEL {stint:main}:tagged t2");
    REDIS("2", "ZADD {stint:main}:tags 5 %s 5 %s", "gone x", "t3 y");
    REDIS("1", "HSET {stint:main}:tagged gone x");
    assert_int_equal(faults_with("fsck", "is not in the index"), 2);
    assert_int_equal(faults_with("fsck", "no task has this id"), 4);
    assert_int_equal(faults_with("repair", "MENDED"), 5);
    assert_int_equal(faults_with("fsck", ": "), 0);
    REDIS("150", "ZCARD {stint:main}:tags");
}

TEST(test_the_walk_and_fsck_index_failed_tasks)
{
    rules_bring("a", "FAILED", "");
    rules_bring("b", "COMPLETED", "");
    many_queue("t", 150, "{}");
    REDIS("1", "DEL {stint:main}:failed");
    assert_int_equal(faults_with("repair", "has failed, but is not in"), 1);
    REDIS("1", "DEL {stint:main}:failed");
    version_lose();
    walk_finish();
    REDIS("a", "ZRANGE {stint:main}:failed 0 -1");
}

TEST(test_an_index_of_a_wrong_type_keeps_no_task_out)
{
    many_queue("t", 150, "{}");
    REDIS("OK", "SET {stint:main}:tags 1");
    queue_json("a", "", "{\"tags\":[\"x\"]}");
    REDIS("", "HGET {stint:main}:ended walk");
    walk_finish();
    faults_with("repair", ": ");
    walk_finish();
    assert_string_equal(entries(), "a x");
}

RULES_MAIN()
