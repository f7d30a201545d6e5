/* SPDX-License-Identifier: MIT */
/* Changing all tasks that match, page by page, as `stint stop --matching` and
 * the dashboard do it. */
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "sim_client.h"
#include "task/task_kind.h"

static void task_ignore(const char *group, const char *id,
                        const struct stint_err *why, void *arg)
{
    (void)group;
    (void)id;
    (void)why;
    (void)arg;
}

/* Step by step to the end. 1: each was done. */
static int bulk_run(struct sim_client *c, struct stint_act_options *o)
{
    char *cursor = NULL, *next = NULL;
    int is_done = 1;
    do {
        struct stint_acted acted = STINT_ACTED_INIT;
        struct stint_err err = {0};
        int rc;
        o->cursor = cursor;
        do {
            free(next);
            rc = stint_act(&c->s, o, &acted, &next, &err);
        } while (rc != 0 && sim_client_again(c, &err));
        is_done &= rc == 0 && acted.failed == 0;
        free(cursor);
        cursor = next;
        next = NULL;
    } while (cursor != NULL);
    return is_done;
}

void act_bulk(struct sim_client *c)
{
    static const char *const actions[] = {"delete", "delete",   "stop",
                                          "stop",   "requeue",  "disable",
                                          "enable", "priority", "run-now"};
    static const char *const functions[] = {NULL, NULL, "alpha", SIM_NOBODY};
    struct sim *s = c->sim;
    struct stint_search_options f = STINT_SEARCH_OPTIONS_INIT;
    struct stint_act_options o = STINT_ACT_OPTIONS_INIT;
    int named = (int)dice_random(&c->dice, SIM_NAMED + 1) - 1;
    o.action = actions[dice_between(&c->dice, sim_declares(s) ? 2 : 0, 8)];
    o.priority = (int)dice_between(&c->dice, -3, 3);
    o.limit = (size_t)dice_between(&c->dice, 1, 6);
    o.filter = &f;
    o.on_task = task_ignore; /* The checker needs to be told of each task. */
    f.from = "0";
    f.function = functions[dice_random(&c->dice, 4)];
    f.group = named >= 0 ? sim_groups[named] : NULL;
    f.scan = (size_t)dice_between(&c->dice, 1, 12);
    if (strcmp(o.action, "delete") == 0 && dice_chance(&c->dice, 500))
        f.status = "QUEUED"; /* as a purge does it */
    else if (strcmp(o.action, "requeue") != 0 && dice_chance(&c->dice, 300))
        f.kind = task_kinds[dice_random(&c->dice, TASK_KINDS)];
    else if (strcmp(o.action, "requeue") == 0 && o.limit % 2 == 0)
        f.status = "COMPLETED,FAILED,TIMEOUT,STOPPED,EXPIRED";
    c->removal = sim_removal_begin(s, named, &o);
    sim_removal_end(s, c->removal, bulk_run(c, &o));
    c->removal = NULL;
}
