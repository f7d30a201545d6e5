/* SPDX-License-Identifier: MIT */
/* stint signal: wakes a task that waits for a signal. */
#include <string.h>

#include "cli.h"
#include "commands/archive_hint.h"
#include "commands/record.h"

const char cmd_signal_usage[] =
    "usage: stint signal ID [options]\n"
    "\n"
    "Sends a signal to a workflow, or to a task that runs in steps. ID may be\n"
    "GROUP/ID.\n"
    "\n"
    "  --name NAME       The name that the workflow waits for.\n"
    "  --data JSON       The data that its next run gets. Default: true.\n"
    "  --key KEY         Ignore a second signal with this key.\n"
    "  --group-name G    The group of the task. Default: look in all\n"
    "                    groups.\n"
    "\n"
    "It prints WOKEN if the task was waiting for a signal, KEPT if the task\n"
    "keeps this one for its next wait, and AGAIN if it has already had this\n"
    "key. The exit status is 1 if the task has ended or does not exist.\n"
    "It warns if the task waits for a signal with another name.\n";

static int signal_send(const struct common *common, const char *group,
                       const char *name, const char *data, const char *key)
{
    int status = EXIT_DONE;
    const char *id = common->words.at[0];
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_err err = {0};
    char awaited[STINT_STEP_NAME_LEN + 1];
    int what = stint_signal_named(s, group, id, name, data, key, awaited, &err);
    if (what >= 0 && what != STINT_SIGNAL_AGAIN)
        record_change(
            s, (struct record){"signal", "tasks", id, 1, .group = group});
    if (err.code == STINT_NOT_FOUND) {
        message("%s: no such task", id);
        archive_hint(s, group, id);
    } else if (err.code == STINT_STATE) {
        message("%s: %s", id, err.text);
    }
    stint_close(s);
    if (err.code == STINT_NOT_FOUND || err.code == STINT_STATE)
        return EXIT_FAILED;
    if (what < 0)
        return error_print(&err);
    if (*awaited)
        message("%s keeps this signal, but waits for one with --name %s%s", id,
                awaited, strchr(awaited, '|') ? " (one of these names)" : "");
    if (common->json)
        json_print(signal_json(id, what, awaited));
    else
        printf("%s %s\n", id, signal_word(what));
    return EXIT_DONE;
}

int cmd_signal_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    const char *group = NULL, *name = NULL, *data = NULL, *key = NULL;
    const struct option_row rows[] = {
        {"name", OPTION_TEXT, &name},
        {"data", OPTION_TEXT, &data},
        {"key", OPTION_TEXT, &key},
        {"group-name", OPTION_TEXT, &group},
    };
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    if (status < 0 && common.words.n != 1)
        status = usage_fail(c, "signal needs one ID");
    if (status < 0)
        status = signal_send(&common, group, name, data, key);
    words_free(&common.words);
    return status;
}
