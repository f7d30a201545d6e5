/* SPDX-License-Identifier: MIT */
/* stint backlog: what holds the tasks that are due. */
#include <string.h>

#include "backlog.h"
#include "commands/unused.h"

const char cmd_backlog_usage[] =
    "usage: stint backlog [options]\n"
    "\n"
    "Counts the tasks that are due and have not started, by what they wait\n"
    "for. Below each total, it names the functions, limits and keys that\n"
    "hold most tasks, or hold them longest. The functions of a flood of over\n"
    "200 tasks are estimated from a sample. So is the column MOSTLY, which\n"
    "names the function of the tasks at a limit.\n"
    "\n"
    "  --group G         Show only this group.\n"
    "\n"
    "They wait for a free worker, for the end of a pause, for a worker that\n"
    "can run their function, for a breaker, for a limit or for a parent. To\n"
    "see the tasks, pass --waits-for, and --function or --limit-key, to\n"
    "stint list.\n";

struct showing {
    struct table table;
    stint *s;
    const char *name; /* the limit whose keys are shown, or NULL */
    int64_t age_ms;   /* the age of the oldest count */
    bool lacks_some;
};

static void numbers_add(struct showing *g, const struct stint_late *l)
{
    char text[TIME_TEXT_LEN];
    table_add_count(&g->table, l->tasks, PAINT_NONE);
    table_add_right(&g->table, age_text(l->wait_ms, text), PAINT_NONE);
}

static void quality_note(struct showing *g, const struct stint_late *l)
{
    g->age_ms = l->age_ms > g->age_ms ? l->age_ms : g->age_ms;
    g->lacks_some |= !l->is_complete;
}

static void quality_print(const struct showing *g)
{
    char text[TIME_TEXT_LEN];
    fflush(stdout);
    if (g->lacks_some)
        message("there may be more: a worker or a broker counts the keys of "
                "large limits, and has not finished");
    else if (g->age_ms > 0)
        message("the totals of limits were counted %s ago",
                age_text(g->age_ms, text));
}

static int row_add(const struct stint_late *l, void *arg)
{
    struct showing *g = arg;
    table_add(&g->table, l->group_name);
    table_add(&g->table, l->reason);
    table_add(&g->table, *l->name ? l->name : "(all)");
    numbers_add(g, l);
    table_add(&g->table, l->function);
    quality_note(g, l);
    return 0;
}

static int row_print(const struct stint_late *l, void *arg)
{
    (void)arg;
    json_print(late_json(l));
    return ferror(stdout);
}

static int spent_keep(const struct stint_limit *t, void *arg)
{
    *(int64_t *)arg = t->n_started;
    return 0;
}

static int key_add(const struct stint_late *l, void *arg)
{
    struct showing *g = arg;
    size_t len = strcspn(l->name, "/");
    if (strcmp(l->reason, "limit") != 0)
        return 0;
    quality_note(g, l);
    if (l->name[len] == '/' &&
        (!g->name ||
         (strlen(g->name) == len && strncmp(g->name, l->name, len) == 0))) {
        int64_t spent = 0;
        table_add(&g->table, l->name);
        numbers_add(g, l);
        if (stint_limits(g->s, l->group_name, l->name, spent_keep, &spent,
                         NULL))
            table_add_right(&g->table, "?", PAINT_NONE);
        else
            table_add_count(&g->table, spent, PAINT_NONE);
    }
    return 0;
}

int backlog_keys_print(stint *s, const char *group, const char *name,
                       bool colour, struct stint_err *err)
{
    static const char *const heads[] = {"BUSIEST KEYS", "DUE", "LONGEST WAIT",
                                        "SPENT"};
    struct showing g = {.table.colour = colour, .s = s, .name = name};
    table_heads(&g.table, heads, sizeof heads / sizeof *heads);
    int rc = stint_backlog(s, group, key_add, &g, err);
    if (g.table.n > g.table.columns) {
        putchar('\n');
        table_print(&g.table);
    }
    quality_print(&g);
    table_free(&g.table);
    return rc;
}

static int backlog_show(const struct common *common, const char *group)
{
    static const char *const heads[] = {"GROUP", "WAITS FOR",    "NAME",
                                        "TASKS", "LONGEST WAIT", "MOSTLY"};
    int status = EXIT_DONE;
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_err err = {0};
    struct showing g = {.table.colour = colour_on(common)};
    table_heads(&g.table, heads, sizeof heads / sizeof *heads);
    int rc =
        stint_backlog(s, group, common->json ? row_print : row_add, &g, &err);
    if (g.table.n > g.table.columns)
        table_print(&g.table);
    else if (!rc && !common->json)
        puts("No task is late.");
    quality_print(&g);
    table_free(&g.table);
    if (rc)
        status = error_print(&err);
    else if (group)
        unused_group_warn(s, group, 0);
    stint_close(s);
    return status;
}

int cmd_backlog_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    const char *group = NULL;
    const struct option_row rows[] = {{"group", OPTION_TEXT, &group}};
    int status = options_parse(c, rows, 1, &common, argc, argv);
    if (status < 0 && common.words.n)
        status = usage_fail(c, "unexpected word %s", common.words.at[0]);
    if (status < 0)
        status = backlog_show(&common, group);
    words_free(&common.words);
    return status;
}
