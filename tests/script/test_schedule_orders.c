/* SPDX-License-Identifier: MIT */
/* What becomes of a schedule when operators, deployments and runs act on it in
 * different orders. Each row of a table lists the steps, and the result. */
#include "rules.h"

/* Times in ms after RULES_START. A run at once has the time 0. */
enum { OLD = 9000, NEW = 500, SKIP = -1, NONE = -2 };

struct order {
    const char *steps; /* see step_take */
    const char *status;
    int64_t due; /* SKIP: at once, and the worker skips that run */
    int is_failing;
};

struct play {
    int has_cronline, has_other_args, ends_at_failure, runs_all;
    int64_t pause;
};

static const char *time_text(int64_t ms)
{
    return rules_text("%lld", (long long)(RULES_START + ms));
}

static const char *declare(const struct play *p, const char *more)
{
    int64_t match = rules_now - RULES_START + p->pause;
    const char *rhythm = p->has_cronline
                             ? rules_text("cron=1 match=%s", time_text(match))
                             : rules_text("period=%d", (int)p->pause);
    return ASK(
        "queue_task", "0", "a", "f", time_text(p->has_cronline ? match : 0), "",
        rules_text("repeats=0 begin=%s %s%s declare=+0%s%s %s", time_text(0),
                   rhythm, p->ends_at_failure ? "" : " onward=1",
                   p->has_other_args ? " anew=1" : "",
                   p->runs_all ? " missed=1" : "", more),
        rules_text("{\"args\":[%d],\"cronline\":\"%d\"}", p->has_other_args,
                   p->has_cronline ? (int)p->pause : 0));
}

static int is_stopped(void)
{
    return strcmp(rules_status("a"), "STOPPED") == 0 ||
           (*rules_field("a", "stopping") && !*rules_field("a", "skip"));
}

/* A synchronization warns exactly if an operator has stopped the schedule. */
static void synchronize(const struct play *p)
{
    int was_stopped = is_stopped();
    const char *reply = declare(p, "owner=shop sync=1.a");
    assert_true(*reply != '-' && strstr(reply, "STATE") == NULL);
    assert_int_equal(strstr(reply, " stopped ") != NULL, was_stopped);
}

static void move_begin(const struct play *p)
{
    rules_group = "other";
    assert_string_equal(declare(p, "owner=shop sync=1.a arrives=main"), "");
    rules_group = "main";
    ASK("retire_schedule", "a", "shop", "1.a", "other", "0");
}

static void move_end(void)
{
    for (;;) {
        char kind[16], to[16], id[16], sender[32], word[256];
        rules_group = "main";
        const char *message = ASK("messages", "1");
        if (sscanf(message, "%15s %15s %15s %31s %255s", kind, to, id, sender,
                   word) != 5)
            break;
        ASK("messages", "1", message);
        rules_group = "other";
        EXPECT("1", "deliver", kind, id, sender, word);
    }
    assert_string_equal(rules_record("a"), "");
    rules_group = "other";
}

static void run_end(const struct play *p, const char *status)
{
    const char *ending =
        p->has_cronline ? rules_text("%s %s", status, time_text(OLD)) : status;
    EXPECT_START("OK", "report", "w1", "a", rules_ticket("a"), ending,
                 "{\"error\":\"disk full\"}");
}

static void step_take(struct play *p, const char *step)
{
#define IS(name) (strcmp(step, name) == 0)
    if (IS("start")) {
        EXPECT("QUEUED", "run_now", "a");
        assert_string_equal(rules_assign("w1", 1, 0, "f"), "a");
    } else if (IS("COMPLETED") || IS("FAILED") || IS("STOPPED")) {
        run_end(p, step);
    } else if (IS("wait")) { /* until the next run is overdue */
        rules_now += 2 * OLD;
        ASK("heartbeat", "w1", "999999999", "0");
    } else if (IS("lose")) {
        EXPECT("1 0", "recover", "9", "0", "w1", "");
    } else if (IS("stop")) {
        EXPECT_START("STOP", "stop_task", "a");
    } else if (IS("stop-run")) {
        EXPECT_START("OK", "stop_run", "a");
    } else if (IS("resume")) {
        EXPECT("OK", "resume_task", "a");
    } else if (IS("requeue")) {
        EXPECT("OK", "requeue_task", "a", "0");
    } else if (IS("sync")) {
        synchronize(p);
    } else if (IS("declare")) {
        const char *reply =
            is_stopped() ? "0 REPLACED stopped a" : "0 REPLACED id a";
        assert_string_equal(declare(p, ""), reply);
    } else if (IS("move")) {
        move_begin(p);
    } else if (IS("arrive")) {
        move_end();
    } else { /* The other steps change the file, but not Redis. */
        assert_true(IS("times") || IS("back") || IS("args") || IS("end") ||
                    IS("all"));
        p->runs_all |= IS("all");
        p->pause = IS("times") ? NEW : IS("back") ? OLD : p->pause;
        p->has_other_args |= IS("args");
        p->ends_at_failure |= IS("end");
    }
#undef IS
}

