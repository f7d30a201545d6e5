/* SPDX-License-Identifier: MIT */
/* Starts a program. Until execve the child uses our memory, as after vfork: a
 * start costs a third of a fork, however big the worker is, as no page table is
 * copied. So the child has a stack of its own, makes only async-signal-safe
 * calls, and all signals stay blocked until it has none of our handlers. We
 * wait meanwhile, and read in memory what went wrong.
 *
 * In two cases the child gets a copy of our memory, and shares only its report:
 * - It becomes another user. That user could reach our memory before execve,
 *   and the kernel would make our memory not dumpable.
 * - Under sanitizers, which keep data about stacks and threads in memory. */
#define _GNU_SOURCE /* clone */
#include "child.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "orphan.h"
#include "process.h"
#include "run/sandbox/confine.h"

#define STACK_BYTES 16384 /* the child uses some hundred bytes */

#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer) ||     \
    __has_feature(memory_sanitizer)
#define MEMORY_SHARED 0
#else
#define MEMORY_SHARED CLONE_VM
#endif

/* What the child tells us. */
struct report {
    int code;         /* errno; 0: the program runs */
    const char *step; /* NULL: execve */
};

struct start {
    const struct child *child;
    struct report *report;
    pid_t parent;
    int pid_fd;
};

/* Moves the pipes to 0, 1, 2 and 3; first those that are there out of the
 * way. */
static int fds_arrange(const struct child *c)
{
    const int order[N_PIPES] = {PIPE_IN, PIPE_OUT, PIPE_ERR, PIPE_RESULT};
    int fds[N_PIPES];

    for (int i = 0; i < N_PIPES; i++) {
        fds[i] = c->fds[order[i]];
        if (fds[i] < N_PIPES &&
            (fds[i] = fcntl(fds[i], F_DUPFD_CLOEXEC, N_PIPES)) < 0)
            return -1;
    }
    for (int i = 0; i < N_PIPES; i++)
        if (dup2(fds[i], i) < 0)
            return -1;
    process_fds_close(N_PIPES, ~0U);
    return 0;
}

/* To be called before fds_arrange, which closes cgroup_fd. */
static int cgroup_join(const struct child *c, const char **step)
{
    *step = "cgroup";
    return c->cgroup_fd < 0 || write(c->cgroup_fd, "0", 1) == 1 ? 0 : -1;
}

/* Returns only on an error. PR_SET_PDEATHSIG comes after the change of the
 * user, which clears it. */
static void child_run(const struct start *s, const char **step)
{
    const struct child *c = s->child;

    setpgid(0, 0);
    if (cgroup_join(c, step) < 0)
        return;
    process_oom_first();
    *step = "descriptors";
    if (fds_arrange(c) < 0)
        return;
    orphan_brand_set(c->brand);
    if (c->confine && confine_apply(c->confine, step) < 0)
        return;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != s->parent)
        _exit(127);
    process_signals_reset(0);
    *step = NULL;
    execve(c->path, c->argv, c->env);
}

static int child_main(void *arg)
{
    struct start *s = arg;
    const char *step = NULL;

    child_run(s, &step);
    s->report->step = step;
    s->report->code = errno;
    return 127;
}

/* CLONE_VFORK: we wait until the program runs, even without CLONE_VM. */
static pid_t child_clone(struct start *s, int flags)
{
    alignas(64) char stack[STACK_BYTES];
    sigset_t all, old;
    pid_t pid = -1;
    int code;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &old);
    flags |= CLONE_VFORK | SIGCHLD;
    if (s->child->pid_fd != NULL)
        pid = clone(child_main, stack + sizeof(stack), flags | CLONE_PIDFD, s,
                    &s->pid_fd);
    if (pid < 0) { /* a sandbox may refuse the flag, with any error */
        s->pid_fd = -1;
        pid = clone(child_main, stack + sizeof(stack), flags, s);
    }
    code = errno;
    pthread_sigmask(SIG_SETMASK, &old, NULL);
    errno = code;
    return pid;
}

/* Returns the pid. -1: the child failed, and was reaped; *step and errno say
 * why. */
static pid_t child_judge(pid_t pid, struct start *s, const char **step)
{
    const struct report *r = s->report;
    if (pid < 0 || r->code == 0)
        return pid;
    waitpid(pid, NULL, 0);
    if (s->pid_fd >= 0)
        close(s->pid_fd);
    s->pid_fd = -1;
    *step = r->step;
    errno = r->code;
    return -1;
}

static pid_t child_start_copied(struct start *s, const char **step)
{
    struct report *r = mmap(NULL, sizeof(*r), PROT_READ | PROT_WRITE,
                            MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    pid_t pid;
    int code;

    if (r == MAP_FAILED)
        return -1;
    s->report = r;
    pid = child_judge(child_clone(s, 0), s, step);
    code = errno;
    munmap(r, sizeof(*r));
    errno = code;
    return pid;
}

pid_t child_start(const struct child *c, const char **step)
{
    struct report r = {0, NULL};
    struct start s = {
        .child = c, .report = &r, .parent = getpid(), .pid_fd = -1};
    pid_t pid;

    *step = NULL;
    if (!MEMORY_SHARED || (c->confine && c->confine->user.text))
        pid = child_start_copied(&s, step);
    else
        pid = child_judge(child_clone(&s, MEMORY_SHARED), &s, step);
    if (c->pid_fd != NULL)
        *c->pid_fd = s.pid_fd;
    return pid;
}

static int probe_main(void *arg)
{
    (void)arg;
    return 0; /* At _exit, the address sanitizer would warn about the stack. */
}

int child_gets_pid_fd(void)
{
    alignas(64) char stack[STACK_BYTES];
    sigset_t all, old;
    int fd = -1;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &old);
    pid_t pid =
        clone(probe_main, stack + sizeof(stack),
              MEMORY_SHARED | CLONE_VFORK | CLONE_PIDFD | SIGCHLD, NULL, &fd);
    if (pid > 0)
        waitpid(pid, NULL, 0);
    pthread_sigmask(SIG_SETMASK, &old, NULL);
    if (pid < 0 || fd < 0)
        return 0;
    close(fd);
    return 1;
}

static int is_program(const char *path)
{
    struct stat st;

    if (stat(path, &st) < 0)
        return 0;
    if (!S_ISREG(st.st_mode)) {
        errno = EACCES;
        return 0;
    }
    return access(path, X_OK) == 0;
}

char *child_path_find(const char *name, const char *dirs)
{
    size_t name_len = strlen(name);
    int code = ENOENT;

    if (strchr(name, '/'))
        return strdup(name);
    for (const char *d = dirs ? dirs : "/bin:/usr/bin"; d;) {
        size_t n = strcspn(d, ":");
        char *path = malloc(n + name_len + 3);

        if (!path)
            return NULL;
        memcpy(path, n ? d : ".", n ? n : 1);
        snprintf(path + (n ? n : 1), name_len + 2, "/%s", name);
        if (is_program(path))
            return path;
        code = errno == EACCES ? EACCES : code;
        free(path);
        d = d[n] ? d + n + 1 : NULL;
    }
    errno = code;
    return NULL;
}
