/* SPDX-License-Identifier: MIT */
/* Finds the commands that remove a flood of tasks. It judges by the tasks at
 * the front of the queue. */
#include <stdio.h>
#include <string.h>

#include "look/search.h"
#include "trouble.h"

enum {
    FLOOD = 200, /* Fewer tasks are hardly a mistake. */
    FRONT = 100,
    ID_SLACK_MS = 10000 /* as in lua/base/queued.lua */
};

struct front {
    struct search q;
    size_t n_plain, n_called;
    /* This and `id` name the caller of the last task that a workflow has
     * called. */
    group_name group;
    char id[STINT_ID_LEN + 1];
};

static int task_see(const struct stint_status *t, void *arg)
{
    struct front *f = arg;
    const struct task_state *st = f->q.st;
    const char *caller = strstr(t->options, "\"caller\":\"");
    int64_t slack_ms = st->queued_ms != 0 ? 0 : ID_SLACK_MS;
    if (caller != NULL) { /* PART/ID@LIFE */
        caller += strlen("\"caller\":\"");
        const char *id = caller + strcspn(caller, "/\"") + 1;
        snprintf(f->group, sizeof(f->group), "%.*s", (int)strcspn(caller, "~/"),
                 caller);
        snprintf(f->id, sizeof(f->id), "%.*s", (int)strcspn(id, "@"), id);
        f->n_called++;
    } else if (t->kind != NULL && strcmp(t->kind, "due") == 0) {
        f->n_plain += !st->parents && !st->has_children && !st->is_member &&
                      t->start_time_ms <= t->queued_time_ms + slack_ms;
    }
    return 0;
}

void trouble_tell_flood(struct trouble_look *l, struct trouble_facts facts)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    struct stint_err ignored = {0};
    struct front f = {.n_plain = 0};
    struct stint_status *flow = NULL;
    char command[4 * (STINT_NAME_LEN + 40)];
    o.group = facts.group;
    o.function = facts.name;
    o.waits_for = "worker";
    o.limit = FRONT;
    o.scan = 10 * (uint64_t)FRONT;
    if (*facts.name != '\0' && facts.of > FLOOD &&
        search_open(&f.q, l->s, &o, task_see, &f, &ignored) == 0)
        (void)search_page(&f.q, &ignored);
    if (f.n_called > f.q.n / 2)
        flow = stint_task_status(l->s, f.group, f.id, 0, NULL);
    const char *group = flow != NULL ? flow->group_name : facts.group;
    const char *function = flow != NULL ? flow->function : facts.name;
    int len = snprintf(command, sizeof(command),
                       "stint group %s --purge --function %s --kind due --yes",
                       group, function);
    if (flow != NULL) {
        snprintf(command + len, sizeof(command) - (size_t)len,
                 " && stint stop-task --matching --group %s --function %s "
                 "--waits-for parent --yes",
                 group, function);
        facts.detail = function;
        facts.words = &trouble_flood_of_workflows;
    }
    facts.command = flow != NULL || f.n_plain > f.q.n / 2 ? command : NULL;
    trouble_tell(l, &facts);
    stint_status_free(flow);
}
