/* SPDX-License-Identifier: MIT */
/* Unique tasks: one of a key at a time. fsck looks at the index of the keys
 * after every call. */
#include "rules.h"

static const char *queue(const char *id, const char *start, const char *rules,
                         const char *args)
{
    return ASK("queue_task", "0", id, "f", start, "", rules,
               rules_text("{\"args\":[%s]}", args));
}

static void assert_free(void)
{
    REDIS("0", "EXISTS {stint:main}:unique");
}

TEST(test_the_first_is_kept_until_it_has_ended)
{
    for (int i = 3; i < RULES_STATES; i++) {
        rules_clean(NULL);
        const char *until = strcmp(rules_states[i], "EXPIRED") == 0 ? "+1" : "";
        EXPECT("", "queue_task", "0", "a", "f", "+0", until, "unique=k", "{}");
        ASSERT_NO_WRITE(assert_string_equal(queue("b", "+0", "unique=k", "1"),
                                            "0 KEPT id a"));
        assert_string_equal(queue("c", "+0", "unique=K", "1"), "");
        EXPECT("OK", "delete_task", "c");
        if (*until) {
            rules_now += 2;
            EXPECT("1 0", "expire", "9");
        } else {
            assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
            assert_string_equal(queue("b", "+0", "unique=k", "1"),
                                "0 KEPT id a");
            assert_string_equal(rules_report("a", rules_states[i]), "OK");
        }
        assert_string_equal(rules_status("a"), rules_states[i]);
        assert_free();
        assert_string_equal(queue("b", "+0", "unique=k", "1"), "");
    }
}

TEST(test_retries_and_series_hold_the_key)
{
    rules_queue("a", "unique=k retry=1 delay=0 repeats=2 period=0");
    rules_run_once("a", "FAILED");
    assert_string_equal(queue("b", "+0", "unique=k", ""), "0 KEPT id a");
    rules_run_once("a", "COMPLETED");
    assert_string_equal(queue("b", "+0", "unique=k", ""), "0 KEPT id a");
    EXPECT("OK", "disable_task", "a");
    assert_string_equal(queue("b", "+0", "unique=k", ""), "0 KEPT id a");
    EXPECT("OK", "enable_task", "a");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    EXPECT("1 0", "recover", "9", "0", "w1", "");
    assert_string_equal(queue("b", "+0", "unique=k", ""), "0 KEPT id a");
    assert_string_equal(rules_assign("w2", 1, 0, "f"), "a");
    EXPECT("OK", "report", "w2", "a", rules_ticket("a"), "COMPLETED", "");
    assert_free();
}

TEST(test_a_removed_task_leaves_no_lock)
{
    rules_queue("a", "unique=k");
    EXPECT("OK", "delete_task", "a");
    assert_free();
    rules_queue("a", "unique=k");
    EXPECT("STOPPED", "stop_task", "a");
    assert_free();
    rules_queue("p", "");
    rules_queue("c", "unique=k after=p");
    assert_string_equal(queue("d", "+0", "unique=k", ""), "0 KEPT id c");
    EXPECT("STOPPED", "stop_task", "p");
    assert_string_equal(rules_status("c"), "FAILED");
    assert_free();
    rules_queue("e", "unique=k after=p"); /* it fails at once */
    assert_string_equal(rules_status("e"), "FAILED");
    assert_free();
    rules_queue("g", "unique=k hold=50 ttl=10");
    EXPECT("STOPPED", "stop_task", "g");
    rules_now += 51;
    ASK("prune", "99", "0");
    assert_free();
}

TEST(test_an_entry_without_its_task_locks_nobody_out)
{
    rules_redis("HSET {stint:main}:unique k gone");
    rules_queue("a", "unique=k");
    REDIS("a", "HGET {stint:main}:unique k");
}

TEST(test_a_duplicate_is_refused_on_demand)
{
    rules_queue("a", "unique=k");
    ASSERT_NO_WRITE(EXPECT("1 EXISTS unique task a: it has this key",
                           "queue_task", "0", "b", "f", "+0", "", "", "{}", "c",
                           "f", "+0", "", "unique=k dup=1", "{}"));
}

