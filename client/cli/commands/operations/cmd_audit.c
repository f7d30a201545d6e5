/* SPDX-License-Identifier: MIT */
/* stint audit prints who has changed what, with old and new values. */
#include <stdlib.h>
#include <string.h>

#include "cli.h"

const char cmd_audit_usage[] =
    "usage: stint audit [options]\n"
    "\n"
    "Shows the changes that were made with the command line, the dashboard,\n"
    "HTTP or a program, the newest first. Most come with their old and new\n"
    "values. Arguments of tasks are never shown.\n"
    "\n"
    "  --limit N         Show at most N entries, or all with 0. Default:\n"
    "                    20.\n";

struct showing {
    bool is_json;
    int64_t left;    /* entries that may still be shown */
    int64_t last_us; /* the time of the last one */
    int n_in_page;
};

static const char *text_of(const json_t *o, const char *name)
{
    const char *text = json_string_value(json_object_get(o, name));
    return text ? text : "";
}

static void value_print(const char *front, const json_t *v)
{
    char *text = json_dumps(v, JSON_COMPACT | JSON_ENCODE_ANY);
    fputs(front, stdout);
    text_print(stdout, text ? text : "?");
    free(text);
}

static void entry_print(json_t *entry)
{
    json_t *details = json_object_get(entry, "details"), *change;
    const char *action = text_of(details, "action"), *name;
    const char *const words[] = {
        text_of(entry, "at"), text_of(entry, "user"), text_of(entry, "address"),
        *action ? action : text_of(entry, "method"), text_of(entry, "path")};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        fputs(i ? "  " : "", stdout);
        text_print(stdout, *words[i] ? words[i] : "-");
    }
    json_object_del(details, "action");
    if (json_object_size(details) > 0)
        value_print("  ", details);
    if (json_integer_value(json_object_get(entry, "tasks")) > 1)
        value_print("  tasks: ", json_object_get(entry, "tasks"));
    if (json_integer_value(json_object_get(entry, "status")) >= 400)
        value_print("  failed with ", json_object_get(entry, "status"));
    putchar('\n');
    json_object_foreach (json_object_get(entry, "changes"), name, change) {
        fputs("    ", stdout);
        text_print(stdout, name);
        value_print(": ", json_object_get(change, "old"));
        value_print(" -> ", json_object_get(change, "new"));
        putchar('\n');
    }
}

static int entry_show(const char *text, int64_t at_us, void *arg)
{
    struct showing *g = arg;
    json_t *entry = json_loads(text, 0, NULL);
    g->last_us = at_us;
    g->n_in_page++;
    if (json_is_object(entry)) {
        json_put(entry, "at", json_of_time(at_us / 1000));
        if (g->is_json)
            json_print(json_incref(entry));
        else
            entry_print(entry);
        g->left--;
    }
    json_decref(entry);
    return g->left == 0;
}

static int audit_show(const struct common *common, int64_t limit)
{
    int status = EXIT_DONE;
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_err err = {0};
    struct showing g = {common->json, .left = limit ? limit : INT64_MAX};
    do {
        g.n_in_page = 0;
        if (stint_audit(s, g.last_us, entry_show, &g, &err))
            status = error_print(&err);
    } while (g.n_in_page == STINT_AUDIT_PAGE && g.left > 0 && !ferror(stdout));
    stint_close(s);
    return status;
}

int cmd_audit_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    int64_t limit = 20;
    const struct option_row rows[] = {{"limit", OPTION_COUNT, &limit}};
    int status = options_parse(c, rows, 1, &common, argc, argv);
    if (status < 0 && common.words.n)
        status = usage_fail(c, "unexpected word %s", common.words.at[0]);
    if (status < 0 && limit < 0)
        status = usage_fail(c, "--limit: must be 0 or more");
    if (status < 0)
        status = audit_show(&common, limit);
    words_free(&common.words);
    return status;
}
