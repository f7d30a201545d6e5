/* SPDX-License-Identifier: MIT */
/* stint healthy: the probe of a container. It needs no shell and no other
 * program, so it works in any image. */
#include <errno.h>
#include <glob.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "cli.h"

const char cmd_healthy_usage[] =
    "usage: stint healthy [worker|broker] [options]\n"
    "\n"
    "Exits with 0 if the worker or the broker of this host is healthy, and\n"
    "otherwise with 1. A worker is healthy if Redis hears from it, and its\n"
    "code has loaded. A broker is healthy if it answers /healthz on\n"
    "127.0.0.1, at the port STINT_HEALTH_PORT or 7420.\n"
    "\n"
    "Without an argument, it checks whichever of the two it finds among the\n"
    "processes of the container. If it finds neither, it fails.\n"
    "\n"
    "  --ready           With worker: also fail if a worker of this host has\n"
    "                    had the problem worker_stands_back with a function\n"
    "                    that it has not completed since its start or reload.\n"
    "                    Use it only for a readiness probe.\n";

enum { TIMEOUT_S = 4, CMDLINE_CAP = 4096, HOST_CAP = 65 };

enum kind { WORKER = 1, BROKER = 2 };

/* Returns 0 for any other word. */
static int kind_of_word(const char *word)
{
    return !strcmp(word, "worker")   ? WORKER
           : !strcmp(word, "broker") ? BROKER
                                     : 0;
}

/* Returns what the process with this command line is, or 0. An emulator may stand
 * before the program. `python -m stint broker` is a worker's child. */
static int kind_of_process(const char *path)
{
    char text[CMDLINE_CAP];
    FILE *f = fopen(path, "re");
    size_t len = f ? fread(text, 1, sizeof text - 1, f) : 0;
    if (f)
        fclose(f);
    text[len] = '\0';
    const char *end = text + len;
    for (const char *word = text, *next; word < end && *word != '-';
         word = next) {
        const char *slash = strrchr(word, '/');
        next = word + strlen(word) + 1;
        if (next < end && !strcmp(slash ? slash + 1 : word, "stint") &&
            kind_of_word(next))
            return kind_of_word(next);
    }
    return 0;
}

/* Returns the set of the kinds that run in this container. */
static int kinds_find(void)
{
    glob_t found = {0};
    int kinds = 0;
    if (glob("/proc/[0-9]*/cmdline", GLOB_NOSORT, NULL, &found) == 0)
        for (size_t i = 0; i < found.gl_pathc; i++)
            kinds |= kind_of_process(found.gl_pathv[i]);
    globfree(&found);
    return kinds;
}

static int broker_check(void)
{
    static const char request[] =
        "GET /healthz HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n";
    const struct timeval timeout = {TIMEOUT_S, 0};
    const char *text = getenv("STINT_HEALTH_PORT");
    char *end = NULL, answer[sizeof "HTTP/1.0 200"] = "";
    long port = text && *text ? strtol(text, &end, 10) : 7420;
    if (port < 1 || port > UINT16_MAX || (end && *end)) {
        message("STINT_HEALTH_PORT must be the number of a port");
        return EXIT_FAILED;
    }
    const struct sockaddr_in to = {.sin_family = AF_INET,
                                   .sin_port = htons((uint16_t)port),
                                   .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool has_failed =
        fd < 0 ||
        setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) ||
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) ||
        connect(fd, (const struct sockaddr *)&to, sizeof to) ||
        send(fd, request, sizeof request - 1, 0) < 0 ||
        recv(fd, answer, sizeof answer - 1, MSG_WAITALL) < 0;
    bool is_healthy = !strcmp(answer + strlen("HTTP/1.0"), " 200");
    if (!is_healthy)
        message("the broker at port %ld: %s", port,
                has_failed ? strerror(errno) : "/healthz does not answer 200");
    if (fd >= 0)
        close(fd);
    return is_healthy ? EXIT_DONE : EXIT_FAILED;
}

struct finding {
    char host[HOST_CAP];
    bool is_healthy, is_loading;
    /* A worker that is not ready, and the function that it fails, or "". */
    char unready[STINT_NAME_LEN + 1], function[STINT_NAME_LEN + 1];
};

static int worker_see(const struct stint_worker_status *w, void *arg)
{
    /* The sentence is that of worker/decide/rooms.c. */
    static const char unloaded[] = "it cannot load its tasks";
    struct finding *f = arg;
    bool is_loading = w->is_loading;
    if (strcmp(w->host, f->host) != 0 || !strcmp(w->status, "DEAD") ||
        !strcmp(w->status, "KILLED"))
        return 0;
    for (int64_t i = 0; i < w->n_troubles; i++)
        is_loading |= !strncmp(w->troubles[i], unloaded, sizeof unloaded - 1);
    for (int64_t i = 0; i < w->n_standings; i++)
        if (w->standings[i].is_unready) {
            snprintf(f->unready, sizeof f->unready, "%s", w->shown);
            snprintf(f->function, sizeof f->function, "%s",
                     w->standings[i].function);
        }
    *(is_loading ? &f->is_loading : &f->is_healthy) = true;
    return 0;
}

static int worker_check(const struct common *common, bool must_be_ready)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_err err = {0};
    struct finding f = {.host = ""};
    int status = EXIT_FAILED;
    if (common_options(common, &o))
        return EXIT_FAILED;
    o.timeout_s = TIMEOUT_S;
    gethostname(f.host, sizeof f.host - 1);
    stint *s = stint_open(&o, &err);
    if (!s || stint_workers(s, worker_see, &f, &err))
        error_print(&err);
    else if (!f.is_healthy)
        message(f.is_loading ? "the worker of host %s has not loaded its tasks"
                             : "Redis lists no live worker of host %s",
                f.host);
    else if (must_be_ready && *f.function != '\0')
        message("worker %s has kept failing %s while other workers completed "
                "it, and has not completed it since its start or reload",
                f.unready, f.function);
    else
        status = EXIT_DONE;
    stint_close(s);
    return status;
}

static int kinds_check(int kinds, const struct common *common)
{
    if (kinds == 0) {
        message("no process here is a worker or a broker");
        return EXIT_FAILED;
    }
    if ((kinds & BROKER) && broker_check() != EXIT_DONE)
        return EXIT_FAILED;
    return kinds & WORKER ? worker_check(common, false) : EXIT_DONE;
}

int cmd_healthy_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    int ready = 0;
    const struct option_row rows[] = {{"ready", OPTION_FLAG, &ready}};
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    const char *word = common.words.n > 0 ? common.words.at[0] : "";
    if (status < 0 && common.words.n > 1)
        status = usage_fail(c, "unexpected word %s", common.words.at[1]);
    if (status < 0 && *word != '\0' && kind_of_word(word) == 0)
        status = usage_fail(c, "%s: give worker or broker", word);
    if (status < 0 && ready && kind_of_word(word) != WORKER)
        status = usage_fail(c, "--ready goes with worker");
    if (status < 0)
        status = ready ? worker_check(&common, true)
                       : kinds_check(*word ? kind_of_word(word) : kinds_find(),
                                     &common);
    words_free(&common.words);
    return status;
}
