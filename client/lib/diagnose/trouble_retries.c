/* SPDX-License-Identifier: MIT */
/* The trouble of a function whose tasks wait for their retries. Redis keeps no
 * count of them, so this searches the front of a group's queues. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "look/search.h"
#include "text/last_line.h"
#include "text/time_text.h"
#include "trouble.h"

enum {
    MANY = 20,         /* tasks of one function; the trouble fades at half */
    SCAN_MAX = 1000,   /* later tasks of a group, and as many due ones */
    SCAN_ALL = 100000, /* after so many, no further group is searched */
    ROWS_MAX = 200,
    LINE_CAP = 301
};

struct retries {
    struct search q;
    struct retried {
        char function[STINT_NAME_LEN + 1];
        char id[STINT_ID_LEN + 1]; /* of one of them */
        int64_t tasks;
    } rows[ROWS_MAX];
    size_t n;
    int is_cut;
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

/* Counts the retries that are due between two times. Either may be NULL. */
static int retries_count(struct trouble_look *l, struct retries *r,
                         const char *group, const char *from, const char *until)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    o.group = group;
    o.kind = "retrying";
    o.from = from;
    o.until = until;
    o.limit = 0;
    o.scan = SCAN_MAX;
    if (search_open(&r->q, l->s, &o, task_count, r, l->err) ||
        search_page(&r->q, l->err))
        return -1;
    l->n_queued_read += r->q.scanned;
    r->is_cut |= *r->q.cursor != '\0';
    return 0;
}

/* The count has read no errors, so this reads that of one task. */
static void retried_tell(struct trouble_look *l, const char *group,
                         const struct retried *row, int is_cut)
{
    char error[LINE_CAP] = "";
    struct stint_status *t =
        stint_task_status(l->s, group, row->id, STINT_WITH_RUNS, NULL);
    for (size_t i = 0; t != NULL && i < t->n_runs && *error == '\0'; i++)
        last_line(error, sizeof(error), t->runs[i].error);
    stint_status_free(t);
    trouble_tell(l, &(struct trouble_facts){
                        TROUBLE_TASKS_RETRYING, .group = group,
                        .subject = row->function, .name = row->function,
                        .detail = is_cut ? "at least" : NULL, .error = error,
                        .n = row->tasks, .is_fading = row->tasks < MANY});
}

/* A group pays for a search only if it has many queued tasks, and as many of its
 * runs have ever been retried. */
static int may_have_many(const struct stint_stats *t)
{
    return t->queued + t->unknown >= MANY / 2 &&
           t->failed_runs - t->failed - t->timeout >= MANY / 2;
}

int trouble_look_retries(struct trouble_look *l, const struct trouble_group *g)
{
    char now[TIME_TEXT_LEN], later[TIME_TEXT_LEN];
    if (!may_have_many(&g->stats) || l->n_queued_read >= SCAN_ALL)
        return 0;
    if (trouble_read_clock(l))
        return -1;
    struct retries *r = calloc(1, sizeof(*r));
    if (r == NULL) {
        l->lacks_memory = 1;
        return 0;
    }
    /* There are two searches, so that a flood of due tasks hides no later one. */
    int rc = retries_count(l, r, g->name, time_text_write(l->now_ms + 1, later),
                           NULL);
    if (rc == 0 && !g->stats.idle)
        rc =
            retries_count(l, r, g->name, NULL, time_text_write(l->now_ms, now));
    for (const struct retried *row = r->rows; row < r->rows + r->n; row++)
        if (row->tasks >= MANY / 2)
            retried_tell(l, g->name, row, r->is_cut);
    free(r);
    return rc;
}
