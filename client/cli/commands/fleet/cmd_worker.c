/* SPDX-License-Identifier: MIT */
/* stint worker: runs a worker until it is stopped or drained. */
#include "cli.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bounds.h"
#include "input/service_url.h"
#include "launcher.h"
#include "output/log_print.h"
#include "text/log.h"
#include "time/clock.h"
#include "worker_application.h"
#include "worker_celery.h"
#include "worker_child.h"

#define REDIS_WAIT_MS  60000 /* how long to wait for Redis at the start */
#define REDIS_PAUSE_MS 500   /* between two tries */

const char cmd_worker_usage[] =
    "usage: stint worker [options]\n"
    "\n"
    "Takes tasks from Redis and runs them.\n"
    "\n"
    "What it serves:\n"
    "  --config FILE     Serve the functions in this JSON file. See man\n"
    "                    stint-worker.json.\n"
    "  --python MODULE   Serve the functions of a Python module. Repeat the\n"
    "                    option for more modules.\n"
    "  --node FILE       Serve the functions of one JavaScript module, and\n"
    "                    of the modules that it imports.\n"
    "  --django          Serve the functions of the Django project in this\n"
    "                    directory. Its setting TASKS may name the Redis and\n"
    "                    the groups.\n"
    "  --celery APP      Serve the tasks and schedules of a Celery\n"
    "                    application. Its settings name the Redis and the\n"
    "                    groups.\n"
    "  --attach FD       Serve the functions of the application at this\n"
    "                    socket.\n"
    "  --group G         Serve this group. For more, repeat the option or\n"
    "                    write G,H. Default: main.\n"
    "  --concurrency N   Run N tasks at once. Default: the cores that it\n"
    "                    may use.\n"
    "  --prefetch N      Take N more tasks in advance. Default: 0.\n"
    "\n"
    "Its processes:\n"
    "  --processes N     Run the module in N processes. Default: one for\n"
    "                    each core, and more for runs that cannot share one.\n"
    "  --threads N       Run plain Python functions on N threads of each\n"
    "                    process.\n"
    "  --preload         Import the Python modules once, and fork the\n"
    "                    processes.\n"
    "  --max-tasks N     Replace a process after N runs.\n"
    "  --max-rss SIZE    Replace a process that uses more memory, such as\n"
    "                    512M.\n"
    "  --set KEY=VALUE   Set any other key that a function has in a\n"
    "                    configuration.\n"
    "  --start-timeout S\n"
    "                    Give up a process that takes longer to start.\n"
    "                    Default: never.\n"
    "  --directory DIR   Work in this directory. At SIGHUP, follow its link\n"
    "                    again.\n"
    "  --reload          Reload when source files change. This is for\n"
    "                    development.\n"
    "\n"
    "Its life:\n"
    "  --name NAME       The name of the worker. Default: HOST.PID.\n"
    "  --release NAME    The version of the code that it runs, such as\n"
    "                    v2.3.1. Default: $STINT_RELEASE.\n"
    "  --heartbeat S     The seconds between heartbeats. Default:\n"
    "                    $STINT_HEARTBEAT, or 3.\n"
    "  --grace S         Kill a run S seconds after cancelling it. Default:\n"
    "                    5.\n"
    "  --shutdown S      When the worker ends, cancel its runs after S\n"
    "                    seconds. Default: 30.\n"
    "  --max-empty-runs N\n"
    "                    End after N heartbeats in a row without work.\n"
    "                    Default: 0, which means never.\n"
    "  --drain           End when no task can become due any more.\n"
    "  --supervise       Restart the worker if it crashes, and tell Redis\n"
    "                    at once.\n"
    "\n"
    "Its log:\n"
    "  --log text|json   The form of the log on stderr. Default: text.\n"
    "  --log-level error|warn|info|debug\n"
    "                    What to log. debug adds every run. Default: info.\n"
    "  --log-output on|off|all\n"
    "                    Copy what tasks print to stdout. Only all includes\n"
    "                    encrypted tasks. Default: on with --python, --node,\n"
    "                    --django and --celery.\n"
    "\n"
    "If its Redis is not there yet, the worker waits a minute for it, except\n"
    "with --drain or --attach.\n"
    "\n"
    "At SIGTERM or SIGINT, the worker takes no new tasks and lets its runs\n"
    "finish. At a second one, it gives their tasks back at once. At SIGHUP,\n"
    "it loads its configuration and code again, and runs that are under way\n"
    "finish with the old ones.\n";

