/* SPDX-License-Identifier: MIT */
/* Changes tasks of the rounds while they are under way. No change alters what
 * the judge expects of a task. */
#include "rounds.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "spec.h"

#define LAST_VERSION 9

static int change_fail(const struct stint_err *err)
{
    fprintf(stderr, "torture: changing tasks: %s\n", err->text);
    return -1;
}

static void args_write(char args[static 40], int version)
{
    snprintf(args, 40, "[%d,\"" ROUNDS_SECRET "\"]", version);
}

/* Each other version runs once more, whatever has become of the one before. */
static int declare(stint *s, int version)
{
    struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
    struct stint_err err = {0};
    char args[40];
    args_write(args, version);
    o.id = ROUNDS_DECLARED;
    o.function = "echo";
    o.group_name = ROUNDS_GROUP;
    o.args = args;
    o.max_crashes = 1000;
    o.result_ttl_s = 30 * 86400; /* the clock jumps */
    stint_task *task = stint_task_new(&o, NULL, &err);
    int rc = task == NULL || stint_task_declare(task, &err) ||
             stint_queue_tasks(s, &task, 1, NULL, NULL, NULL, NULL, &err);
    stint_task_free(task);
    return rc ? change_fail(&err) : 0;
}

/* Encrypts the arguments of a task anew, unless it has begun or is lost. */
static int edit(stint *s, int round, int place)
{
    struct stint_err err = {0};
    char id[16], json[60];
    snprintf(id, sizeof(id), "%d", round * ROUND_TASKS + place);
    snprintf(json, sizeof(json),
             "{\"vars\":{\"edited\":\"" ROUNDS_SECRET "\"}}");
    if (stint_edit_task(s, ROUNDS_GROUP, id, json, NULL, &err) < 0 &&
        err.code != STINT_STATE && err.code != STINT_NOT_FOUND)
        return change_fail(&err);
    return 0;
}

static int act(stint *s, const char *action, const char *function, int priority)
{
    struct stint_search_options filter = STINT_SEARCH_OPTIONS_INIT;
    struct stint_act_options o = STINT_ACT_OPTIONS_INIT;
    struct stint_err err = {0};
    char *cursor = NULL;
    int rc;
    filter.group = ROUNDS_GROUP;
    filter.function = function;
    o.action = action;
    o.filter = &filter;
    o.priority = priority;
    do {
        char *last = cursor;
        o.cursor = last;
        rc = stint_act(s, &o, NULL, &cursor, &err);
        free(last);
    } while (rc == 0 && cursor != NULL);
    free(cursor);
    return rc ? change_fail(&err) : 0;
}

int rounds_change_tasks(stint *s, int round, uint64_t *dice)
{
    int n = (int)(spec_random(dice) % ROUND_TASKS);
    switch (spec_random(dice) % 8) {
    case 0: return act(s, "priority", "echo", n % 3 - 1);
    case 1:
        return act(s, "disable", "collected", 0) || act(s, "enable", NULL, 0);
    case 2:
    case 3:
    case 4: return declare(s, n % 2);
    default: /* An edit would make a workflow start over, without its signal. */
        return round >= 0 && ROUND[n] != KIND_WORKFLOW ? edit(s, round, n) : 0;
    }
}

int rounds_end_changes(stint *s)
{
    return act(s, "enable", NULL, 0) || declare(s, LAST_VERSION) ? -1 : 0;
}

int rounds_declared_has_run(stint *s)
{
    char args[40];
    args_write(args, LAST_VERSION);
    struct stint_status *t = stint_task_status(s, ROUNDS_GROUP, ROUNDS_DECLARED,
                                               STINT_WITH_OUTPUT, NULL);
    int has_run = t != NULL && strcmp(t->status, "COMPLETED") == 0 &&
                  t->result != NULL && strcmp(t->result, args) == 0;
    stint_status_free(t);
    return has_run;
}
