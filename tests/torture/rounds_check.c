/* SPDX-License-Identifier: MIT */
/* Reads what became of the rounds: their events, their results, and the bytes that
 * Redis holds. */
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node.h"
#include "rounds.h"

static void check_events(stint *s, struct rounds_judge *j)
{
    struct stint_events_options o = STINT_EVENTS_OPTIONS_INIT;
    struct stint_err err = {0};
    char after[STINT_CURSOR_LEN + 1] = "", cursor[STINT_CURSOR_LEN + 1];
    o.group = ROUNDS_GROUP;
    o.limit = 10000;
    while (stint_events(s, &o, rounds_on_event, j, cursor, &err) == 0) {
        if (strcmp(after, cursor) == 0)
            return;
        o.after = memcpy(after, cursor, sizeof(after));
    }
    rounds_violation(j, -1, err.text);
}

static int stamp_on_step(const struct stint_step *step, void *args)
{
    const char **rest = args;
    if (strcmp(step->name, "stamp") == 0 && step->result != NULL)
        *rest = strstr(*rest, step->result) != NULL ? NULL : *rest;
    return 1;
}

/* Has the child got the value that its workflow's first step has stored? */
static int has_badge(stint *s, int workflow, const char *args)
{
    char id[16];
    snprintf(id, sizeof(id), "%d", workflow);
    return stint_task_steps(s, ROUNDS_GROUP, id, stamp_on_step, &args, NULL) ==
               0 &&
           args == NULL;
}

/* Returns when its last run began; 0: it has none. */
static int64_t check_task(const struct rounds_check *c, struct rounds_judge *j,
                          int n)
{
    struct stint_err err = {0};
    char id[16];
    int is_unique = ROUND[n % ROUND_TASKS] == KIND_UNIQUE;
    snprintf(id, sizeof(id), "%d", n);
    struct stint_status *t =
        stint_task_status(c->s, ROUNDS_GROUP, id, STINT_WITH_OUTPUT, &err);
    int is_called = ROUND[n % ROUND_TASKS] == KIND_CALLED;
    if (t == NULL && j->tasks[n].has_given_way) {
        if (!j->tasks[n].has_completed && !(is_called && c->may_lose))
            rounds_violation(j, n, "it has given way, but had not completed");
        return 0;
    }
    if (t == NULL) {
        if (j->tasks[n].queued_at != 0 || !(c->may_lose || is_unique))
            rounds_violation(j, n, err.text);
        return 0;
    }
    /* If Redis has lost a call, it stops the child that comes for it. */
    if (is_called && c->may_lose && strcmp(t->status, "STOPPED") == 0)
        t->last_run_time_ms = 0;
    else if (strcmp(t->status, "COMPLETED") != 0)
        rounds_violation(j, n, t->error != NULL ? t->error : t->status);
    else if (!j->tasks[n].has_ended)
        rounds_violation(j, n, "its end has no event");
    else if (t->result == NULL || strcmp(t->result, t->args) != 0 ||
             strstr(t->result, ROUNDS_SECRET) == NULL ||
             (!is_unique && strtol(t->result + 1, NULL, 10) != n))
        rounds_violation(j, n, "its result is not its arguments");
    else if (is_called && !c->may_lose && !j->tasks[n - 1].has_given_way &&
             !has_badge(c->s, n - 1, t->args))
        rounds_violation(j, n, "its workflow has stored another value");
    int64_t start_ms = t->last_run_time_ms;
    stint_status_free(t);
    return start_ms;
}

static void check_rate(struct rounds_judge *j, const int64_t *starts_ms, int n)
{
    for (int i = 0; i < n; i++) {
        int within = 0;
        for (int k = 0; k < n; k++)
            within += starts_ms[k] >= starts_ms[i] &&
                      starts_ms[k] < starts_ms[i] + PACE_MS;
        if (within > PACE_RATE)
            rounds_violation(j, -1, "more started than the rate allows");
    }
}

static int has_secret(const struct redisReply *r)
{
    size_t len = strlen(ROUNDS_SECRET);
    for (size_t i = 0; i + len <= r->len; i++)
        if (memcmp(r->str + i, ROUNDS_SECRET, len) == 0)
            return 1;
    return 0;
}

static void check_secrecy(struct node *node, struct rounds_judge *j)
{
    node_do(node, "CONFIG SET rdbcompression no");
    struct redisReply *keys =
        node_command(node, "KEYS {stint:" ROUNDS_GROUP "}*");
    if (keys == NULL || keys->elements == 0)
        rounds_violation(j, -1, "the group has no keys");
    for (size_t i = 0; keys != NULL && i < keys->elements; i++) {
        const char *key = keys->element[i]->str;
        struct redisReply *r = node_command(node, "DUMP %s", key);
        char text[200];
        snprintf(text, sizeof(text),
                 "%.100s holds plain text, or cannot be read", key);
        if (r == NULL || r->type == REDIS_REPLY_ERROR || has_secret(r))
            rounds_violation(j, -1, text);
        freeReplyObject(r);
    }
    freeReplyObject(keys);
}

int rounds_check(const struct rounds_check *c)
{
    struct rounds_judge *j = calloc(1, sizeof(*j));
    int64_t *starts_ms =
        calloc((size_t)c->n_rounds * ROUND_TASKS, sizeof(*starts_ms));
    int n_paced = 0, n_ran = 0, n_unique = 0;
    if (j == NULL || starts_ms == NULL)
        abort();
    check_events(c->s, j);
    for (int n = 0; n < c->n_rounds * ROUND_TASKS; n++) {
        char kind = ROUND[n % ROUND_TASKS];
        starts_ms[n_paced] = check_task(c, j, n);
        if (starts_ms[n_paced] == 0)
            continue;
        n_ran++;
        n_unique += kind == KIND_UNIQUE;
        n_paced += kind == KIND_PACE || kind == KIND_BOTH;
    }
    if (!c->clock_went_back)
        check_rate(j, starts_ms, n_paced);
    if (!rounds_declared_has_run(c->s))
        rounds_violation(j, -1, "the last declaration has not run");
    check_secrecy(c->node, j);
    printf(
        "%d rounds: %d tasks ran, %d of them unique; %d more gave way; %d "
        "events; "
        "%d changes each of settings and of tasks; breakers opened: %d; rate "
        "%s; %d violations\n",
        c->n_rounds, n_ran, n_unique, j->n_given_way, j->n_events, c->n_changes,
        j->n_opened,
        c->clock_went_back ? "not judged, the clock went back" : "judged",
        j->n_violations);
    int n_violations = j->n_violations;
    free(starts_ms);
    free(j);
    return n_violations;
}
