/* SPDX-License-Identifier: MIT */
/* Runs a worker in a child process, and another one when it dies: a C
 * function that crashes ends one worker, not the service. The supervisor
 * tells Redis at once that the worker is lost and how it died (signal or exit
 * status, memory, last lines on stderr), so its tasks need not wait for the
 * end of its lease. */
#define _GNU_SOURCE /* pipe2, wait4, sigabbrev_np */
#include <errno.h>
#include <fcntl.h>
#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <jansson.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <stint/notify.h>

#include "bounds.h"
#include "err.h"
#include "redis/connection/store.h"
#include "redis/part.h"
#include "redis/script.h"
#include "redis/url/conf.h"
#include "run/process/reap.h"
#include "sized.h"
#include "stint_worker.h"
#include "text/buf.h"
#include "text/json_text.h"
#include "text/log.h"
#include "text/utf8.h"
#include "time/clock.h"

#define TAIL_BYTES      2000  /* of stderr, kept as evidence */
#define HELLO_BYTES     16384 /* name and groups of a worker */
#define BACK_OFF_MIN_MS 200
#define BACK_OFF_MAX_MS 30000
#define WAS_WELL_MS     60000 /* a worker that lived longer resets the pause */
#define RECOVER_CALLS   100   /* for a part; the reaper does the rest */

struct stint_supervisor {
    struct stint_worker_options o; /* what it points to is the caller's */
    struct log log;
    pid_t own_pid;
    pid_t pid;                     /* the worker's process; 0: none */
    int words[2];                  /* a pipe to the worker, see WORD_STOP */
    volatile sig_atomic_t word_fd; /* words[1], for signal handlers; -1: none */
    volatile sig_atomic_t stops;
};

/* One worker, from its start to its end. */
struct life {
    int64_t started_ms;
    int hello_fd, stderr_fd, pid_fd;
    int news_fd; /* what it has to tell the service manager */
    char hello[HELLO_BYTES + 1];
    size_t hello_len;
    char tail[TAIL_BYTES];
    size_t tail_len;
    int status;
    struct rusage usage;
};

stint_supervisor *stint_supervisor_new(const struct stint_worker_options *o,
                                       struct stint_err *err)
{
    ERR_OWN(err);
    stint_supervisor *s = calloc(1, sizeof(*s));
    if (s == NULL) {
        err_set(err, STINT_NOMEM, "out of memory");
        return NULL;
    }
    s->o = (struct stint_worker_options)STINT_WORKER_OPTIONS_INIT;
    if (sized_read(&s->o, o, "stint_worker_options", err)) {
        free(s);
        return NULL;
    }
    s->log = (struct log){s->o.log, s->o.log_arg, NULL};
    s->own_pid = getpid();
    s->word_fd = -1;
    return s;
}

void stint_supervisor_free(stint_supervisor *s)
{
    free(s);
}

/* A signal handler calls this in the supervisor and, as that is a fork of it,
 * in the worker. One signal to both must count once (loop.c), so the supervisor
 * sends its count, not a word for each signal. */
void stint_supervisor_stop(stint_supervisor *s)
{
    if (s == NULL)
        return;
    int is_worker = getpid() != s->own_pid;
    if (!is_worker && s->stops < WORD_STOPS_MAX)
        s->stops++;
    word_write(s->word_fd, is_worker ? WORD_STOP : (char)WORD_STOPS(s->stops));
}

void stint_supervisor_reload(stint_supervisor *s)
{
    if (s != NULL)
        word_write(s->word_fd, WORD_RELOAD);
}

/* ---- In the child -------------------------------------------------------- */

static void hello_say(int fd, const char *what, const char *text)
{
    dprintf(fd, "%s %s\n", what, text);
}

static void hello_fail(int fd, const struct stint_err *err)
{
    dprintf(fd, "E %d %s\n", (int)err->code, err->text);
}

