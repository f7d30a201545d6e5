/* SPDX-License-Identifier: MIT */
/* stint schedules: shows how each schedule is doing, or runs a subcommand. */
#include <string.h>

#include "commands/schedules.h"
#include "commands/unused.h"
#include "text/last_line.h"

const char cmd_schedules_usage[] =
    "usage: stint schedules [list|sync|forget|import] [FILE] [options]\n"
    "\n"
    "A schedule is a task that has a cronline or repeats.\n"
    "\n"
    "  list              Show how the schedules are doing, those with "
    "problems\n"
    "                    first. This is the default. RUNS has a character for\n"
    "                    each of the last 20 runs, the newest last: . is\n"
    "                    COMPLETED, and F, T, S and L are FAILED, TIMEOUT,\n"
    "                    STOPPED and LOST. f and t were retried.\n"
    "  --group G         Only schedules of this group.\n"
    "  --trouble         Only those that are failing, late or overdue. The\n"
    "                    exit status is 1 if there are any.\n"
    "\n"
    "  sync              Make the schedules of an owner match FILE: create,\n"
    "                    change, move and remove them. FILE has tasks as for\n"
    "                    queue-task --file, each with an id, and a cronline "
    "or\n"
    "                    a period. - is stdin.\n"
    "  --owner NAME      The application to which the schedules belong.\n"
    "  --dry-run         Only print what would change.\n"
    "  --yes             Let an empty file remove all schedules of the owner.\n"
    "  --allow-empty     The same.\n"
    "  --keep-newer      Change nothing if later schedules have replaced\n"
    "                    these. Use it where each worker runs the command.\n"
    "  --release NAME    The release that has this file. Default:\n"
    "                    $STINT_RELEASE.\n"
    "\n"
    "  forget            Forget which earlier schedules --owner has had, so\n"
    "                    that any of them can be synchronized again.\n"
    "\n"
    "  import            Print a file for sync that has the jobs of the\n"
    "                    crontab FILE. They go to --group, or else to the\n"
    "                    group cron. The exit status is 1 if a wrong line\n"
    "                    was left out.\n"
    "  --config FILE     Save the worker's configuration in this new file.\n"
    "                    Default: print it on stderr.\n"
    "  --timezone Z      The zone of jobs without CRON_TZ. Default: that\n"
    "                    of this host.\n"
    "  --user-column yes|no\n"
    "                    Whether a user stands before each command.\n"
    "                    Default: yes in /etc/crontab and cron.d, or if\n"
    "                    a job names root, www-data or nobody there.\n";

enum { RUNS_MAX = 20, ERROR_MAX = 200 };

struct listing {
    struct table table;
    size_t n_troubled;
};

static const char *strip_write(const struct stint_schedule *c,
                               char text[static RUNS_MAX + 1])
{
    size_t n = c->n_runs < RUNS_MAX ? c->n_runs : RUNS_MAX;
    for (size_t i = 0; i < n; i++) {
        char letter = c->runs[i].status[0];
        text[n - 1 - i] = (char)(letter == 'C'           ? '.'
                                 : c->runs[i].is_retried ? letter - 'A' + 'a'
                                                         : letter);
    }
    text[n] = '\0';
    return text;
}

static bool has_next_run(const struct stint_status *t)
{
    return !t->disabled &&
           (!strcmp(t->status, "QUEUED") || !strcmp(t->status, "ASSIGNED"));
}

static void state_add(struct table *table, const struct stint_schedule *c)
{
    if (c->trouble)
        table_add_cell(table, c->trouble, PAINT_BAD);
    else if (c->move || c->task->disabled)
        table_add_cell(table, c->move ? c->move : "disabled", PAINT_WARN);
    else if (has_next_run(c->task))
        table_add_cell(table, "ok", PAINT_GOOD);
    else
        table_add_word(table, c->task->status);
}

static void time_add(struct table *table, int64_t ms)
{
    char text[TIME_TEXT_LEN];
    table_add(table, ms ? time_text_write(ms - ms % 1000, text) : NULL);
}

static int row_add(const struct stint_schedule *c, void *arg)
{
    static const char *const heads[] = {"ID",    "GROUP",    "STATE",
                                        "RUNS",  "LAST RUN", "LAST SUCCESS",
                                        "USUAL", "NEXT RUN", "ERROR"};
    struct listing *l = arg;
    struct table *table = &l->table;
    const struct stint_status *t = c->task;
    char strip[RUNS_MAX + 1], age[TIME_TEXT_LEN], error[ERROR_MAX];
    if (table->columns == 0)
        table_heads(table, heads, sizeof heads / sizeof *heads);
    table_add(table, t->id);
    table_add(table, t->group_name);
    state_add(table, c);
    table_add(table, strip_write(c, strip));
    table_add_word(table, c->n_runs ? c->runs[0].status : "-");
    time_add(table, c->last_success_ms);
    table_add(table, c->usual_ms < 0 ? NULL : age_text(c->usual_ms, age));
    time_add(table, has_next_run(t) ? t->next_run_time_ms : 0);
    error_line(error, sizeof error, t->error);
    bool is_locked = !t->error && t->locked && c->trouble;
    table_add(table, is_locked ? "(encrypted)" : error);
    l->n_troubled += c->trouble != NULL;
    return 0;
}

