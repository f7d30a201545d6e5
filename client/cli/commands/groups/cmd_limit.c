/* SPDX-License-Identifier: MIT */
/* stint limit, stint limits: how many tasks that name a limit may run, start and
 * wait. */
#include <inttypes.h>
#include <string.h>

#include "backlog.h"
#include "cli.h"
#include "commands/record.h"
#include "commands/unused.h"

const char cmd_limit_usage[] =
    "usage: stint limit NAME[/KEY] [options]\n"
    "\n"
    "Sets a limit, and shows its settings and how many tasks wait for it.\n"
    "\n"
    "  --running N       Let at most N tasks run at once. With 1, they run\n"
    "                    strictly in order.\n"
    "  --rate N/SECONDS  Let at most N tasks start within any such time. A\n"
    "                    task with a --cost counts that many times.\n"
    "  --burst N         Of those, let at most N start at once, and spread\n"
    "                    the others.\n"
    "  --waiting N       Let at most N tasks wait, and refuse to queue\n"
    "                    more.\n"
    "  --weight N        Give a key N turns for one turn of another key.\n"
    "  --hold SECONDS    Let none of its tasks start for this long. 0 ends\n"
    "                    a hold.\n"
    "  --pause           Let none of its tasks start. Runs that are under\n"
    "                    way go on.\n"
    "  --resume          End that pause.\n"
    "  --delete          Remove all its settings, and its pause.\n"
    "  --group G         The group to which the limit belongs. Default:\n"
    "                    main.\n"
    "\n"
    "0 allows nothing, and the word none lifts a restriction. A task names\n"
    "a limit with stint queue-task --limit NAME/KEY. The settings of NAME\n"
    "apply to each KEY separately, and those of NAME/KEY override them.\n";
const char cmd_limits_usage[] =
    "usage: stint limits [options]\n"
    "\n"
    "Shows all limits that have settings, and how many tasks run and wait\n"
    "under each one. The counts of NAME include all its keys. Then it shows\n"
    "the keys that hold most tasks, or hold them longest. It warns of a\n"
    "limit that is set in one group, but named by tasks of another.\n"
    "\n"
    "  --group G         Show the limits of this group. Default: main.\n";

struct showing {
    const struct common *common;
    struct table table;
    stint *s;
    const char *group;
    /* The settings of the last NAME whose key was shown. */
    char name[STINT_NAME_LEN + 1];
    struct stint_limit of_name;
    struct stint_err err; /* why they could not be read */
};

enum { SECONDS_CAP = 32 };

/* "60" or "0.500", in any locale. */
static const char *seconds(double s, char text[static SECONDS_CAP])
{
    int64_t ms = (int64_t)(s * 1000 + 0.5);
    int n = snprintf(text, SECONDS_CAP, "%" PRId64, ms / 1000);
    if (ms % 1000)
        snprintf(text + n, SECONDS_CAP - (size_t)n, ".%03d", (int)(ms % 1000));
    return text;
}

static void cell_show(struct table *table, int64_t n)
{
    if (n >= 0)
        table_add_count(table, n, PAINT_NONE);
    else
        table_add_right(table, n == -1 ? "-" : "none", PAINT_NONE);
}

static int limit_keep(const struct stint_limit *t, void *arg)
{
    *(struct stint_limit *)arg = *t;
    return 0;
}

/* Gives NAME/KEY those settings of NAME that it does not override. */
static int limit_inherit(struct showing *g, struct stint_limit *t)
{
    const struct stint_limit *from = &g->of_name;
    size_t len = strcspn(t->name, "/");
    if (t->name[len] == '\0')
        return 0;
    if (strlen(g->name) != len || strncmp(g->name, t->name, len) != 0) {
        snprintf(g->name, sizeof g->name, "%.*s", (int)len, t->name);
        if (stint_limits(g->s, g->group, g->name, limit_keep, &g->of_name,
                         &g->err))
            return -1;
    }
    t->running = t->running != -1 ? t->running : from->running;
    t->per_s = t->rate != -1 ? t->per_s : from->per_s;
    t->rate = t->rate != -1 ? t->rate : from->rate;
    t->burst = t->burst != -1 ? t->burst : from->burst;
    t->waiting = t->waiting != -1 ? t->waiting : from->waiting;
    t->weight = t->weight != -1 ? t->weight : from->weight;
    t->is_paused |= from->is_paused;
    return 0;
}