static int life_child(stint_supervisor *s, int hello_fd, int news_fd)
{
    struct stint_err err = {0};
    stint_worker *w = stint_worker_new(&s->o, &err);
    if (w == NULL) {
        hello_fail(hello_fd, &err);
        return 1;
    }
    hello_say(hello_fd, "W", worker_name_of(w));
    for (int i = 0; worker_group_of(w, i) != NULL; i++)
        hello_say(hello_fd, "G", worker_group_of(w, i));
    worker_hello_to(w, hello_fd);
    worker_words_from(w, s->words);
    worker_news_to(w, news_fd);
    int rc = stint_worker_run(w, &err);
    if (rc != 0)
        hello_fail(hello_fd, &err);
    s->word_fd = -1;
    stint_worker_free(w);
    return rc != 0;
}

static void life_become(stint_supervisor *s, int hello_fd, int stderr_fd,
                        int news_fd, pid_t parent)
{
    /* A process group of its own: Ctrl-C reaches it once, by the supervisor. */
    setpgid(0, 0);
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    if (getppid() != parent)
        _exit(1);
    dup2(stderr_fd, STDERR_FILENO);
    int status = life_child(s, hello_fd, news_fd);
    fflush(stderr);
    _exit(status);
}

/* ---- Watching ------------------------------------------------------------ */

/* Both ends stay open in the supervisor: a pipe without a reader raises
 * SIGPIPE. */
static int words_open(stint_supervisor *s)
{
    if (pipe2(s->words, O_CLOEXEC | O_NONBLOCK) < 0)
        return -1;
    s->word_fd = s->words[1];
    if (s->stops > 0) /* asked before there was a pipe */
        word_write(s->word_fd, (char)WORD_STOPS(s->stops));
    return 0;
}

static void words_close(stint_supervisor *s)
{
    s->word_fd = -1;
    close(s->words[0]);
    close(s->words[1]);
}

static void ends_close(int ends[3][2], int i)
{
    for (int k = 0; k < 3; k++)
        if (ends[k][i] >= 0)
            close(ends[k][i]);
}

/* Opens channels for hello, stderr and news. Ends 0 are ours, ends 1 the
 * child's. */
static int ends_open(stint_supervisor *s, int ends[3][2])
{
    if (pipe2(ends[0], O_CLOEXEC) == 0 && pipe2(ends[1], O_CLOEXEC) == 0 &&
        socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0,
                   ends[2]) == 0 &&
        words_open(s) == 0)
        return 0;
    int saved = errno;
    ends_close(ends, 0);
    ends_close(ends, 1);
    errno = saved;
    return -1;
}

static int life_begin(stint_supervisor *s, struct life *l,
                      struct stint_err *err)
{
    int ends[3][2] = {{-1, -1}, {-1, -1}, {-1, -1}};
    pid_t parent = s->own_pid = getpid();
    if (ends_open(s, ends) < 0)
        return err_errno(err, "pipe");
    s->pid = fork();
    if (s->pid == 0) {
        ends_close(ends, 0);
        life_become(s, ends[0][1], ends[1][1], ends[2][1], parent);
    }
    if (s->pid < 0)
        err_errno(err, "fork");
    ends_close(ends, 1);
    if (s->pid < 0) {
        ends_close(ends, 0);
        words_close(s);
        return -1;
    }
    *l = (struct life){.started_ms = clock_mono_ms(),
                       .hello_fd = ends[0][0],
                       .stderr_fd = ends[1][0],
                       .news_fd = ends[2][0]};
    l->pid_fd = (int)syscall(SYS_pidfd_open, s->pid, 0);
    return 0;
}

static void tail_keep(struct life *l, const char *data, size_t len)
{
    if (len > TAIL_BYTES) {
        data += len - TAIL_BYTES;
        len = TAIL_BYTES;
    }
    size_t keep = TAIL_BYTES - len;
    if (l->tail_len > keep) {
        memmove(l->tail, l->tail + l->tail_len - keep, keep);
        l->tail_len = keep;
    }
    memcpy(l->tail + l->tail_len, data, len);
    l->tail_len += len;
}

/* Passes news on: systemd listens to the main process only (NotifyAccess=main).
 * If the worker hangs, there is no WATCHDOG to pass on. */