/* For the signal handler only. */
static stint_worker *volatile signalled_worker;
static stint_supervisor *volatile signalled_supervisor;
static volatile sig_atomic_t is_stopped, has_terminal, is_under_nohup;

static void signal_stop(int number)
{
    (void)number;
    int e = errno;
    is_stopped = 1;
    launcher_forget();
    stint_worker *w = signalled_worker;
    if (w)
        stint_worker_stop(w);
    if (signalled_supervisor)
        stint_supervisor_stop(signalled_supervisor);
    errno = e;
}

/* A signal to all processes reaches an attached worker twice: directly, and
 * through its application. It counts only once, also under `celery worker`. */
static void signal_stop_attached(int number, siginfo_t *info, void *context)
{
    static atomic_int lead; /* the application's signals, less the others */
    (void)context;
    if (info->si_pid == getppid() ? ++lead > 0 : --lead < 0)
        signal_stop(number);
}

/* When a terminal is closed, the kernel and the shell send SIGHUP to its
 * jobs. The two may arrive as one. */
static int is_hang_up(const siginfo_t *info)
{
    int terminal = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (terminal >= 0)
        close(terminal);
    return terminal < 0 &&
           (info->si_code == SI_KERNEL || info->si_pid == getsid(0));
}

static void signal_reload(int number, siginfo_t *info, void *context)
{
    (void)context;
    int e = errno;
    if (has_terminal && !is_stopped && is_hang_up(info))
        signal_stop(number);
    if (is_under_nohup && is_hang_up(info))
        launcher_forget(); /* Node.js undoes nohup, so npx dies now. */
    stint_worker *w = signalled_worker;
    if (w)
        stint_worker_reload(w);
    if (signalled_supervisor)
        stint_supervisor_reload(signalled_supervisor);
    errno = e;
}

static void signals_set(void (*handler)(int), int is_attached)
{
    struct sigaction a = {.sa_handler = handler};
    if (is_attached)
        a = (struct sigaction){.sa_sigaction = signal_stop_attached,
                               .sa_flags = SA_SIGINFO};
    sigemptyset(&a.sa_mask);
    sigaction(SIGTERM, &a, NULL);
    sigaction(SIGINT, &a, NULL);
    sigaction(SIGUSR2, &a, NULL); /* as nodemon restarts a service */
    /* A signal before the start or after the end does nothing. */
    a = (struct sigaction){.sa_handler = SIG_IGN};
    if (handler == signal_stop)
        a = (struct sigaction){.sa_sigaction = signal_reload,
                               .sa_flags = SA_SIGINFO};
    sigemptyset(&a.sa_mask);
    sigaction(SIGHUP, &a, NULL);
}

/* Returns 1 if the error may go away by waiting. A Redis that refuses our
 * certificate is UNREACHABLE, too, and only the text tells that apart. It may
 * quote an alert of TLS. */
static int waiting_may_mend(const struct stint_err *err)
{
    if (err->code == STINT_UNREACHABLE)
        return !strstr(err->text, " certificate") &&
               !strstr(err->text, " alert ");
    return err->code == STINT_LOADING || err->code == STINT_BUSY;
}

/* Runs the worker, or else the supervisor. If Redis is not there at the start,
 * it tries again for wait_ms. Returns the exit status. */
static int run_when_redis_is_there(stint_worker *w, stint_supervisor *s,
                                   const struct stint_worker_options *o,
                                   int64_t wait_ms)
{
    const struct log log = {o->log, o->log_arg, NULL};
    int64_t until_ms = clock_mono_ms() + wait_ms;
    for (int is_first = 1; is_first || !is_stopped; is_first = 0) {
        struct stint_err err = {0};
        if ((w ? stint_worker_run(w, &err) : stint_supervisor_run(s, &err)) ==
            0)
            break;
        if (!waiting_may_mend(&err) || clock_mono_ms() >= until_ms)
            return error_print(&err);
        if (is_first)
            log_warn(&log, log_event("connect"), log_text("error", err.text),
                     log_text("text", "the worker waits a minute for Redis"));
        poll(NULL, 0, REDIS_PAUSE_MS);
    }
    return EXIT_DONE;
}

