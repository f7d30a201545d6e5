/* SPDX-License-Identifier: MIT */
#include "matching.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "record.h"
#include "task/public_json.h"
#include "task/settings_json.h"
#include "unused.h"

enum { FAILURES_SHOWN = 10 };

struct sum {
    struct stint_acted tasks;
    json_t *kinds; /* see kinds_json */
};

struct going {
    struct progress bar;
    size_t failed, done;
    struct matching *m;
    json_t *kinds;
    json_t *old_values;  /* for the audit log; NULL in a dry run */
    uint64_t n_recorded; /* the tasks that the audit log has */
    json_t *warned;      /* the schedules that the change ends, or NULL */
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

static void on_kind(const char *kind, int64_t tasks, void *arg)
{
    const struct going *g = arg;
    kinds_json_add(kind, tasks, g->kinds);
}

/* Records the changed tasks that the audit log lacks. */
static void rest_record(stint *s, struct going *g, uint64_t n_done)
{
    if (n_done > g->n_recorded)
        record_change(
            s, (struct record){g->m->change->name, "tasks",
                               .n_tasks = (int64_t)(n_done - g->n_recorded),
                               .filter = &g->m->filter,
                               .bulk_changes = g->old_values,
                               .continues = g->n_recorded > 0});
    g->n_recorded = n_done;
}

/* Changes all tasks that fit, step by step. It sets *all, and adds to
 * old_values. If old_values is NULL, it only counts. `total` is the number of
 * tasks, or 0 if that is not known. */
static int all_steps(stint *s, struct matching *m, json_t *old_values,
                     uint64_t total, struct sum *all, struct stint_err *err)
{
    json_decref(all->kinds);
    *all = (struct sum){STINT_ACTED_INIT, kinds_json()};
    struct stint_acted *sum = &all->tasks;
    struct going g = {.m = m, .kinds = all->kinds, .old_values = old_values};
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
        m->act.purge = m->is_purge;
        m->act.on_found = on_found;
        m->act.on_kind = m->is_purge ? on_kind : NULL;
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
        sum->needed += step.needed;
        sum->kept_failures += step.kept_failures;
        sum->lone_children += step.lone_children;
        sum->skipped += step.skipped;
        sum->others_ended += step.others_ended;
        progress_update(g.done, g.done, &g.bar);
        if (g.n_recorded == 0) /* The process may be killed before the end. */
            rest_record(s, &g, sum->done);
    } while (!rc && cursor);
    rest_record(s, &g, sum->done);
    free(cursor);
    json_decref(g.warned);
    progress_end(&g.bar);
    if (g.failed > FAILURES_SHOWN)
        message("and %zu more", g.failed - FAILURES_SHOWN);
    return rc;
}

/* Prints ": 12 due, 3 paused". */
static void kinds_print(FILE *to, json_t *kinds)
{
    const char *kind, *before = ": ";
    json_t *n;
    json_object_foreach (kinds, kind, n)
        if (json_integer_value(n) > 0) {
            fprintf(to, "%s%lld %s", before, json_integer_value(n), kind);
            before = ", ";
        }
}

static void count_put(json_t *o, const char *name, uint64_t n)
{
    if (n)
        json_put(o, name, json_of_number((int64_t)n));
}

/* Says which tasks the action leaves out, and which others it would end. */
static void others_print(const struct matching *m,
                         const struct stint_acted *sum)
{
    if (sum->lone_children)
        message("%" PRIu64 " lone children are left out: their workflows have "
                "gone on without them, and may have undone or replaced their "
                "work. To requeue one, name its id",
                sum->lone_children);
    if (sum->skipped)
        message(
            "%" PRIu64 " %s", sum->skipped,
            m->is_purge
                ? "schedules, workflows that have begun and their children are "
                  "left out. To delete them, name them with --kind"
            : strcmp(m->act.action, "run-now") != 0
                ? "schedules are left out. To take them, add --kind schedule"
                : "tasks that wait for a signal are left out. To end such a "
                  "wait, name the task's id");
    if (sum->others_ended)
        message(
            "%" PRIu64
            " more tasks would end or be deleted, because they depend on these "
            "or were called by them",
            sum->others_ended);
}

