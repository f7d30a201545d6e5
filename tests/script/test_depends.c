/* SPDX-License-Identifier: MIT */
/* Tasks that wait for others: released, or failed, in the step that ends the
 * last of them; across groups by messages. */
#include <inttypes.h>

#include "rules.h"

enum { STEP = 150 }; /* children told in passing */

static void queue_after(const char *id, const char *after, const char *rules)
{
    char *text = (char *)rules_text("%s", rules);
    char *copy = (char *)rules_text("%s", after);

    for (char *p = strtok(copy, " "); p; p = strtok(NULL, " "))
        sprintf(text + strlen(text), "%safter=%s", *text ? " " : "", p);
    rules_queue(id, text);
}

static void assert_waits(const char *id, const char *n)
{
    assert_string_equal(rules_status(id), "QUEUED");
    assert_string_equal(rules_field(id, "wait"), n);
    REDIS(n, "SCARD {stint:%s}:parents:%s", rules_group, id);
}

static void assert_released(const char *id)
{
    assert_string_equal(rules_status(id), "QUEUED");
    assert_string_equal(rules_field(id, "wait"), "");
    REDIS("0", "EXISTS {stint:%s}:parents:%s", rules_group, id);
}

/* how: a status, DELETED or GONE. */
static void assert_failed(const char *id, const char *parent, const char *how)
{
    const char *text = strcmp(how, "DELETED") == 0 ? "which was deleted"
                       : strcmp(how, "GONE") == 0
                           ? "of which nothing is left"
                           : rules_text("which ended %s", how);

    assert_string_equal(rules_status(id), "FAILED");
    REDIS(rules_text("{\"error\":\"it depends on %s, %s\"}", parent, text),
          "HGET {stint:%s}:run %s", rules_group, id);
    REDIS("0", "EXISTS {stint:%s}:parents:%s", rules_group, id);
}

/* Brings a task that is queued already into an end state. */
static void end_as(const char *id, const char *status)
{
    if (strcmp(status, "EXPIRED") == 0) {
        rules_now += 100000;
        ASK("expire", "100");
    } else if (strcmp(status, "STOPPED") == 0) {
        EXPECT("STOPPED", "stop_task", id);
    } else {
        assert_memory_equal(rules_run_once(id, status), "OK", 2);
    }
    assert_string_equal(rules_status(id), status);
}

static const char *const ends[] = {"COMPLETED", "FAILED", "TIMEOUT", "STOPPED",
                                   "EXPIRED"};

/* The parent ends while the child waits; fresh or with a record, named with
 * its group or without. */
TEST(test_every_end)
{
    for (int i = 0; i < 5; i++) {
        for (int anyway = 0; anyway < 2; anyway++) {
            rules_clean(NULL);
            rules_queue_at("p", "f", "+0", i == 4 ? "+99000" : "", "");
            queue_after("c", i % 2 ? "p" : "main/p", anyway ? "anyway=1" : "");
            assert_waits("c", "1");
            assert_string_equal(rules_assign("w1", 9, 9, "g"), "");
            end_as("p", ends[i]);
            if (i == 0 || anyway) {
                assert_released("c");
                assert_string_equal(rules_assign("w1", 9, 9, "f"), "c");
            } else {
                assert_failed("c", "main/p", ends[i]);
            }
        }
    }
}

/* It had ended when the child was queued. */
TEST(test_ended_before)
{
    for (int i = 0; i < 5; i++) {
        for (int anyway = 0; anyway < 2; anyway++) {
            rules_clean(NULL);
            rules_bring("p", ends[i], "");
            queue_after("c", "p", anyway ? "anyway=1" : "");
            if (i == 0 || anyway)
                assert_released("c");
            else
                assert_failed("c", "main/p", ends[i]);
        }
    }
}

TEST(test_many_parents)
{
    rules_bring("done", "COMPLETED", "");
    rules_queue("a", "");
    rules_queue("b", "level=3");
    queue_after("c", "a b done a main/a", "");
    assert_waits("c", "2");
    assert_string_equal(rules_field("c", "parents"), "5");
    assert_string_equal(rules_run_once("b", "COMPLETED"), "OK");
    assert_waits("c", "1");
    assert_string_equal(rules_run_once("a", "COMPLETED"), "OK");
    assert_released("c");
}

