/* SPDX-License-Identifier: MIT */
/* Runs a program for each run, without a shell:
 *
 * 1. programs_start fills the template, makes four pipes and starts the child.
 * 2. The loop feeds its stdin, and gives stdout, stderr and the result to
 *    capture.c; in pieces, so that a child that writes without end delays no
 *    timeout.
 * 3. programs_tick sends SIGTERM and SIGKILL when its time is over.
 * 4. At its end (slot_on_exit) what lies in the pipes is read. Their EOF may
 *    never come, as other processes may have them open.
 * 5. When children.c finds nothing left of it (slot_on_gone), the run is
 *    done.
 *
 * If the program does not start, and its task is not the cause, the run is
 * "unrun" and its function pauses. */
#define _GNU_SOURCE /* pipe2 */
#include <errno.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "bounds.h"
#include "err.h"
#include "program_steps.h"
#include "run/base/pause.h"
#include "run/base/quiet_write.h"
#include "run/base/string_list.h"
#include "run/base/watch.h"
#include "run/capture.h"
#include "run/collection.h"
#include "run/ending.h"
#include "run/environment.h"
#include "run/executor.h"
#include "run/process/child.h"
#include "run/process/children.h"
#include "run/process/reap.h"
#include "template.h"
#include "text/buf.h"
#include "time/clock.h"

/* The bytes of one read, which is as much as a pipe holds. */
#define READ_BYTES  65536
#define DRAIN_READS 32   /* the most reads of what is left at the end */
#define STDIN_FIRST 4096 /* an empty pipe always takes a page */

struct slot;

struct pipe {
    struct slot *slot;
    struct event event;
    int fd; /* our end, or -1 if it is closed */
};

struct slot {
    struct kid kid;           /* It must be the first member. */
    struct slot *next, *prev; /* in the list of running slots */
    struct programs *programs;
    struct run *run;
    /* This and `usage` are set at on_exit. -1 means that it is not known. */
    int status;
    struct rusage usage;
    /* These are deadlines. INT64_MAX means never. */
    int64_t timeout_ms, kill_ms;
    enum run_outcome ending; /* RUN_COMPLETED unless it was cancelled */
    struct pipe pipes[N_PIPES];
    size_t written; /* bytes written to stdin */
    /* The child's end of stdin, kept to see whether the child has read it. It
     * is -1 if that does not matter. */
    int stdin_fd;
    int has_read; /* The child has read its stdin. */
    struct capture capture;
    struct echo_line lines[PIPE_ERR + 1];
    int is_unrun; /* see run_result */
    int has_steps;
    struct program_steps steps;
    char run_entry[STINT_ID_LEN + 40]; /* STINT_RUN_ID=… */
    char error[ERROR_BYTES_MAX + 1];
};

struct programs {
    struct executor executor; /* It must be the first member. */
    struct executor_options o;
    char *worker;
    char **env; /* for the children */
    struct slot *running;
    struct pause pause;
    int64_t next_ms;
    char scratch[READ_BYTES];
};

/* ---- Before the child ---------------------------------------------------- */

