/* SPDX-License-Identifier: MIT */
/* stint memory: shows and sets when ended tasks are deleted early to save
 * memory. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "commands/record.h"
#include "fleet/large_values.h"
#include "key_sessions.h"

#define MIB 1048576.0

const char cmd_memory_usage[] =
    "usage: stint memory [options]\n"
    "\n"
    "While a shard of Redis uses more than a share of its maxmemory, Stint\n"
    "deletes the oldest finished tasks that nothing needs, and then cuts the\n"
    "output of failed runs. It deletes no failed task. This command shows "
    "that\n"
    "share, and the shards that are short of memory. It also names the\n"
    "functions whose large results and steps take the most room, and\n"
    "counts the values of each session.\n"
    "\n"
    "  --share PERCENT   Set the share, from 1 to 99. It is 80 at first. With\n"
    "                    off, no task is deleted early.\n"
    "  --budget SIZE     Use this size where maxmemory is 0. It is in bytes,\n"
    "                    or has a unit, as in 512M or 2GB. The least is 1M,\n"
    "                    and 0 means no budget.\n";

/* Returns the power of two for a unit such as M, mb or GiB, or else 0. */
static int unit_shift(const char *unit)
{
    if (!*unit ||
        (unit[1] && strcasecmp(unit + 1, "B") && strcasecmp(unit + 1, "iB")))
        return 0;
    return strchr("Mm", *unit) ? 20 : strchr("Gg", *unit) ? 30 : 0;
}

/* Reads a size such as 512M. */
static bool size_parse(const char *text, int64_t *bytes)
{
    size_t digits = strspn(text, "0123456789");
    const char *unit = text + digits;
    int shift = unit_shift(unit);
    if (digits == 0 || digits > (shift ? 6u : 15u) || (*unit && !shift))
        return false;
    *bytes = (int64_t)strtoll(text, NULL, 10) << shift;
    return true;
}

static int shortage_keep(const struct stint_shortage *t, void *arg)
{
    json_t *o = json_new_object();
    json_put(o, "shard", json_of_text(t->shard));
    json_put(o, "used_bytes", json_of_number(t->used_bytes));
    json_put(o, "limit_bytes", json_of_number(t->limit_bytes));
    json_put(o, "kept", json_of_seconds((int64_t)(t->kept_s * 1000)));
    json_put(o, "stuck", json_boolean(t->is_stuck));
    json_add(arg, o);
    return 0;
}

static double number_of(const json_t *o, const char *name)
{
    return json_number_value(json_object_get(o, name));
}

static void memory_print(const struct stint_memory *m, const json_t *shortages)
{
    const json_t *t;
    size_t i;
    if (m->share == 0)
        puts("finished tasks are never deleted early");
    else
        printf("finished tasks are deleted early above %d %% of maxmemory\n",
               m->share);
    if (m->budget_bytes > 0)
        printf("where maxmemory is 0, the budget is %.1f MiB\n",
               (double)m->budget_bytes / MIB);
    json_array_foreach (shortages, i, t) {
        const char *shard = json_string_value(json_object_get(t, "shard"));
        printf("%s uses %.1f of %.1f MiB", *shard ? shard : "Redis",
               number_of(t, "used_bytes") / MIB,
               number_of(t, "limit_bytes") / MIB);
        if (number_of(t, "kept") > 0)
            printf(", and keeps finished tasks for about %.0f s",
                   number_of(t, "kept"));
        puts(json_is_true(json_object_get(t, "stuck"))
                 ? "; deleting finished tasks does not help"
                 : "");
    }
}

static json_t *users_json(const struct large_user *top, int n)
{
    json_t *all = json_new_array();
    for (int i = 0; i < n; i++) {
        json_t *o = json_new_object();
        json_put(o, "group_name", json_of_text(top[i].group));
        json_put(o, "function", json_of_text(top[i].function));
        json_put(o, "bytes", json_of_number(top[i].bytes));
        json_add(all, o);
    }
    return all;
}

static int memory_show(stint *s, bool json, struct stint_err *err)
{
    struct stint_memory m = STINT_MEMORY_INIT;
    json_t *shortages = json_new_array();
    int rc = stint_memory(s, &m, shortage_keep, shortages, err);
    struct large_user top[LARGE_USERS_MAX];
    /* A group that cannot be read must not hide the settings. */
    int n = rc ? 0 : stint_private_large_users(s, top, NULL);
    json_t *sums = json_new_object(), *sum;
    const char *name;
    if (!rc &&
        stint_private_sessions(s, nullptr, nullptr, session_sum, sums, nullptr))
        message("the counts of sessions are incomplete");
    if (!rc && json) {
        json_t *o = json_new_object();
        json_put(o, "share", json_of_number(m.share));
        json_put(o, "budget_bytes", json_of_number(m.budget_bytes));
        json_put(o, "short", json_incref(shortages));
        if (n > 0)
            json_put(o, "large_values", users_json(top, n));
        json_t *all = json_new_array();
        json_object_foreach (sums, name, sum)
            json_add(all, json_incref(sum));
        if (json_array_size(all) > 0)
            json_put(o, "sessions", json_incref(all));
        json_decref(all);
        json_print(o);
    } else if (!rc) {
        memory_print(&m, shortages);
        for (int i = 0; i < n; i++)
            printf("large values of %s in %s take %.1f MiB\n", top[i].function,
                   top[i].group, (double)top[i].bytes / MIB);
        json_object_foreach (sums, name, sum)
            printf("session %s has %.0f values of %.1f MiB together\n", name,
                   number_of(sum, "count"), number_of(sum, "bytes") / MIB);
    }
    json_decref(sums);
    json_decref(shortages);
    return rc;
}

/* For a value of -1, the setting stays as it is. */
static int memory_run(const struct common *common, int share, int64_t budget)
{
    int status = EXIT_DONE, rc = 0;
    struct stint_err err = {0};
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    if (share >= 0 || budget >= 0) {
        struct record r = record_begin(
            s,
            (struct record){.action = "set", .kind = "memory", .name = "all"});
        rc = stint_set_memory(s, share, budget, &err);
        record_end(s, r, !rc);
    }
    if (rc || memory_show(s, common->json, &err))
        status = error_print(&err);
    stint_close(s);
    return status;
}

int cmd_memory_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    const char *share_text = NULL, *budget_text = NULL;
    int64_t share = -1, budget = -1;
    const struct option_row rows[] = {
        {"share", OPTION_TEXT, &share_text},
        {"budget", OPTION_TEXT, &budget_text},
    };
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    if (status < 0 && common.words.n)
        status = usage_fail(c, "unexpected word %s", common.words.at[0]);
    if (share_text && !strcmp(share_text, "off"))
        share = 0;
    else if (status < 0 && share_text &&
             (!count_parse(share_text, &share) || share < 1 || share > 99))
        status = usage_fail(c, "--share: must be from 1 to 99, or off");
    if (status < 0 && budget_text && !size_parse(budget_text, &budget))
        status = usage_fail(c, "--budget: must be a size, such as 512M or 2G");
    if (status < 0)
        status = memory_run(&common, (int)share, budget);
    words_free(&common.words);
    return status;
}