static void news_pass_on(struct life *l)
{
    char text[256];
    ssize_t n = read(l->news_fd, text, sizeof(text) - 1);
    if (n > 0) {
        text[n] = '\0';
        (void)stint_notify(text);
    } else if (n == 0 || (errno != EINTR && errno != EAGAIN)) {
        l->news_fd = (close(l->news_fd), -1);
    }
}

/* Reads once from each channel. Copies its stderr to ours. 1: the process has
 * ended. */
static int life_read(struct life *l, int timeout_ms)
{
    char data[4096];
    struct pollfd fds[4] = {{l->pid_fd, POLLIN, 0},
                            {l->hello_fd, POLLIN, 0},
                            {l->stderr_fd, POLLIN, 0},
                            {l->news_fd, POLLIN, 0}};
    if (poll(fds, 4, timeout_ms) < 0)
        return 0; /* a signal */
    if (fds[1].revents != 0) {
        ssize_t n = read(l->hello_fd, l->hello + l->hello_len,
                         HELLO_BYTES - l->hello_len);
        if (n > 0)
            l->hello_len += (size_t)n;
        else if (n == 0 || errno != EINTR)
            l->hello_fd = (close(l->hello_fd), -1);
    }
    if (fds[2].revents != 0) {
        ssize_t n = read(l->stderr_fd, data, sizeof(data));
        if (n > 0) {
            ssize_t gone = write(STDERR_FILENO, data, (size_t)n);
            (void)gone;
            tail_keep(l, data, (size_t)n);
        } else if (n == 0 || errno != EINTR) {
            l->stderr_fd = (close(l->stderr_fd), -1);
        }
    }
    if (fds[3].revents != 0)
        news_pass_on(l);
    return fds[0].revents != 0;
}

/* Process 1 adopts what a dead worker has left, and the orphans of commands that
 * enter its container. Children in our process group may be the caller's. */
static void orphans_reap(const stint_supervisor *s)
{
    siginfo_t end;
    do {
        end.si_pid = 0;
    } while (waitid(P_ALL, 0, &end, WEXITED | WNOHANG | WNOWAIT) == 0 &&
             end.si_pid != 0 && end.si_pid != s->pid &&
             getpgid(end.si_pid) != getpgrp() &&
             waitpid(end.si_pid, NULL, WNOHANG) > 0);
}

/* Reads until the process has died, then what is left in the channels. */
static void life_watch(stint_supervisor *s, struct life *l)
{
    siginfo_t end = {0};
    while (end.si_pid == 0) { /* on an error: somebody else reaped it */
        int is_dead = life_read(l, l->pid_fd >= 0 ? 1000 : 100);
        if (s->own_pid == 1)
            orphans_reap(s);
        if (is_dead || (l->pid_fd < 0 && waitid(P_PID, (id_t)s->pid, &end,
                                                WEXITED | WNOHANG | WNOWAIT)))
            break;
    }
    words_close(s);
    l->status = reap(s->pid, l->pid_fd, &l->usage);
    s->pid = 0;
    for (int i = 0;
         i < 64 && (l->hello_fd >= 0 || l->stderr_fd >= 0 || l->news_fd >= 0);
         i++)
        life_read(l, 5);
    l->hello[l->hello_len] = '\0';
    if (l->pid_fd >= 0)
        close(l->pid_fd);
    if (l->hello_fd >= 0)
        close(l->hello_fd);
    if (l->stderr_fd >= 0)
        close(l->stderr_fd);
    if (l->news_fd >= 0)
        close(l->news_fd);
}

/* Copies the n-th line of its hello that begins with `what`. 0: there is
 * none. */
static int hello_line(const struct life *l, char what, int n, char *text,
                      size_t cap)
{
    for (const char *p = l->hello; *p != '\0';) {
        size_t len = strcspn(p, "\n");
        if (p[0] == what && len > 2 && n-- == 0) {
            snprintf(text, cap, "%.*s", (int)(len - 2), p + 2);
            return 1;
        }
        p += len + (p[len] == '\n');
    }
    return 0;
}

/* ---- Telling Redis ------------------------------------------------------- */

