/* SPDX-License-Identifier: MIT */
/* The commands of the actions, such as stint stop-task. They change the tasks whose
 * IDs are given and print a line about each, or with --matching change all tasks
 * that fit. */
#include "commands/archive_hint.h"
#include "commands/matching.h"

#include <string.h>

#include "change/change_named.h"
#include "commands/record.h"
#include "time/clock.h"

/* What a command does, and to which tasks. */
struct plan {
    struct matching m; /* Its change, priority and reset also apply to IDs. */
    const char *group; /* With NULL, it is looked up. */
    int all;           /* The user really means the empty filter. */
    int dependents;
    const char *from_step; /* may be NULL */
};

/* Prints the outcome for one task. `requeued` is NULL unless the task has been
 * requeued. */
static void result_print(bool json, const char *id, const char *word,
                         const struct stint_requeued *requeued,
                         const char *error)
{
    bool runs_once = requeued && requeued->runs_once;
    const char *kept = requeued ? requeued->kept_failure : NULL;
    const char *forgotten = requeued ? requeued->forgotten_failure : NULL;
    if (json) {
        json_t *o = json_new_object();
        json_put(o, "id", json_of_text(id));
        json_put(o, "status", json_of_text(word));
        json_put(o, "error", json_of_text(error));
        if (runs_once)
            json_put(o, "runs_once", json_boolean(true));
        if (kept)
            json_put(o, "kept_failure", json_of_text(kept));
        if (forgotten)
            json_put(o, "forgotten_failure", json_of_text(forgotten));
        json_print(o);
    } else if (word) {
        if (runs_once)
            message("%s: its stop_time has passed, so it does not repeat, and "
                    "may be retried for as long as it first had",
                    id);
        if (kept)
            message("%s keeps the failure of step %s, because later steps may "
                    "have undone the work. It does retry a failure that no "
                    "step has followed. To do the work again, use --reset, "
                    "or --from-step with the first step that was undone. If "
                    "none was undone, name the failed step. The later steps "
                    "of all branches then run again too, with new keys. "
                    "A wait among them needs a new signal, and a map repeats "
                    "even its completed children",
                    id, kept);
        if (forgotten)
            message("warning: %s does not repeat its earlier steps, although "
                    "the steps after the failure of %s may have undone their "
                    "work. If so, stop it, and requeue it with --reset",
                    id, forgotten);
        cell_print(id, 0);
        printf(" %s\n", word);
    }
}

/* Returns the exit status. */
static int refusal_print(bool json, const char *id, const struct stint_err *err)
{
    const char *text = err->code == STINT_NOT_FOUND ? "no such task"
                       : err->text[0] ? err->text
                                      : stint_code_text(err->code);
    int status = error_status(err->code);
    message("%s: %s", id, text);
    if (status == EXIT_REDIS)
        return status;
    result_print(json, id, NULL, NULL, text);
    return err->code == STINT_INVALID ? status : EXIT_FAILED;
}

struct requeued {
    bool json;
    int status;
    size_t n_dependents;
    int64_t n_done;
    bool has_missing;
};

static void requeued_print(const struct stint_requeued *t, void *arg)
{
    struct requeued *r = arg;
    int status = t->why ? refusal_print(r->json, t->id, t->why) : EXIT_DONE;
    if (!t->why)
        result_print(r->json, t->id, "QUEUED", t, NULL);
    if (t->warning)
        message("warning: %s: %s", t->id, t->warning);
    r->n_done += !t->why;
    r->has_missing |= t->why && t->why->code == STINT_NOT_FOUND;
    if (status > r->status)
        r->status = status;
}

static void dependent_count(const struct stint_requeued *t, void *arg)
{
    struct requeued *r = arg;
    r->n_dependents += t->is_dependent != 0;
}

static struct record ids_record(stint *s, const struct words *ids,
                                const struct plan *p)
{
    return record_begin(s, (struct record){p->m.change->name, "tasks",
                                           ids->n == 1 ? ids->at[0] : NULL,
                                           .group = p->group,
                                           .ids = ids->n > 1 ? ids : NULL});
}

