/* SPDX-License-Identifier: MIT */
/* stint why: what keeps a task from running, or what became of it. */
#include "cli.h"
#include "commands/archive_hint.h"
#include "err.h"

const char cmd_why_usage[] =
    "usage: stint why ID [options]\n"
    "\n"
    "Says why a task does not run: when it is due, which tasks it waits\n"
    "for, which workers are missing, or how many tasks are ahead of it. For\n"
    "any other task, it says where it runs or how it has ended.\n"
    "\n"
    "  --group-name G    The group of the task. Default: look in all\n"
    "                    groups.\n";

static void why_json(const char *id, const struct stint_why *why)
{
    char about[32];
    json_t *o = json_new_object();
    json_put(o, "id", json_of_text(id));
    json_put(o, "status", json_of_text(why->status));
    json_put(o, "reason", json_of_text(why->reason));
    json_put(o, "ahead", json_of_known(why->ahead));
    snprintf(about, sizeof about, "%.1f", why->about_s);
    json_put(o, "about_s", json_of_value(why->about_s < 0 ? NULL : about));
    json_print(o);
}

static int why_show(const struct common *common, const char *group)
{
    int status = EXIT_DONE;
    const char *id = common->words.at[0];
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_err err = {0};
    struct stint_why why;
    if (stint_why(s, group, id, &why, &err)) {
        if (err.code == STINT_NOT_FOUND) {
            message("%s: no such task" ERR_WHY_GONE, id);
            archive_hint(s, group, id);
        }
        status = err.code == STINT_NOT_FOUND ? EXIT_FAILED : error_print(&err);
    } else if (common->json)
        why_json(id, &why);
    else {
        printf("%s: ", why.status);
        cell_print(text_unwrap(why.reason), 0);
        putchar('\n');
    }
    stint_close(s);
    return status;
}

int cmd_why_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    const char *group = NULL;
    const struct option_row rows[] = {{"group-name", OPTION_TEXT, &group}};
    int status = options_parse(c, rows, 1, &common, argc, argv);
    if (status < 0 && common.words.n != 1)
        status = usage_fail(c, "why needs one ID");
    if (status < 0)
        status = why_show(&common, group);
    words_free(&common.words);
    return status;
}
