/* SPDX-License-Identifier: MIT */
/* Tasks that are due in the same ms run in the order in which Redis received
 * them, whatever their ids are and whatever befell them since. */
#include "rules.h"

/* In the order of the alphabet they would run the other way round. */
static const char *const ids[] = {"z", "y", "x", "w", "v", "u"};
enum { N = 6 };
#define IN_ORDER "z y x w v u"

/* One call each, within one ms. */
static void queue_each(const char *start, const char *rules)
{
    for (int i = 0; i < N; i++) {
        rules_us += 7;
        rules_queue_at(ids[i], "f", start, "", rules);
    }
}

static void check_order(const char *wanted)
{
    assert_string_equal(rules_assign("w1", 100, 0, "f"), wanted);
}

TEST(test_calls)
{
    static const char *const rules[] = {"", "level=5", "retry=1",
                                        "level=-3 repeats=2"};
    static const char *const starts[] = {"+0", "-20", "999999999000", "+50",
                                         "1000000000060"};
    for (size_t i = 0; i < sizeof(rules) / sizeof(*rules); i++)
        for (size_t k = 0; k < sizeof(starts) / sizeof(*starts); k++) {
            rules_clean(NULL);
            queue_each(starts[k], rules[i]);
            rules_now += k < 3 ? 0 : 60;
            check_order(IN_ORDER);
        }
}

TEST(test_one_call)
{
    static const char *const starts[] = {"+0", "+50", "1000000000050"};
    const char *args[1 + 6 * 100];
    char wanted[100 * 5] = "", texts[100][8];
    for (size_t k = 0; k < 3; k++) {
        rules_clean(NULL);
        *wanted = '\0';
        args[0] = "0";
        for (int i = 0; i < 100; i++) {
            const char **a = args + 1 + 6 * i;
            snprintf(texts[i], sizeof(texts[i]), "j%d", 150 - i);
            a[0] = texts[i];
            a[1] = "f";
            a[2] = starts[k];
            a[3] = "";
            a[4] = i % 10 == 7 ? "retry=1" : ""; /* it has a record */
            a[5] = "{}";
            strcat(strcat(wanted, i > 0 ? " " : ""), a[0]);
        }
        assert_string_equal(rules_call("queue_task", 1 + 6 * 100, args), "");
        rules_now += 50;
        assert_string_equal(rules_assign("w1", 200, 0, "f"), wanted);
    }
}

/* A time that was named stays within its ms: of more than a thousand tasks those
 * behind are in the order of their ids. */
TEST(test_many_at_a_time)
{
    for (int i = 1100; i > 0; i--) {
        rules_is_quick = i > 1; /* fsck looks when all are there */
        rules_queue_at(rules_text("t%04d", i), "f", "1000000000050", "", "");
    }
    REDIS("1100", "ZCOUNT {stint:main}:queued 1000000000050 (1000000000051");
    rules_now += 50;
    assert_string_equal(rules_assign("w1", 3, 0, "f"), "t1100 t1099 t1098");
    assert_int_equal(rules_number("t1098", "next"), 1000000000050);
}

/* What is due in this ms is due, though its score is above it. */
TEST(test_nothing_is_late)
{
    rules_queue("b", "");
    rules_queue("a", "");
    rules_queue("d", "level=2");
    rules_queue("c", "level=2");
    rules_queue("f", "cast=1");
    rules_queue("e", "cast=1");
    REDIS("1000000000000.001", "ZSCORE {stint:main}:queued a");
    check_order("d c b a");
    assert_string_equal(rules_status("e"), "RUNNING");
    assert_int_equal(rules_number("a", "next"), rules_now);
}

/* Only scores have a turn: clients read whole ms. */
TEST(test_times_are_whole)
{
    static const char *const asked[][12] = {
        {"task_status", "1", "a"},
        {"family", "10", "a"},
        {"list", "", "", "10", ""},
        {"assign", "w1", "t", "0", "0", "f"}};
    rules_queue("b", "");
    rules_queue("a", "");
    EXPECT("OK", "delete_task", "b");
    REDIS("1000000000000.001", "ZSCORE {stint:main}:queued a");
    assert_string_equal(rules_record("a"), "QUEUED 0 - - 1000000000000 0 0");
    rules_now += 10;
    for (size_t i = 0; i < sizeof(asked) / sizeof(*asked); i++) {
        int n = 1;
        while (n < 12 && asked[i][n] != NULL)
            n++;
        const char *words = rules_call(asked[i][0], n - 1, asked[i] + 1);
        const char *due = strstr(words, "1000000000000");
        if (due == NULL || due[13] == '.')
            fail_msg("%s: %s", asked[i][0], words);
    }
    const char *found = ASK_ALL("find_tasks", "", "2", "parts", "main");
    assert_non_null(strstr(found, " 1000000000000 "));
    REDIS("w 1000000000000", "ZRANGE {stint:main}:wake 0 0 WITHSCORES");
}

TEST(test_children)
{
    rules_queue("p", "");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "p");
    queue_each("+0", "after=p");
    rules_now += 10;
    assert_string_equal(rules_report("p", "COMPLETED"), "OK");
    check_order(IN_ORDER);
}

/* Held back and released, of another priority, parked: each keeps its turn. */
TEST(test_places)
{
    queue_each("+0", "disabled=1");
    rules_now += 10;
    for (int i = N - 1; i >= 0; i--)
        EXPECT("OK", "enable_task", ids[i]);
    for (int i = N - 1; i >= 0; i--)
        EXPECT("QUEUED", "set_priority", ids[i], "4");
    for (int i = N - 1; i >= 0; i--)
        EXPECT("OK", "disable_task", ids[i]);
    for (int i = 0; i < N; i++)
        EXPECT("OK", "enable_task", ids[i]);
    assert_string_equal(rules_assign("w2", 100, 0, "g"), ""); /* parks them */
    check_order(IN_ORDER);
}

/* Given back by its worker, tried again, queued anew. */
TEST(test_lives)
{
    const char *args[1 + 2 * N] = {"w1"}, *report[1 + 4 * N] = {"w1"};
    queue_each("+0", "retry=9 delay=1000");
    assert_string_equal(rules_assign("w1", 2, 50, "f"), IN_ORDER);
    for (int i = 0; i < N; i++) {
        args[1 + 2 * i] = ids[i];
        args[2 + 2 * i] = rules_text("%s", rules_ticket(ids[i]));
    }
    assert_string_equal(rules_call("release", 1 + 2 * N, args),
                        "OK OK OK OK OK OK");
    check_order(IN_ORDER);
    for (int i = 0; i < N; i++) {
        report[1 + 4 * i] = ids[i];
        report[2 + 4 * i] = rules_text("%s", rules_ticket(ids[i]));
        report[3 + 4 * i] = "FAILED";
        report[4 + 4 * i] = "";
    }
    assert_string_equal(rules_call("report", 1 + 4 * N, report),
                        "OK OK OK OK OK OK");
    rules_now += 1000;
    check_order(IN_ORDER);
    for (int i = 0; i < N; i++)
        assert_string_equal(rules_report(ids[i], "STOPPED"), "OK");
    for (int i = 0; i < N; i++) {
        rules_us += 7;
        EXPECT("OK", "requeue_task", ids[i], "0");
    }
    check_order(IN_ORDER);
}

/* Tasks that an older version has queued, with whole ms. */
TEST(test_older_data)
{
    rules_queue("b", "");
    rules_queue("c", "");
    REDIS("0", "ZADD {stint:main}:queued 1000000000000 c");
    rules_queue("a", "");
    check_order("b c a");
}

RULES_MAIN()