TEST(test_unique_for_is_a_throttle)
{
    rules_queue("a", "unique=k hold=1000");
    rules_run_once("a", "COMPLETED");
    rules_now += 999;
    assert_string_equal(queue("b", "+0", "unique=k hold=1000", ""),
                        "0 KEPT id a");
    assert_string_equal(queue("b", "+0", "unique=k hold=1000 dup=2", ""),
                        "0 KEPT id a");
    rules_now += 1;
    assert_string_equal(queue("b", "+0", "unique=k hold=1000", ""), "");
    rules_now += 1000; /* also while that one waits */
    assert_string_equal(queue("c", "+0", "unique=k", ""), "");
    EXPECT("OK", "delete_task", "b");
    assert_string_equal(queue("d", "+0", "unique=k", ""), "0 KEPT id c");
}

TEST(test_unique_for_outlasts_the_retention)
{
    rules_queue("a", "unique=k hold=1000 ttl=0");
    rules_run_once("a", "COMPLETED");
    rules_now += 999;
    ASK("prune", "99", "99");
    assert_string_equal(queue("b", "+0", "unique=k", ""), "0 KEPT id a");
    rules_now += 2;
    ASK("prune", "99", "99");
    assert_free();
}

#define ALL "99999999999999" /* as a time, and as a number of bytes */

static void delete_early(void)
{
    rules_queue("a", "unique=k hold=3000");
    rules_run_once("a", "COMPLETED");
    rules_now += 2000; /* The key is taken for another second. */
    ASK("trim", "completed", "0", ALL, ALL, ALL);
    REDIS("0", "EXISTS {stint:main}:task");
}

TEST(test_unique_for_outlasts_a_task_that_is_deleted_early)
{
    static const char *const rules[] = {"unique=k", "unique=k hold=5 dup=2",
                                        "unique=k caller=other/w@1"};
    delete_early();
    rules_now += 999;
    ASK("prune", "99", "99");
    for (int i = 0; i < 3; i++)
        ASSERT_NO_WRITE(
            assert_string_equal(queue("b", "+0", rules[i], ""), "0 KEPT id a"));
    assert_string_equal(queue("b", "+0", "unique=k dup=1", ""),
                        "0 EXISTS unique task a: it has this key");
    rules_now += 1;
    ASK("prune", "99", "99");
    assert_free();
    REDIS("0", "EXISTS {stint:main}:throttled");
}

TEST(test_the_key_of_a_deleted_task_gets_a_new_owner)
{
    delete_early();
    rules_now += 1000;
    assert_string_equal(queue("b", "+0", "unique=k", ""), "");
    ASK("prune", "99", "99");
    assert_string_equal(queue("c", "+0", "unique=k", ""), "0 KEPT id b");
}

TEST(test_an_emptied_group_keeps_no_key)
{
    delete_early();
    ASK("prune", "99", "0");
    assert_free();
}

TEST(test_replace_gives_what_waits_new_arguments_and_times)
{
    const char *rules = "unique=k dup=2";
    assert_string_equal(queue("a", "+1000", rules, "1"), "");
    rules_now += 900; /* a debounce */
    assert_string_equal(queue("b", "+1000", rules, "2"), "0 REPLACED id a");
    REDIS("f {\"args\":[2]}", "HGET {stint:main}:task a");
    REDIS("1", "HLEN {stint:main}:task");
    rules_now += 999;
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    rules_now += 1;
    assert_string_equal(rules_run_once("a", "COMPLETED"), "OK");
    assert_string_equal(rules_status("a"), "COMPLETED");
    assert_free();
}

/* From each place where a task may wait, into another. */
TEST(test_replace_wherever_it_waits)
{
    static const char *const from[] = {"", "level=5", "after=p anyway=1",
                                       "retry=3 delay=5000"};
    for (int i = 0; i < 16; i++) {
        rules_clean(NULL);
        rules_queue("p", "level=-5");
        rules_queue_at("a", "f", "+0", i & 1 ? "+9000" : "",
                       rules_text("unique=k %s", from[i % 4]));
        rules_queue("kid", "after=a anyway=1");
        if (i % 4 == 3)
            rules_run_once("a", "FAILED");
        else if (i % 4 != 2 && i > 7) /* nobody knows it */
            assert_string_equal(rules_assign("w1", 1, 0, "g"), "");
        if (i > 11)
            EXPECT("OK", "disable_task", "a");
        assert_string_equal(
            queue("b", "+0", rules_text("unique=k dup=2 %s", from[i / 4 % 2]),
                  "2"),
            "0 REPLACED id a");
        if (i > 11) {
            assert_string_equal(rules_field("a", "disabled"), "1");
            EXPECT("OK", "enable_task", "a");
        }
        if (*rules_redis("ZSCORE {stint:main}:queued:5 a") == '\0')
            EXPECT("QUEUED", "set_priority", "a", "9");
        rules_run_once("a", "COMPLETED");
        assert_string_equal(rules_status("a"), "COMPLETED");
        assert_string_equal(rules_field("kid", "wait"), "");
    }
}

