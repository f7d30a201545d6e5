/* SPDX-License-Identifier: MIT */
/* Kills what a dead worker left behind: every process with a sign of it
 * (orphan.h), wherever it moved to. Neither the worker nor the guard has such a
 * sign. Until then it tells the worker when it gets a signal to stop. */
#include "guard.h"

#include <dirent.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "err.h"
#include "orphan.h"
#include "process.h"
#include "run/base/proc_file.h"
#include "run/sandbox/cgroup.h"
#include "run/sandbox/grant.h"
#include "time/clock.h"

#define PASS_PAUSE_NS 5000000 /* SIGKILL takes a moment */

static int is_killable(const char *name)
{
    char path[300];
    struct stat st;

    if (geteuid() == 0)
        return 1; /* runs may belong to other users */
    snprintf(path, sizeof(path), "/proc/%s", name);
    return stat(path, &st) == 0 && st.st_uid == geteuid();
}

static int is_orphan(pid_t pid, const char *entry, uint64_t brand)
{
    uint64_t own = orphan_brand(pid);

    if (own == brand || own == (brand | ORPHAN_KEPT))
        return 0; /* a guard or nursery, or it may stay */
    return (own & ~ORPHAN_RUN_MASK) == brand || orphan_has(pid, entry);
}

static int orphans_pass(const char *entry, uint64_t brand)
{
    DIR *dir = opendir("/proc");
    struct dirent *d;
    int n = 0;

    if (!dir)
        return 0;
    while ((d = readdir(dir)) != NULL) {
        char *end;
        pid_t pid = (pid_t)strtol(d->d_name, &end, 10);

        if (*end != '\0' || pid <= 1 || pid == getpid() || pid == getppid() ||
            !is_killable(d->d_name) || !is_orphan(pid, entry, brand))
            continue;
        n += kill(pid, SIGKILL) == 0;
    }
    closedir(dir);
    return n;
}

int orphans_kill(const char *worker, int passes)
{
    const struct timespec pause = {0, PASS_PAUSE_NS};
    const uint64_t brand = orphan_brand_of(worker);
    char entry[STINT_NAME_LEN * 2 + 32];
    int n, all = 0;

    n = snprintf(entry, sizeof(entry), "STINT_WORKER=%s", worker);
    check(n > 0 && (size_t)n < sizeof(entry));
    while (passes-- > 0 && (n = orphans_pass(entry, brand)) > 0) {
        all += n;
        nanosleep(&pause, NULL);
    }
    return all;
}

static void cgroups_sweep(pid_t parent)
{
    char base[CGROUP_PATH_MAX];
    struct stint_err err = {STINT_OK, ""};

    if (cgroup_base_find(base, &err) == 0)
        cgroup_base_sweep(base, parent);
}

/* Sends the time of each signal, until the worker's end closes. A signal stays
 * pending until its time is sent, so that the worker always sees one of them. */
static void signals_tell(int fd)
{
    struct signalfd_siginfo info;
    sigset_t told;

    sigemptyset(&told);
    sigaddset(&told, SIGTERM);
    sigaddset(&told, SIGINT);
    sigaddset(&told, SIGUSR2);
    sigaddset(&told, SIGHUP);
    struct pollfd ends[] = {{fd, POLLIN, 0},
                            {signalfd(-1, &told, 0), POLLIN, 0}};
    while (ends[0].revents == 0) {
        if (poll(ends, 2, -1) <= 0 || ends[1].revents == 0)
            continue;
        const int64_t now_ms = clock_mono_ms();
        (void)send(fd, &now_ms, sizeof(now_ms), MSG_DONTWAIT);
        if (read(ends[1].fd, &info, sizeof(info)) < 0)
            ends[1].fd = -1;
    }
}

/* SIGHUP only reloads a worker of its own, so its guard ignores that. */
static void group_leave(void)
{
    sigset_t hangup;

    setsid();
    signal(SIGHUP, SIG_IGN);
    sigemptyset(&hangup);
    sigaddset(&hangup, SIGHUP);
    sigprocmask(SIG_UNBLOCK, &hangup, NULL);
}

[[noreturn]] static void guard_run(const char *worker, int stays, int fd)
{
    const pid_t parent = getppid();

    prctl(PR_SET_NAME, "stint-guard");
    orphan_brand_set(orphan_brand_of(worker));
    if (!stays)
        group_leave();
    if (fd > 0)
        process_fds_close(0, (unsigned)fd - 1);
    process_fds_close((unsigned)fd + 1, ~0U);
    signals_tell(fd);
    orphans_kill(worker, 20);
    cgroups_sweep(parent);
    grant_sweep(worker);
    _exit(0);
}

int guard_start(const char *worker, int stays, int *fd, struct stint_err *err)
{
    sigset_t all, old;
    int ends[2];
    pid_t pid;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
        return err_errno(err, "socketpair");
    sigfillset(&all); /* the guard keeps them blocked */
    sigprocmask(SIG_SETMASK, &all, &old);
    pid = fork();
    if (pid == 0)
        guard_run(worker, stays, ends[0]);
    sigprocmask(SIG_SETMASK, &old, NULL);
    close(ends[0]);
    if (pid < 0) {
        err_errno(err, "fork");
        close(ends[1]);
        return -1;
    }
    *fd = ends[1];
    return (int)pid;
}

int64_t guard_signalled_ms(pid_t guard, int fd)
{
    const uint64_t wanted = 1U << (SIGTERM - 1) | 1U << (SIGINT - 1) |
                            1U << (SIGUSR2 - 1) | 1U << (SIGHUP - 1);
    int64_t told_ms, last_ms = 0;

    if ((proc_file_number(guard, "status", "\nShdPnd:", 16) & wanted) != 0)
        return clock_mono_ms();
    while (recv(fd, &told_ms, sizeof(told_ms), MSG_DONTWAIT) == sizeof(told_ms))
        last_ms = told_ms;
    return last_ms;
}
