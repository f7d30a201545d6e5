/* SPDX-License-Identifier: MIT */
/* queue_task, assign and report copy the record of a task to those behind it
 * that are alike. A task that differs in anything must get its own. */
#include "rules.h"

#include <stdio.h>

enum { N = 40, ODD = 20 };
enum { ID, FUNCTION, START, STOP, RULES, TASK, WORDS };

static const char *const all_rules[] = {"", "retry=2", "level=3", "ttl=9000"};
static char ids[N][8];

/* Queues N tasks in one call. One word of the task ODD is `odd`. */
static const char *row_queue(const char *rules, int word, const char *odd)
{
    const char *args[1 + N * WORDS] = {"0"};

    for (int i = 0; i < N; i++) {
        const char *task[WORDS] = {ids[i], "f", "-5", "", rules, "f {}"};
        snprintf(ids[i], sizeof ids[i], "t%02u", (unsigned)i % 100);
        memcpy(&args[1 + i * WORDS], task, sizeof task);
    }
    args[1 + ODD * WORDS + word] = odd;
    if (word == FUNCTION)
        args[1 + ODD * WORDS + TASK] = "{}";
    return rules_call("queue_task", 1 + N * WORDS, args);
}

TEST(test_a_fault_inside_a_row_is_refused)
{
    assert_non_null(strstr(row_queue("", ID, "a b"), "20 INVALID id"));
    assert_non_null(strstr(row_queue("", ID, ""), "20 INVALID id"));
    assert_non_null(strstr(row_queue("", ID, "t07"), "20 EXISTS id"));
    assert_non_null(strstr(row_queue("", TASK, "f {"), "20 INVALID args"));
    assert_non_null(strstr(row_queue("", TASK, "g {}"), "20 INVALID args"));
    assert_non_null(strstr(row_queue("", STOP, "x"), "20 INVALID stop_time"));
    assert_non_null(strstr(row_queue("x", RULES, ""), "39 INVALID rules"));
    REDIS("0", "HLEN {stint:main}:task");
}

TEST(test_a_task_that_differs_gets_its_own_record)
{
    for (int k = 0; k < 4; k++) {
        rules_clean(NULL);
        row_queue(all_rules[k], START, "-4");
        assert_non_null(strstr(rules_assign("w1", N, 0, "f"), "t39 t20"));
        assert_int_equal(rules_number("t39", "next"), rules_now - 5);
        assert_int_equal(rules_number("t20", "next"), rules_now - 4);

        rules_clean(NULL);
        row_queue(all_rules[k], ID, "a");
        assert_non_null(strstr(rules_assign("w1", N, 0, "f"), "t19 a t21"));

        rules_clean(NULL);
        row_queue(all_rules[k], FUNCTION, "ff");
        assert_non_null(strstr(rules_assign("w1", N, 0, "f"), "t19 t21"));

        rules_clean(NULL);
        row_queue(all_rules[k], RULES, "after=t10");
        rules_assign("w1", N, 0, "f");
        assert_string_equal(rules_field("t10", "kids"), "1");
        assert_string_equal(rules_field("t11", "kids"), "");
        assert_string_equal(rules_status("t20"), "QUEUED");
    }
}

TEST(test_a_row_runs_and_is_counted)
{
    for (int k = 0; k < 4; k++) {
        rules_clean(NULL);
        row_queue(all_rules[k], TASK, "f {}");
        rules_assign("w1", 30, 5, "f");
        REDIS("30", "SCARD {stint:main}:running:w1");
        REDIS("5", "SCARD {stint:main}:assigned:w1");
        REDIS("30", "HGET {stint:main}:measures q3");

        const char *ticket = rules_ticket("t00");
        EXPECT("OK OK AGAIN STALE OK", "report", "w1", "t00", ticket,
               "COMPLETED", "", "t01", ticket, "COMPLETED", "{}", "t01", ticket,
               "COMPLETED", "", "t02", "1 old", "COMPLETED", "", "t03", ticket,
               "FAILED", "");
        assert_string_equal(rules_record("t01"), rules_record("t00"));
        assert_string_equal(rules_status("t03"), k == 1 ? "QUEUED" : "FAILED");
        REDIS("{}", "HGET {stint:main}:run t01");
        REDIS("2", "HGET {stint:main}:ended COMPLETED");
        REDIS("2", "HGET {stint:main}:measures C1");
    }
}

RULES_MAIN()