/* Nothing that came while it ran is lost, and nothing of the key runs beside
 * it. */
TEST(test_replace_while_it_runs_has_it_run_once_more)
{
    static const char *const ends[] = {"COMPLETED", "FAILED", "TIMEOUT"};
    for (int i = 0; i < 6; i++) {
        rules_clean(NULL);
        rules_queue("a", "unique=k");
        assert_string_equal(
            rules_assign("w1", i < 3 ? 1 : 0, i < 3 ? 0 : 1, "f"), "a");
        if (i > 2)
            EXPECT("OK", "start", "w1", "a", rules_ticket("a"));
        assert_string_equal(queue("b", "+500", "unique=k dup=2", "2"),
                            "0 REPLACED id a");
        assert_string_equal(rules_assign("w2", 9, 0, "f"), "");
        assert_string_equal(rules_report("a", ends[i % 3]), "OK");
        assert_string_equal(rules_status("a"), "QUEUED");
        assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
        rules_now += 500;
        assert_string_equal(rules_run_once("a", "COMPLETED"), "OK");
        assert_string_equal(rules_status("a"), "COMPLETED");
        REDIS("1", "LLEN {stint:main}:run:a");
        assert_free();
    }
}

TEST(test_replace_while_it_runs_and_its_worker_goes)
{
    for (int i = 0; i < 3; i++) {
        rules_clean(NULL);
        rules_queue_at("a", "f", "+0", "+5000", "unique=k");
        assert_string_equal(rules_assign("w1", i != 2, i == 2, "f"), "a");
        const char *ticket = rules_ticket("a");
        assert_string_equal(queue("b", "+500", "unique=k dup=2", "2"),
                            "0 REPLACED id a");
        if (i == 0)
            EXPECT("1 0", "recover", "9", "0", "w1", "");
        else
            EXPECT(i == 1 ? "OK" : "STALE", "release", "w1", "a", ticket);
        assert_string_equal(rules_assign("w2", 9, 0, "f"), "");
        rules_now += 500;
        assert_string_equal(rules_assign("w2", 9, 0, "f"), "a");
        EXPECT("OK", "report", "w2", "a", rules_ticket("a"), "COMPLETED", "");
        assert_string_equal(rules_status("a"), "COMPLETED");
    }
}

TEST(test_what_cannot_be_replaced_says_why)
{
    rules_queue("p", "disabled=1");
    rules_queue("a", "unique=k");
    assert_string_equal(queue("b", "+0", "unique=k dup=2 cast=1", ""),
                        "0 EXISTS unique task a: broadcasts are not replaced");
    rules_queue("kid", "after=a");
    const char *no = "0 EXISTS unique task a: a task that replaces it cannot "
                     "depend on other tasks";
    assert_string_equal(queue("b", "+0", "unique=k dup=2 after=p", ""), no);
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    assert_string_equal(queue("b", "+0", "unique=k dup=2 after=p", ""), no);
    EXPECT("STOPPING", "stop_task", "a");
    assert_string_equal(queue("b", "+0", "unique=k dup=2", ""),
                        "0 EXISTS unique task a: it is being stopped");
}

TEST(test_a_task_that_is_being_stopped_is_not_kept_for_another)
{
    rules_bring("a", "RUNNING", "unique=k");
    EXPECT("STOPPING", "stop_task", "a");
    ASSERT_NO_WRITE(
        assert_string_equal(queue("b", "+0", "unique=k", ""),
                            "0 EXISTS unique task a: it is being stopped"));
    assert_string_equal(rules_report("a", "STOPPED"), "OK");
    assert_string_equal(queue("b", "+0", "unique=k hold=99", ""), "");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "b");
    EXPECT("STOPPING", "stop_task", "b");
    assert_string_equal(queue("c", "+0", "unique=k", ""), "0 KEPT id b");
}

TEST(test_a_task_past_its_stop_time_is_replaced_and_not_kept)
{
    rules_queue_at("a", "f", "+0", "+10", "unique=k");
    rules_now += 10;
    assert_string_equal(queue("b", "+0", "unique=k", "2"), "0 KEPT id a");
    rules_now += 1;
    assert_string_equal(queue("b", "+0", "unique=k", "2"), "0 REPLACED id a");
    REDIS("f {\"args\":[2]}", "HGET {stint:main}:task a");
    assert_string_equal(rules_run_once("a", "COMPLETED"), "OK");
}