static int row_print(const struct stint_schedule *c, void *arg)
{
    struct listing *l = arg;
    const struct task_json how = {.flags = TASK_JSON_ERROR};
    json_print(schedule_json(task_json(c->task, &how), c));
    l->n_troubled += c->trouble != NULL;
    return ferror(stdout);
}

static int schedules_list_run(const struct command *c,
                              const struct schedules_options *o)
{
    int status = EXIT_DONE, complete = 0;
    if (o->common.words.n > 1)
        return usage_fail(c, "unexpected word %s", o->common.words.at[1]);
    stint *s = common_open(&o->common, &status);
    if (!s)
        return status;
    struct stint_err err = {0};
    struct listing l = {.table.colour = colour_on(&o->common)};
    int failed = stint_schedules(
        s, o->group, o->only_trouble ? STINT_ONLY_TROUBLE : 0,
        o->common.json ? row_print : row_add, &l, &complete, &err);
    if (l.table.columns > 0)
        table_print(&l.table);
    table_free(&l.table);
    if (!failed && o->group)
        unused_group_warn(s, o->group, 0);
    stint_close(s);
    if (failed)
        return error_print(&err);
    if (!complete)
        message("the list is not complete: choose a --group, or ask again");
    return o->only_trouble && l.n_troubled ? EXIT_FAILED : EXIT_DONE;
}

static const struct subcommand {
    const char *name;
    int (*run)(const struct command *c, const struct schedules_options *o);
    const char *options; /* the options that it takes, each between blanks */
} subcommands[] = {
    {"list", schedules_list_run, " group trouble "},
    {"sync", schedules_sync_run,
     " owner dry-run yes allow-empty keep-newer release "},
    {"forget", schedules_forget_run, " owner "},
    {"import", schedules_import_run, " group config timezone user-column "},
};

static bool option_is_given(const struct option_row *row)
{
    return row->kind == OPTION_FLAG ? *(const int *)row->to != 0
                                    : *(const char *const *)row->to != NULL;
}

/* Runs the subcommand, and refuses options that it does not take. Ignoring them
 * would mislead: with sync --group G, a user expects that other groups are left
 * alone. */
static int subcommand_run(const struct command *c,
                          const struct schedules_options *o,
                          const struct option_row *rows, size_t n_rows)
{
    const char *name = o->common.words.n ? o->common.words.at[0] : "list";
    for (size_t i = 0; i < sizeof subcommands / sizeof *subcommands; i++) {
        if (strcmp(subcommands[i].name, name) != 0)
            continue;
        for (size_t k = 0; k < n_rows; k++) {
            char word[32];
            snprintf(word, sizeof word, " %s ", rows[k].name);
            if (option_is_given(&rows[k]) &&
                !strstr(subcommands[i].options, word))
                return usage_fail(c, "--%s does not go with %s", rows[k].name,
                                  name);
        }
        return subcommands[i].run(c, o);
    }
    return usage_fail(c, "unexpected word %s", name);
}

int cmd_schedules_run(const struct command *c, int argc, char **argv)
{
    struct schedules_options o = {0};
    const struct option_row rows[] = {
        {"group", OPTION_TEXT, &o.group},
        {"trouble", OPTION_FLAG, &o.only_trouble},
        {"owner", OPTION_TEXT, &o.owner},
        {"dry-run", OPTION_FLAG, &o.dry_run},
        {"yes", OPTION_FLAG, &o.yes},
        {"allow-empty", OPTION_FLAG, &o.yes},
        {"keep-newer", OPTION_FLAG, &o.keeps_newer},
        {"release", OPTION_TEXT, &o.release},
        {"config", OPTION_TEXT, &o.config},
        {"timezone", OPTION_TEXT, &o.timezone},
        {"user-column", OPTION_TEXT, &o.user_column},
    };
    size_t n_rows = sizeof rows / sizeof *rows;
    int status = options_parse(c, rows, n_rows, &o.common, argc, argv);
    if (status < 0)
        status = subcommand_run(c, &o, rows, n_rows);
    words_free(&o.common.words);
    return status;
}