static void life_describe(const struct life *l, char text[static 80])
{
    if (l->status == -1) {
        snprintf(
            text, 80,
            "the cause is unknown, because other code has reaped the process");
    } else if (WIFEXITED(l->status)) {
        snprintf(text, 80, "exit status %d", WEXITSTATUS(l->status));
    } else {
        const char *name = sigabbrev_np(WTERMSIG(l->status));
        snprintf(text, 80, "killed by signal %d (%s%s)", WTERMSIG(l->status),
                 name != NULL ? "SIG" : "", name != NULL ? name : "?");
    }
}

/* {"how":"…", …}: recover.lua reads only the start, so "stderr" is last. */
static char *life_evidence(const struct life *l, const char *how)
{
    struct buf text;
    json_t *o = json_object();
    json_object_set_new(o, "how", json_string(how));
    if (WIFEXITED(l->status))
        json_object_set_new(o, "exit_status",
                            json_integer(WEXITSTATUS(l->status)));
    else
        json_object_set_new(o, "signal", json_integer(WTERMSIG(l->status)));
    json_object_set_new(o, "max_rss_kb", json_integer(l->usage.ru_maxrss));
    buf_init(&text, 3 * TAIL_BYTES + 1);
    if (l->tail_len > 0 && utf8_clean(&text, l->tail, l->tail_len) == 0)
        json_object_set_new(o, "stderr", json_stringn(text.data, text.len));
    char *json = json_write(o, JSON_COMPACT);
    buf_close(&text);
    json_decref(o);
    return json;
}

struct recovery {
    int64_t moved;
    int more, failed;
};

static void on_recovered(const struct redisReply *reply,
                         const struct stint_err *err, void *arg)
{
    struct recovery *r = arg;
    (void)err;
    r->failed = reply == NULL;
    r->more = reply_i64(reply, 2) == 1;
    r->moved += reply_i64(reply, 1);
}

static void part_recover(stint_supervisor *s, struct script_caller *caller,
                         const char *group, const char *worker,
                         const char *evidence)
{
    struct recovery r = {.more = 1};
    int tries = 0;
    for (int i = 0; i < RECOVER_CALLS && r.more; i++) {
        struct args a;
        args_init(&a);
        args_add_i64(&a, REAP_TASKS_MAX);
        args_add_i64(&a, 0);
        args_add_str(&a, worker);
        args_add_str(&a, evidence);
        script_call(caller, SCRIPT_RECOVER, group, &a, on_recovered, &r);
        caller->store->ops->wait(caller->store);
        args_close(&a);
        if (r.failed && ++tries < 3)
            r.more = 1; /* the functions may have been missing */
    }
    if (r.moved > 0)
        log_info(&s->log, log_event("recover"), log_text("group", group),
                 log_n("tasks", r.moved), log_text("worker", worker));
    if (r.failed)
        log_warn(&s->log, log_event("recover"), log_text("group", group),
                 log_text("worker", worker),
                 log_text("error", "its tasks wait for its lease to end"));
}

static void on_parts(const struct redisReply *reply,
                     const struct stint_err *err, void *arg)
{
    int *parts = arg;
    (void)err; /* the reaper recovers what is missed here */
    *parts = reply_i64(reply, 2) > 0 ? (int)reply_i64(reply, 2) : 1;
}

static void group_recover(stint_supervisor *s, struct script_caller *caller,
                          const char *group, const char *worker,
                          const char *evidence)
{
    int parts = 1;
    struct args a;
    args_init(&a);
    args_add_str(&a, "see");
    args_add_str(&a, "-");
    script_call(caller, SCRIPT_SET_PARTS, group, &a, on_parts, &parts);
    caller->store->ops->wait(caller->store);
    args_close(&a);
    for (int k = 0; k < parts && k < PARTS_MAX; k++) {
        char name[STINT_NAME_LEN + 1];
        part_name(name, group, k);
        part_recover(s, caller, name, worker, evidence);
    }
}

/* Removes the dead worker from the fleet. If it led, another may lead now. */
static void worker_forget(struct script_caller *caller, const char *worker)
{
    struct recovery r = {0};
    struct args a;
    args_init(&a);
    args_add_str(&a, worker);
    args_add_str(&a, "{}");
    args_add_str(&a, "0");
    script_call(caller, SCRIPT_FLEET_HEARTBEAT, NULL, &a, on_recovered, &r);
    caller->store->ops->wait(caller->store);
    args_close(&a);
}