TEST(test_parents_are_replaced_too)
{
    rules_queue("p", "level=1");
    rules_queue("q", "");
    rules_queue("a", "unique=k after=p");
    assert_string_equal(queue("b", "+0", "unique=k dup=2 after=q", ""),
                        "0 REPLACED id a");
    rules_run_once("p", "FAILED");
    assert_string_equal(rules_field("a", "wait"), "1");
    rules_run_once("q", "COMPLETED");
    rules_run_once("a", "COMPLETED");
}

TEST(test_two_of_a_key_in_one_call)
{
    EXPECT("1 KEPT id a", "queue_task", "0", "a", "f", "+0", "", "unique=k",
           "{\"args\":[1]}", "b", "f", "+0", "", "unique=k", "{\"args\":[2]}");
    REDIS("f {\"args\":[1]}", "HGET {stint:main}:task a");
    EXPECT("1 REPLACED id c", "queue_task", "0", "c", "f", "+0", "", "unique=K",
           "{\"args\":[1]}", "d", "f", "+700", "", "unique=K dup=2",
           "{\"args\":[2]}");
    REDIS("f {\"args\":[2]}", "HGET {stint:main}:task c");
    assert_int_equal(rules_number("c", "next"), rules_now + 700);
    REDIS("2", "HLEN {stint:main}:task");
    const char *before =
        rules_digest(); /* who waits for it would wait forever */
    EXPECT("0 EXISTS unique task a: it has this key, and other tasks of this "
           "call depend on the new task",
           "queue_task", "0", "x", "f", "+0", "", "unique=k", "{}", "y", "f",
           "+0", "", "after=x", "{}");
    assert_string_equal(rules_digest(), before);
}

TEST(test_a_repeated_call_gets_the_same_answer)
{
    static const char *const rules[] = {"unique=k", "unique=k dup=1",
                                        "unique=k dup=2", "unique=k hold=9"};
    for (int i = 0; i < 4; i++) {
        rules_clean(NULL);
        rules_queue("a", rules[i]);
        ASSERT_NO_WRITE(
            EXPECT("", "queue_task", "1", "a", "f", "+0", "", rules[i], "{}"));
        assert_string_equal(queue("b", "+0", "unique=k dup=2", "2"),
                            "0 REPLACED id a");
        EXPECT("0 REPLACED id a", "queue_task", "1", "b", "f", "+0", "",
               "unique=k dup=2", "{\"args\":[2]}");
        REDIS("f {\"args\":[2]}", "HGET {stint:main}:task a");
        ASSERT_NO_WRITE(
            EXPECT("", "queue_task", "1", "a", "f", "+0", "", rules[i], "{}"));
        rules_run_once("a", "COMPLETED");
        ASSERT_NO_WRITE(
            EXPECT("", "queue_task", "1", "a", "f", "+0", "", rules[i], "{}"));
    }
}

/* The first client never got its answer. Meanwhile its task was replaced, has run,
 * and was deleted. */
TEST(test_a_call_is_repeated_after_its_replaced_task_was_deleted)
{
    for (int width = 1; width < 3000; width += 2000) {
        const char *task = rules_text("{\"args\":[%*d]}", width, 1);
        rules_clean(NULL);
        EXPECT("", "queue_task", "0", "a", "f", "+0", "", "unique=k", task);
        assert_string_equal(queue("b", "+0", "unique=k dup=2 ttl=0", "2"),
                            "0 REPLACED id a");
        rules_run_once("a", "COMPLETED");
        EXPECT("1 0", "prune", "100", "1000");
        ASSERT_NO_WRITE(EXPECT("", "queue_task", "1", "a", "f", "+0", "",
                               "unique=k", task));
        EXPECT_START("0 EXISTS", "queue_task", "1", "a", "f", "+0", "",
                     "unique=k", "{\"args\":[3]}");
    }
}

TEST(test_requeue_takes_the_key_again_or_is_refused)
{
    rules_bring("a", "COMPLETED", "unique=k");
    EXPECT("OK", "requeue_task", "a", "0");
    assert_string_equal(queue("b", "+0", "unique=k", ""), "0 KEPT id a");
    rules_run_once("a", "COMPLETED");
    assert_string_equal(queue("b", "+0", "unique=k", ""), "");
    ASSERT_NO_WRITE(EXPECT("-EXISTS another task has its unique key",
                           "requeue_task", "a", "0"));
    rules_run_once("b", "COMPLETED");
    EXPECT("OK", "requeue_task", "a", "0");
}

