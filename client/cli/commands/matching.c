/* SPDX-License-Identifier: MIT */
#include "matching.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "record.h"
#include "task/settings_json.h"
#include "unused.h"

enum { FAILURES_SHOWN = 10 };

struct going {
    struct progress bar;
    size_t failed, done;
    const struct matching *m;
    json_t *old_values; /* for the audit log; NULL in a dry run */
    json_t *warned;     /* the schedules that the change ends, or NULL */
};

int matching_check(const struct command *c, const struct matching *m)
{
    if (!m->dry_run && !m->yes && !isatty(STDIN_FILENO))
        return usage_fail(c, "cannot ask, because stdin is not a terminal: "
                             "pass --yes or --dry-run");
    return -1;
}

static void on_task(const char *group, const char *id,
                    const struct stint_err *why, void *arg)
{
    struct going *g = arg;
    (void)group;
    g->done++;
    if (!why)
        return;
    if (g->failed < FAILURES_SHOWN) {
        progress_end(&g->bar);
        message("%s: %s", id,
                why->code == STINT_NOT_FOUND ? "no such task" : why->text);
    }
    g->failed++;
}

static void schedule_warn(struct going *g, const struct stint_status *t)
{
    size_t n = json_object_size(g->warned);
    if (n > FAILURES_SHOWN || json_object_get(g->warned, t->id))
        return;
    json_put(g->warned, t->id, json_true());
    progress_end(&g->bar);
    if (n == FAILURES_SHOWN)
        message("warning: and so are more of the tasks");
    else
        message(
            "warning: %s is a schedule, and this ends it; stint resume-task "
            "lets it go on",
            t->id);
}

static void on_found(const struct stint_status *t, void *arg)
{
    struct going *g = arg;
    if (g->old_values)
        settings_bulk_note(g->old_values, &g->m->act, t);
    if (g->warned && (t->cronline || t->repeats != 1))
        schedule_warn(g, t);
}

/* Changes all tasks that fit, step by step, and adds to *sum and old_values.
 * Without old_values, it only counts. total: how many there are; 0: unknown. */
static int all_steps(stint *s, struct matching *m, json_t *old_values,
                     uint64_t total, struct stint_acted *sum,
                     struct stint_err *err)
{
    struct going g = {.m = m, .old_values = old_values};
    char *cursor = NULL, *next = NULL;
    int rc;
    if (m->change->id == CHANGE_STOP && total == 0) /* only in the first pass */
        g.warned = json_new_object();
    progress_start(&g.bar, (size_t)total);
    do {
        struct stint_acted step = STINT_ACTED_INIT;
        m->act.action = m->change->name;
        m->act.filter = &m->filter;
        m->act.dry_run = !old_values;
        m->act.on_found = on_found;
        m->act.cursor = cursor;
        m->act.on_task = on_task;
        m->act.arg = &g;
        rc = stint_act(s, &m->act, &step, &next, err);
        free(cursor);
        cursor = next;
        sum->matched += step.matched;
        sum->done += step.done;
        sum->failed += step.failed;
        sum->scanned += step.scanned;
        progress_update(g.done, g.done, &g.bar);
    } while (!rc && cursor);
    free(cursor);
    json_decref(g.warned);
    progress_end(&g.bar);
    if (g.failed > FAILURES_SHOWN)
        message("and %zu more", g.failed - FAILURES_SHOWN);
    return rc;
}

static void sum_print(const struct common *common, const struct matching *m,
                      const struct stint_acted *sum)
{
    if (common->json) {
        json_t *o = json_new_object();
        json_put(o, "matched", json_of_number((int64_t)sum->matched));
        json_put(o, "done", json_of_number((int64_t)sum->done));
        json_put(o, "failed", json_of_number((int64_t)sum->failed));
        json_put(o, "scanned", json_of_number((int64_t)sum->scanned));
        json_print(o);
        return;
    }
    uint64_t n = m->dry_run ? sum->matched : sum->done;
    printf("%" PRIu64 " task%s %s%s", n, n == 1 ? "" : "s",
           m->dry_run ? "would be " : "", m->change->became);
    if (sum->failed)
        printf(", %" PRIu64 " could not be", sum->failed);
    putchar('\n');
}

static bool is_agreed(const struct matching *m, uint64_t n)
{
    char answer[16];
    fprintf(stderr, "%" PRIu64 " task%s will be %s. Go on? [y/N] ", n,
            n == 1 ? "" : "s", m->change->became);
    fflush(stderr);
    if (!fgets(answer, sizeof answer, stdin))
        return false;
    answer[strcspn(answer, "\n")] = '\0';
    return !strcmp(answer, "y") || !strcmp(answer, "Y") ||
           !strcmp(answer, "yes");
}

int matching_run(const struct common *common, struct matching *m)
{
    int status = EXIT_DONE;
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_acted sum = STINT_ACTED_INIT;
    struct stint_err err = {0};
    bool counts = m->dry_run || !m->yes;
    int rc = counts ? all_steps(s, m, NULL, 0, &sum, &err) : 0;
    if (!rc && !m->dry_run) {
        if (counts && sum.matched && !is_agreed(m, sum.matched)) {
            message("nothing was changed");
            stint_close(s);
            return EXIT_FAILED;
        }
        uint64_t total = sum.matched;
        sum = (struct stint_acted)STINT_ACTED_INIT;
        json_t *old_values = json_new_object();
        rc = all_steps(s, m, old_values, total, &sum, &err);
        if (sum.done)
            record_change(s, (struct record){m->change->name, "tasks",
                                             .n_tasks = (int64_t)sum.done,
                                             .filter = &m->filter,
                                             .bulk_changes = old_values});
        json_decref(old_values);
    }
    if (!rc && !sum.matched && m->filter.group)
        unused_group_warn(s, m->filter.group, 0);
    stint_close(s);
    if (!rc || sum.done)
        sum_print(common, m, &sum);
    if (rc)
        return error_print(&err);
    return sum.failed ? EXIT_FAILED : EXIT_DONE;
}
