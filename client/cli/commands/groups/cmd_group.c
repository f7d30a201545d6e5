/* SPDX-License-Identifier: MIT */
/* stint group: shows a group's parts and changes its settings; pauses and
 * empties it. */
#include <inttypes.h>
#include <string.h>

#include "commands/matching.h"
#include "commands/record.h"
#include "commands/unused.h"
#include "groups/archive.h"
#include "groups/stand_back.h"

const char cmd_group_usage[] =
    "usage: stint group GROUP [options]\n"
    "\n"
    "Changes the settings of a group, and shows the counts of each of its\n"
    "parts. In a cluster, it also shows the hash slot and the shard of each.\n"
    "\n"
    "  --pause           Give no more of its tasks to workers. Those that\n"
    "                    are running go on, and you can still queue tasks.\n"
    "  --new             Pause it although nobody has used it yet.\n"
    "  --resume          Let workers take its tasks again.\n"
    "  --breaker N/SECONDS\n"
    "                    Hold the tasks of a function after N failures with\n"
    "                    the same error within that time. 0 means never.\n"
    "  --close-breaker FUNCTION\n"
    "                    Release the held tasks of this function.\n"
    "  --stand-back on|off\n"
    "                    With off, a worker that keeps failing a function\n"
    "                    does not leave it to the others. The default is on.\n"
    "  --retention SECONDS\n"
    "                    Keep finished tasks for at most this long, even "
    "those\n"
    "                    that have ended already. It may have a unit, as in\n"
    "                    90m, 12h or 7d. 0 lifts that.\n"
    "  --archive on|off  Keep each task that ends until stint archive has\n"
    "                    written it. With off, those that wait are not "
    "written.\n"
    "  --events N        Keep about N entries of events. 0 means none.\n"
    "  --parts N         Spread the group over N parts, from 1 to 256.\n"
    "  --purge           Delete its QUEUED tasks of every kind, including\n"
    "                    schedules and paused workflows, and count them by\n"
    "                    kind.\n" KIND_USAGE
    "  --function F      With --purge, only tasks of this function.\n"
    "  --status COMPLETED|FAILED|TIMEOUT|STOPPED|EXPIRED\n"
    "                    With --purge, delete the tasks with this status\n"
    "                    instead, unless something needs their results.\n"
    "                    Separate several with commas.\n"
    "  --dry-run         Only count the tasks that --purge would delete.\n"
    "  --yes             Do not ask. Without it, stdin must be a terminal.\n"
    "\n"
    "With parts, the rate of a group grows with the shards of a Redis\n"
    "Cluster. You can change their number only while the group has no\n"
    "tasks, not even finished ones. So choose it generously: parts cost\n"
    "little. Order and priority apply only within a part. If a shard gets\n"
    "more than its share of them, stint doctor says which slots to move.\n";

struct showing {
    bool json;
    json_t *all, *each; /* for --json */
    struct table table;
    int parts;
    bool paused; /* One of its parts is paused. */
    bool is_cluster;
    bool has_archive;
    int64_t unarchived;
};

static int part_show(int part, int parts, const struct stint_stats *t,
                     void *arg)
{
    static const char *const heads[] = {"PART",     "QUEUED", "RUNNING",
                                        "RETAINED", "SLOT",   "SHARD"};
    struct showing *g = arg;
    if (!g->json && part == 0) {
        g->is_cluster = t->shard != NULL;
        table_heads(&g->table, heads,
                    sizeof heads / sizeof *heads - (g->is_cluster ? 0 : 2));
    }
    if (g->json && part == 0) {
        g->each = json_new_array();
        g->all = json_new_object();
        json_put(g->all, "group", json_of_text(t->group));
        json_put(g->all, "parts", json_of_number(parts));
        json_put(g->all, "paused", json_boolean(t->paused != 0));
        json_put(g->all, "each", g->each);
    }
    g->parts = parts;
    g->paused |= t->paused != 0;
    g->has_archive |= t->has_archive != 0;
    g->unarchived += t->unarchived;
    if (!g->json) {
        table_add_count(&g->table, part, PAINT_NONE);
        table_add_count(&g->table, t->queued, PAINT_NONE);
        table_add_count(&g->table, t->running, PAINT_BUSY);
        table_add_count(&g->table, t->retained, PAINT_NONE);
        if (g->is_cluster) {
            table_add_count(&g->table, t->slot, PAINT_NONE);
            table_add(&g->table, t->shard);
        }
        return 0;
    }
    json_t *o = json_new_object();
    json_put(o, "part", json_of_number(part));
    json_put(o, "queued", json_of_number(t->queued));
    json_put(o, "assigned", json_of_number(t->assigned));
    json_put(o, "running", json_of_number(t->running));
    json_put(o, "retained", json_of_number(t->retained));
    if (t->shard) {
        json_put(o, "slot", json_of_number(t->slot));
        json_put(o, "shard", json_of_text(t->shard));
    }
    json_add(g->each, o);
    return 0;
}