TEST(test_the_key_decides_the_part)
{
    /* foo is in part 0 of 2, a in part 1 */
    rules_redis("SET {stint:main}:parts 2");
    EXPECT("", "queue_task", "0 2", "foo", "f", "+0", "", "unique=foo", "{}");
    EXPECT("0 INVALID id is in another part of the group than its unique key: "
           "leave it out",
           "queue_task", "0 2", "x1", "f", "+0", "", "unique=a", "{}");
    rules_redis("DEL {stint:main}:parts");
}

TEST(test_keys)
{
    char longest[129 + 7];
    snprintf(longest, sizeof(longest), "unique=%0128d", 0);
    assert_string_equal(queue("a", "+0", longest, ""), "");
    assert_string_equal(queue("b", "+0", longest, ""), "0 KEPT id a");
    assert_string_equal(queue("c", "+0", "level=5 unique=x=1,@.! retry=1", ""),
                        "");
    assert_string_equal(rules_field("c", "unique"), "x=1,@.!");
    assert_string_equal(rules_field("c", "retry"), "1");
    const char *no = "0 INVALID unique must be 1 to 128 visible characters of "
                     "ASCII, or encoded";
    assert_string_equal(queue("d", "+0", "unique=", ""), no);
    assert_string_equal(queue("d", "+0", "unique=\xc3\xa4", ""), no);
    assert_string_equal(queue("d", "+0", rules_text("%s0", longest), ""), no);
}

TEST(test_fsck_finds_and_repair_mends_the_index)
{
    rules_queue("a", "unique=k");
    rules_is_quick = 1;
    rules_redis("HSET {stint:main}:unique j a");
    rules_redis("HDEL {stint:main}:unique k");
    assert_non_null(strstr(ASK("fsck", "1", "0", "9"),
                           "a: has a unique key, but is not in"));
    assert_non_null(strstr(ASK("fsck", "0", "0:unique", "9"),
                           "a: does not own the unique key"));
    ASK("repair", "1", "0", "9");
    ASK("repair", "0", "0:unique", "9");
    REDIS("k a", "HGETALL {stint:main}:unique");
}

TEST(test_a_key_may_look_like_another_rule)
{
    static const char *const rules[] = {"unique=limit=a", "unique=after=b",
                                        "unique=broadcast=1", "unique=dup=1"};
    for (size_t i = 0; i < sizeof(rules) / sizeof(*rules); i++) {
        rules_clean(NULL);
        assert_string_equal(queue("a", "+0", rules[i], ""), "");
        assert_string_equal(queue("b", "+0", rules[i], ""), "0 KEPT id a");
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
        assert_string_equal(rules_report("a", "COMPLETED"), "OK");
        assert_free();
    }
}

TEST(test_the_last_of_a_call_brings_its_limits)
{
    EXPECT("1 REPLACED id a", "queue_task", "0", "a", "f", "+5", "",
           "limit=x unique=k", "{}", "b", "f", "+5", "",
           "limit=y unique=k dup=2", "{}");
    REDIS("0", "ZCARD {stint:main}:line:x");
    REDIS("1", "ZCARD {stint:main}:line:y");
}

TEST(test_it_is_replaced_in_a_full_line)
{
    REDIS("1", "HSET {stint:main}:limits x waiting=1");
    rules_queue_at("a", "f", "+5", "", "limit=x unique=k");
    EXPECT("0 REPLACED id a", "queue_task", "0", "b", "f", "+9", "",
           "limit=x unique=k dup=2", "{}");
}

TEST(test_what_replaces_a_task_cannot_wait_for_it)
{
    rules_queue("a", "unique=k");
    ASSERT_NO_WRITE(
        assert_string_equal(queue("b", "+0", "unique=k dup=2 after=a", ""),
                            "0 EXISTS unique task a: a task that replaces it "
                            "cannot depend on other tasks"));
}

#define CHILD     "c", "f", "+0", "", "after=a", "{}"
#define SUCCESSOR "b", "f", "+0", "", "unique=k dup=2 level=5", "{}"

static void assert_child_follows(void)
{
    assert_string_equal(rules_field("a", "level"), "5");
    assert_string_equal(rules_run_once("a", "COMPLETED"), "OK");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "c");
}

TEST(test_one_call_replaces_it_and_gives_it_a_child)
{
    rules_queue("a", "unique=k");
    EXPECT("0 REPLACED id a", "queue_task", "0", SUCCESSOR, CHILD);
    assert_child_follows();
}