/* Both parents end in one call; a third fails: once, and by it. */
TEST(test_parents_end_together)
{
    for (int fails = 0; fails < 2; fails++) {
        rules_clean(NULL);
        rules_queue("a", "");
        rules_queue("b", "");
        queue_after("c", "a b", "");
        assert_string_equal(rules_assign("w1", 2, 0, "f"), "a b");
        EXPECT("OK OK", "report", "w1", "a", rules_ticket("a"), "COMPLETED", "",
               "b", rules_ticket("b"), fails ? "FAILED" : "COMPLETED", "");
        if (fails)
            assert_failed("c", "main/b", "FAILED");
        else
            assert_released("c");
        REDIS(fails ? "2" : "", "HGET {stint:main}:ended FAILED");
    }
}

TEST(test_parent_in_the_same_call)
{
    EXPECT("", "queue_task", "0", "p", "f", "+0", "", "", "{}", "c", "f", "+0",
           "", "after=p after=main/p", "{}", "d", "f", "+0", "",
           "level=2 after=c", "{}");
    assert_waits("c", "1");
    assert_waits("d", "1");
    assert_string_equal(rules_run_once("p", "COMPLETED"), "OK");
    assert_string_equal(rules_run_once("c", "COMPLETED"), "OK");
    assert_released("d");
}

/* One of them fails at once, and with it what waits for it. */
TEST(test_stillborn_in_the_same_call)
{
    rules_bring("p", "FAILED", "");
    EXPECT("", "queue_task", "0", "a", "f", "+0", "", "", "{}", "b", "f", "+0",
           "", "after=a after=p", "{}", "c", "f", "+0", "", "after=b", "{}",
           "d", "f", "+0", "", "anyway=1 after=c", "{}");
    assert_failed("b", "main/p", "FAILED");
    assert_failed("c", "main/b", "FAILED");
    assert_released("d");
    assert_string_equal(rules_status("a"), "QUEUED");
}

TEST(test_refused)
{
    static const struct {
        const char *rules, *text;
    } rows[] = {
        {"after=nobody", "1 NOTFOUND depends_on there is no task main/nobody"},
        {"after=main/x after=p",
         "1 NOTFOUND depends_on there is no task main/x"},
        {"after=self", "1 NOTFOUND depends_on names the task itself"},
        {"after=later", "1 NOTFOUND depends_on there is no task main/later"},
        {"after=a/b/c", "1 INVALID depends_on is not an id: a/b/c"},
        {"after=p,q", "1 INVALID depends_on is not an id: p,q"},
    };

    rules_queue("p", "");
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        ASSERT_NO_WRITE(EXPECT(rows[i].text, "queue_task", "0", "fine", "f",
                               "+0", "", "", "{}", "self", "f", "+0", "",
                               rows[i].rules, "{}", "later", "f", "+0", "", "",
                               "{}"));
    }
}

TEST(test_1000_parents)
{
    static char rules[16 * 1001];
    const char *args[1 + 6 * 500];
    int n;

    for (int i = 0; i < 1002;) {
        args[0] = "0";
        for (n = 1; n < 1 + 6 * 200 && i < 1002; i++) {
            args[n++] = rules_text("p%04d", i);
            args[n++] = "f";
            args[n++] = "+0";
            args[n++] = "";
            args[n++] = "";
            args[n++] = "{}";
        }
        assert_string_equal(rules_call("queue_task", n, args), "");
    }
    for (int i = 0; i < 1001; i++)
        sprintf(rules + strlen(rules), "after=p%04d ", i);
    ASSERT_NO_WRITE(EXPECT("0 INVALID depends_on names too many tasks",
                           "queue_task", "0", "c", "f", "+0", "", rules, "{}"));
    rules[12 * 1000] = '\0';
    EXPECT("", "queue_task", "0", "c", "f", "+0", "", rules, "{}");
    assert_waits("c", "1000");
    REDIS("1000", "ZCARD {stint:main}:messages"); /* so many hear by messages */
    const char *word = rules_text("@%s", rules_field("c", "born"));
    assert_true(*rules_redis("ZSCORE {stint:main}:messages %s",
                             rules_text("link main p0999 main/c %s", word)));
    EXPECT("1", "deliver", "link", "p0999", "main/c", word);
    EXPECT("STOPPED", "stop_task", "p0999");
    assert_failed("c", "main/p0999", "STOPPED");
}