/* JSON has what is set, and the table what is in force. */
static int limit_show(const struct stint_limit *set, void *arg)
{
    struct showing *g = arg;
    struct stint_limit in_force = *set, *t = &in_force;
    char rate[64], per[SECONDS_CAP];
    if (g->common->json) {
        json_print(limit_json(set));
        return ferror(stdout);
    }
    if (limit_inherit(g, t))
        return 1;
    if (t->rate > 0)
        snprintf(rate, sizeof rate, "%" PRId64 "/%s", t->rate,
                 seconds(t->per_s, per));
    table_add(&g->table, t->name);
    if (t->is_paused || t->held_s > 0)
        table_add_right(&g->table, t->is_paused ? "paused" : "held", PAINT_BAD);
    else
        cell_show(&g->table, t->running);
    if (t->rate > 0)
        table_add_right(&g->table, rate, PAINT_NONE);
    else
        cell_show(&g->table, t->rate);
    cell_show(&g->table, t->burst);
    cell_show(&g->table, t->waiting);
    table_add_count(&g->table, t->n_running, PAINT_BUSY);
    table_add_count(&g->table, t->n_waiting, PAINT_NONE);
    cell_show(&g->table, t->rate > 0 ? t->n_started : -1);
    cell_show(&g->table, t->weight);
    return 0;
}

struct limit_options {
    const char *group, *name; /* name NULL: all */
    struct stint_limit_options o;
    int is_change, is_delete, is_pause, is_resume;
};

static int stray_show(const struct stint_stray_limit *t, void *arg)
{
    const char *group = arg;
    if (strcmp(t->group, group) == 0 || strcmp(t->set_in, group) == 0)
        fprintf(
            stderr,
            "stint: limit %s is set in group %s, but not in group %s, whose "
            "tasks name it: they wait until it is set there\n",
            t->name, t->set_in, t->group);
    return 0;
}

/* A warning only: the list is true without it, also if another group is away. */
static void strays_show(stint *s, const char *group)
{
    struct stint_err err = {0};
    char own[STINT_NAME_LEN + 1];
    snprintf(own, sizeof(own), "%s", group);
    if (stint_stray_limits(s, stray_show, own, &err))
        fprintf(stderr, "stint: limits of other groups were not compared: %s\n",
                err.text);
}

static int limit_change(stint *s, const struct limit_options *l,
                        struct stint_err *err)
{
    struct record r =
        record_begin(s, (struct record){l->is_delete ? "delete" : "change",
                                        "limits", l->name, .group = l->group});
    int rc = l->is_pause    ? stint_pause_limit(s, l->group, l->name, err)
             : l->is_resume ? stint_resume_limit(s, l->group, l->name, err)
                            : stint_set_limit(s, l->group, l->name,
                                              l->is_delete ? NULL : &l->o, err);
    record_end(s, r, !rc);
    return rc;
}

static int limit_run(const struct common *common, const struct limit_options *l)
{
    static const char *const heads[] = {"LIMIT",    "RUNNING", "RATE",
                                        "BURST",    "WAITING", "NOW RUN",
                                        "NOW WAIT", "SPENT",   "WEIGHT"};
    struct showing g = {.common = common, .group = l->group};
    int status = EXIT_DONE;
    struct stint_err err = {0};
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    g.s = s;
    g.table.colour = colour_on(common);
    table_heads(&g.table, heads, sizeof heads / sizeof *heads);
    int rc = l->is_change ? limit_change(s, l, &err) : 0;
    if (!rc)
        rc = stint_limits(s, l->group, l->name, limit_show, &g, &err);
    if (g.err.code != STINT_OK) {
        err = g.err;
        rc = -1;
    }
    if (!rc && !common->json)
        table_print(&g.table);
    table_free(&g.table);
    if (!rc && !common->json && !l->is_change)
        rc = backlog_keys_print(s, l->group, l->name, colour_on(common), &err);
    if (!rc && l->is_change)
        unused_group_warn(s, l->group, 0);
    if (!rc && !l->name)
        strays_show(s, l->group);
    if (rc)
        status = error_print(&err);
    stint_close(s);
    return status;
}