/* Returns how long to wait for Redis at the start. It does not wait for the
 * embedded Redis, which nobody else would start. Nor does it wait if an
 * attached application waits for the worker's answer. */
static int64_t redis_wait_ms(const struct stint_worker_options *o,
                             int is_attached)
{
    const char *url = o->url && *o->url ? o->url : getenv("STINT_URL");
    return url && *url && !o->drain && !is_attached ? REDIS_WAIT_MS : 0;
}

static int worker_serve(const struct stint_worker_options *o, int64_t wait_ms,
                        int is_attached)
{
    struct stint_err err = {0};
    stint_worker *w = stint_worker_new(o, &err);
    if (!w)
        return error_print(&err);
    signalled_worker = w;
    signals_set(signal_stop, is_attached);
    int status = run_when_redis_is_there(w, NULL, o, wait_ms);
    signals_set(SIG_IGN, 0);
    signalled_worker = NULL;
    stint_worker_free(w);
    signals_set(SIG_DFL, 0);
    return status;
}

/* Runs the worker in a child process, under a supervisor that gets our
 * signals. */
static int worker_supervise(const struct stint_worker_options *o,
                            int64_t wait_ms)
{
    struct stint_err err = {0};
    stint_supervisor *s = stint_supervisor_new(o, &err);
    if (!s)
        return error_print(&err);
    signalled_supervisor = s;
    signals_set(signal_stop, 0);
    int status = run_when_redis_is_there(NULL, s, o, wait_ms);
    signals_set(SIG_IGN, 0);
    signalled_supervisor = NULL;
    stint_supervisor_free(s);
    signals_set(SIG_DFL, 0);
    return status;
}

/* The options as they were given, before defaults apply. */
struct given {
    struct words groups;
    int64_t concurrency, prefetch, max_empty_runs;
    const char *level, *log, *log_output, *directory;
    int supervise;
    struct child_flags child;
};

/* Returns the directory to watch: this one, or that of a module which may be
 * outside it. */
static const char *watch_find(const char *node, char dir[static PATH_MAX])
{
    if (node == NULL || (node[0] != '/' && strncmp(node, "../", 3) != 0))
        return ".";
    snprintf(dir, PATH_MAX, "%.*s", (int)(strrchr(node, '/') - node + 1), node);
    return dir;
}

/* Returns the word's value of enum stint_log_output, or -1 if there is no such
 * word. */
static int log_output_find(const char *word)
{
    static const char *const words[] = {"off", "on", "all"};
    for (int i = 0; i < 3; i++)
        if (word == NULL || strcmp(words[i], word) == 0)
            return i;
    return -1;
}

/* Returns this directory as the shell has reached it, if that was through a
 * link. */
static const char *link_find(const char *here)
{
    const char *shown = getenv("PWD");
    struct stat a, b;
    if (shown == NULL || shown[0] != '/' || strcmp(shown, here) == 0 ||
        stat(shown, &a) < 0 || stat(".", &b) < 0)
        return NULL;
    return a.st_dev == b.st_dev && a.st_ino == b.st_ino ? shown : NULL;
}

/* Changes to --directory, and sets o->directory to its absolute path without
 * resolving links. Returns -1 on success, or else the exit status. */
static int directory_take(const struct command *c, const char *given,
                          struct stint_worker_options *o,
                          char path[static PATH_MAX])
{
    char here[PATH_MAX];
    int has_here = getcwd(here, sizeof(here)) != NULL;
    const char *link = has_here ? link_find(here) : NULL;
    o->directory = given == NULL ? link : given;
    if (given == NULL)
        return -1;
    if (chdir(given) < 0)
        return usage_fail(c, "--directory: %s: %s", given, strerror(errno));
    if (given[0] != '/' &&
        (!has_here || snprintf(path, PATH_MAX, "%s/%s", link ? link : here,
                               given) >= PATH_MAX))
        return usage_fail(c, "--directory: give an absolute path");
    o->directory = given[0] == '/' ? given : path;
    return -1;
}