/* The same call again, when the parent has gone: the first one counts. */
TEST(test_queued_again)
{
    static const char *const args[] = {"1",       "c",       "f", "+0", "",
                                       "after=p", "{}",      "d", "f",  "+0",
                                       "",        "after=c", "{}"};

    rules_queue("p", "");
    assert_string_equal(rules_call("queue_task", 13, args), "");
    ASSERT_NO_WRITE(
        assert_string_equal(rules_call("queue_task", 13, args), ""));
    rules_run_once("p", "COMPLETED");
    rules_run_once("c", "COMPLETED");
    EXPECT("OK", "delete_task", "p");
    ASSERT_NO_WRITE(
        assert_string_equal(rules_call("queue_task", 13, args), ""));
    /* One of them has gone since, its parent is there and has ended. */
    EXPECT("OK", "delete_task", "d");
    assert_string_equal(rules_call("queue_task", 13, args), "");
    assert_released("d");
    /* ... or has not. */
    EXPECT("OK", "requeue_task", "c", "0");
    EXPECT("OK", "delete_task", "d");
    assert_string_equal(rules_call("queue_task", 13, args), "");
    assert_waits("d", "1");
    rules_run_once("c", "COMPLETED");
    assert_released("d");
}

/* ---- The ways in which a parent ends ----------------------------------- */

TEST(test_chain_of_failures)
{
    rules_queue("a", "");
    queue_after("b", "a", "");
    queue_after("c", "b", "level=1");
    queue_after("d", "c", "anyway=1");
    rules_run_once("a", "TIMEOUT");
    assert_failed("b", "main/a", "TIMEOUT");
    assert_failed("c", "main/b", "FAILED");
    assert_released("d");
}

TEST(test_expired_by_assign)
{
    rules_queue_at("p", "f", "+0", "+1000", "");
    queue_after("c", "p", "");
    queue_after("d", "p", "anyway=1");
    rules_now += 1001;
    assert_string_equal(rules_assign("w1", 1, 0, "g"), "");
    assert_failed("c", "main/p", "EXPIRED");
    assert_released("d");
}

TEST(test_lost_too_often)
{
    rules_queue("p", "crashes=1");
    queue_after("c", "p", "");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "p");
    EXPECT("1 0", "recover", "9", "0", "w1", "");
    assert_failed("c", "main/p", "FAILED");
}

TEST(test_expired_at_start)
{
    rules_queue_at("p", "f", "+0", "+1000", "");
    queue_after("c", "p", "");
    assert_string_equal(rules_assign("w1", 0, 1, "f"), "p");
    rules_now += 1001;
    EXPECT("EXPIRED", "start", "w1", "p", rules_ticket("p"));
    assert_failed("c", "main/p", "EXPIRED");
}

/* Retries and repeats are not its end. */
TEST(test_end_state_only)
{
    rules_queue("p", "repeats=2 period=0 retry=1");
    queue_after("c", "p", "");
    rules_run_once("p", "FAILED");
    assert_waits("c", "1");
    rules_run_once("p", "COMPLETED");
    assert_waits("c", "1");
    rules_run_once("p", "COMPLETED");
    assert_released("c");
}

TEST(test_same_report_twice)
{
    const char *ticket = rules_bring("p", "RUNNING", "");
    queue_after("c", "p", "");
    EXPECT("OK AGAIN", "report", "w1", "p", ticket, "COMPLETED", "", "p",
           ticket, "COMPLETED", "");
    ASSERT_NO_WRITE(EXPECT("AGAIN", "report", "w1", "p", ticket, "FAILED", ""));
    assert_released("c");
}