static int breaker_show(const struct stint_breaker *b, void *arg)
{
    struct table *table = arg;
    table_add(table, b->function);
    table_add(table, b->is_open ? "open" : "closing");
    table_add_count(table, b->n_held, PAINT_NONE);
    table_add(table, b->task_id);
    return 0;
}

static int breakers_show(stint *s, const char *group, bool colour,
                         struct stint_err *err)
{
    static const char *const heads[] = {"FUNCTION", "BREAKER", "HELD",
                                        "OPENED BY"};
    struct table table = {.colour = colour};
    int64_t failures;
    double window_s;
    table_heads(&table, heads, sizeof heads / sizeof *heads);
    int rc = stint_breakers(s, group, &failures, &window_s, breaker_show,
                            &table, err);
    if (!rc && failures > 0) {
        printf("breaker: %" PRId64 " failure%s within %g s\n", failures,
               failures == 1 ? "" : "s", window_s);
        table_print(&table);
    }
    table_free(&table);
    return rc;
}

/* Adds "breaker" to the JSON of a group that has one. */
static int breakers_put(stint *s, const char *group, json_t *o,
                        struct stint_err *err)
{
    json_t *functions = json_new_array();
    int64_t failures;
    double window_s;
    int rc = stint_breakers(s, group, &failures, &window_s, breaker_json_add,
                            functions, err);
    if (!rc && failures > 0)
        json_put(o, "breaker", breakers_json(failures, window_s, functions));
    else
        json_decref(functions);
    return rc;
}

struct wanted_breaker {
    const char *function;
    bool is_open;
};

static int breaker_find(const struct stint_breaker *b, void *arg)
{
    struct wanted_breaker *wanted = arg;
    wanted->is_open |= b->is_open && !strcmp(b->function, wanted->function);
    return 0;
}

/* Closes a breaker. It is no error if the breaker is not open, because a trial
 * run may just have closed it. */
static int breaker_close(stint *s, const char *group, const char *function,
                         struct stint_err *err)
{
    struct wanted_breaker wanted = {.function = function};
    int64_t failures;
    double window_s;
    if (stint_breakers(s, group, &failures, &window_s, breaker_find, &wanted,
                       err) ||
        stint_close_breaker(s, group, function, err))
        return -1;
    if (!wanted.is_open)
        message("nothing to close: %s has no open breaker in group %s",
                function, group);
    return 0;
}

static int parts_show(stint *s, const char *group, bool json, bool colour,
                      struct stint_err *err)
{
    struct showing g = {.json = json};
    g.table.colour = colour;
    int64_t retention = 0;
    bool stands_back = true;
    struct stint_err why = {0};
    int rc = stint_parts(s, group, part_show, &g, err);
    /* Settings are read by a verb that may write. The counts are of use even if
     * Redis refuses that verb. */
    if (!rc &&
        (stint_retention(s, group, &retention, &why) ||
         stint_private_stand_back(s, group, &stands_back, &why)) &&
        why.code != STINT_AUTH)
        message("the group's retention cannot be read: %s", why.text);
    if (g.all) {
        if (retention > 0)
            json_put(g.all, "retention", json_of_number(retention));
        if (!stands_back)
            json_put(g.all, "stand_back", json_false());
        if (g.has_archive)
            json_put(g.all, "unarchived", json_of_number(g.unarchived));
        if (!rc)
            rc = breakers_put(s, group, g.all, err);
        json_print(g.all);
    } else if (!rc) {
        printf("group %s: %d part%s%s\n", group, g.parts,
               g.parts == 1 ? "" : "s", g.paused ? ", paused" : "");
        table_print(&g.table);
        if (retention > 0)
            printf("retention: at most %" PRId64 " s\n", retention);
        if (!stands_back)
            printf("stand back: off\n");
        if (g.has_archive)
            printf("archive: on, %" PRId64 " to be written\n", g.unarchived);
        rc = breakers_show(s, group, colour, err);
    }
    table_free(&g.table);
    return rc;
}