/* The values of the options as they were typed, or NULL. */
struct limit_texts {
    const char *running, *rate, *burst, *waiting, *weight, *hold;
};

/* Returns -1, or the exit status if a value is wrong. */
static int settings_parse(const struct command *c, const struct limit_texts *t,
                          struct stint_limit_options *o)
{
    const struct {
        const char *name, *text;
        int64_t *n, least;
    } counts[] = {{"running", t->running, &o->running, 0},
                  {"burst", t->burst, &o->burst, 0},
                  {"waiting", t->waiting, &o->waiting, 0},
                  {"weight", t->weight, &o->weight, 1}};
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) {
        const char *text = counts[i].text;
        if (text && !strcmp(text, "none"))
            *counts[i].n = STINT_LIMIT_NONE;
        else if (text && !(count_parse(text, counts[i].n) &&
                           *counts[i].n >= counts[i].least))
            return usage_fail(c, "--%s: must be %" PRId64 " or more, or none",
                              counts[i].name, counts[i].least);
    }
    if (t->rate && !strcmp(t->rate, "none"))
        o->rate = STINT_LIMIT_NONE;
    else if (t->rate && !rate_parse(t->rate, &o->rate, &o->per_s))
        return usage_fail(c, "--rate: must be N/SECONDS, such as 100/60");
    if (t->hold && !(number_parse(t->hold, &o->hold_s) && o->hold_s >= 0))
        return usage_fail(c, "--hold: must be a number of seconds");
    return -1;
}

int cmd_limit_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    struct limit_options l = {.group = "main", .o = STINT_LIMIT_OPTIONS_INIT};
    struct limit_texts t = {0};
    const struct option_row rows[] = {{"running", OPTION_TEXT, &t.running},
                                      {"rate", OPTION_TEXT, &t.rate},
                                      {"burst", OPTION_TEXT, &t.burst},
                                      {"waiting", OPTION_TEXT, &t.waiting},
                                      {"weight", OPTION_TEXT, &t.weight},
                                      {"hold", OPTION_TEXT, &t.hold},
                                      {"delete", OPTION_FLAG, &l.is_delete},
                                      {"pause", OPTION_FLAG, &l.is_pause},
                                      {"resume", OPTION_FLAG, &l.is_resume},
                                      {"group", OPTION_TEXT, &l.group}};
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    if (status < 0 && common.words.n != 1)
        status = usage_fail(c, "name one limit");
    if (status < 0)
        status = settings_parse(c, &t, &l.o);
    bool is_set =
        t.running || t.rate || t.burst || t.waiting || t.weight || t.hold;
    int n_changes = is_set + l.is_delete + l.is_pause + l.is_resume;
    if (status < 0 && n_changes > 1)
        status = usage_fail(c, "--%s goes alone",
                            l.is_delete  ? "delete"
                            : l.is_pause ? "pause"
                                         : "resume");
    l.is_change = n_changes > 0;
    l.name = common.words.n ? common.words.at[0] : NULL;
    if (status < 0)
        status = limit_run(&common, &l);
    words_free(&common.words);
    return status;
}

int cmd_limits_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    struct limit_options l = {.group = "main"};
    const struct option_row rows[] = {{"group", OPTION_TEXT, &l.group}};
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    if (status < 0 && common.words.n)
        status = usage_fail(c, "to see one limit: stint limit NAME");
    if (status < 0)
        status = limit_run(&common, &l);
    words_free(&common.words);
    return status;
}