TEST(test_requeued_parent)
{
    rules_queue("p", "");
    queue_after("c", "p", "");
    rules_run_once("p", "COMPLETED");
    rules_run_once("c", "COMPLETED");
    EXPECT("OK", "requeue_task", "p", "0");
    queue_after("d", "p", "");
    assert_waits("d", "1");
    rules_run_once("p", "FAILED");
    assert_failed("d", "main/p", "FAILED");
    assert_string_equal(rules_status("c"), "COMPLETED");
    /* A child that its parent failed runs when it is queued again. */
    EXPECT("OK", "requeue_task", "d", "0");
    assert_released("d");
}

/* Retention of 0: gone once its child has ended, and with it what it knew. */
TEST(test_pruned_parent)
{
    rules_queue("p", "ttl=0");
    queue_after("c", "p", "");
    rules_run_once("p", "COMPLETED");
    rules_now += 1;
    rules_run_once("c", "COMPLETED");
    rules_now += 60000;
    ASK("prune", "9", "9");
    REDIS("0", "EXISTS {stint:main}:children:p");
    queue_after("d", "p", ""); /* its end is known for an hour, or two */
    assert_released("d");
    rules_now += 2 * HOUR;
    ASK("prune", "9", "9");
    EXPECT_START("0 NOTFOUND depends_on", "queue_task", "0", "e", "f", "+0", "",
                 "after=p", "{}");
}

/* ---- What a child is besides ------------------------------------------- */

TEST(test_start_time)
{
    rules_queue("p", "");
    rules_queue_at("c", "f", "+5000", "", "after=p");
    rules_run_once("p", "COMPLETED");
    assert_released("c");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
    rules_now += 5000;
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "c");
}

TEST(test_priority)
{
    rules_queue("p", "level=9");
    queue_after("low", "p", "level=-1");
    queue_after("mid", "p", "");
    queue_after("high", "p", "level=7.5");
    rules_run_once("p", "COMPLETED");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "high mid low");
}

/* The wake-up marker is there for whoever sleeps. */
TEST(test_wakes)
{
    rules_queue("p", "");
    queue_after("c", "p", "");
    rules_assign("w1", 1, 0, "f");
    rules_redis("DEL {stint:main}:wake");
    rules_report("p", "COMPLETED");
    REDIS("1000000000000", "ZSCORE {stint:main}:wake w");
}

TEST(test_disabled)
{
    rules_queue("p", "");
    queue_after("c", "p", "");
    EXPECT("OK", "disable_task", "c");
    REDIS("c", "ZRANGE {stint:main}:held 0 -1");
    EXPECT("OK", "enable_task", "c");
    REDIS("c", "ZRANGE {stint:main}:waiting 0 -1");
    EXPECT("OK", "disable_task", "c");
    rules_run_once("p", "COMPLETED");
    assert_released("c");
    REDIS("c", "ZRANGE {stint:main}:held 0 -1");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "");
    EXPECT("OK", "enable_task", "c");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "c");
}

TEST(test_stop_time)
{
    rules_queue("p", "");
    rules_queue_at("c", "f", "+0", "+1000", "after=p");
    queue_after("d", "c", "");
    rules_now += 1001;
    EXPECT("1 0", "expire", "9");
    assert_string_equal(rules_status("c"), "EXPIRED");
    REDIS("0", "EXISTS {stint:main}:parents:c");
    assert_failed("d", "main/c", "EXPIRED");
    rules_run_once("p", "COMPLETED");
    assert_string_equal(rules_status("c"), "EXPIRED");
}

/* Parent and child pass their stop_time in one step. */
TEST(test_stop_time_of_both)
{
    rules_queue_at("p", "f", "+0", "+1000", "");
    rules_queue_at("c", "f", "+0", "+1000", "after=p");
    rules_now += 1001;
    EXPECT("2 0", "expire", "9");
    assert_string_equal(rules_status("c"), "EXPIRED");
    REDIS("2", "HGET {stint:main}:ended EXPIRED");
    REDIS("", "HGET {stint:main}:ended FAILED");
}

TEST(test_stopped_child)
{
    rules_queue("p", "");
    queue_after("c", "p", "");
    EXPECT("STOPPED", "stop_task", "c");
    REDIS("0", "EXISTS {stint:main}:parents:c");
    rules_run_once("p", "COMPLETED");
    assert_string_equal(rules_status("c"), "STOPPED");
}

