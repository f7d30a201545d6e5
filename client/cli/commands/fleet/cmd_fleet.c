/* SPDX-License-Identifier: MIT */
/* stint disable, resume, terminate and kill: send the command's name to
 * workers. */
#include "cli.h"
#include "commands/record.h"

#define FLEET_USAGE(verb)                                                      \
    "usage: stint " verb " WORKER|--group G|--all [options]\n\n"               \
    "  --worker WORKER   Choose the worker with this name, as stint workers\n" \
    "                    shows it. You may leave out what follows its last\n"  \
    "                    dot.\n"                                               \
    "  --group G         Choose the workers that serve this group.\n"          \
    "  --limit N         Choose at most N of them, or all with 0. Default:\n"  \
    "                    0.\n"                                                 \
    "  --all             Choose every worker.\n"                               \
    "\n"

const char cmd_disable_usage[] =
    FLEET_USAGE("disable") "The worker lets its runs finish, and takes no new "
                           "tasks until stint\n"
                           "resume.\n";
const char cmd_resume_usage[] =
    FLEET_USAGE("resume") "A disabled worker takes tasks again.\n";
const char cmd_terminate_usage[] =
    FLEET_USAGE("terminate") "The worker takes no new tasks, lets its runs "
                             "finish, and ends.\n";
const char cmd_kill_usage[] =
    FLEET_USAGE("kill") "The worker kills its runs, gives their tasks back to "
                        "the queue, and\n"
                        "ends.\n";

static int worker_told(const struct stint_worker_status *w, void *arg)
{
    const struct common *common = arg;
    if (common->json) {
        json_t *o = json_new_object();
        json_put(o, "name", json_of_text(w->name));
        json_put(o, "host", json_of_text(w->host));
        json_put(o, "pid", json_of_number(w->pid));
        json_put(o, "groups", json_of_text(w->groups));
        json_print(o);
    } else {
        cell_print(w->name, 0);
        putchar('\n');
    }
    return ferror(stdout);
}

static int fleet_command(const char *verb, struct common *common,
                         const struct stint_command_options *o)
{
    int status = EXIT_DONE;
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_err err = {0};
    if (stint_command(s, verb, o, worker_told, common, NULL, &err))
        status = error_print(&err);
    else
        record_change(s, (struct record){verb, "workers", .name = o->worker});
    stint_close(s);
    return status;
}

static int fleet_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    struct stint_command_options o = STINT_COMMAND_OPTIONS_INIT;
    int64_t limit = 0;
    int all = 0;
    const struct option_row rows[] = {
        {"worker", OPTION_TEXT, &o.worker},
        {"group", OPTION_TEXT, &o.group},
        {"limit", OPTION_COUNT, &limit},
        {"all", OPTION_FLAG, &all},
    };
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    if (status < 0 && common.words.n == 1 && !o.worker)
        o.worker = common.words.at[0];
    else if (status < 0 && common.words.n)
        status = usage_fail(c, "name either one worker or a --group, not both");
    if (status < 0 && limit < 0)
        status = usage_fail(c, "--limit: must be 0 or more");
    if (status < 0 && !o.worker && !o.group && !limit && !all)
        status = usage_fail(c, "which workers? a name, --group G, "
                               "--limit N, or --all");
    o.limit = (size_t)limit;
    if (status < 0)
        status = fleet_command(c->name, &common, &o);
    words_free(&common.words);
    return status;
}

int cmd_disable_run(const struct command *c, int argc, char **argv)
{
    return fleet_run(c, argc, argv);
}

int cmd_resume_run(const struct command *c, int argc, char **argv)
{
    return fleet_run(c, argc, argv);
}

int cmd_terminate_run(const struct command *c, int argc, char **argv)
{
    return fleet_run(c, argc, argv);
}

int cmd_kill_run(const struct command *c, int argc, char **argv)
{
    return fleet_run(c, argc, argv);
}
