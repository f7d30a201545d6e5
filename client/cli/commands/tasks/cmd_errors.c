/* SPDX-License-Identifier: MIT */
/* stint errors: failed tasks, a line for each function and error. */
#include "cli.h"

#include <inttypes.h>
#include <string.h>

#include "text/plural.h"

const char cmd_errors_usage[] =
    "usage: stint errors [options]\n"
    "\n"
    "Counts the tasks that have failed or are being retried, by function\n"
    "and error, most frequent first. Each recent failed run of a schedule\n"
    "counts, too. Before its error, a line says how many tasks are retried.\n"
    "BEGAN IN is the release in which the first of them failed.\n"
    "\n"
    "  --group G         Only tasks of this group.\n"
    "  --function F      Only tasks of this function.\n"
    "  --tag T           Only tasks with this tag.\n"
    "  --batch B         Only members of this batch.\n"
    "  --error TEXT      Only tasks with this string in their error.\n"
    "  --from T          Only tasks that failed at this time or later. Write\n"
    "                    it as for queue-task.\n"
    "  --until T         Only tasks that failed at this time or earlier.\n"
    "  --timezone Z      The zone of such a time that has no offset.\n"
    "\n"
    "To list, requeue or delete the tasks of a line, pass its function and\n"
    "digest as filters to list, requeue-task or delete-task. Add --kind\n"
    "retrying for those that wait for a retry.\n";

/* Writes a chart with one character for each hour. The busiest hour is #. */
static const char *chart_write(const int64_t *hours,
                               char text[static STINT_FAILURE_HOURS + 1])
{
    int64_t most = 1;
    for (int i = 0; i < STINT_FAILURE_HOURS; i++)
        most = hours[i] > most ? hours[i] : most;
    for (int i = 0; i < STINT_FAILURE_HOURS; i++)
        text[i] = "_.:|#"[(4 * hours[i] + most - 1) / most];
    text[STINT_FAILURE_HOURS] = '\0';
    return text;
}

static int row_add(const struct stint_failure *f, void *arg)
{
    static const char *const heads[] = {"TASKS",    "FUNCTION", "DIGEST",
                                        "FIRST",    "BEGAN IN", "LAST",
                                        "24 HOURS", "ERROR"};
    struct table *t = arg;
    char time[TIME_TEXT_LEN], chart[STINT_FAILURE_HOURS + 1];
    if (t->columns == 0)
        table_heads(t, heads, sizeof heads / sizeof *heads);
    table_add_count(t, f->count, PAINT_BAD);
    table_add(t, f->function);
    table_add(t, f->error_digest);
    table_add(t, time_text_write(f->first_ms, time));
    table_add(t, f->first_release);
    table_add(t, time_text_write(f->last_ms, time));
    table_add(t, chart_write(f->hours, chart));
    char retries[80] = "", text[500];
    if (f->retrying > 0)
        snprintf(retries, sizeof retries,
                 "(%" PRId64 " retrying, %" PRId64 " failed %s) ", f->retrying,
                 f->failed_runs, plural(f->failed_runs, "run", "runs"));
    snprintf(text, sizeof text, "%s%s", retries,
             f->locked ? "(encrypted)" : f->error);
    table_add(t, text);
    return 0;
}

static int row_print(const struct stint_failure *f, void *arg)
{
    (void)arg;
    json_print(failure_json(f));
    return ferror(stdout);
}

/* Prints the problems that the table does not show. Lost runs are no failures, so
 * it lacks a task that crashes its application until it has done so too often. */
static int problem_tell(const struct stint_trouble *t, void *arg)
{
    const char *group = arg;
    if (strcmp(t->code, "application_ended") == 0)
        message("%s", t->text);
    else if (strcmp(t->code, "undos_owed") == 0 &&
             (group == nullptr || strcmp(group, t->group_name) == 0))
        message("%s. %s", t->text, t->remedy);
    return 0;
}

static int errors_show(const struct common *common,
                       const struct stint_search_options *o)
{
    int status = EXIT_DONE, complete = 0;
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_err err = {0};
    struct table t = {.colour = colour_on(common)};
    int failed = stint_failures(s, o, common->json ? row_print : row_add, &t,
                                &complete, &err);
    if (t.columns > 0)
        table_print(&t);
    table_free(&t);
    if (failed)
        status = error_print(&err);
    else if (!complete)
        message("there are more errors: choose a --function or a --group");
    struct stint_trouble_options all = STINT_TROUBLE_OPTIONS_INIT;
    if (!failed && !common->json &&
        stint_troubles(s, &all, problem_tell, (void *)(uintptr_t)o->group,
                       &err))
        message("cannot look for crashed applications and owed undos: %s",
                err.text);
    stint_close(s);
    return status;
}

int cmd_errors_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    const struct option_row rows[] = {
        {"group", OPTION_FILTER, &o.group},
        {"function", OPTION_FILTER, &o.function},
        {"tag", OPTION_FILTER, &o.tag},
        {"batch", OPTION_FILTER, &o.batch},
        {"error", OPTION_FILTER, &o.error},
        {"from", OPTION_TIME, &o.from},
        {"until", OPTION_TIME, &o.until},
    };
    o.scan = SIZE_MAX;
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    if (status < 0 && common.words.n)
        status = usage_fail(c, "unexpected word %s", common.words.at[0]);
    if (status < 0)
        status = errors_show(&common, &o);
    words_free(&common.words);
    return status;
}
