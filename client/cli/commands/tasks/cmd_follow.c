/* SPDX-License-Identifier: MIT */
/* stint follow: prints the values that a task emits. */
#include <inttypes.h>
#include <string.h>

#include "cli.h"
#include "commands/archive_hint.h"

const char cmd_follow_usage[] =
    "usage: stint follow ID [options]\n"
    "\n"
    "Prints each value that a task emits as a line of JSON, until the task\n"
    "has ended. ID may be GROUP/ID.\n"
    "\n"
    "  --after N         Begin after the entry with this id. Default: 0.\n"
    "  --timeout S       Give up after S seconds. Default: never.\n"
    "  --group-name G    The group of the task. Default: look in all\n"
    "                    groups.\n"
    "\n"
    "It warns if the task begins anew, or if values were dropped. With\n"
    "--json, it prints these entries, too, and each has its id.\n"
    "The exit status is 0 only if the task has completed.\n";

struct printing {
    const char *id;
    bool json;
    bool is_locked;
};

static int entry_print(const struct stint_entry *e, void *arg)
{
    struct printing *p = arg;
    p->is_locked = e->locked != NULL;
    if (p->is_locked)
        message("%s: %s", p->id, e->locked);
    else if (p->json || e->value)
        json_print(json_of_value(p->json ? e->json : e->value));
    else if (!e->is_restart)
        message("%s: %" PRId64 " values were dropped", p->id, e->n_missed);
    else
        message("%s: %s%s begins anew", p->id, e->step ? "step " : "it",
                e->step ? e->step : "");
    return p->is_locked || fflush(stdout) || ferror(stdout);
}

static int stream_print(const struct common *common, const char *group,
                        int64_t after, double timeout_s)
{
    int status = EXIT_DONE;
    struct printing p = {.id = common->words.at[0], .json = common->json};
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_err err = {0};
    struct stint_following at = {.after = after};
    int rc =
        stint_follow(s, group, p.id, &at, timeout_s, entry_print, &p, &err);
    bool is_missing = err.code == STINT_NOT_FOUND;
    if (is_missing) {
        message("%s: %s", p.id, *at.status ? "is gone" : "no such task");
        archive_hint(s, group, p.id);
    }
    stint_close(s);
    if (rc == 0 && strcmp(at.status, "COMPLETED") == 0)
        return EXIT_DONE;
    if (rc == 0)
        message("%s: %s", p.id, at.status);
    else if (err.code == STINT_TIMEOUT && *at.status)
        message("%s: is still %s. To go on: --after %" PRId64, p.id, at.status,
                at.after);
    else if (rc < 0 && !is_missing)
        return error_print(&err);
    return EXIT_FAILED;
}

int cmd_follow_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    const char *group = NULL;
    int64_t after = 0;
    double timeout_s = -1;
    const struct option_row rows[] = {
        {"after", OPTION_COUNT, &after},
        {"timeout", OPTION_NUMBER, &timeout_s},
        {"group-name", OPTION_TEXT, &group},
    };
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    if (status < 0 && common.words.n != 1)
        status = usage_fail(c, "follow needs one ID");
    if (status < 0)
        status = stream_print(&common, group, after, timeout_s);
    words_free(&common.words);
    return status;
}
