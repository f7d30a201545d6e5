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
    /* A limit that works off its tasks within so many minutes is catching up. */
    CATCH_UP_MIN = 5,
    PACE_SCAN = 5000,   /* finished tasks that are searched for that pace */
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

static int task_pass(const struct stint_status *t, void *arg)
{
    (void)t;
    (void)arg;
    return 0;
}

int trouble_is_swamped(struct trouble_look *l,
                       const struct trouble_facts *facts)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    struct stint_err ignored = {0};
    struct search q;
    o.group = facts->group;
    o.limit_key = facts->name;
    o.status = "COMPLETED";
    o.from = "-60s";
    o.limit = (size_t)facts->n / CATCH_UP_MIN;
    o.scan = PACE_SCAN;
    return facts->n > FLOOD &&
           search_open(&q, l->s, &o, task_pass, NULL, &ignored) == 0 &&
           search_page(&q, &ignored) == 0 && q.n < o.limit;
}

void trouble_tell_flood(struct trouble_look *l, struct trouble_facts facts)
{
    struct stint_search_options o = facts.filter;
    struct stint_err ignored = {0};
    struct front f = {.n_plain = 0};
    struct stint_status *flow = NULL;
    char command[4 * (STINT_NAME_LEN + 40)];
    o.group = facts.group;
    o.size = sizeof(o);
    o.limit = FRONT;
    o.scan = 10 * (uint64_t)FRONT;
    if (*facts.name != '\0' &&
        search_open(&f.q, l->s, &o, task_see, &f, &ignored) == 0)
        (void)search_page(&f.q, &ignored);
    /* The command for workflows cannot spare those of other keys. */
    if (facts.of > FLOOD && f.n_called > f.q.n / 2 && o.limit_key == NULL)
        flow = stint_task_status(l->s, f.group, f.id, 0, NULL);
    if (flow != NULL) {
        snprintf(command, sizeof(command),
                 "stint group %s --purge --function %s --kind due --yes && "
                 "stint stop-task --matching --group %s --function %s "
                 "--waits-for parent --yes",
                 flow->group_name, flow->function, flow->group_name,
                 flow->function);
        facts.command = command;
        facts.detail = flow->function;
        facts.words = &trouble_flood_of_workflows;
    } else if (facts.of > FLOOD && f.n_plain > f.q.n / 2) {
        facts.action = "delete";
        facts.filter.kind = "due";
    } else if (f.q.n == 0) { /* They lack workers in the lines of limits. */
        facts.filter.kind = "due";
        facts.filter.waits_for = NULL;
    }
    trouble_tell(l, &facts);
    stint_status_free(flow);
}