static void life_recover(stint_supervisor *s, const struct life *l,
                         const char *how)
{
    struct stint_err err = {0};
    struct conf conf;
    char worker[STINT_NAME_LEN + 1], group[STINT_NAME_LEN + 1];
    if (!hello_line(l, 'W', 0, worker, sizeof(worker)))
        return; /* it died before it had a name */
    struct store *store = conf_resolve(&conf, s->o.url, &err) == 0
                              ? store_sync_open(&conf, CALL_DEADLINE_MS, &err)
                              : NULL;
    char *evidence = life_evidence(l, how);
    if (store == NULL || evidence == NULL) {
        log_warn(&s->log, log_event("recover"), log_text("worker", worker),
                 log_text("error", err.text),
                 log_text("text", "its tasks wait for its lease to end"));
    } else {
        struct script_caller caller;
        script_caller_init(&caller, store,
                           conf_name_space(&conf, s->o.name_space));
        for (int i = 0; hello_line(l, 'G', i, group, sizeof(group)); i++)
            group_recover(s, &caller, group, worker, evidence);
        worker_forget(&caller, worker);
    }
    if (store != NULL)
        store->ops->close(store);
    free(evidence);
}

/* ---- One worker after another -------------------------------------------- */

/* The error that the worker reported; 0: none. */
static int life_error(const struct life *l, struct stint_err *err)
{
    char text[STINT_ERROR_LEN + 24], *why;
    if (!hello_line(l, 'E', 0, text, sizeof(text)))
        return 0;
    enum stint_code code = (enum stint_code)strtol(text, &why, 10);
    err_set(err, code, "%s", *why == ' ' ? why + 1 : why);
    return -1;
}

/* Waits, and feeds the watchdog, as there is no worker that does. */
static void pause_ms(const stint_supervisor *s, int64_t ms)
{
    int64_t until_ms = clock_mono_ms() + ms, fed_ms = INT64_MIN;
    int64_t watchdog_ms = s->o.announce ? stint_notify_watchdog_ms() / 2 : 0;
    for (;;) {
        int64_t now_ms = clock_mono_ms();
        if (s->stops > 0 || now_ms >= until_ms)
            return;
        if (watchdog_ms > 0 && now_ms >= fed_ms) {
            (void)stint_notify("WATCHDOG=1");
            fed_ms = now_ms + watchdog_ms;
        }
        poll(NULL, 0, 50);
    }
}

int stint_supervisor_run(stint_supervisor *s, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL)
        return err_null(err, "s");
    int64_t back_off_ms = BACK_OFF_MIN_MS;
    struct conf conf;
    if (conf_provide(s->o.url, err) < 0 ||
        conf_resolve(&conf, s->o.url, err) < 0)
        return -1;
    for (int lives = 0;; lives++) {
        struct life l;
        char how[80];
        if (life_begin(s, &l, err) < 0)
            return -1;
        life_watch(s, &l);
        int clean = WIFEXITED(l.status) && WEXITSTATUS(l.status) == 0;
        struct stint_err why = {0};
        int told = life_error(&l, &why);
        if (clean)
            return 0;
        if (told < 0 && (lives == 0 || why.code == STINT_INVALID))
            return err_set(err, why.code, "%s", why.text);
        life_describe(&l, how);
        log_error(&s->log, log_event("worker"), log_text("status", "DEAD"),
                  log_text("error", told < 0 ? why.text : how));
        if (told == 0)
            life_recover(s, &l, how);
        if (s->stops > 0)
            return err_set(err, STINT_SYSTEM,
                           "the worker died while it was "
                           "stopping: %s",
                           how);
        if (clock_mono_ms() - l.started_ms > WAS_WELL_MS)
            back_off_ms = BACK_OFF_MIN_MS;
        pause_ms(s, back_off_ms);
        if (s->stops > 0)
            return 0;
        back_off_ms = back_off_ms * 2 > BACK_OFF_MAX_MS ? BACK_OFF_MAX_MS
                                                        : back_off_ms * 2;
    }
}
