/* SPDX-License-Identifier: MIT */
/* Replays the events of the rounds, and judges each by the tasks that are live. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "history_file.h"
#include "rounds.h"

void rounds_violation(struct rounds_judge *j, int task, const char *text)
{
    if (j->n_violations++ >= 20)
        return;
    if (task < 0)
        fprintf(stderr, "torture: rounds: %s\n", text);
    else
        fprintf(stderr, "torture: rounds: task %d (%c): %s\n", task,
                ROUND[task % ROUND_TASKS], text);
}

static int is_in_pool(int kind)
{
    return kind == KIND_POOL || kind == KIND_BOTH;
}

/* Why task n may not be as it is while task k is live, or NULL. */
static const char *conflict(const struct rounds_judge *j, int n, int k)
{
    char kind = ROUND[n % ROUND_TASKS], other = ROUND[k % ROUND_TASKS];
    int rounds_apart = n / ROUND_TASKS - k / ROUND_TASKS;
    if (other == KIND_UNIQUE)
        return kind == other ? "another task has its unique key" : NULL;
    if (!j->tasks[n].is_held)
        return NULL;
    if (kind == KIND_CALLBACK && rounds_apart == 0)
        return "it runs before its batch has ended";
    if (kind != KIND_ORDERED || other != kind || rounds_apart % ORDER_KEYS != 0)
        return NULL;
    if (j->tasks[k].is_held || j->tasks[k].n_reports > 0)
        return "another task has the only slot";
    if (k < n && j->tasks[k].queued_at < j->tasks[n].queued_at)
        return "it runs before an earlier task of its key";
    return NULL;
}

static void judge_live(struct rounds_judge *j, int n)
{
    int n_pool = 0;
    for (int k = 0; k < j->n_tasks; k++) {
        if (j->tasks[k].queued_at == 0 || j->tasks[k].has_ended)
            continue;
        const char *text = k != n ? conflict(j, n, k) : NULL;
        if (text != NULL)
            rounds_violation(j, n, text);
        n_pool += j->tasks[k].is_held && is_in_pool(ROUND[k % ROUND_TASKS]);
    }
    if (n_pool > POOL_RUNNING && is_in_pool(ROUND[n % ROUND_TASKS]))
        rounds_violation(j, n, "more run than the limit allows");
}

/* A member of a batch stays until all other members and the callback have ended. */
static void judge_gone(struct rounds_judge *j, int n)
{
    int first = n - n % ROUND_TASKS, is_needed = 0;
    char kind = ROUND[n - first];
    for (int k = first; k < first + ROUND_TASKS; k++)
        is_needed |= kind != KIND_UNIQUE && kind != KIND_CALLBACK &&
                     (kind == KIND_CALLED ? k == n - 1
                                          : ROUND[k - first] != KIND_UNIQUE) &&
                     j->tasks[k].queued_at != 0 && !j->tasks[k].has_ended;
    if (!j->tasks[n].has_ended || is_needed)
        rounds_violation(j, n, "it is deleted while it is needed");
    j->tasks[n].has_given_way = 1;
    j->n_given_way++;
}

int rounds_on_event(const struct stint_event *e, void *judge)
{
    struct rounds_judge *j = judge;
    int n = (int)strtol(e->task_id, NULL, 10);
    int status = history_status(e->status, strlen(e->status));
    j->n_events++;
    if (strcmp(e->task_id, ROUNDS_DECLARED) == 0)
        return 0;
    if (n < 0 || n >= ROUNDS_MAX * ROUND_TASKS) {
        rounds_violation(j, -1, "an event names a task that nobody queued");
        return 0;
    }
    if (strncmp(e->status, "BREAKER_", 8) == 0) {
        j->n_opened += strcmp(e->status, "BREAKER_OPEN") == 0;
        if (ROUND[n % ROUND_TASKS] != KIND_FLAKY)
            rounds_violation(j, n, "different errors opened a breaker");
        return 0;
    }
    if (strcmp(e->status, "GONE") == 0 && strcmp(e->verb, "prune") == 0) {
        judge_gone(j, n);
        return 0;
    }
    if (j->tasks[n].has_ended)
        rounds_violation(j, n, "it changes after its end");
    if (j->tasks[n].queued_at == 0)
        j->tasks[n].queued_at = j->n_events;
    j->n_tasks = n < j->n_tasks ? j->n_tasks : n + 1;
    j->tasks[n].is_held = status == HS_ASSIGNED || status == HS_RUNNING;
    j->tasks[n].has_ended = status >= HS_COMPLETED;
    j->tasks[n].has_completed = status == HS_COMPLETED;
    j->tasks[n].n_reports += strcmp(e->verb, "report") == 0;
    if (!j->tasks[n].has_ended)
        judge_live(j, n);
    else if (ROUND[n % ROUND_TASKS] == KIND_WORKFLOW &&
             j->tasks[n + 1].queued_at != 0 && !j->tasks[n + 1].has_ended)
        rounds_violation(j, n, "it ends before its child");
    else if (ROUND[n % ROUND_TASKS] == KIND_STEPPED &&
             j->tasks[n].n_reports != 3)
        rounds_violation(j, n, "a step was left out or recorded twice");
    return 0;
}
