/* SPDX-License-Identifier: MIT */
/* The ways in which a resident gets its process: the worker starts a program,
 * the nursery forks for C functions, a template forks, or the process was there
 * before the worker. */
#define _GNU_SOURCE /* pipe2, SOCK_CLOEXEC, struct ucred */
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "err.h"
#include "nursery.h"
#include "resident.h"
#include "run/environment.h"
#include "run/executor.h"
#include "run/process/child.h"
#include "run/process/orphan.h"

#define OPTIONS_CAP 120

static void ends_close(int theirs[N_PIPES])
{
    int code = errno;
    for (int i = 0; i < N_PIPES; i++)
        if (theirs[i] >= 0)
            close(theirs[i]);
    errno = code;
}

/* Makes the socket and the pipes. Keeps our ends in r; the caller closes
 * theirs. */
static int ends_make(struct resident *r, int theirs[N_PIPES])
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
        return -1;
    r->fd = ends[0];
    theirs[PIPE_RESULT] = ends[1];
    for (int i = 0; i <= PIPE_ERR; i++) {
        if (pipe2(ends, O_CLOEXEC) < 0)
            return -1;
        r->out_fd[i] = ends[0];
        theirs[i] = ends[1];
        if (fcntl(ends[0], F_SETFL, O_NONBLOCK) < 0)
            return -1;
    }
    if (r->how->argv == NULL)
        return 0;
    theirs[PIPE_IN] = open("/dev/null", O_RDONLY | O_CLOEXEC);
    return theirs[PIPE_IN] < 0 ? -1 : 0;
}

static void options_write(const struct resident *r, char text[OPTIONS_CAP])
{
    char threads[24] = "";
    if (r->how->threads > 0)
        snprintf(threads, sizeof(threads), ",\"threads\":%d", r->how->threads);
    snprintf(text, OPTIONS_CAP, "STINT_CHILD_OPTIONS={\"grace\":%lld.%03d%s%s}",
             (long long)(r->home->grace_ms / 1000),
             (int)(r->home->grace_ms % 1000), threads,
             r->is_template ? ",\"preload\":true" : "");
}

/* Adds the hash seed to a list of variables, unless the user has set one. The list
 * must have room for it. */
static void seed_add(char **env, char *seed)
{
    while (*env != NULL && strncmp(*env, seed, strcspn(seed, "=") + 1) != 0)
        env++;
    if (*env == NULL && *seed != '\0')
        *env = seed;
}

/* Its socket becomes descriptor 3, as PIPE_RESULT does for other programs. */
static pid_t program_start(struct resident *r, const int theirs[N_PIPES],
                           const char **step)
{
    const struct confine *confine = &r->how->confine;
    char *const *home = r->home->env;
    char serve[] = "STINT_CHILD_SERVE=1", options[OPTIONS_CAP], seed[32] = "";
    char **env = calloc(confine_env_max(confine, home) + ENV_CHILD_OWN + 4,
                        sizeof(*env));
    char *path = child_path_find(r->how->argv[0], confine_path(confine));
    struct child c = {.argv = r->how->argv,
                      .env = env,
                      .path = path,
                      .cgroup_fd = r->kid.cgroup.procs_fd,
                      .brand = r->kid.brand,
                      .confine = confine,
                      .pid_fd = &r->kid.pid_fd};
    pid_t pid = -1;
    memcpy(c.fds, theirs, sizeof(c.fds));
    if (env != NULL) { /* its own variables, and those it may inherit */
        env[0] = r->entry;
        memcpy(env + 1, home + 1, (ENV_CHILD_OWN - 1) * sizeof(*env));
        char **rest = env + ENV_CHILD_OWN;
        options_write(r, options);
        *rest++ = options;
        if (r->how->reports)
            *rest++ = serve;
        confine_env(confine, home + ENV_CHILD_OWN, rest);
        if (r->home->hash_seed != NULL)
            snprintf(seed, sizeof(seed), "%s", r->home->hash_seed);
        seed_add(rest, seed);
    }
    if (env != NULL && path != NULL)
        pid = child_start(&c, step);
    int code = errno;
    free(env);
    free(path);
    errno = code;
    return pid;
}

static pid_t resident_fork(struct resident *r, const char **step)
{
    int theirs[N_PIPES] = {-1, -1, -1, -1};
    pid_t pid = -1;
    if (ends_make(r, theirs) == 0)
        pid = r->how->argv != NULL
                  ? program_start(r, theirs, step)
                  : nursery_fork(r->home->nursery, &r->kid, r->entry,
                                 &r->how->confine, theirs);
    ends_close(theirs);
    return pid;
}

static void start_explain(struct resident *r, const char *step, const char *why)
{
    const char *name = r->how->argv != NULL ? r->how->argv[0] : "C functions";
    if (r->how->argv == NULL && r->home->nursery->is_lost)
        snprintf(r->fault, sizeof(r->fault),
                 "the process that forks for C "
                 "functions is gone: the worker is to be restarted");
    else
        snprintf(r->fault, sizeof(r->fault), "cannot run %.64s: %.60s%s%.60s",
                 name, step != NULL ? step : "", step != NULL ? ": " : "", why);
}