static void sum_print(const struct common *common, const struct matching *m,
                      const struct sum *all)
{
    const struct stint_acted *sum = &all->tasks;
    others_print(m, sum);
    if (common->json) {
        json_t *o = json_new_object();
        count_put(o, "needed", sum->needed);
        count_put(o, "skipped", sum->skipped);
        count_put(o, "kept_failures", sum->kept_failures);
        count_put(o, "lone_children", sum->lone_children);
        count_put(o, "others_ended", sum->others_ended);
        json_put(o, "matched", json_of_number((int64_t)sum->matched));
        json_put(o, "done", json_of_number((int64_t)sum->done));
        json_put(o, "failed", json_of_number((int64_t)sum->failed));
        json_put(o, "scanned", json_of_number((int64_t)sum->scanned));
        if (m->is_purge)
            json_put(o, "kinds", json_incref(all->kinds));
        json_print(o);
        return;
    }
    uint64_t n = m->dry_run ? sum->matched : sum->done;
    printf("%" PRIu64 " task%s %s%s", n, n == 1 ? "" : "s",
           m->dry_run ? "would be " : "", m->change->became);
    if (sum->failed)
        printf(", %" PRIu64 " could not be", sum->failed);
    if (m->is_purge)
        kinds_print(stdout, all->kinds);
    putchar('\n');
    if (sum->needed)
        printf("%" PRIu64 " %s still needed by %s\n", sum->needed,
               sum->needed == 1 ? "is" : "are",
               m->filter.kind == NULL
                   ? "a dependent task, a workflow, a batch, a waiting client "
                     "or the archive"
                   : "other tasks, or had a start time or parents. To end them "
                     "all the same, use stint stop-task --matching");
    if (sum->kept_failures)
        message("a failed step is not tried again in %" PRIu64 " of them, "
                "because later steps may have undone the work. stint why says "
                "what to do with each",
                sum->kept_failures);
}

static bool is_answer_yes(const char *question)
{
    char answer[16];
    fprintf(stderr, ". %s [y/N] ", question);
    fflush(stderr);
    if (!fgets(answer, sizeof answer, stdin))
        return false;
    answer[strcspn(answer, "\n")] = '\0';
    return !strcmp(answer, "y") || !strcmp(answer, "Y") ||
           !strcmp(answer, "yes");
}

static bool is_agreed(const struct matching *m, const struct sum *sum)
{
    uint64_t n = sum->tasks.matched;
    others_print(m, &sum->tasks);
    fprintf(stderr, "%" PRIu64 " task%s will be %s", n, n == 1 ? "" : "s",
            m->change->became);
    if (m->is_purge)
        kinds_print(stderr, sum->kinds);
    return is_answer_yes("Go on?");
}

/* Counts the tasks, and asks. Returns 1 if the user says no. */
static int consent_ask(stint *s, struct matching *m, struct sum *sum,
                       struct stint_err *err)
{
    int rc = all_steps(s, m, NULL, 0, sum, err);
    return rc ? rc : sum->tasks.matched && !is_agreed(m, sum);
}

static int change_run(stint *s, struct matching *m, struct sum *sum,
                      struct stint_err *err)
{
    int rc = m->yes ? 0 : consent_ask(s, m, sum, err);
    if (rc)
        return rc;
    json_t *old_values = json_new_object();
    rc = all_steps(s, m, old_values, sum->tasks.matched, sum, err);
    json_decref(old_values);
    return rc;
}

int matching_run(const struct common *common, struct matching *m)
{
    int status = EXIT_DONE;
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct sum sum = {.tasks = STINT_ACTED_INIT};
    struct stint_err err = {0};
    int rc = m->dry_run ? all_steps(s, m, NULL, 0, &sum, &err)
                        : change_run(s, m, &sum, &err);
    if (!rc && !sum.tasks.matched && m->filter.group)
        unused_group_warn(s, m->filter.group, 0);
    stint_close(s);
    if (rc > 0)
        message("nothing was changed");
    else if (!rc || sum.tasks.done)
        sum_print(common, m, &sum);
    json_decref(sum.kinds);
    if (rc < 0)
        return error_print(&err);
    return rc || sum.tasks.failed ? EXIT_FAILED : EXIT_DONE;
}
