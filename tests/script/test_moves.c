/* SPDX-License-Identifier: MIT */
/* Several clients synchronize one schedule at once, each to a group of its choice.
 * Their steps are drawn in any order, and any client may die after any step.
 * Meanwhile the schedule runs, and messages are delivered late. It must never be
 * able to start in two groups, never vanish, and never run too soon. */
#include <stdlib.h>

#include "rules.h"

enum { SEEDS = 20, STEPS = 120, CLIENTS = 3, PERIOD = 100 };

static const char *const groups[] = {"main", "other"};

struct client {
    enum { BEGIN, DECLARE, RETIRE, END } next;
    int to;      /* the group that it wants */
    int has_old; /* the schedule may be in the other group */
    int is_gone; /* it has left that group */
    char token[64];
};

static unsigned dice;
static int64_t last_start;
static int n_runs, n_moves;

static int draw(int n)
{
    return rand_r(&dice) % n;
}

static void client_begin(struct client *c)
{
    const char *reply = ASK("fleet_owner", "begin", "shop", c->to ? "b" : "a",
                            "", "rollback", rules_text("a/%s", groups[c->to]));
    assert_int_equal(sscanf(reply, "OK %63s", c->token), 1);
    c->has_old = strstr(reply, " a/") != NULL;
    c->is_gone = 0;
}

/* Takes the next step. Returns 0 if the client is done, or superseded. */
static int client_step(struct client *c)
{
    const char *old = groups[!c->to], *reply = "";
    if (c->next == BEGIN) {
        client_begin(c);
    } else if (c->next == DECLARE) {
        rules_group = groups[c->to];
        reply = ASK("queue_task", "0", "a", "f", "+0", "",
                    rules_text("repeats=0 period=%d onward=1 declare=+0 "
                               "owner=shop sync=%s%s%s",
                               PERIOD, c->token, c->has_old ? " arrives=" : "",
                               c->has_old ? old : ""),
                    "{}");
    } else if (c->next == RETIRE && c->has_old) {
        rules_group = old;
        reply =
            ASK("retire_schedule", "a", "shop", c->token, groups[c->to], "0");
        c->is_gone = strcmp(reply, "LEAVING") != 0;
        n_moves += strcmp(reply, "DELETED") == 0;
    } else if (c->next == END) {
        ASK("fleet_owner", "end", "shop", c->token,
            c->is_gone ? rules_text("a/%s", old) : "");
    }
    int goes_on = c->next != END && strcmp(reply, "SUPERSEDED") != 0 &&
                  strstr(reply, "superseded") == NULL;
    c->next = goes_on ? c->next + 1 : BEGIN;
    return goes_on;
}

/* Delivers the oldest message of a group. Returns 0 if it has none. */
static int message_deliver(int from)
{
    char message[400], kind[16], to[16], id[16], sender[32], word[256];
    rules_group = groups[from];
    snprintf(message, sizeof(message), "%s", ASK("messages", "1"));
    if (sscanf(message, "%15s %15s %15s %31s %255s", kind, to, id, sender,
               word) != 5)
        return 0;
    ASK("messages", "1", message);
    rules_group = groups[!from];
    EXPECT("1", "deliver", kind, id, sender, word);
    return 1;
}

static void worker_step(int group)
{
    rules_group = groups[group];
    if (strcmp(rules_field("a", "status"), "RUNNING") == 0) {
        rules_report("a", draw(4) ? "COMPLETED" : "FAILED");
    } else if (strcmp(rules_assign("w1", 1, 0, "f"), "a") == 0) {
        assert_true(rules_now >= last_start + PERIOD);
        last_start = rules_now;
        n_runs++;
    }
}

/* Returns in how many groups the schedule is. With `only_active`, a group counts
 * only if the schedule runs there or may start. */
static int copies_count(int only_active)
{
    int n = 0;
    for (int i = 0; i < 2; i++) {
        rules_group = groups[i];
        const char *record = rules_record("a");
        n += *record != '\0' && !(only_active && strstr(record, " disabled=1"));
    }
    return n;
}

static void sync_all(int to)
{
    struct client c = {.to = to};
    while (client_step(&c))
        continue;
}

static void course_run(void)
{
    struct client clients[CLIENTS] = {0};
    sync_all(0);
    for (int i = 0; i < STEPS; i++) {
        struct client *c = &clients[draw(CLIENTS)];
        int what = draw(10);
        rules_now += 1 + draw(PERIOD / 4);
        if (c->next == BEGIN ||
            what == 0) /* it has died, and another one starts */
            *c = (struct client){.to = draw(2)};
        if (what < 6)
            client_step(c);
        else if (what < 7)
            message_deliver(draw(2));
        else
            worker_step(draw(2));
        assert_true(copies_count(0) > 0);
        assert_true(copies_count(1) < 2);
    }
}

TEST(test_a_schedule_that_moves_runs_once_and_is_never_lost)
{
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        rules_clean(NULL);
        rules_is_quick = 1;
        rules_group = "other";
        ASK("heartbeat", "w1", "1000000000000", "0");
        dice = seed;
        last_start = 0;
        course_run();
        int to = draw(2);
        sync_all(to);
        worker_step(!to);
        rules_is_quick = 0;
        while (message_deliver(0) || message_deliver(1))
            continue;
        assert_int_equal(copies_count(0), 1);
        assert_int_equal(copies_count(1), 1);
        rules_group = groups[to];
        assert_string_not_equal(rules_record("a"), "");
    }
    assert_true(n_runs > SEEDS && n_moves > SEEDS);
}

RULES_MAIN()