static void resident_init(struct resident *r)
{
    struct resident_home *home = r->home;
    r->kid.entry = r->entry;
    r->fd = -1;
    r->out_fd[PIPE_OUT] = r->out_fd[PIPE_ERR] = -1;
    r->fault[0] = '\0';
    r->status = -1;
    r->at_eof = r->unread = 0;
    frames_init(&r->frames);
    buf_init(&r->unsent, 2 * (FRAME_HEAD + FRAME_BYTES_MAX));
    r->unsent_at = 0;
    snprintf(r->entry, sizeof(r->entry), "STINT_CHILD_ID=%s.%ju", home->worker,
             (uintmax_t)++home->n_started);
}

/* Gives the process a brand and a cgroup. After -1, `fault` says why it
 * cannot. */
static int resident_prepare(struct resident *r)
{
    struct stint_err err = {STINT_OK, ""};
    if (children_prepare(r->home->children, &r->kid, &r->how->confine.cgroup,
                         &err) == 0)
        return 0;
    snprintf(r->fault, sizeof(r->fault), "%.190s", err.text);
    return -1;
}

/* Cleans up after no process could be started. Returns -1. */
static int resident_forgo(struct resident *r, const char *step, const char *why)
{
    if (r->fault[0] == '\0')
        start_explain(r, step, why);
    children_finish(r->home->children, &r->kid);
    resident_release(r);
    return -1;
}

static int resident_attach(struct resident *r)
{
    struct ucred peer = {0};
    socklen_t len = sizeof(peer);
    r->fd = r->how->attach_fd;
    if (getsockopt(r->fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0)
        r->peer = peer.pid;
    resident_open(r);
    return 0;
}

int resident_start(struct resident *r)
{
    const char *step = NULL;
    resident_init(r);
    if (resident_is_attached(r))
        return resident_attach(r);
    pid_t pid = resident_prepare(r) == 0 ? resident_fork(r, &step) : -1;
    if (pid < 0)
        return resident_forgo(r, step, strerror(errno));
    r->kid.pid = pid;
    resident_open(r);
    return 0;
}

/* ---- Forks of a template ------------------------------------------------- */

/* The template has read all earlier frames, so its socket has room for this
 * one. */
static int fork_send(const struct resident *r, int to,
                     const int theirs[N_PIPES])
{
    const int fds[] = {theirs[PIPE_RESULT], theirs[PIPE_OUT], theirs[PIPE_ERR]};
    alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(fds))] = {0};
    struct buf frame;
    buf_init(&frame, FRAME_HEAD + FRAME_BYTES_MAX);
    check(frame_write(&frame, json_pack("{s:s, s:{s:s}}", "type", "fork", "env",
                                        "STINT_CHILD_ID",
                                        strchr(r->entry, '=') + 1)) == 0);
    struct iovec bytes = {frame.data, frame.len};
    struct msghdr message = {.msg_iov = &bytes,
                             .msg_iovlen = 1,
                             .msg_control = control,
                             .msg_controllen = sizeof(control)};
    struct cmsghdr *rights = CMSG_FIRSTHDR(&message);
    rights->cmsg_level = SOL_SOCKET;
    rights->cmsg_type = SCM_RIGHTS;
    rights->cmsg_len = CMSG_LEN(sizeof(fds));
    memcpy(CMSG_DATA(rights), fds, sizeof(fds));
    ssize_t n = sendmsg(to, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
    int code = errno;
    buf_close(&frame);
    errno = code;
    return n == (ssize_t)bytes.iov_len ? 0 : -1;
}

int resident_ask(struct resident *r, struct resident *template)
{
    int theirs[N_PIPES] = {-1, -1, -1, -1};
    resident_init(r);
    int is_sent = resident_prepare(r) == 0 && ends_make(r, theirs) == 0 &&
                  fork_send(r, template->fd, theirs) == 0;
    ends_close(theirs);
    return is_sent ? 0 : resident_forgo(r, "fork", strerror(errno));
}

/* A wrong pid must not make the worker kill another process. */
static int is_fork_of(const struct resident *template, pid_t pid)
{
    siginfo_t info;
    return pid > 1 && pid != template->kid.pid &&
           waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0 &&
           !children_has_pid(template->home->children, pid) &&
           (orphan_brand(pid) == template->kid.brand ||
            orphan_has(pid, template->entry));
}

int resident_adopt(struct resident *r, const struct resident *template,
                   pid_t pid, const char *why)
{
    if (!is_fork_of(template, pid))
        return resident_forgo(r, "fork", why);
    r->kid.pid = pid;
    setpgid(pid, pid); /* The fork may not have done this itself yet. */
    orphan_brand_give(pid, r->kid.brand);
    resident_open(r);
    if (r->kid.cgroup.procs_fd >= 0 &&
        dprintf(r->kid.cgroup.procs_fd, "%ld", (long)pid) < 0)
        resident_break(r, "it cannot be moved to its cgroup");
    return 0;
}
