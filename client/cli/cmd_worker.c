/* SPDX-License-Identifier: MIT */
/* stint worker: runs a worker until it is stopped or drained. */
#include "cli.h"

#include <errno.h>
#include <jansson.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bounds.h"
#include "launcher.h"
#include "log_print.h"

const char cmd_worker_usage[] =
    "usage: stint worker [options]\n\n"
    "  --python MODULE   serve the tasks of a Python module; again for more\n"
    "  --node FILE       serve the tasks of a JavaScript module\n"
    "  --processes N     in so many processes (as many as needed)\n"
    "  --reload          reload when source files change; for development\n"
    "  --config FILE     the configuration, a JSON file\n"
    "  --group G         serve this group; again, or G,H, for more (main)\n"
    "  --concurrency N   run so many tasks at once (cores it may use)\n"
    "  --prefetch N      hold so many more (0)\n"
    "  --name NAME       the worker's name (HOST.PID)\n"
    "  --heartbeat S     seconds between signs of life ($STINT_HEARTBEAT, 3)\n"
    "  --grace S         from SIGTERM to SIGKILL for a run (5)\n"
    "  --shutdown S      when stopping, wait so long for runs (30)\n"
    "  --max-empty-runs N  end after N looks in a row, a heartbeat apart,\n"
    "                    found nothing to do; 0: never (0)\n"
    "  --drain           end when nothing can become due any more\n"
    "  --supervise       in a child process, made anew when it dies; Redis\n"
    "                    hears at once how it died\n"
    "  --log text|json   the form of its log, on stderr (text)\n"
    "  --log-level error|warn|info|debug\n"
    "                    what it logs (info); debug: every run, too\n\n"
    "SIGTERM or SIGINT: takes nothing new and finishes what runs; a\n"
    "second one gives everything back at once. SIGHUP: reads the\n"
    "configuration again; what runs is finished by the old one.\n";

/* For the signal handler only. */
static stint_worker *volatile signalled_worker;
static stint_supervisor *volatile signalled_supervisor;

static void signal_stop(int number)
{
    (void)number;
    int e = errno;
    launcher_forget();
    stint_worker *w = signalled_worker;
    if (w)
        stint_worker_stop(w);
    if (signalled_supervisor)
        stint_supervisor_stop(signalled_supervisor);
    errno = e;
}

static void signal_reload(int number)
{
    (void)number;
    int e = errno;
    stint_worker *w = signalled_worker;
    if (w)
        stint_worker_reload(w);
    if (signalled_supervisor)
        stint_supervisor_reload(signalled_supervisor);
    errno = e;
}

static void signals_set(void (*handler)(int))
{
    struct sigaction a = {.sa_handler = handler};
    sigemptyset(&a.sa_mask);
    sigaction(SIGTERM, &a, NULL);
    sigaction(SIGINT, &a, NULL);
    /* A signal before the start or after the end does nothing. */
    a.sa_handler = handler == signal_stop ? signal_reload : SIG_IGN;
    sigaction(SIGHUP, &a, NULL);
}

static int worker_serve(const struct stint_worker_options *o)
{
    struct stint_err err = {0};
    stint_worker *w = stint_worker_new(o, &err);
    if (!w)
        return error_print(&err);
    signalled_worker = w;
    signals_set(signal_stop);
    int status = EXIT_DONE;
    if (stint_worker_run(w, &err))
        status = error_print(&err);
    signals_set(SIG_IGN);
    signalled_worker = NULL;
    stint_worker_free(w);
    signals_set(SIG_DFL);
    return status;
}

/* The same in a child process; its signal handler is ours. */
static int worker_supervise(const struct stint_worker_options *o)
{
    struct stint_err err = {0};
    stint_supervisor *s = stint_supervisor_new(o, &err);
    if (!s)
        return error_print(&err);
    signalled_supervisor = s;
    signals_set(signal_stop);
    int status = EXIT_DONE;
    if (stint_supervisor_run(s, &err))
        status = error_print(&err);
    signals_set(SIG_IGN);
    signalled_supervisor = NULL;
    stint_supervisor_free(s);
    signals_set(SIG_DFL);
    return status;
}

/* What was given, before defaults. */
struct given {
    struct words groups;
    int64_t concurrency, prefetch, max_empty_runs;
    const char *level, *log;
    int supervise, reload;
    struct words python;
    const char *node;
    int64_t processes;
};

/* The Python that pip's launcher or the user names, or that of the active
 * virtualenv, or of one in this directory. */
static json_t *python_find(void)
{
    const char *named = getenv("STINT_PYTHON");
    if (named != NULL && named[0] != '\0')
        return json_string(named);
    const char *active = getenv("VIRTUAL_ENV");
    if (active != NULL && active[0] != '\0')
        return json_sprintf("%s/bin/python", active);
    if (access(".venv/bin/python", X_OK) == 0)
        return json_string(".venv/bin/python");
    if (access("venv/bin/python", X_OK) == 0)
        return json_string("venv/bin/python");
    return json_string("python3");
}

static json_t *python_child(const struct given *g)
{
    /* -B: cached bytecode hides a second change within the same second. */
    json_t *argv =
        json_pack("[o,s,s]", python_find(), g->reload ? "-Bm" : "-m", "stint");
    struct words modules = {0};
    words_split(&g->python, &modules);
    for (size_t i = 0; i < modules.n; i++)
        if (json_array_append_new(argv, json_string(modules.at[i])) < 0) {
            json_decref(argv);
            argv = NULL;
            break;
        }
    words_free_copies(&modules);
    return argv;
}

