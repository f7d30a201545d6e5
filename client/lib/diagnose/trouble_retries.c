/* SPDX-License-Identifier: MIT */
/* The trouble of a function whose tasks wait for the time of their retries. A
 * retry that is due waits for a worker, as any other task does. Such a retry
 * only keeps an alert from being resolved. Also the troubles of kept failures. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "look/search.h"
#include "text/last_line.h"
#include "text/time_text.h"
#include "trouble.h"

enum {
    /* So many tasks of one function are a trouble. It fades at half as many. */
    MANY = 20,
    SCAN_MAX =
        1000, /* the most retries, or failed tasks, that it reads in a group */
    KEPT_GROUPS_MAX = 10, /* whose failed tasks it reads */
    ROWS_MAX = 200,
    LINE_CAP = 301
};

struct retries {
    struct search q;
    struct retried {
        char function[STINT_NAME_LEN + 1];
        char id[STINT_ID_LEN + 1]; /* the id of one of its tasks */
        int64_t tasks;
    } rows[ROWS_MAX];
    size_t n;
};

static int task_count(const struct stint_status *t, void *arg)
{
    struct retries *r = arg;
    size_t i = 0;
    while (i < r->n && strcmp(r->rows[i].function, t->function) != 0)
        i++;
    if (i == ROWS_MAX)
        return 0;
    struct retried *row = &r->rows[i];
    if (i == r->n) {
        r->n++;
        snprintf(row->function, sizeof(row->function), "%s", t->function);
    }
    snprintf(row->id, sizeof(row->id), "%s", t->id);
    row->tasks++;
    return 0;
}

/* Reports the trouble. The count has read no errors, so this reads the error of
 * one task. */
static void retried_tell(struct trouble_look *l, const char *group,
                         const struct retried *row, int is_cut, int with_due)
{
    char error[LINE_CAP] = "";
    struct stint_status *t =
        stint_task_status(l->s, group, row->id, STINT_WITH_RUNS, NULL);
    for (size_t i = 0; t != NULL && i < t->n_runs && *error == '\0'; i++)
        error_line(error, sizeof(error), t->runs[i].error);
    stint_status_free(t);
    trouble_tell(
        l, &(struct trouble_facts){
               TROUBLE_TASKS_RETRYING, .group = group, .subject = row->function,
               .name = row->function, .detail = is_cut ? "at least" : NULL,
               .error = error, .n = row->tasks, .action = "run-now",
               .filter = {.function = row->function, .kind = "retrying"},
               .is_fading = row->tasks < MANY || with_due});
}

static int retries_judge(struct trouble_look *l, const char *group,
                         int with_due)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    char later[TIME_TEXT_LEN];
    struct retries *r = calloc(1, sizeof(*r));
    if (r == NULL)
        return err_set(l->err, STINT_NOMEM, "out of memory");
    o.group = group;
    o.kind = "retrying";
    o.from = with_due ? NULL : time_text_write(l->now_ms + 1, later);
    o.limit = 0;
    o.scan = SCAN_MAX;
    int rc = search_open(&r->q, l->s, &o, task_count, r, l->err);
    r->q.retries = 1;
    rc = rc ? rc : search_page(&r->q, l->err);
    for (const struct retried *row = r->rows; row < r->rows + r->n; row++)
        if (row->tasks >= MANY / 2)
            retried_tell(l, group, row, *r->q.cursor != '\0', with_due);
    free(r);
    return rc;
}

int trouble_look_retries(struct trouble_look *l, const struct trouble_group *g)
{
    if (g->stats.failed_runs < MANY / 2)
        return 0;
    if (trouble_read_clock(l) || retries_judge(l, g->name, 0))
        return -1;
    return l->o.with_fading ? retries_judge(l, g->name, 1) : 0;
}

/* The error that most of a group's failed tasks have. */
struct largest {
    char function[STINT_NAME_LEN + 1], line[LINE_CAP];
    char key[LINE_CAP]; /* words for the key that most of them name, or "" */
    int64_t tasks;
};

static int largest_keep(const struct stint_failure *f, void *arg)
{
    struct largest *e = arg;
    if (f->count - f->runs <= e->tasks)
        return 0;
    e->tasks = f->count - f->runs;
    snprintf(e->function, sizeof(e->function), "%s", f->function);
    *e->key = '\0';
    if (f->limit_count == f->count)
        snprintf(e->key, sizeof(e->key), " for %.200s", f->limit_key);
    else if (f->limit_count > f->count / 2 && f->runs == 0)
        snprintf(e->key, sizeof(e->key), ", %" PRId64 " of them for %.200s,",
                 f->limit_count, f->limit_key);
    snprintf(e->line, sizeof(e->line), "%s", f->error);
    return 0;
}

static void kept_tell(struct trouble_look *l, const char *group, int64_t n)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    struct largest e = {.tasks = 0};
    char detail[sizeof(e)];
    int is_complete = 0;
    o.group = group;
    o.status = TROUBLE_FAILED_STATUSES;
    o.scan = SCAN_MAX;
    if (l->n_told[TROUBLE_FAILED_KEPT] >= KEPT_GROUPS_MAX ||
        stint_failures(l->s, &o, largest_keep, &e, &is_complete, NULL) ||
        e.tasks == 0)
        snprintf(detail, sizeof(detail), "task%s", n == 1 ? "" : "s");
    else
        snprintf(detail, sizeof(detail),
                 "task%s; %s%" PRId64 " of %s%s ended with this error",
                 n == 1 ? "" : "s", is_complete ? "" : "at least ", e.tasks,
                 e.function, e.key);
    trouble_tell(l, &(struct trouble_facts){TROUBLE_FAILED_KEPT, .group = group,
                                            .n = n, .detail = detail,
                                            .error = e.line});
}

int trouble_look_failed(struct trouble_look *l, const struct trouble_group *g)
{
    int64_t n = g->stats.failed_kept;
    if (n * 100 >= (int64_t)RETAINED_MAX * FAILED_WARN_PERCENT)
        trouble_tell(l, &(struct trouble_facts){
                            TROUBLE_FAILED_PILING_UP, .group = g->name, .n = n,
                            .of = RETAINED_MAX, .value = (double)n});
    else if (n > 0 && l->o.with_reminders)
        kept_tell(l, g->name, n);
    return 0;
}