/* A socket or pipe of the worker must not get the number of a closed stdout: the
 * output of tasks would be written to it. */
static void closed_streams_fill(void)
{
    int fd = open("/dev/null", O_RDWR);
    while (fd >= 0 && fd <= STDERR_FILENO)
        fd = open("/dev/null", O_RDWR);
    if (fd >= 0)
        close(fd);
}

static int given_check(const struct command *c, const struct common *common,
                       const struct given *g,
                       const struct stint_worker_options *o)
{
    if (common->words.n)
        return usage_fail(c, "unexpected word %s", common->words.at[0]);
    if (getenv("STINT_CHECK") != NULL)
        return usage_fail(c, "no worker starts during stint check: name the "
                             "module that only defines the tasks");
    if (g->concurrency != INT64_MIN &&
        (g->concurrency < 1 || g->concurrency > CONCURRENCY_MAX))
        return usage_fail(c, "--concurrency: must be from 1 to %d",
                          CONCURRENCY_MAX);
    if (g->prefetch < 0 || g->prefetch > PREFETCH_MAX)
        return usage_fail(c, "--prefetch: must be from 0 to %d", PREFETCH_MAX);
    if (g->max_empty_runs < 0 || g->max_empty_runs > INT_MAX)
        return usage_fail(c, "--max-empty-runs: must be from 0 to %d", INT_MAX);
    if (o->heartbeat_s < 0 || o->grace_s < 0 || o->shutdown_s < 0)
        return usage_fail(c, "--heartbeat, --grace, --shutdown: must be "
                             "over 0");
    if (o->start_timeout_s < 0)
        return usage_fail(c, "--start-timeout: must be over 0");
    if (log_output_find(g->log_output) < 0)
        return usage_fail(c, "--log-output: must be on, off or all");
    if (g->child.celery != NULL && common->name_space != NULL)
        return usage_fail(c, "--namespace: with --celery, set stint_url in "
                             "broker_transport_options");
    if (g->supervise && g->child.attach != INT64_MIN)
        return usage_fail(c, "--attach: does not go with --supervise");
    int is_json;
    if (log_level_find(g->level) < 0)
        return usage_fail(
            c,
            "--log-level: no such level: %s; write error, warn, info or debug",
            g->level);
    if (log_form_find(g->log, &is_json) < 0)
        return usage_fail(c, "--log: must be text or json");
    return child_flags_check(c, &g->child);
}