/* ---- Many children ----------------------------------------------------- */

/* c000 and so on, all in one call. */
static void queue_children(int n, const char *rules)
{
    static char ids[3 * STEP][16];
    const char *args[1 + 6 * 3 * STEP] = {"0"}, **at = args + 1;

    assert_in_range(n, 1, 3 * STEP);
    rules = rules_text("after=p %s", rules);
    for (int i = 0; i < n; i++) {
        snprintf(ids[i], sizeof(ids[i]), "c%03d", i);
        const char *task[] = {ids[i], "f", "+0", "", rules, "{}"};
        memcpy(at, task, sizeof(task));
        at += 6;
    }
    assert_string_equal(rules_call("queue_task", 1 + 6 * n, args), "");
}

TEST(test_more_children_than_a_step)
{
    rules_queue("p", "level=1");
    queue_children(2 * STEP + 1, "");
    rules_assign("w1", 1, 0, "f");
    EXPECT("OK MORE", "report", "w1", "p", rules_ticket("p"), "COMPLETED", "");
    REDIS("151", "ZCARD {stint:main}:waiting");
    EXPECT("1 1", "settle", "9");
    REDIS("1", "ZCARD {stint:main}:waiting");
    EXPECT("1 0", "settle", "9");
    REDIS("0", "ZCARD {stint:main}:waiting");
    EXPECT("0 0", "settle", "9");
}

/* A step that is exactly full, and children of several that end at once. */
TEST(test_full_step)
{
    rules_queue("p", "level=1");
    queue_children(STEP, "");
    rules_queue("q", "level=1");
    queue_after("d", "q", "");
    assert_string_equal(rules_assign("w1", 2, 0, "f"), "p q");
    EXPECT("OK OK MORE", "report", "w1", "p", rules_ticket("p"), "COMPLETED",
           "", "q", rules_ticket("q"), "COMPLETED", "");
    assert_waits("d", "1");
    EXPECT("2 0", "settle", "9");
    assert_released("d");
    REDIS("0", "ZCARD {stint:main}:waiting");
}

/* Retention ends before all are told: they are told all the same. */
TEST(test_pruned_before_settled)
{
    rules_queue("p", "ttl=0 level=1");
    queue_children(STEP + 1, "");
    rules_run_once("p", "FAILED");
    rules_now += 1;
    ASK("prune", "9", "0");
    ASK("settle", "9");
    REDIS("0", "ZCARD {stint:main}:waiting");
    rules_now += 14 * DAY;
    /* One call cannot look at all who may read its result, and says so. */
    for (int i = 0; i < 2; i++)
        assert_non_null(strstr(ASK("prune", "1000", "1000"), " 1"));
    ASK("prune", "1000", "1000");
    assert_string_equal(rules_status("p"), "");
}

TEST(test_deleted_before_settled)
{
    rules_queue("p", "level=1");
    queue_children(STEP + 1, "");
    rules_run_once("p", "COMPLETED");
    EXPECT("OK", "delete_task", "p");
    REDIS("0", "ZCARD {stint:main}:waiting");
    EXPECT("0 0", "settle", "9");
}

/* Few are left to be told: the call that brings the parent back tells them. */
TEST(test_requeued_before_settled)
{
    rules_queue("p", "level=1");
    queue_children(STEP + 1, "");
    rules_run_once("p", "FAILED");
    REDIS("1", "ZCARD {stint:main}:waiting");
    EXPECT("OK", "requeue_task", "p", "0");
    REDIS("0", "ZCARD {stint:main}:waiting");
    REDIS("152", "HGET {stint:main}:ended FAILED"); /* with its own */
    EXPECT("0 0", "settle", "9");
}

