/* SPDX-License-Identifier: MIT */
/* stint healthy: the probe of a container. It needs no shell and no other
 * program, so it works in any image. */
#include <errno.h>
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
    "Without an argument, it checks what process 1 runs. Any other command\n"
    "than worker and broker counts as healthy.\n";

enum { TIMEOUT_S = 4, CMDLINE_CAP = 4096, HOST_CAP = 65 };

/* Returns the command of Stint that process 1 runs. An interpreter, a shell or
 * an init may stand before the program. The result may point into `text`. */
static const char *first_command(char text[static CMDLINE_CAP])
{
    FILE *f = fopen("/proc/1/cmdline", "re");
    size_t len = f ? fread(text, 1, CMDLINE_CAP - 1, f) : 0;
    if (f)
        fclose(f);
    text[len] = '\0';
    for (size_t i = 0; i < len; i++)
        if (text[i] == ' ')
            text[i] = '\0';
    const char *second = text + strlen(text) + 1, *end = text + len;
    for (const char *word = text, *next; word < end; word = next) {
        const char *slash = strrchr(word, '/');
        next = word + strlen(word) + 1;
        if (next < end && !strcmp(slash ? slash + 1 : word, "stint"))
            return next;
    }
    return second < end ? second : "worker";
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
    *(is_loading ? &f->is_loading : &f->is_healthy) = true;
    return 0;
}

static int worker_check(const struct common *common)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_err err = {0};
    struct finding f = {.host = ""};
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
    stint_close(s);
    return f.is_healthy ? EXIT_DONE : EXIT_FAILED;
}

int cmd_healthy_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    char text[CMDLINE_CAP];
    int status = options_parse(c, NULL, 0, &common, argc, argv);
    if (status < 0 && common.words.n > 1)
        status = usage_fail(c, "unexpected word %s", common.words.at[1]);
    if (status < 0) {
        const char *kind = common.words.n && *common.words.at[0]
                               ? common.words.at[0]
                               : first_command(text);
        status = !strcmp(kind, "worker")   ? worker_check(&common)
                 : !strcmp(kind, "broker") ? broker_check()
                                           : EXIT_DONE;
    }
    words_free(&common.words);
    return status;
}