static void fd_close(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

static int fd_unblock(int fd)
{
    return fcntl(fd, F_SETFL, O_NONBLOCK);
}

static int pipes_make(struct slot *s, struct child *c)
{
    int ends[2];

    for (int i = 0; i < N_PIPES; i++) {
        int ours = i == PIPE_IN;

        if (pipe2(ends, O_CLOEXEC) < 0)
            return -1;
        s->pipes[i].fd = ends[ours];
        c->fds[i] = ends[!ours];
        if (!ours && fd_unblock(ends[0]) < 0)
            return -1;
    }
    return 0;
}

/* Writes the first piece of stdin before the child starts. Most tasks fit in
 * it, and need no event. */
static int stdin_begin(struct slot *s)
{
    struct pipe *p = &s->pipes[PIPE_IN];
    size_t len = s->run->json_len;

    if (len > STDIN_FIRST)
        len = STDIN_FIRST;
    if (len > 0 && write(p->fd, s->run->json, len) != (ssize_t)len)
        return -1;
    s->written = len;
    if (len == s->run->json_len)
        fd_close(&p->fd);
    return p->fd < 0 ? 0 : fd_unblock(p->fd);
}

/* If results of the task's parents are missing, stdin says so, and then it
 * matters whether the child reads it. A child that does not read it only wanted
 * to run after its parents. */
static void stdin_watch(struct slot *s, const struct child *c)
{
    if (json_is_string(s->run->parents))
        s->stdin_fd = fcntl(c->fds[PIPE_IN], F_DUPFD_CLOEXEC, 3);
}

static void stdin_judge(struct slot *s)
{
    int left = 0;

    if (s->stdin_fd >= 0 && ioctl(s->stdin_fd, FIONREAD, &left) == 0)
        s->has_read = (size_t)left < s->written;
    fd_close(&s->stdin_fd);
}

/* ---- Pipes --------------------------------------------------------------- */

static void pipe_close(struct pipe *p)
{
    if (p->fd < 0)
        return;
    event_del(&p->event);
    fd_close(&p->fd);
}

/* Answers that come after a timeout or a stop do not count. */
static void answers_read(struct slot *s, const char *data, size_t len)
{
    if (s->ending == RUN_COMPLETED)
        collection_read(s->run->collection, data, len);
}

/* Does one bounded read. Returns 0 if there is nothing more for now, or at the
 * end. */
static int pipe_read(struct slot *s, int which)
{
    struct pipe *p = &s->pipes[which];
    char *data = s->programs->scratch;
    ssize_t n = p->fd < 0 ? 0 : read(p->fd, data, READ_BYTES);

    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return 0;
    if (n <= 0) {
        pipe_close(p);
        return 0;
    }
    if (which == PIPE_RESULT && s->run->collection)
        answers_read(s, data, (size_t)n);
    else if (which == PIPE_RESULT && s->has_steps)
        program_steps_add(&s->steps, data, (size_t)n, s->run, &s->programs->o);
    else
        capture_add(&s->capture, which, data, (size_t)n);
    if (which != PIPE_RESULT && s->run->is_echoed)
        echo_add(s->programs->o.echo, &s->lines[which], data, (size_t)n);
    return 1;
}

static void on_readable(evutil_socket_t fd, short what, void *arg)
{
    struct pipe *p = arg;

    (void)fd;
    (void)what;
    pipe_read(p->slot, (int)(p - p->slot->pipes));
}

static void stdin_feed(struct slot *s)
{
    struct pipe *p = &s->pipes[PIPE_IN];
    size_t left = s->run->json_len - s->written;
    ssize_t n = left ? quiet_write(p->fd, s->run->json + s->written, left) : 0;

    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (n > 0)
        s->written += (size_t)n;
    if (n < 0 || s->written == s->run->json_len)
        pipe_close(p);
}

static void on_writable(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    stdin_feed(((struct pipe *)arg)->slot);
}

/* ---- The list of runs ---------------------------------------------------- */

static void running_add(struct programs *p, struct slot *s)
{
    s->prev = NULL;
    s->next = p->running;
    if (p->running)
        p->running->prev = s;
    p->running = s;
    children_add(p->o.children, &s->kid);
}

static void running_remove(struct programs *p, struct slot *s)
{
    if (s->prev)
        s->prev->next = s->next;
    else
        p->running = s->next;
    if (s->next)
        s->next->prev = s->prev;
}

/* ---- The end ------------------------------------------------------------- */

static void oom_tell(struct slot *s)
{
    char old[ERROR_BYTES_MAX + 1];

    memcpy(old, s->error, sizeof(old));
    snprintf(s->error, sizeof(s->error), "%s: %.900s",
             "killed by the memory limit of its cgroup", old);
}

/* Fails a run that has read that results of its parents are missing, and has
 * still exited with 0. */
static void blind_tell(struct slot *s, struct run_result *r)
{
    *r = (struct run_result){.outcome = RUN_FAILED};
    snprintf(s->error, sizeof(s->error), "%s",
             json_string_value(s->run->parents));
}

static void outcome_find(struct slot *s, struct run_result *r)
{
    r->outcome = RUN_FAILED;
    r->is_unrun = s->is_unrun;
    if (s->kid.pid == 0)
        return;
    r->outcome = s->ending;
    if (s->ending != RUN_COMPLETED)
        ending_describe(s->run, s->ending, s->error);
    else if (s->status == -1)
        snprintf(s->error, sizeof(s->error), "%s", REAP_UNKNOWN);
    else
        capture_judge(&s->capture, s->status, r, s->error);
    if (s->has_steps && s->ending == RUN_COMPLETED && s->status != -1)
        program_steps_judge(&s->steps, s->status, r, s->error);
    if (r->outcome == RUN_CONTINUED && s->has_read)
        blind_tell(s, r);
    if (r->outcome == RUN_CONTINUED)
        return;
    if (s->kid.was_oom && r->outcome != RUN_COMPLETED)
        oom_tell(s);
    if (r->outcome == RUN_COMPLETED && s->status == -1)
        r->outcome = RUN_FAILED;
    if (r->outcome == RUN_COMPLETED && s->has_read)
        blind_tell(s, r);
    if (r->outcome == RUN_COMPLETED || s->status == -1)
        return;
    capture_add_evidence(&s->capture, s->status, r);
    r->max_rss_kb = s->usage.ru_maxrss;
}

static void slot_free(struct slot *s)
{
    for (int i = 0; i < N_PIPES; i++)
        pipe_close(&s->pipes[i]);
    capture_close(&s->capture);
    program_steps_close(&s->steps);
    free(s);
}

static void slot_on_gone(struct kid *kid)
{
    struct slot *s = (struct slot *)kid;
    struct programs *p = s->programs;
    struct run *run = s->run;
    struct run_result r = {0};
    struct buf output;

    buf_init(&output, OUTPUT_BYTES_MAX);
    capture_output(&s->capture, &output);
    outcome_find(s, &r);
    r.output = output.len > 0 ? output.data : NULL;
    r.output_len = output.len;
    r.error = s->error[0] ? s->error : NULL;
    run->slot = NULL;
    p->o.on_done(run, &r, p->o.arg);
    buf_close(&output);
    slot_free(s);
}

static void slot_on_exit(struct kid *kid)
{
    struct slot *s = (struct slot *)kid;

    s->status = reap(kid->pid, kid->pid_fd, &s->usage);
    running_remove(s->programs, s);
    for (int i = 0; i < PIPE_IN; i++) {
        for (int n = 0; n < DRAIN_READS && pipe_read(s, i); n++)
            continue;
        pipe_close(&s->pipes[i]);
    }
    for (int i = 0; i <= PIPE_ERR; i++)
        echo_end(s->programs->o.echo, &s->lines[i]);
    pipe_close(&s->pipes[PIPE_IN]);
    stdin_judge(s);
    if (s->run->collection)
        /* The last line need not end with a line feed. */
        answers_read(s, "\n", 1);
    if (s->steps.rest.len > 0)
        capture_add(&s->capture, PIPE_RESULT, s->steps.rest.data,
                    s->steps.rest.len);
    capture_end(&s->capture);
}

/* ---- The executor -------------------------------------------------------- */

static struct slot *slot_new(struct programs *p, struct run *run)
{
    struct slot *s = calloc(1, sizeof(*s));

    check(s); /* two kilobytes */
    s->programs = p;
    s->run = run;
    s->kid.entry = s->run_entry;
    s->kid.on_exit = slot_on_exit;
    s->kid.on_gone = slot_on_gone;
    s->kid.keeps = ((const struct program *)run->how)->keeps_background;
    s->kill_ms = INT64_MAX;
    s->stdin_fd = -1;
    s->timeout_ms = clock_mono_ms() + run->timeout_ms;
    for (int i = 0; i < N_PIPES; i++) {
        struct pipe *at = &s->pipes[i];

        at->slot = s;
        at->fd = -1;
    }
    capture_init(&s->capture, run->may_clear);
    s->has_steps = ((const struct program *)run->how)->has_steps;
    program_steps_init(&s->steps);
    snprintf(s->run_entry, sizeof(s->run_entry), "STINT_RUN_ID=%s@%" PRIu64,
             run->id, run->fence);
    return s;
}

static void events_add(struct slot *s)
{
    for (int i = 0; i < N_PIPES; i++) {
        struct pipe *p = &s->pipes[i];
        int in = i == PIPE_IN;

        if (p->fd < 0)
            continue;
        event_assign(&p->event, s->programs->o.base, p->fd,
                     (short)((in ? EV_WRITE : EV_READ) | EV_PERSIST),
                     in ? on_writable : on_readable, p);
        watch_add(&p->event);
    }
}

/* Returns 1 if the task has caused this error of execve, or of the search for
 * its program. */
static int is_fault_of_task(const struct slot *s, int error)
{
    int is_shortage = error == ENOMEM || error == EAGAIN || error == EMFILE ||
                      error == ENFILE;

    return error == E2BIG ||
           (!is_shortage && template_lets_task_choose(s->run->how));
}

/* Linux takes 32 pages of 4 KiB for an argument, whatever `ulimit` says. */
static const char *start_fault(int error)
{
    return error == E2BIG ? "an argument is longer than 128 KiB, or all "
                            "together are too long: let the program read the "
                            "task from its standard input"
                          : strerror(error);
}

/* Notes errno as the reason why the program did not start. `step` comes from
 * child_start. The error of an unrun task is shown to others, so it has none of
 * the task's values. */
static int start_fail(struct slot *s, const char *name, const char *step)
{
    const struct program *program = s->run->how;
    int error = errno;

    s->is_unrun = step != NULL || !is_fault_of_task(s, error);
    snprintf(s->error, sizeof(s->error), "cannot run %.200s: %.200s%s%s",
             s->is_unrun ? program->argv[0] : name, step ? step : "",
             step ? ": " : "", start_fault(error));
    return -1;
}

/* Makes the argv, environment and path of the program. After -1, s->error says
 * why it cannot. */
static int child_fill(struct slot *s, char ***argv, char ***env, char **path)
{
    const struct program *program = s->run->how;
    struct programs *p = s->programs;
    struct stint_err err = {STINT_OK, ""};

    *argv = template_fill(program, s->run, &err);
    if (!*argv) {
        snprintf(s->error, sizeof(s->error), "%s", err.text);
        return -1;
    }
    *path = child_path_find((*argv)[0], confine_path(&program->confine));
    if (*path)
        *env = env_fill(p->env, p->worker, s->run_entry, s->run,
                        &program->confine);
    return *env ? 0 : start_fail(s, (*argv)[0], NULL);
}

/* Starts the child. After -1 there is no child, and s->error says why. */
static int slot_start(struct slot *s, struct child *c)
{
    const char *step = NULL;
    pid_t pid = -1;

    if (pipes_make(s, c) == 0 && stdin_begin(s) == 0)
        pid = child_start(c, &step);
    if (pid > 0) {
        s->kid.pid = pid;
        stdin_watch(s, c);
        return 0;
    }
    return start_fail(s, c->argv[0], step);
}

static int slot_run(struct slot *s)
{
    const struct program *program = s->run->how;
    struct child c = {.fds = {-1, -1, -1, -1},
                      .confine = &program->confine,
                      .pid_fd = &s->kid.pid_fd};
    struct stint_err err = {STINT_OK, ""};
    char **argv = NULL, **env = NULL, *path = NULL;
    int rc = children_prepare(s->programs->o.children, &s->kid,
                              &program->confine.cgroup, &err);

    s->is_unrun = rc < 0;
    if (rc < 0)
        snprintf(s->error, sizeof(s->error), "%s", err.text);
    else
        rc = child_fill(s, &argv, &env, &path);
    c.brand = s->kid.brand;
    c.cgroup_fd = s->kid.cgroup.procs_fd;
    c.argv = argv;
    c.env = env;
    c.path = path;
    if (rc == 0)
        rc = slot_start(s, &c);
    for (int i = 0; i < N_PIPES; i++)
        fd_close(&c.fds[i]);
    string_list_free(argv);
    env_free(env);
    free(path);
    return rc;
}

static void programs_start(struct executor *e, struct run *run)
{
    struct programs *p = (struct programs *)e;
    struct slot *s = slot_new(p, run);

    run->slot = s;
    if (slot_run(s) < 0) {
        for (int i = 0; i < N_PIPES; i++)
            fd_close(&s->pipes[i].fd);
        if (s->is_unrun)
            pause_add(&p->pause, run->function, s->error, clock_mono_ms());
        if (pause_due_ms(&p->pause) < p->next_ms)
            p->next_ms = pause_due_ms(&p->pause);
        children_forgo(p->o.children, &s->kid);
        return;
    }
    events_add(s);
    running_add(p, s);
    if (s->timeout_ms < p->next_ms)
        p->next_ms = s->timeout_ms;
}

static void slot_kill(const struct slot *s, int signal_number)
{
    kill(-s->kid.pid, signal_number);
    kill(s->kid.pid, signal_number);
}

static int is_running(const struct slot *s)
{
    return children_has(s->programs->o.children, &s->kid);
}

/* Sends SIGTERM now and SIGKILL after the grace period, or with at_once SIGKILL
 * now. */
static void slot_end(struct slot *s, enum run_outcome why, int64_t now_ms,
                     int at_once)
{
    struct programs *p = s->programs;

    if (s->ending == RUN_COMPLETED) {
        s->ending = why;
        s->kid.keeps = 0;
        s->timeout_ms = INT64_MAX;
        s->kill_ms = now_ms + run_grace_ms(s->run, &p->o);
        if (s->kill_ms < p->next_ms)
            p->next_ms = s->kill_ms;
        if (!at_once)
            kill(-s->kid.pid, SIGTERM);
    }
    if (at_once)
        slot_kill(s, SIGKILL);
}

static void programs_stop(struct executor *e, struct run *run, int at_once)
{
    (void)e;
    if (run->slot && is_running(run->slot))
        slot_end(run->slot, RUN_STOPPED, clock_mono_ms(), at_once);
}

static int64_t programs_tick(struct executor *e, int64_t now_mono_ms)
{
    struct programs *p = (struct programs *)e;

    if (now_mono_ms < p->next_ms)
        return p->next_ms;
    if (now_mono_ms >= pause_due_ms(&p->pause))
        pause_end(&p->pause);
    p->next_ms = pause_due_ms(&p->pause);
    for (struct slot *s = p->running; s; s = s->next) {
        if (s->timeout_ms <= now_mono_ms)
            slot_end(s, RUN_TIMEOUT, now_mono_ms, 0);
        if (s->kill_ms <= now_mono_ms) {
            slot_kill(s, SIGKILL);
            s->kill_ms = INT64_MAX;
        }
        if (s->timeout_ms < p->next_ms)
            p->next_ms = s->timeout_ms;
        if (s->kill_ms < p->next_ms)
            p->next_ms = s->kill_ms;
    }
    return p->next_ms;
}

static int programs_news(struct executor *e, struct run *run,
                         struct run_news *news)
{
    struct slot *s = run->slot;

    (void)e;
    return s ? capture_news(&s->capture, news->output) : 0;
}

static void programs_room(struct executor *e, struct room_query *q)
{
    q->n = INT_MAX;
    q->lack = pause_why(&((struct programs *)e)->pause, q->function);
    q->is_down = q->lack != NULL;
}

static void programs_free(struct programs *p)
{
    pause_end(&p->pause);
    string_list_free(p->env);
    free(p->worker);
    free(p);
}

static void programs_close(struct executor *e)
{
    struct programs *p = (struct programs *)e;

    check(!p->running);
    programs_free(p);
}

static int programs_init(struct programs *p, struct stint_err *err)
{
    p->worker = strdup(p->o.worker);
    p->env = env_inherit();
    if (!p->worker || !p->env)
        return err_set(err, STINT_NOMEM, "out of memory");
    return 0;
}

struct executor *program_executor_new(const struct executor_options *o,
                                      struct stint_err *err)
{
    static const struct executor_ops ops = {
        "program",      programs_start, programs_stop, programs_tick,
        programs_close, programs_news,  NULL,          programs_room,
        NULL,           NULL,           NULL,          NULL};
    struct programs *p = calloc(1, sizeof(*p));

    if (!p) {
        err_set(err, STINT_NOMEM, "out of memory");
        return NULL;
    }
    p->executor.ops = &ops;
    p->o = *o;
    p->next_ms = INT64_MAX;
    if (programs_init(p, err) == 0)
        return &p->executor;
    programs_free(p);
    return NULL;
}