/* The entry "*" for --python or --node; free() it. NULL: a name is not UTF-8. */
static char *tasks_write(const struct given *g)
{
    json_t *tasks = json_pack(
        "{s:{s:o,s:o*}}", "*", "child",
        g->node ? json_pack("[s,s,s]", "node", "--", g->node) : python_child(g),
        "processes", g->processes > 0 ? json_integer(g->processes) : NULL);
    char *text = json_dumps(tasks, JSON_COMPACT);
    json_decref(tasks);
    return text;
}

/* This directory, or that of a module which may be outside it. */
static const char *watch_find(const char *node, char dir[static PATH_MAX])
{
    if (node == NULL || (node[0] != '/' && strncmp(node, "../", 3) != 0))
        return ".";
    snprintf(dir, PATH_MAX, "%.*s", (int)(strrchr(node, '/') - node + 1), node);
    return dir;
}

static int given_check(const struct command *c, const struct common *common,
                       const struct given *g,
                       const struct stint_worker_options *o)
{
    if (common->words.n)
        return usage_fail(c, "unexpected word %s", common->words.at[0]);
    if (g->concurrency != INT64_MIN &&
        (g->concurrency < 1 || g->concurrency > CONCURRENCY_MAX))
        return usage_fail(c, "--concurrency: must be from 1 to %d",
                          CONCURRENCY_MAX);
    if (g->python.n && g->node)
        return usage_fail(c, "--python, --node: start a worker for each");
    if (g->node && access(g->node, R_OK) < 0)
        return usage_fail(c, "--node: %s: %s", g->node, strerror(errno));
    if (g->processes != INT64_MIN && !g->python.n && !g->node)
        return usage_fail(c, "--processes: needs --python or --node");
    if (g->processes != INT64_MIN &&
        (g->processes < 1 || g->processes > CONCURRENCY_MAX))
        return usage_fail(c, "--processes: must be from 1 to %d",
                          CONCURRENCY_MAX);
    if (g->prefetch < 0 || g->prefetch > PREFETCH_MAX)
        return usage_fail(c, "--prefetch: must be from 0 to %d", PREFETCH_MAX);
    if (g->max_empty_runs < 0 || g->max_empty_runs > INT_MAX)
        return usage_fail(c, "--max-empty-runs: must be from 0 to %d", INT_MAX);
    if (o->heartbeat_s < 0 || o->grace_s < 0 || o->shutdown_s < 0)
        return usage_fail(c, "--heartbeat, --grace, --shutdown: must be "
                             "over 0");
    int is_json;
    if (log_level_find(g->level) < 0)
        return usage_fail(c, "--log-level: no such level: %s", g->level);
    if (log_form_find(g->log, &is_json) < 0)
        return usage_fail(c, "--log: must be text or json");
    return -1;
}

int cmd_worker_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    struct stint_worker_options o = STINT_WORKER_OPTIONS_INIT;
    struct given g = {.concurrency = INT64_MIN,
                      .processes = INT64_MIN,
                      .level = "info",
                      .log = "text"};
    const struct option_row rows[] = {
        {"python", OPTION_WORDS, &g.python},
        {"node", OPTION_TEXT, &g.node},
        {"processes", OPTION_COUNT, &g.processes},
        {"reload", OPTION_FLAG, &g.reload},
        {"config", OPTION_TEXT, &o.config_path},
        {"group", OPTION_WORDS, &g.groups},
        {"concurrency", OPTION_COUNT, &g.concurrency},
        {"prefetch", OPTION_COUNT, &g.prefetch},
        {"name", OPTION_TEXT, &o.name},
        {"heartbeat", OPTION_NUMBER, &o.heartbeat_s},
        {"grace", OPTION_NUMBER, &o.grace_s},
        {"shutdown", OPTION_NUMBER, &o.shutdown_s},
        {"drain", OPTION_FLAG, &o.drain},
        {"max-empty-runs", OPTION_COUNT, &g.max_empty_runs},
        {"supervise", OPTION_FLAG, &g.supervise},
        {"log", OPTION_TEXT, &g.log},
        {"log-level", OPTION_TEXT, &g.level},
    };
    struct words groups = {0};
    char *tasks = NULL, dir[PATH_MAX];
    signal(SIGHUP, SIG_IGN);
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    if (status < 0)
        status = given_check(c, &common, &g, &o);
    if (status < 0 && (g.python.n || g.node)) {
        o.tasks = tasks = tasks_write(&g);
        if (tasks == NULL)
            status = usage_fail(c, "--python, --node: names must be UTF-8");
    }
    unsetenv("STINT_PYTHON"); /* a task may run another environment's stint */
    if (status < 0) {
        struct log_print how = {.most = log_level_find(g.level)};
        log_form_find(g.log, &how.is_json);
        words_split(&g.groups, &groups);
        words_add(&groups, NULL);
        o.url = common.url;
        o.name_space = common.name_space;
        o.groups = g.groups.n ? groups.at : NULL;
        o.concurrency = g.concurrency > 0 ? (int)g.concurrency : 0;
        o.prefetch = (int)g.prefetch;
        o.max_empty_runs = (int)g.max_empty_runs;
        o.watch = g.reload ? watch_find(g.node, dir) : NULL;
        o.announce = 1;
        o.log = log_print;
        o.log_arg = &how;
        o.log_runs = how.most == STINT_LOG_DEBUG;
        status = g.supervise ? worker_supervise(&o) : worker_serve(&o);
    }
    words_free_copies(&groups);
    words_free(&g.groups);
    words_free(&g.python);
    free(tasks);
    words_free(&common.words);
    return status;
}
