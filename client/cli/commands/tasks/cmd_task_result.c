/* SPDX-License-Identifier: MIT */
/* stint task-result: prints the result of a task, whatever its size. */
#include <string.h>
#include <unistd.h>

#include "cli.h"
#include "commands/archive_hint.h"
#include "follow.h"

const char cmd_task_result_usage[] =
    "usage: stint task-result ID [options]\n"
    "\n"
    "Prints the result of a task's last run as JSON, whatever its size. ID\n"
    "may be GROUP/ID. It does not wait for the task: stint wait does that.\n"
    "\n"
    "  --group-name G    The group of the task. Default: look in all\n"
    "                    groups.\n"
    "\n"
    "The exit status is 0 only if it has printed the whole result.\n";

struct printing {
    struct progress progress;
    bool has_bar;
    size_t done, total;
};

static int piece_print(const char *text, size_t len, void *arg)
{
    struct printing *p = arg;
    if (p->has_bar)
        progress_update(p->done += len, p->total, &p->progress);
    return fwrite(text, 1, len, stdout) != len;
}

int result_print(stint *s, const struct stint_status *t)
{
    struct stint_err err = {0};
    struct printing p = {.total = (size_t)t->result_bytes};
    p.has_bar = p.total > 0 && !isatty(STDOUT_FILENO);
    if (p.has_bar)
        progress_start(&p.progress, p.total);
    int rc = stint_task_result(s, t, piece_print, &p, &err);
    if (p.has_bar)
        progress_end(&p.progress);
    if (rc < 0)
        return error_print(&err);
    return rc || putchar('\n') == EOF ? EXIT_FAILED : EXIT_DONE;
}

static int result_show(const struct common *common, const char *group)
{
    int status = EXIT_FAILED;
    struct stint_err err = {0};
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_status *t = stint_task_status(s, group, common->words.at[0],
                                               STINT_WITH_OUTPUT, &err);
    if (!t) {
        status = error_print(&err);
        if (err.code == STINT_NOT_FOUND)
            archive_hint(s, group, common->words.at[0]);
    } else if (t->result || t->result_bytes ||
               !strcmp(t->status, "COMPLETED")) {
        status = result_print(s, t);
    } else {
        message("%s: has no result, and is %s", t->id, t->status);
        status = EXIT_FAILED;
    }
    stint_status_free(t);
    stint_close(s);
    return status;
}

int cmd_task_result_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    const char *group = NULL;
    const struct option_row rows[] = {{"group-name", OPTION_TEXT, &group}};
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    if (status < 0 && common.words.n != 1)
        status = usage_fail(c, "task-result needs one ID");
    if (status < 0)
        status = result_show(&common, group);
    words_free(&common.words);
    return status;
}
