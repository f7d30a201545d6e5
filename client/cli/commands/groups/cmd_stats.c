/* SPDX-License-Identifier: MIT */
/* stint stats prints all counts of each group, stint groups the main ones. */
#include "cli.h"
#include "stats_functions.h"

const char cmd_stats_usage[] =
    "usage: stint stats [options]\n"
    "\n"
    "Shows how many tasks each group has in each status.\n"
    "\n"
    "  --group G         Show only this group.\n"
    "  --kept            Count the tasks that are there now. Without it, the\n"
    "                    counts of finished tasks are totals that only grow.\n"
    "  --functions       Show the runs of each function, and how long they\n"
    "                    waited and took. Half of them stayed within P50,\n"
    "                    and 95 in 100 within P95.\n";
const char cmd_groups_usage[] =
    "usage: stint groups [options]\n"
    "\n"
    "Shows a line for each group: how many tasks wait and for how long, how\n"
    "many run, how many have ever ended, and the workers that serve it.\n"
    "FAILED includes TIMEOUT here. stint stats shows every count, and stint\n"
    "group the parts of one group.\n";

/* Each row has a count's name in JSON and in stint_stats, and its column's head
 * and colour. */
#define STATS_COUNTS(X)                                                        \
    X(queued, "QUEUED", NONE)                                                  \
    X(due, "DUE", NONE)                                                        \
    X(unknown, "UNKNOWN", WARN)                                                \
    X(disabled, "DISABLED", NONE)                                              \
    X(waiting, "WAITING", NONE)                                                \
    X(broadcasts, "BROADCASTS", NONE)                                          \
    X(assigned, "ASSIGNED", BUSY)                                              \
    X(running, "RUNNING", BUSY)                                                \
    X(completed, "COMPLETED", GOOD)                                            \
    X(failed, "FAILED", BAD)                                                   \
    X(timeout, "TIMEOUT", BAD)                                                 \
    X(stopped, "STOPPED", NONE)                                                \
    X(expired, "EXPIRED", NONE)                                                \
    X(retained, "RETAINED", NONE)                                              \
    X(workers, "WORKERS", NONE)