/* Each life tells its own children how it ended. */
TEST(test_lives_with_many_children)
{
    rules_queue("p", "level=1");
    queue_children(3 * STEP, "");
    rules_run_once("p", "FAILED");
    EXPECT("OK", "requeue_task", "p", "0");
    REDIS("150", "ZCARD {stint:main}:waiting");
    /* One of those that are left is deleted and queued again: it is a child of
     * the new life, and so is d. */
    const char *left = rules_redis("ZRANGE {stint:main}:waiting 0 0");
    EXPECT("OK", "delete_task", left);
    rules_now += 1;
    queue_after(left, "p", "");
    queue_after("d", "p", "");
    EXPECT("STOPPED", "stop_task", "p");
    assert_failed("d", "main/p", "STOPPED");
    assert_failed(left, "main/p", "STOPPED");
    REDIS("149", "ZCARD {stint:main}:waiting");
    const char *other = rules_redis("ZRANGE {stint:main}:waiting 0 0");
    EXPECT("1 1", "settle", "9"); /* exactly as many as a step may tell */
    assert_failed(other, "main/p", "FAILED");
    assert_failed(left, "main/p", "STOPPED");
    REDIS("0", "ZCARD {stint:main}:waiting");
    while (strcmp(ASK("settle", "9"), "0 0") != 0)
        ;
    /* The graph is whole: all are children of p, and have been told. */
    REDIS("451", "ZCOUNT {stint:main}:children:p 1 1");
    REDIS("451", "ZCARD {stint:main}:children:p");
    REDIS("", "KEYS {stint:main}:ending:*");
}

/* A new task with the parent's id has nothing to do with them. */
TEST(test_deleted_with_many_children)
{
    for (int ended = 0; ended < 2; ended++) {
        rules_clean(NULL);
        rules_queue("p", "level=1");
        queue_children((2 + ended) * STEP, "anyway=1");
        if (ended)
            rules_run_once("p", "FAILED");
        EXPECT("OK", "delete_task", "p");
        REDIS("150", "ZCARD {stint:main}:waiting");
        rules_queue("p", "level=1");
        queue_after("d", "p", "");
        EXPECT("1 1", "settle", "9");
        while (strcmp(ASK("settle", "9"), "0 0") != 0)
            ;
        assert_waits("d", "1");
        REDIS("1", "ZCARD {stint:main}:waiting");
        REDIS("main/d", "ZRANGE {stint:main}:children:p 0 -1");
        REDIS("", "KEYS {stint:main}:ending:*");
    }
}

/* ---- Across groups ----------------------------------------------------- */

static void in_group(const char *name)
{
    rules_group = name;
}

static const char *born; /* c: what goes with all news for it */

/* c waits for p of the other group. */
static void queue_far(const char *rules)
{
    queue_after("c", "other/p", rules);
    assert_waits("c", "1");
    born = rules_text("@%s", rules_field("c", "born"));
    EXPECT(rules_text("link other p main/c %s", born), "messages", "9");
}

/* In the other group a worker too, and task p there. */
static void two_groups(const char *rules_of_c)
{
    rules_clean(NULL);
    in_group("other");
    ASK("heartbeat", "w1", "1000000000000", "0");
    rules_queue("p", "");
    in_group("main");
    queue_far(rules_of_c);
    assert_string_equal(born, rules_text("@%" PRId64 "000", rules_now));
}

static void end_other(const char *status)
{
    in_group("other");
    end_as("p", status);
    in_group("main");
}

static void deliver_link(void)
{
    in_group("other");
    EXPECT("1", "deliver", "link", "p", "main/c", born);
    in_group("main");
    EXPECT("", "messages", "9", rules_text("link other p main/c %s", born));
}

static void deliver_ended(const char *word)
{
    const char *told = rules_text("%s%s", word, born);
    const char *text = rules_text("ended main c other/p %s", told);

    in_group("other");
    EXPECT(text, "messages", "9");
    in_group("main");
    EXPECT("1", "deliver", "ended", "c", "other/p", told);
    in_group("other");
    EXPECT("", "messages", "9", text);
    in_group("main");
}

TEST(test_other_group)
{
    for (int i = 0; i < 4; i++) {
        two_groups("");
        deliver_link();
        end_other(ends[i]);
        assert_waits("c", "1");
        deliver_ended(ends[i]);
        if (i == 0)
            assert_released("c");
        else
            assert_failed("c", "other/p", ends[i]);
    }
}