int cmd_worker_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    struct stint_worker_options o = STINT_WORKER_OPTIONS_INIT;
    struct given g = {
        .concurrency = INT64_MIN, .child = CHILD_FLAGS_INIT, .log = "text"};
    struct words nodes = {0};
    const struct option_row rows[] = {
        {"python", OPTION_WORDS, &g.child.python},
        {"node", OPTION_WORDS, &nodes},
        {"processes", OPTION_COUNT, &g.child.processes},
        {"django", OPTION_FLAG, &g.child.django},
        {"celery", OPTION_TEXT, &g.child.celery},
        {"attach", OPTION_COUNT, &g.child.attach},
        {"threads", OPTION_COUNT, &g.child.threads},
        {"preload", OPTION_FLAG, &g.child.preload},
        {"max-tasks", OPTION_COUNT, &g.child.max_tasks},
        {"max-rss", OPTION_TEXT, &g.child.max_rss},
        {"set", OPTION_WORDS, &g.child.set},
        {"start-timeout", OPTION_NUMBER, &o.start_timeout_s},
        {"directory", OPTION_TEXT, &g.directory},
        {"log-output", OPTION_TEXT, &g.log_output},
        {"reload", OPTION_FLAG, &g.child.reload},
        {"config", OPTION_TEXT, &o.config_path},
        {"group", OPTION_WORDS, &g.groups},
        {"concurrency", OPTION_COUNT, &g.concurrency},
        {"prefetch", OPTION_COUNT, &g.prefetch},
        {"name", OPTION_TEXT, &o.name},
        {"release", OPTION_TEXT, &o.release},
        {"heartbeat", OPTION_NUMBER, &o.heartbeat_s},
        {"grace", OPTION_NUMBER, &o.grace_s},
        {"shutdown", OPTION_NUMBER, &o.shutdown_s},
        {"drain", OPTION_FLAG, &o.drain},
        {"max-empty-runs", OPTION_COUNT, &g.max_empty_runs},
        {"supervise", OPTION_FLAG, &g.supervise},
        {"log", OPTION_TEXT, &g.log},
        {"log-level", OPTION_TEXT, &g.child.level},
    };
    struct words groups = {0}, asked_groups = {0};
    struct celery celery = {0};
    json_t *django = NULL;
    char *tasks = NULL, dir[PATH_MAX], directory[PATH_MAX];
    has_terminal = signal(SIGHUP, SIG_IGN) != SIG_IGN && /* as under nohup */
                   tcgetpgrp(STDIN_FILENO) == getpgrp();
    /* nohup replaces the terminal by an input that cannot be read. */
    is_under_nohup = (fcntl(STDIN_FILENO, F_GETFL) & O_ACCMODE) == O_WRONLY;
    closed_streams_fill();
    log_messages_follow(argc, argv);
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    g.level = g.child.level != NULL ? g.child.level : "info";
    g.child.name = o.name;
    g.child.queues = &g.groups;
    g.child.logs_output = g.log_output == NULL;
    g.child.node = nodes.n > 0 ? nodes.at[0] : NULL;
    if (status < 0 && nodes.n > 1)
        status = usage_fail(c, "--node is given twice: let one module import "
                               "the others");
    if (status < 0)
        status = directory_take(c, g.directory, &o, directory);
    if (status < 0)
        status = given_check(c, &common, &g, &o);
    /* Code that synchronizes schedules in the worker's processes reads this
     * variable. */
    if (status < 0 && o.release != NULL &&
        setenv("STINT_RELEASE", o.release, 1))
        status = usage_fail(c, "--release: %s", strerror(errno));
    words_split(&g.groups, &groups);
    words_add(&groups, NULL);
    o.url = common.url;
    o.groups = g.groups.n ? groups.at : NULL;
    o.concurrency = g.concurrency > 0 ? (int)g.concurrency : 0;
    if (status < 0 && g.child.celery != NULL)
        status = celery_ask(&celery, &g.child, &o, g.log, &asked_groups);
    if (status < 0 && g.child.django && !child_flags_set_user(&g.child)) {
        django = application_ask(child_flags_django(&g.child));
        application_apply(django, &o, &asked_groups);
    }
    if (status < 0)
        service_url_warn(o.url);
    if (status < 0 && child_flags_are_given(&g.child)) {
        o.tasks = tasks = child_flags_write(&g.child);
        if (tasks == NULL)
            status =
                usage_fail(c, "--python, --node, --set: names must be UTF-8");
    }
    /* A task must not inherit this, because it may run the stint of another
     * environment. */
    unsetenv("STINT_PYTHON");
    if (status < 0) {
        struct log_print how = {.most = log_level_find(g.level)};
        log_form_find(g.log, &how.is_json);
        o.name_space = common.name_space;
        o.prefetch = (int)g.prefetch;
        o.max_empty_runs = (int)g.max_empty_runs;
        o.watch = g.child.reload ? watch_find(g.child.node, dir) : NULL;
        o.log_output = (enum stint_log_output)log_output_find(g.log_output);
        o.announce =
            /* An attached application tells the service manager itself. */
            g.child.attach == INT64_MIN;
        o.log = log_print;
        o.log_arg = &how;
        o.log_records = how.is_json;
        o.log_runs = how.most == STINT_LOG_DEBUG ? 2 : 0;
        int is_attached = g.child.attach != INT64_MIN;
        int64_t wait_ms = redis_wait_ms(&o, is_attached);
        status = g.supervise ? worker_supervise(&o, wait_ms)
                             : worker_serve(&o, wait_ms,
                                            is_attached || celery.is_launched);
    }
    words_free_copies(&groups);
    words_free(&asked_groups);
    celery_close(&celery);
    json_decref(django);
    words_free(&g.groups);
    words_free(&g.child.python);
    words_free(&nodes);
    words_free(&g.child.set);
    free(tasks);
    words_free(&common.words);
    return status;
}