struct group_options {
    const char *group;
    int64_t parts;          /* 0 if it is not given */
    int64_t keep;           /* how many events; -1 leaves it as it is */
    int64_t retention;      /* in seconds; -1 leaves it as it is */
    const char *archive;    /* "on", "off" or NULL */
    const char *stand_back; /* the same */
    /* The text of --breaker, from which the next two are read, or NULL. */
    const char *breaker;
    int64_t failures;
    double window_s;
    const char *close; /* the function whose breaker is to close, or NULL */
    int pause, is_new, resume, purge;
    struct matching m; /* for purge */
};

/* Records a change if it has succeeded, and notes the settings as the old ones of
 * the next change. Returns rc. */
static int group_record(stint *s, struct record *r, const char *action, int rc)
{
    r->action = action;
    record_end(s, *r, !rc);
    r->old = NULL;
    if (!rc)
        *r = record_begin(s, *r);
    return rc;
}

static int group_show(const struct common *common,
                      const struct group_options *g)
{
    int status = EXIT_DONE;
    struct stint_err err = {0};
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct record r = {.kind = "groups", .name = g->group};
    if (g->parts || g->keep >= 0 || g->breaker || g->close || g->pause ||
        g->resume || g->retention >= 0 || g->archive || g->stand_back)
        r = record_begin(s, r);
    int rc =
        g->parts
            ? group_record(s, &r, "parts",
                           stint_set_parts(s, g->group, (int)g->parts, &err))
            : 0;
    if (!rc && g->parts > 1)
        message("order and priority of tasks apply only within a part of the "
                "group");
    /* This comes first, because any setting makes the group a used one. */
    if (!rc && g->pause)
        rc = group_record(s, &r, "pause",
                          (g->is_new ? stint_pause_new_group
                                     : stint_pause_group)(s, g->group, &err));
    if (!rc && g->keep >= 0)
        rc = group_record(s, &r, "events",
                          stint_keep_events(s, g->group, g->keep, &err));
    if (!rc && g->archive)
        rc = group_record(s, &r, "archive",
                          stint_private_set_archive(
                              s, g->group, !strcmp(g->archive, "on"), &err));
    if (!rc && g->stand_back) {
        bool is_on = !strcmp(g->stand_back, "on");
        rc = group_record(
            s, &r, is_on ? "stand-back-on" : "stand-back-off",
            stint_private_set_stand_back(s, g->group, is_on, &err));
    }
    if (!rc && g->retention >= 0)
        rc = group_record(s, &r, "retention",
                          stint_set_retention(s, g->group, g->retention, &err));
    if (!rc && g->breaker)
        rc = group_record(
            s, &r, "breaker",
            stint_set_breaker(s, g->group, g->failures, g->window_s, &err));
    if (!rc && g->close)
        rc = group_record(s, &r, "close-breaker",
                          breaker_close(s, g->group, g->close, &err));
    if (!rc && g->resume)
        rc = group_record(s, &r, "resume",
                          stint_resume_group(s, g->group, &err));
    record_end(s, r, false);
    if (!rc)
        rc = parts_show(s, g->group, common->json, colour_on(common), &err);
    if (rc)
        status = error_print(&err);
    else if (!g->pause)
        unused_group_warn(s, g->group, 0);
    if (rc && err.code == STINT_STATE)
        message("choose the number generously before tasks are queued: parts "
                "cost little, also on one shard");
    stint_close(s);
    return status;
}

/* Reads whole seconds, or a duration with a unit, such as 7d. */
static bool retention_parse(const char *text, int64_t *seconds)
{
    char offset[TIME_TEXT_LEN];
    int64_t ms;
    int is_relative;
    if (count_parse(text, seconds))
        return *seconds >= 0;
    if (snprintf(offset, sizeof offset, "+%s", text) >= (int)sizeof offset ||
        time_text_read(offset, &ms, &is_relative))
        return false;
    *seconds = ms / 1000;
    return ms % 1000 == 0;
}