/* Requeues all tasks in one call, so that children wait for their parents. */
static int requeue_all(stint *s, const struct common *common,
                       const struct plan *p)
{
    struct stint_err err = {0};
    struct requeued r = {.json = common->json};
    const char *const *ids = (const char *const *)common->words.at;
    size_t n = common->words.n;
    unsigned flags = (p->m.act.reset ? STINT_REQUEUE_RESET : 0u) |
                     (p->dependents ? STINT_REQUEUE_DEPENDENTS : 0u);
    struct record record = ids_record(s, &common->words, p);
    int rc = p->from_step
                 ? stint_requeue_from_step(s, p->group, ids[0], p->from_step,
                                           flags, requeued_print, &r, &err)
                 : stint_requeue_tasks(s, p->group, ids, n, flags,
                                       requeued_print, &r, &err);
    record.n_tasks = r.n_done;
    record_end(s, record, r.n_done > 0);
    if (r.has_missing)
        archive_hint(s, p->group, n == 1 ? ids[0] : NULL);
    if (rc)
        return error_print(&err);
    if (!p->dependents && r.status == EXIT_DONE &&
        !stint_requeue_tasks(s, p->group, ids, n,
                             STINT_REQUEUE_DEPENDENTS | STINT_REQUEUE_DRY_RUN,
                             dependent_count, &r, &err) &&
        r.n_dependents)
        message("%zu more failed because of %s: --dependents requeues such "
                "tasks too",
                r.n_dependents, n == 1 ? ids[0] : "these");
    return r.status;
}

struct changed {
    bool json;
    const char *word;
    int status; /* the worst exit status so far */
    int64_t n_done;
    bool has_missing;
};

/* A stint_changed_fn. It gives up when Redis is lost. */
static int changed_print(const char *id, int is_stopping,
                         const struct stint_err *why, void *arg)
{
    struct changed *c = arg;
    int status = why ? refusal_print(c->json, id, why) : EXIT_DONE;
    if (!why)
        result_print(c->json, id, is_stopping ? "STOPPING" : c->word, NULL,
                     NULL);
    c->n_done += !why;
    c->has_missing |= why && why->code == STINT_NOT_FOUND;
    if (status > c->status)
        c->status = status;
    return status == EXIT_REDIS;
}

/* Changes all tasks in one call, so that changing one does not release or fail
 * another. */
static int change_named(stint *s, const struct common *common,
                        const struct plan *p)
{
    struct stint_err err = {0};
    struct changed c = {.json = common->json, .word = p->m.change->word};
    struct record record = ids_record(s, &common->words, p);
    struct stint_act_options o = p->m.act;
    o.action = p->m.change->name;
    int rc = stint_private_change_tasks(
        s, &o, p->group, (const char *const *)common->words.at, common->words.n,
        changed_print, &c, &err);
    record.n_tasks = c.n_done;
    record_end(s, record, c.n_done > 0);
    if (c.has_missing)
        archive_hint(s, p->group,
                     common->words.n == 1 ? common->words.at[0] : NULL);
    return rc ? error_print(&err) : c.status;
}

/* Warns if the schedule will skip runs. missed=all promises a run for each
 * match, but a schedule that has ended does not make up for the matches since
 * its end. */
static void skipped_runs_warn(stint *s, const char *group, const char *id)
{
    struct stint_status *t = stint_task_status(s, group, id, 0, NULL);
    int64_t since_ms = change_skips_runs_since(t, clock_wall_ms());
    char since[TIME_TEXT_LEN];
    if (since_ms != 0)
        message("warning: when %s goes on, it skips the runs that have been "
                "due since %s; disable-task suspends a schedule and keeps its "
                "runs",
                id, time_text_write(since_ms, since));
    stint_status_free(t);
}