TEST(test_ended_before_the_link)
{
    for (int i = 0; i < 4; i++) {
        two_groups(i == 2 ? "anyway=1" : "");
        end_other(ends[i]);
        deliver_link();
        deliver_ended(ends[i]);
        if (i == 0 || i == 2)
            assert_released("c");
        else
            assert_failed("c", "other/p", ends[i]);
    }
}

TEST(test_messages_twice)
{
    two_groups("");
    deliver_link();
    in_group("other");
    ASSERT_NO_WRITE(EXPECT("2", "deliver", "link", "p", "main/c", born, "link",
                           "p", "main/c", born));
    end_other("COMPLETED");
    const char *word = rules_text("COMPLETED%s", born);
    EXPECT("2", "deliver", "ended", "c", "other/p", word, "ended", "c",
           "other/p", word);
    assert_released("c");
    ASSERT_NO_WRITE(EXPECT("1", "deliver", "ended", "c", "other/p",
                           rules_text("FAILED%s", born)));
    in_group("other"); /* after its end: word is sent once more */
    EXPECT("1", "deliver", "link", "p", "main/c", born);
    EXPECT(rules_text("ended main c other/p %s", word), "messages", "9");
}

/* What an older version has stored and sends: without a mark. */
TEST(test_messages_without_marks)
{
    for (int i = 0; i < 2; i++) {
        two_groups("");
        in_group("other");
        EXPECT("1", "deliver", "link", "p", "main/c", "-");
        REDIS("0", "ZSCORE {stint:other}:children:p main/c");
        end_other(i ? "FAILED" : "COMPLETED");
        born = "";
        deliver_ended(i ? "FAILED" : "COMPLETED");
        if (i)
            assert_failed("c", "other/p", "FAILED");
        else
            assert_released("c");
    }
    /* In one group: an entry of 0, a child without a mark. */
    rules_queue("q", "");
    queue_after("d", "q", "");
    REDIS("0", "ZADD {stint:main}:children:q 0 main/d");
    rules_redis("HSET {stint:main}:state d %s",
                "QUEUED 0 - - 1000000000000 0 0 begin=1000000000000 parents=1 "
                "wait=1");
    rules_run_once("q", "COMPLETED");
    assert_released("d");
}

/* ---- A task, and an older one with the same id --------------------------- */

/* Parent and child are deleted and queued again, before their groups have told
 * each other anything, or between. */
TEST(test_same_ids_again)
{
    for (int linked = 0; linked < 2; linked++) {
        two_groups("");
        const char *first = born;
        if (linked)
            deliver_link();
        EXPECT("OK", "delete_task", "c");
        in_group("other");
        EXPECT("OK", "delete_task", "p");
        rules_now += 1;
        rules_queue("p", "");
        in_group("main");
        if (linked) {
            queue_far("");
        } else {
            queue_after("c", "other/p", "");
            born = rules_text("@%s", rules_field("c", "born"));
        }
        assert_string_not_equal(born, first);
        in_group("other");
        if (linked) { /* what the first p had to say */
            const char *old = rules_text("DELETED%s", first);
            EXPECT(rules_text("ended main c other/p %s", old), "messages", "9");
            EXPECT("", "messages", "9",
                   rules_text("ended main c other/p %s", old));
            in_group("main");
            EXPECT("1", "deliver", "ended", "c", "other/p", old);
        } else { /* the link of the first c finds the second p */
            EXPECT("1", "deliver", "link", "p", "main/c", first);
            in_group("main");
            EXPECT(rules_text("link other p main/c %s", born), "messages", "9",
                   rules_text("link other p main/c %s", first));
        }
        assert_waits("c", "1");
        deliver_link();
        end_other("COMPLETED");
        assert_waits("c", "1");
        deliver_ended("COMPLETED");
        assert_released("c");
        assert_string_equal(rules_field("c", "born"), "");
    }
}

/* Of two links for tasks of the same id the older one comes last: the younger
 * task asks again when it hears of the other. */