TEST(test_one_call_gives_it_a_child_and_replaces_it)
{
    rules_queue("a", "unique=k");
    EXPECT("1 REPLACED id a", "queue_task", "0", CHILD, SUCCESSOR);
    assert_child_follows();
}

/* A worker gives back a task that was replaced by one for later. */
static void assert_slot_is_freed(int run, int prefetch)
{
    EXPECT("OK", "set_limit", "x", "running", "1");
    rules_queue("a", "unique=k limit=x");
    rules_queue("z", "limit=x");
    assert_string_equal(rules_assign("w1", run, prefetch, "f"), "a");
    assert_string_equal(queue("b", "+900", "unique=k dup=2 limit=x", ""),
                        "0 REPLACED id a");
    EXPECT(run ? "OK" : "STALE", "release", "w1", "a", rules_ticket("a"));
    assert_string_equal(rules_assign("w1", 2, 0, "f"), "z");
    assert_string_equal(rules_report("z", "COMPLETED"), "OK");
    assert_string_equal(rules_assign("w1", 2, 0, "f"), "");
    rules_now += 900;
    assert_string_equal(rules_assign("w1", 2, 0, "f"), "a");
}

TEST(test_a_slot_of_the_old_task_starts_the_new_one_no_earlier)
{
    assert_slot_is_freed(0, 1);
}

TEST(test_a_slot_of_the_old_run_holds_nobody_up)
{
    assert_slot_is_freed(1, 0);
}

TEST(test_a_prefetched_task_runs_only_as_it_was_replaced)
{
    rules_queue("a", "unique=k");
    assert_string_equal(rules_assign("w1", 0, 1, "f"), "a");
    const char *ticket = rules_ticket("a");
    assert_string_equal(queue("b", "+0", "unique=k dup=2", "2"),
                        "0 REPLACED id a");
    EXPECT("STALE", "start", "w1", "a", ticket);
    rules_run_once("a", "COMPLETED");
    assert_string_equal(rules_status("a"), "COMPLETED");
}

TEST(test_what_replaces_a_run_outlives_its_last_loss)
{
    rules_queue("a", "unique=k");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    assert_string_equal(queue("b", "+0", "unique=k dup=2 crashes=1", "2"),
                        "0 REPLACED id a");
    EXPECT("1 0", "recover", "9", "0", "w1", "");
    assert_string_equal(rules_assign("w2", 1, 0, "f"), "a");
    REDIS("1", "LLEN {stint:main}:run:a");
}

#define EXISTS "0 EXISTS id is there already in this group"

TEST(test_a_task_is_replaced_under_its_own_id)
{
    const char *rules = "unique=k dup=2";
    assert_string_equal(queue("a", "+0", rules, "1"), "");
    assert_string_equal(queue("a", "+0", rules, "2"), "0 REPLACED id a");
    REDIS("f {\"args\":[2]}", "HGET {stint:main}:task a");
    EXPECT("0 REPLACED id a", "queue_task", "1", "a", "f", "+0", "", rules,
           "{\"args\":[1]}");
    REDIS("f {\"args\":[1]}", "HGET {stint:main}:task a");
    EXPECT("0 KEPT id a", "queue_task", "1", "a", "f", "+0", "", "unique=k",
           "{\"args\":[3]}");
    assert_string_equal(queue("a", "+0", "unique=k", "3"), EXISTS);
    rules_run_once("a", "COMPLETED");
    assert_string_equal(queue("a", "+0", rules, "3"), EXISTS);
    EXPECT(EXISTS, "queue_task", "1", "a", "f", "+0", "", rules,
           "{\"args\":[3]}");
    EXPECT("", "queue_task", "1", "a", "f", "+0", "", rules, "{\"args\":[1]}");
}

/* The parts are by the CRC of Redis Cluster, as Python's crc_hqx computes it. */
TEST(test_the_part_of_every_character)
{
    static const char parts[] =
        "01011020021000210200220100121201100101110002100"
        "22012220110100122112102021200220221022022221110";
    rules_is_quick = 1;
    rules_redis("SET {stint:main}:parts 3");
    for (int c = '!'; c <= '~'; c++) {
        const char *got =
            ASK("queue_task", "0 3", rules_text("t%d", c), "f", "+0", "",
                rules_text("unique=key-%c%c", c, c), "{}");
        assert_int_equal(strstr(got, "another part") == NULL,
                         parts[c - '!'] == '0');
    }
}

RULES_MAIN()