/* Tries to change each task, and returns the worst exit status. */
static int change_all(const struct common *common, const struct plan *p)
{
    int status = EXIT_DONE;
    stint *s = common_open(common, &status);
    bool revives =
        p->m.change->id == CHANGE_REQUEUE || p->m.change->id == CHANGE_RESUME;
    for (size_t i = 0; s && revives && i < common->words.n; i++)
        skipped_runs_warn(s, p->group, common->words.at[i]);
    if (s)
        status = p->m.change->id == CHANGE_REQUEUE ? requeue_all(s, common, p)
                                                   : change_named(s, common, p);
    stint_close(s);
    return status;
}

/* ---- The command line: these return -1 to go on, else the exit status ------- */

/* For set-priority, takes the priority from the last word. */
static int priority_take(const struct command *c, struct plan *p,
                         struct words *words)
{
    int64_t n;
    if (p->m.change->id != CHANGE_PRIORITY)
        return -1;
    if (!words->n || !count_parse(words->at[words->n - 1], &n) || n < -100 ||
        n > 100)
        return usage_fail(c, "the last word is the priority, from -100 to 100");
    words->n--;
    p->m.act.priority = (int)n;
    return -1;
}

static int matching_read(const struct command *c, struct plan *p,
                         const struct words *ids)
{
    if (ids->n)
        return usage_fail(c, "give either IDs or --matching, not both");
    p->m.act.dependents = p->dependents;
    if (p->group && p->m.filter.group)
        return usage_fail(c, "--group is given twice");
    if (p->group)
        p->m.filter.group = p->group;
    const char *empty = filter_find_empty(&p->m.filter);
    if (empty)
        return usage_fail(c, "--%s has no value, and would match every task",
                          empty);
    bool may_be_empty = !change_destroys(p->m.change);
    if (!filter_is_given(&p->m.filter) && !(p->all && may_be_empty))
        return usage_fail(c, "--matching needs at least one filter%s",
                          may_be_empty ? ", or --all" : "");
    if (!filter_is_given(&p->m.filter))
        p->m.filter.from = "0"; /* Every task fits. */
    return matching_check(c, &p->m);
}

static int ids_check(const struct command *c, struct plan *p,
                     const struct words *ids)
{
    if (!p->group)
        p->group = p->m.filter.group;
    p->m.filter.group = NULL;
    if (filter_is_given(&p->m.filter) || p->all || p->m.dry_run || p->m.yes)
        return usage_fail(c, "add --matching to choose tasks by filters");
    return ids->n ? -1 : usage_fail(c, "%s needs an ID", c->name);
}

int cmd_change_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    struct plan p = {.m = {.change = &changes[c->change],
                           .act = STINT_ACT_OPTIONS_INIT,
                           .filter = STINT_SEARCH_OPTIONS_INIT}};
    int matches = 0, now = 0;
    struct option_row rows[8 + FILTER_ROWS] = {
        {"group-name", OPTION_FILTER, &p.group},
        {"matching", OPTION_FLAG, &matches},
        {"all", OPTION_FLAG, &p.all},
        {"dry-run", OPTION_FLAG, &p.m.dry_run},
        {"yes", OPTION_FLAG, &p.m.yes},
    };
    size_t n = 5;
    if (c->change == CHANGE_REQUEUE) {
        rows[n++] =
            (struct option_row){"dependents", OPTION_FLAG, &p.dependents};
        rows[n++] = (struct option_row){"reset", OPTION_FLAG, &p.m.act.reset};
        rows[n++] = (struct option_row){"from-step", OPTION_TEXT, &p.from_step};
    }
    if (c->change == CHANGE_STOP || c->change == CHANGE_DELETE)
        rows[n++] = (struct option_row){"now", OPTION_FLAG, &now};
    n += filter_rows(rows + n, &p.m.filter);
    int status = options_parse(c, rows, n, &common, argc, argv);
    p.m.act.now = now;
    if (status < 0 && p.from_step && (matches || common.words.n != 1))
        status = usage_fail(c, "--from-step needs one ID");
    if (status < 0)
        status = priority_take(c, &p, &common.words);
    if (status < 0)
        status = matches ? matching_read(c, &p, &common.words)
                         : ids_check(c, &p, &common.words);
    if (status < 0)
        status =
            matches ? matching_run(&common, &p.m) : change_all(&common, &p);
    words_free(&common.words);
    return status;
}