static int row_json(const struct stint_stats *t, void *arg)
{
    (void)arg;
    json_t *o = json_new_object();
    json_put(o, "group", json_of_text(t->group));
#define STATS_JSON(member, head, paint)                                        \
    json_put(o, #member, json_of_number(t->member));
    STATS_COUNTS(STATS_JSON)
#undef STATS_JSON
    json_put(o, "oldest_due_ms", json_of_number(t->oldest_due_ms));
    json_put(o, "paused", json_boolean(t->paused != 0));
    json_put(o, "breakers_open", json_of_number(t->breakers_open));
    json_put(o, "failed_runs", json_of_number(t->failed_runs));
    json_put(o, "due_held", json_of_number(t->due_held));
    json_print(o);
    return ferror(stdout);
}

static void name_add(struct table *table, const struct stint_stats *t)
{
    char name[STINT_NAME_LEN + 32];
    snprintf(name, sizeof name, "%s%s%s", t->group,
             t->paused ? " (paused)" : "",
             t->breakers_open ? " (breaker open)" : "");
    table_add_cell(table, name,
                   t->breakers_open ? PAINT_BAD
                   : t->paused      ? PAINT_WARN
                                    : PAINT_NONE);
}

static int row_add(const struct stint_stats *counts, void *arg)
{
    struct stint_stats shown = *counts, *t = &shown;
    shown.due += shown.due_held;
    struct table *table = arg;
    char text[TIME_TEXT_LEN];
    name_add(table, t);
#define STATS_ROW(member, head, paint)                                         \
    table_add_count(table, t->member, PAINT_##paint);
    STATS_COUNTS(STATS_ROW)
#undef STATS_ROW
    table_add_right(table,
                    t->oldest_due_ms ? age_text(t->oldest_due_ms, text) : NULL,
                    PAINT_NONE);
    return 0;
}

static int glance_add(const struct stint_stats *t, void *arg)
{
    struct table *table = arg;
    char text[TIME_TEXT_LEN];
    name_add(table, t);
    table_add_count(table, t->queued, PAINT_NONE);
    table_add_count(table, t->due + t->due_held, PAINT_NONE);
    table_add_right(table,
                    t->oldest_due_ms ? age_text(t->oldest_due_ms, text) : NULL,
                    PAINT_NONE);
    table_add_count(table, t->running, PAINT_BUSY);
    table_add_count(table, t->completed, PAINT_GOOD);
    table_add_count(table, t->failed + t->timeout, PAINT_BAD);
    table_add_count(table, t->workers, PAINT_NONE);
    return 0;
}

/* Prints the groups as a table with these heads, or as JSON. The JSON is the
 * same for both commands. */
static int stats_show(const struct common *common, const char *group,
                      const char *const *heads, size_t n, stint_stats_fn add)
{
    int status = EXIT_DONE;
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_err err = {0};
    struct table t = {.colour = colour_on(common)};
    table_heads(&t, heads, n);
    if (stint_stats(s, group, common->json ? row_json : add, &t, &err))
        status = ferror(stdout) ? EXIT_FAILED : error_print(&err);
    if (!common->json && (status == EXIT_DONE || t.n > t.columns))
        table_print(&t); /* After an error, it has the groups that answered. */
    table_free(&t);
    stint_close(s);
    return status;
}

static int kept_json(const struct stint_counts *c, void *arg)
{
    (void)arg;
    json_print(counts_json(c));
    return ferror(stdout);
}

static int kept_add(const struct stint_counts *c, void *arg)
{
    struct table *table = arg;
    char name[STINT_NAME_LEN + 32];
    snprintf(name, sizeof name, "%s%s", c->group,
             c->is_complete ? "" : " (estimated)");
    table_add_cell(table, name, PAINT_NONE);
    table_add_count(table, c->queued, PAINT_NONE);
    table_add_count(table, c->assigned, PAINT_BUSY);
    table_add_count(table, c->running, PAINT_BUSY);
    table_add_count(table, c->completed, PAINT_GOOD);
    table_add_count(table, c->failed, PAINT_BAD);
    table_add_count(table, c->timeout, PAINT_BAD);
    table_add_count(table, c->stopped, PAINT_NONE);
    table_add_count(table, c->expired, PAINT_NONE);
    return 0;
}

static int kept_show(const struct common *common, const char *group)
{
    static const char *const heads[] = {"GROUP",   "QUEUED",    "ASSIGNED",
                                        "RUNNING", "COMPLETED", "FAILED",
                                        "TIMEOUT", "STOPPED",   "EXPIRED"};
    int status = EXIT_DONE;
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_err err = {0};
    struct table t = {.colour = colour_on(common)};
    table_heads(&t, heads, sizeof heads / sizeof *heads);
    if (stint_task_counts(s, group, common->json ? kept_json : kept_add, &t,
                          &err))
        status = ferror(stdout) ? EXIT_FAILED : error_print(&err);
    if (!common->json && (status == EXIT_DONE || t.n > t.columns))
        table_print(&t);
    table_free(&t);
    stint_close(s);
    return status;
}

int cmd_stats_run(const struct command *c, int argc, char **argv)
{
#define STATS_HEAD(member, head, paint) head,
    static const char *const heads[] = {"GROUP",
                                        STATS_COUNTS(STATS_HEAD) "OLDEST DUE"};
#undef STATS_HEAD
    struct common common = {0};
    const char *group = NULL;
    int functions = 0, kept = 0;
    const struct option_row rows[] = {{"group", OPTION_TEXT, &group},
                                      {"kept", OPTION_FLAG, &kept},
                                      {"functions", OPTION_FLAG, &functions}};
    int status = options_parse(c, rows, 3, &common, argc, argv);
    if (status < 0 && common.words.n)
        status = usage_fail(c, "unexpected word %s", common.words.at[0]);
    if (status < 0 && kept && functions)
        status = usage_fail(c, "pass either --kept or --functions");
    if (status < 0)
        status = functions ? functions_show(&common, group)
                 : kept    ? kept_show(&common, group)
                           : stats_show(&common, group, heads,
                                        sizeof heads / sizeof *heads, row_add);
    words_free(&common.words);
    return status;
}

int cmd_groups_run(const struct command *c, int argc, char **argv)
{
    static const char *const heads[] = {
        "GROUP",   "QUEUED",    "DUE",    "OLDEST DUE",
        "RUNNING", "COMPLETED", "FAILED", "WORKERS",
    };
    struct common common = {0};
    int status = options_parse(c, NULL, 0, &common, argc, argv);
    if (status < 0 && common.words.n)
        status = usage_fail(c, "unexpected word %s; see stint group",
                            common.words.at[0]);
    if (status < 0)
        status = stats_show(&common, NULL, heads, sizeof heads / sizeof *heads,
                            glance_add);
    words_free(&common.words);
    return status;
}
