/* SPDX-License-Identifier: MIT */
/* The program `stint`: finds the command and runs it. */
#include "cli.h"

#include <errno.h>
#include <locale.h>
#include <signal.h>
#include <string.h>

#include "change_commands.h"
#include "launcher.h"
#include "text/word_distance.h"
#include "version.h"

#define COMMAND(word, name, help)                                              \
    {word, cmd_##name##_run, help, cmd_##name##_usage, NULL, 0}

static const struct command commands[] = {
    COMMAND("queue-task", queue_task, "queue a task, or a file of tasks"),
    COMMAND("task-status", task_status, "show one task"),
    COMMAND("list", list, "list tasks"),
    COMMAND("errors", errors, "count failed tasks by error"),
    COMMAND("schedules", schedules, "show or synchronize schedules"),
    COMMAND("backlog", backlog, "show what holds the tasks that are due"),
    COMMAND("wait", wait, "wait until tasks have ended"),
    COMMAND("task-result", task_result, "print the result of a task"),
    COMMAND("follow", follow, "print the values that a task emits"),
    COMMAND("why", why, "say why a task does not run"),
    COMMAND("graph", graph, "show the dependencies around a task"),
    COMMAND("batch", batch, "show, follow, close or change a batch"),
    CHANGE_COMMANDS,
    COMMAND("signal", signal, "wake a task that waits for a signal"),
    COMMAND("worker", worker, "run a worker"),
    COMMAND("check", check, "say what new code would do to queued tasks"),
    COMMAND("broker", broker, "serve the dashboard, HTTP and metrics"),
    COMMAND("workers", workers, "show the workers"),
    COMMAND("healthy", healthy, "check the worker or broker of this host"),
    COMMAND("releases", releases, "show releases, and their new errors"),
    COMMAND("disable", disable, "keep workers from taking tasks"),
    COMMAND("resume", resume, "let disabled workers take tasks again"),
    COMMAND("terminate", terminate, "end workers after their runs"),
    COMMAND("kill", kill, "end workers at once, and give their tasks back"),
    COMMAND("stats", stats, "show all counts of each group"),
    COMMAND("groups", groups, "show a summary of all groups"),
    COMMAND("group", group, "show, pause, purge or set up a group"),
    COMMAND("memory", memory, "show or set when finished tasks are evicted"),
    COMMAND("limit", limit, "set how many tasks may run, start or wait"),
    COMMAND("limits", limits, "show all limits"),
    COMMAND("session", session, "list, show or delete values of sessions"),
    COMMAND("events", events, "show what has happened to tasks"),
    COMMAND("audit", audit, "show who has changed what"),
    COMMAND("top", top, "watch groups, workers and tasks live"),
    COMMAND("cron", cron, "print the next times of a cron expression"),
    COMMAND("id-for", id_for, "make an id that lies in the part of a key"),
    COMMAND("fsck", fsck, "check and repair the data in Redis"),
    COMMAND("doctor", doctor, "check how Redis and the workers are set up"),
    COMMAND("archive", archive, "write finished tasks to files"),
    COMMAND("spool", spool, "show or send tasks stored while Redis was away"),
    COMMAND("outbox", outbox,
            "print the SQL of the outbox, or pause its relay"),
    COMMAND("key", key, "manage the keys that encrypt payloads"),
    COMMAND("library", library, "show or load Stint's functions in Redis"),
    COMMAND("bench", bench, "measure the speed"),
    COMMAND("embedded", embedded, "show, start or stop the embedded Redis"),
    COMMAND("init", init, "write the files to deploy an application"),
    COMMAND("completion", completion,
            "print a script for completion in a shell"),
};
enum { COMMANDS = sizeof commands / sizeof *commands };

/* Other words that people try for commands. */
static const struct {
    const char *word, *means;
} synonyms[] = {
    {"queue", "queue-task"},   {"status", "task-status"},
    {"stop", "stop-task"},     {"cancel", "stop-task"},
    {"retry", "requeue-task"}, {"requeue", "requeue-task"},
    {"delete", "delete-task"}, {"enable", "enable-task"},
    {"version", "--version"},  {"-v", "--version"},
    {"-V", "--version"},       {"batches", "batch"},
};

static void help_print(FILE *to)
{
    fputs("usage: stint COMMAND [options]\n\n"
          "Stint is a distributed task queue on Redis. A group is a queue.\n\n",
          to);
    for (size_t i = 0; i < COMMANDS; i++)
        fprintf(to, "  %-12s  %s\n", commands[i].name, commands[i].help);
    fputs("\n  stint COMMAND --help   about one command\n"
          "  stint version          the version and the commit\n\n"
          "The exit status is 0 on success, 1 if something failed or does not\n"
          "exist, 2 for wrong usage or refused input, and 3 if Redis cannot\n"
          "be reached.\n",
          to);
}

const struct command *command_at(size_t i)
{
    return i < COMMANDS ? &commands[i] : NULL;
}

static const char *synonym_of(const char *word)
{
    for (size_t i = 0; i < sizeof synonyms / sizeof *synonyms; i++)
        if (!strcmp(synonyms[i].word, word))
            return synonyms[i].means;
    return word;
}

static const struct command *command_find(const char *name)
{
    name = synonym_of(name);
    for (size_t i = 0; i < COMMANDS; i++)
        if (!strcmp(commands[i].name, name))
            return &commands[i];
    return NULL;
}

static int command_unknown(const char *name)
{
    struct word_nearest near = {.word = name};
    for (size_t i = 0; i < COMMANDS; i++)
        word_offer(&near, commands[i].name, sizeof near.best);
    if (*near.best)
        message("unknown command %s; did you mean %s?", name, near.best);
    else
        message("unknown command %s; see stint --help", name);
    return EXIT_USAGE;
}

static int help_run(int argc, char **argv)
{
    if (argc < 1) {
        help_print(stdout);
        return EXIT_DONE;
    }
    const struct command *c = command_find(argv[0]);
    if (!c)
        return command_unknown(argv[0]);
    usage_print(c, stdout);
    return EXIT_DONE;
}

/* Returns how many words a common option takes, or 0 for any other option. */
static int common_width(const char *word)
{
    static const char *const valued[] = {"--url", "--namespace", "--color"};
    if (!strcmp(word, "--json"))
        return 1;
    for (size_t i = 0; i < sizeof valued / sizeof *valued; i++) {
        size_t len = strlen(valued[i]);
        if (!strncmp(word, valued[i], len) && (!word[len] || word[len] == '='))
            return word[len] ? 1 : 2;
    }
    return 0;
}

/* Turns `stint --url URL list` into `stint list --url URL`. Returns false if
 * there is no command. */
static bool command_to_front(int argc, char **argv)
{
    int at = 1, width;
    while (at < argc && (width = common_width(argv[at])) > 0)
        at += width;
    if (at >= argc)
        return false;
    char *command = argv[at];
    memmove(argv + 2, argv + 1, (size_t)(at - 1) * sizeof *argv);
    argv[1] = command;
    return true;
}

/* `stint workers disable w1` means `stint disable w1`. */
static bool is_for_workers(const char *word)
{
    static const char *const verbs[] = {"disable", "resume", "terminate",
                                        "kill"};
    for (size_t i = 0; i < sizeof verbs / sizeof *verbs; i++)
        if (!strcmp(verbs[i], word))
            return true;
    return false;
}

static int command_run(int argc, char **argv)
{
    if (argc < 2 || !command_to_front(argc, argv)) {
        help_print(stderr);
        return EXIT_USAGE;
    }
    const char *name = synonym_of(argv[1]);
    if (!strcmp(name, "--help") || !strcmp(name, "-h")) {
        help_print(stdout);
        return EXIT_DONE;
    }
    if (!strcmp(name, "--version"))
        return version_run(argc - 1, argv + 1);
    if (!strcmp(name, "help"))
        return help_run(argc - 2, argv + 2);
    if (!strcmp(name, "workers") && argc > 2 && is_for_workers(argv[2])) {
        name = argv[2];
        argv++;
        argc--;
    }
    if (name[0] == '-') {
        message("unknown option %s; see stint --help", name);
        return EXIT_USAGE;
    }
    const struct command *c = command_find(name);
    return c ? c->run(c, argc - 2, argv + 2) : command_unknown(name);
}

int main(int argc, char **argv)
{
    struct sigaction ignore = {.sa_handler = SIG_IGN};
    sigaction(SIGPIPE, &ignore, NULL);
    /* safe_text.c needs this. Without that locale, "C" stays. */
    setlocale(LC_CTYPE, "C.UTF-8");
    setvbuf(stderr, NULL, _IOLBF, 0);
    launcher_watch();
    int status = command_run(argc, argv);
    errno = 0;
    int flushed = fflush(stdout);
    if (flushed || ferror(stdout)) {
        int e = errno;
        message("writing to stdout: %s", e ? strerror(e) : "failed");
        if (status == EXIT_DONE)
            status = EXIT_FAILED;
    }
    return status;
}