static void order_check(const struct order *o, int has_cronline)
{
    struct play p = {.has_cronline = has_cronline, .pause = OLD};
    char steps[200], *rest = NULL;
    print_message("%s\n", o->steps);
    rules_clean(NULL);
    rules_is_quick = 1;
    synchronize(&p);
    snprintf(steps, sizeof(steps), "%s", o->steps);
    for (char *step = strtok_r(steps, " ", &rest); step != NULL;
         step = strtok_r(NULL, " ", &rest))
        step_take(&p, step);
    assert_string_equal(rules_status("a"), o->status);
    if (o->due != NONE) {
        int64_t next = rules_number("a", "next");
        assert_int_equal(next - RULES_START, o->due == SKIP ? 0 : o->due);
        assert_int_equal(rules_number("a", "dropped") == next, o->due == SKIP);
    }
    rules_is_quick = 0;
    const char *trouble = ASK("schedules", "", "1");
    assert_int_equal(strstr(trouble, " failing ") != NULL, o->is_failing);
    assert_int_equal(strstr(trouble, "disk full") != NULL, o->is_failing);
}

/* The result is the same for a cronline and for a period. */
static void orders_check(const struct order *orders, size_t n)
{
    for (size_t i = 0; i < 2 * n; i++)
        order_check(&orders[i / 2], (int)(i % 2));
}

TEST(test_a_resumed_schedule_has_the_times_that_were_last_declared)
{
    static const struct order orders[] = {
        {"start COMPLETED stop sync resume", "QUEUED", OLD, 0},
        {"start COMPLETED stop args sync resume", "QUEUED", OLD, 0},
        {"start COMPLETED stop times sync", "STOPPED", NONE, 0},
        {"start COMPLETED stop times sync sync resume", "QUEUED", NEW, 0},
        {"start COMPLETED stop times sync back sync resume", "QUEUED", OLD, 0},
        {"start COMPLETED times sync stop resume", "QUEUED", NEW, 0},
        {"start COMPLETED stop resume times sync", "QUEUED", NEW, 0},
        {"start COMPLETED stop times sync requeue", "QUEUED", 0, 0},
        {"start COMPLETED stop times move arrive resume", "QUEUED", NEW, 0},
        {"start stop STOPPED times sync resume", "QUEUED", NEW, 0},
        {"start stop STOPPED resume times sync", "QUEUED", NEW, 0},
        {"start stop STOPPED resume move arrive", "QUEUED", OLD, 0},
    };
    orders_check(orders, sizeof(orders) / sizeof(*orders));
}

TEST(test_new_times_drop_no_run_that_is_due)
{
    static const struct order orders[] = {
        {"start COMPLETED wait times sync", "QUEUED", OLD, 0},
        {"start COMPLETED wait times declare", "QUEUED", OLD, 0},
        {"start COMPLETED wait times sync back sync", "QUEUED", OLD, 0},
        {"start COMPLETED wait times move arrive", "QUEUED", OLD, 0},
    };
    static const struct order cronlines[] = {
        {"all sync start wait times sync COMPLETED", "QUEUED", OLD, 0},
        {"all sync start times sync COMPLETED", "QUEUED", NEW, 0},
        {"all sync start COMPLETED wait stop times sync", "STOPPED", OLD, 0},
    };
    orders_check(orders, sizeof(orders) / sizeof(*orders));
    for (size_t i = 0; i < sizeof(cronlines) / sizeof(*cronlines); i++)
        order_check(&cronlines[i], 1);
}

TEST(test_no_declaration_undoes_a_stop)
{
    static const struct order orders[] = {
        {"start stop sync STOPPED", "STOPPED", NONE, 0},
        {"start stop times sync STOPPED", "STOPPED", NONE, 0},
        {"start stop args sync FAILED", "STOPPED", NONE, 0},
        {"start stop times sync COMPLETED sync", "STOPPED", NONE, 0},
        {"start stop times sync lose", "STOPPED", NONE, 0},
        {"start stop times sync back sync STOPPED", "STOPPED", NONE, 0},
        {"start times sync stop args sync STOPPED", "STOPPED", NONE, 0},
        {"start stop-run times sync stop STOPPED", "STOPPED", NONE, 0},
        {"start stop times move STOPPED arrive", "STOPPED", NONE, 0},
        {"start move stop STOPPED arrive sync", "STOPPED", NONE, 0},
        {"start stop-run times sync STOPPED", "QUEUED", NEW, 0},
        {"start stop args declare STOPPED", "STOPPED", NONE, 0},
    };
    orders_check(orders, sizeof(orders) / sizeof(*orders));
    order_check(&(struct order){"start stop times sync STOPPED resume",
                                "QUEUED", NEW, 0},
                0);
    order_check(&(struct order){"start stop times sync STOPPED resume",
                                "QUEUED", SKIP, 0},
                1);
}