TEST(test_old_link_comes_late)
{
    two_groups("");
    const char *first = born;
    EXPECT("OK", "delete_task", "c");
    EXPECT("", "messages", "9", rules_text("link other p main/c %s", first));
    rules_now += 1;
    queue_far("");
    deliver_link();
    in_group("other");
    EXPECT("1", "deliver", "link", "p", "main/c", first);
    end_other("COMPLETED");
    const char *second = born;
    born = first;
    deliver_ended("COMPLETED");
    assert_waits("c", "1");
    born = second;
    EXPECT(rules_text("link other p main/c %s", born), "messages", "9");
    deliver_link();
    deliver_ended("COMPLETED");
    assert_released("c");
}

/* Those of one call have marks that grow: no parent has that of its child. */
TEST(test_born)
{
    rules_queue("p", "");
    EXPECT("", "queue_task", "0", "a", "f", "+0", "", "after=p", "{}", "x", "f",
           "+0", "", "", "{}", "b", "f", "+0", "", "after=a", "{}");
    assert_int_equal(rules_number("a", "born"), rules_now * 1000);
    assert_int_equal(rules_number("b", "born"), rules_now * 1000 + 2);
    assert_int_equal(
        (int64_t)strtod(rules_redis("ZSCORE {stint:main}:children:a main/b"),
                        NULL),
        -(rules_now * 1000 + 2));
    EXPECT("STOPPED", "stop_task", "p");
    assert_string_equal(rules_field("a", "born"), "");
    assert_string_equal(rules_field("b", "born"), "");
}

TEST(test_pruned_in_the_other_group)
{
    two_groups("");
    end_other("COMPLETED");
    rules_now += 10;
    in_group("other");
    EXPECT("1 0", "prune", "9", "0");
    assert_string_equal(rules_redis("HGET {stint:other}:task p"), "");
    deliver_link();
    deliver_ended("COMPLETED"); /* known within the hour */
    assert_released("c");
    two_groups("");
    end_other("COMPLETED");
    rules_now += DAY + HOUR;
    in_group("other");
    EXPECT("1 0", "prune", "9", "9");
    in_group("main");
    deliver_link();
    deliver_ended("GONE");
    assert_failed("c", "other/p", "GONE");
}

TEST(test_deleted_in_the_other_group)
{
    two_groups("");
    deliver_link();
    in_group("other");
    EXPECT("OK", "delete_task", "p");
    deliver_ended("DELETED");
    assert_failed("c", "other/p", "DELETED");
}

/* In the group that is linked to, the task waits itself, and what ends it is
 * in the same call as the link. */
TEST(test_link_and_end_in_one_call)
{
    static const struct {
        const char *word, *told;
    } rows[] = {{"COMPLETED", ""}, {"FAILED", "ended other x main/c FAILED"}};

    for (int i = 0; i < 4; i++) {
        rules_clean(NULL);
        queue_after("c", "other/p", "");
        if (i < 2)
            EXPECT("2", "deliver", "link", "c", "other/x", "-", "ended", "c",
                   "other/p", rows[i % 2].word);
        else
            EXPECT("2", "deliver", "ended", "c", "other/p", rows[i % 2].word,
                   "link", "c", "other/x", "-");
        rules_redis("ZREM {stint:main}:messages %s",
                    "link other p main/c @1000000000000000");
        EXPECT(rows[i % 2].told, "messages", "9");
        if (i % 2)
            continue;
        assert_string_equal(rules_run_once("c", "COMPLETED"), "OK MORE");
        EXPECT("ended other x main/c COMPLETED", "messages", "9");
    }
}

/* The report says that there is something to carry. */
TEST(test_report_says_more)
{
    two_groups("");
    deliver_link();
    in_group("other");
    assert_string_equal(rules_run_once("p", "COMPLETED"), "OK MORE");
}

TEST(test_messages)
{
    rules_queue("p", "");
    queue_after("a", "other/x", "");
    rules_now += 1;
    queue_after("b", "other/y p third/z", "");
#define A "link other x main/a @1000000000000000"
#define B "link other y main/b @1000000000001000"
#define C "link third z main/b @1000000000001000"
    EXPECT(A, "messages", "1");
    EXPECT(A " " B " " C, "messages", "9");
    EXPECT(C, "messages", "9", A, B, "link nobody x main/a -");
    EXPECT(C, "messages", "9", A);
    assert_waits("b", "3");
}

RULES_MAIN()
