/* SPDX-License-Identifier: MIT */
/* At most STINT_FEW_MAX schedules are shown. Those in trouble come first, so the
 * bound hides no trouble. */
#include "metrics_schedules.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SUCCESS, NEXT, USUAL, FAILURES, FAILING, LATE, OVERDUE, N_FAMILIES };

static const struct {
    const char *name, *help;
    double unit;
} families[N_FAMILIES] = {
    [SUCCESS] = {"stint_schedule_last_success_timestamp_seconds",
                 "When its last successful run ended; 0: none has.", 1e-3},
    [NEXT] = {"stint_schedule_next_run_timestamp_seconds",
              "When its next run is due, if it waits for one.", 1e-3},
    [USUAL] = {"stint_schedule_usual_duration_seconds",
               "The median duration of its recent successful runs.", 1e-3},
    [FAILURES] = {"stint_schedule_failures",
                  "Its failed runs since the last success.", 1},
    [FAILING] = {"stint_schedule_failing",
                 "1: a run has failed, and none has succeeded since.", 1},
    [LATE] = {"stint_schedule_late", "1: a run has been due for over a minute.",
              1},
    [OVERDUE] = {"stint_schedule_overdue",
                 "1: it has not succeeded for longer than it should.", 1},
};

struct row {
    char group[STINT_NAME_LEN + 1], id[STINT_ID_LEN + 1];
    char function[STINT_NAME_LEN + 1];
    int64_t values[N_FAMILIES]; /* -1: there is no sample */
};

struct rows {
    struct row at[STINT_FEW_MAX];
    size_t n;
    int has_more;
};

static int has_trouble(const struct stint_schedule *c, const char *trouble)
{
    return c->trouble != NULL && strcmp(c->trouble, trouble) == 0;
}

static int row_add(const struct stint_schedule *c, void *arg)
{
    struct rows *all = arg;
    const struct stint_status *t = c->task;
    if (all->n == STINT_FEW_MAX)
        return all->has_more = 1;
    struct row *r = &all->at[all->n++];
    int waits = strcmp(t->status, "QUEUED") == 0 && !t->disabled;
    *r = (struct row){.values = {[SUCCESS] = c->last_success_ms,
                                 [NEXT] = waits ? t->next_run_time_ms : -1,
                                 [USUAL] = c->usual_ms,
                                 [FAILURES] = c->failures,
                                 [FAILING] = has_trouble(c, "failing"),
                                 [LATE] = has_trouble(c, "late"),
                                 [OVERDUE] = has_trouble(c, "overdue")}};
    snprintf(r->group, sizeof(r->group), "%s", t->group_name);
    snprintf(r->id, sizeof(r->id), "%s", t->id);
    snprintf(r->function, sizeof(r->function), "%s", t->function);
    return 0;
}

void schedules_show(struct metric_writer *e, stint *s)
{
    struct rows *all = calloc(1, sizeof(*all));
    int complete = 0;
    if (all == NULL) {
        e->failed = 1;
        return;
    }
    if (s != NULL && stint_schedules(s, NULL, STINT_FEW_SCHEDULES, row_add, all,
                                     &complete, NULL))
        complete = 0;
    for (size_t i = 0; i < N_FAMILIES; i++) {
        metric_family(e, families[i].name, METRIC_GAUGE, families[i].help);
        for (const struct row *r = all->at; r < all->at + all->n; r++) {
            const struct metric_label labels[] = {
                {"group", r->group}, {"id", r->id}, {"function", r->function}};
            if (r->values[i] >= 0)
                metric_number(e, labels, 3,
                              (double)r->values[i] * families[i].unit);
        }
    }
    metric_family(e, "stint_schedules_left_out", METRIC_GAUGE,
                  "1: some schedules are not shown.");
    if (s != NULL)
        metric_count(e, NULL, 0, !complete || all->has_more);
    free(all);
}