TEST(test_only_a_success_ends_failing)
{
    static const struct order orders[] = {
        {"start FAILED stop", "STOPPED", NONE, 0},
        {"start FAILED stop resume", "QUEUED", OLD, 1},
        {"start FAILED stop resume stop resume", "QUEUED", OLD, 1},
        {"start FAILED stop requeue", "QUEUED", 0, 1},
        {"start FAILED stop times sync resume", "QUEUED", NEW, 1},
        {"start FAILED stop args declare resume", "QUEUED", OLD, 1},
        {"start FAILED times sync", "QUEUED", NONE, 1},
        {"start FAILED move arrive", "QUEUED", OLD, 1},
        {"start FAILED times move arrive", "QUEUED", NEW, 1},
        {"start move FAILED arrive", "QUEUED", OLD, 1},
        {"start FAILED stop move arrive resume", "QUEUED", OLD, 1},
        {"start FAILED stop resume start COMPLETED", "QUEUED", OLD, 0},
        {"end sync start FAILED", "FAILED", NONE, 1},
        {"end sync start FAILED sync", "QUEUED", NONE, 1},
        {"end sync start FAILED times sync", "QUEUED", NONE, 1},
        {"end sync start FAILED requeue", "QUEUED", 0, 1},
        {"end sync start FAILED move arrive", "QUEUED", NONE, 1},
        {"end sync start args sync FAILED", "QUEUED", NONE, 1},
        {"end sync start FAILED sync start COMPLETED", "QUEUED", OLD, 0},
    };
    orders_check(orders, sizeof(orders) / sizeof(*orders));
}

TEST(test_one_line_of_the_error_moves)
{
    char traceback[6000];
    snprintf(
        traceback, sizeof(traceback),
        "{\"error\":\"%5000d\\nKeyError: 5%%41\\n\",\"error_class\":\"K\"}", 0);
    const char *const cases[][2] = {
        {traceback, "KeyError: 5%41"},
        {"{\"error\":\"Error: \\\"C:\\\\new\\\" \xc3\xa9\\n    at f\"}",
         "Error: \\\"C:\\\\new\\\" \xc3\xa9"},
        {"{\"sealed\":\"abc\"}", "it failed before it moved to this group"},
        {NULL, NULL}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct play p = {.pause = OLD};
        rules_clean(NULL);
        synchronize(&p);
        step_take(&p, "start");
        EXPECT("OK", "report", "w1", "a", rules_ticket("a"), "TIMEOUT",
               cases[i][0] ? cases[i][0]
                           : rules_text("{\"error\":\"%0187d\\u00e9\"}", 0));
        move_begin(&p);
        move_end();
        const char *line = cases[i][1] ? cases[i][1] : rules_text("%0187d", 0);
        REDIS(rules_text("TIMEOUT 0 - 0 %s {\"error\":\"%s\"}", time_text(0),
                         line),
              "LRANGE {stint:other}:run:a 0 -1");
    }
}

/* Otherwise a monthly schedule would be overdue a day after it was resumed. */
TEST(test_the_skip_after_a_resume_is_no_run)
{
    order_check(&(struct order){"start COMPLETED stop", "STOPPED", NONE, 0}, 1);
    rules_now += OLD;
    EXPECT("OK", "resume_task", "a");
    ASK("heartbeat", "w1", "999999999", "0");
    rules_run_once("a", rules_text("STOPPED %s !missed", time_text(30 * DAY)));
    rules_now += 2 * DAY;
    assert_string_equal(rules_field("a", "recent"), "C0");
    EXPECT("", "schedules", "", "1");
}

TEST(test_a_move_with_new_times_repeats_no_earlier_match)
{
    struct play p = {.has_cronline = 1, .runs_all = 1, .pause = OLD};
    synchronize(&p);
    step_take(&p, "start");
    step_take(&p, "COMPLETED");
    rules_now += 2 * NEW;
    p.pause = -NEW; /* The first match since the start_time has passed. */
    move_begin(&p);
    move_end();
    assert_int_equal(rules_number("a", "next"), rules_now);
    assert_int_equal(rules_number("a", "dropped"), rules_now);
}

TEST(test_a_schedule_that_is_stopping_cannot_be_resumed_yet)
{
    order_check(&(struct order){"start stop", "RUNNING", NONE, 0}, 1);
    ASSERT_NO_WRITE(
        EXPECT_START("-STATE it is still stopping", "resume_task", "a"));
}

RULES_MAIN()