/* Returns -1 to go on, and otherwise the exit status. */
static int group_check(const struct command *c, struct group_options *g,
                       const char *parts)
{
    if (parts &&
        (!count_parse(parts, &g->parts) || g->parts < 1 || g->parts > 256))
        return usage_fail(c, "--parts: must be from 1 to 256");
    if (g->breaker && !rate_parse(g->breaker, &g->failures, &g->window_s))
        return usage_fail(c,
                          "--breaker: must be N/SECONDS, such as 20/60, or 0");
    if (g->archive && strcmp(g->archive, "on") && strcmp(g->archive, "off"))
        return usage_fail(c, "--archive: must be on or off");
    if (g->stand_back && strcmp(g->stand_back, "on") &&
        strcmp(g->stand_back, "off"))
        return usage_fail(c, "--stand-back: must be on or off");
    if (g->purge && g->stand_back)
        return usage_fail(c, "--stand-back does not go with --purge");
    if (g->purge && g->archive)
        return usage_fail(c, "--purge changes no archive");
    if (g->purge && g->retention >= 0)
        return usage_fail(c, "--purge changes no retention");
    if (g->purge && (g->breaker || g->close))
        return usage_fail(c, "--purge changes no breaker");
    if (g->is_new && !g->pause)
        return usage_fail(c, "--new goes with --pause");
    if (!!g->parts + g->pause + g->resume + g->purge > 1)
        return usage_fail(c, "--parts, --pause, --resume, --purge: one at a "
                             "time");
    if (!g->purge &&
        (filter_is_given(&g->m.filter) || g->m.dry_run || g->m.yes))
        return usage_fail(c, "--kind, --function, --status, --dry-run and "
                             "--yes go with --purge");
    if (!g->purge)
        return -1;
    g->m.change = &changes[CHANGE_DELETE];
    g->m.is_purge = true;
    g->m.filter.group = g->group;
    if (!g->m.filter.status)
        g->m.filter.status = "QUEUED";
    return matching_check(c, &g->m);
}

int cmd_group_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    struct group_options g = {.keep = -1,
                              .retention = -1,
                              .m = {.act = STINT_ACT_OPTIONS_INIT,
                                    .filter = STINT_SEARCH_OPTIONS_INIT}};
    const char *parts = NULL, *events = NULL, *retention = NULL;
    struct words functions = {0};
    const struct option_row rows[] = {
        {"parts", OPTION_TEXT, &parts},
        {"events", OPTION_TEXT, &events},
        {"retention", OPTION_TEXT, &retention},
        {"archive", OPTION_TEXT, &g.archive},
        {"stand-back", OPTION_TEXT, &g.stand_back},
        {"breaker", OPTION_TEXT, &g.breaker},
        {"close-breaker", OPTION_TEXT, &g.close},
        {"pause", OPTION_FLAG, &g.pause},
        {"new", OPTION_FLAG, &g.is_new},
        {"resume", OPTION_FLAG, &g.resume},
        {"purge", OPTION_FLAG, &g.purge},
        {"status", OPTION_TEXT, &g.m.filter.status},
        {"kind", OPTION_LIST, &g.m.filter.kind},
        {"function", OPTION_WORDS, &functions},
        {"dry-run", OPTION_FLAG, &g.m.dry_run},
        {"yes", OPTION_FLAG, &g.m.yes},
    };
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    if (status < 0 && common.words.n != 1)
        status = usage_fail(c, "name one group");
    g.group = common.words.n ? common.words.at[0] : NULL;
    if (status < 0 && events && (!count_parse(events, &g.keep) || g.keep < 0))
        status = usage_fail(c, "--events: must be 0 or more");
    if (status < 0 && retention && !retention_parse(retention, &g.retention))
        status = usage_fail(c, "--retention: must be whole seconds, a duration "
                               "such as 12h or 7d, or 0");
    if (status < 0 && functions.n > 1)
        status = usage_fail(c, "--function: purge one function at a time");
    g.m.filter.function = functions.n ? functions.at[0] : NULL;
    if (status < 0)
        status = group_check(c, &g, parts);
    if (status < 0)
        status =
            g.purge ? matching_run(&common, &g.m) : group_show(&common, &g);
    words_free(&functions);
    words_free(&common.words);
    return status;
}
