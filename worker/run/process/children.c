/* SPDX-License-Identifier: MIT */
/* A pidfd tells when a child ends. All that end in one turn of the loop are
 * reaped first; then one look at our children finds what they left behind.
 * Where there are no pidfds (an old kernel, a strict sandbox) it looks a
 * hundred times a second. */
#define _GNU_SOURCE /* SYS_gettid, SYS_pidfd_open */
#include "children.h"

#include <dirent.h>
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "err.h"
#include "orphan.h"
#include "reap.h"
#include "run/base/watch.h"

#define BUCKETS       256
#define PASSES        100
#define WAIT_US       2000
#define LOOK_US       10000
#define CGROUP_PASSES 500
#define REAP_BUSY_US  50000 /* see children_reap */
#define REAP_IDLE_US  999999
#define REAPS_MAX     1000

struct children {
    struct kid *by_pid[BUCKETS];
    int n_running;
    int n_blind;          /* of these, how many have no pidfd */
    struct kid *settling; /* ended; what they left is being killed */
    uint64_t brand;       /* the worker's */
    uint64_t n_brands;
    int list_fd; /* lists the main thread's children; -1: no such file */
    int adopts;  /* we are a subreaper */
    struct event_base *base;
    struct event *look, *later, *reap;
    int reap_us; /* the period of `reap`; 0 before the first children_reap */
    char *cgroup_base; /* NULL: not needed yet */
    unsigned n_cgroups;
};

/* ---- Looking one up ------------------------------------------------------ */

static struct kid **bucket(const struct children *c, pid_t pid)
{
    return (struct kid **)&c->by_pid[(unsigned)pid % BUCKETS];
}

static struct kid *kid_by_pid(const struct children *c, pid_t pid)
{
    struct kid *k = *bucket(c, pid);

    while (k && k->pid != pid)
        k = k->next;
    return k;
}

static int brand_is_running(const struct children *c, uint64_t brand)
{
    for (int i = 0; i < BUCKETS; i++)
        for (const struct kid *k = c->by_pid[i]; k; k = k->next)
            if (k->brand == brand)
                return 1;
    return 0;
}

static int brand_is_ours(const struct children *c, uint64_t brand)
{
    return (brand & ~ORPHAN_RUN_MASK) == c->brand;
}

static void kid_remove(struct children *c, struct kid *kid)
{
    struct kid **b = bucket(c, kid->pid);

    while (*b != kid)
        b = &(*b)->next;
    *b = kid->next;
    c->n_running--;
    if (kid->pid_fd < 0) {
        c->n_blind--;
        return;
    }
    event_del(&kid->ended);
}

int children_has(const struct children *c, const struct kid *kid)
{
    return kid->pid > 0 && kid_by_pid(c, kid->pid) == kid;
}

int children_has_pid(const struct children *c, pid_t pid)
{
    return kid_by_pid(c, pid) != NULL;
}

/* ---- What children left behind ------------------------------------------- */

/* The ended child that this orphan belongs to, by its environment. */
static struct kid *kid_by_entry(const struct children *c, pid_t pid)
{
    struct kid *k = c->settling;

    while (k && (k->pid == 0 || !orphan_has(pid, k->entry)))
        k = k->next;
    return k;
}

/* Has the process ended? If it is not our child, it may never be reaped. */
static int is_zombie(pid_t pid)
{
    char path[64], target[1];

    snprintf(path, sizeof(path), "/proc/%ld/exe", (long)pid);
    return readlink(path, target, sizeof(target)) < 0 && errno == ENOENT;
}

/* Returns 1 for the brand of another worker's process, or of one that belongs to
 * the worker itself (guard, nursery). */
static int brand_is_spared(const struct children *c, uint64_t brand)
{
    return brand == c->brand || (brand != 0 && !brand_is_ours(c, brand));
}

/* Reaps a process that we adopted, and returns 1 if it had ended. One without a
 * brand in our process group probably belongs to the program around us. */
static int stranger_reap(const struct children *c, pid_t pid, uint64_t brand)
{
    return !brand_is_spared(c, brand) &&
           (brand != 0 || getpgid(pid) != getpgrp()) &&
           waitpid(pid, NULL, WNOHANG) == pid;
}

/* A process that we adopted. Kills it if it belongs to a child of ours that
 * ended. If it has ended itself, reaps it. */
static void stranger_kill(struct children *c, pid_t pid)
{
    uint64_t brand = orphan_brand(pid);
    int ours = brand_is_ours(c, brand);
    struct kid *k;

    if (brand_is_spared(c, brand) || stranger_reap(c, pid, brand))
        return;
    if (brand == (c->brand | ORPHAN_KEPT) ||
        (ours && brand_is_running(c, brand)))
        return;
    for (k = c->settling; k && !(ours && k->brand == brand); k = k->next)
        continue;
    if (!ours)
        k = kid_by_entry(c, pid);
    if ((ours || k) && kill(pid, SIGKILL) == 0 && k &&
        (c->adopts || !is_zombie(pid)))
        k->n_orphans++;
}

/* Reads a list of children in pieces, which may cut a number in two. Children
 * that end meanwhile may hide others until the next pass. */
static void list_read(struct children *c, int fd)
{
    char data[4096];
    off_t at = 0;
    ssize_t n;
    pid_t pid = 0;

    while ((n = pread(fd, data, sizeof(data), at)) > 0) {
        at += n;
        for (ssize_t i = 0; i < n; i++) {
            if (data[i] >= '0' && data[i] <= '9') {
                pid = pid * 10 + (data[i] - '0');
                continue;
            }
            if (pid > 0 && !kid_by_pid(c, pid))
                stranger_kill(c, pid);
            pid = 0;
        }
    }
}

/* Where we cannot adopt or list orphans, any process may be one. */
static void processes_pass(struct children *c)
{
    DIR *dir = opendir("/proc");
    const struct dirent *d;

    while (dir && (d = readdir(dir)) != NULL) {
        pid_t pid = (pid_t)strtol(d->d_name, NULL, 10);

        if (pid > 1 && pid != getpid() && !kid_by_pid(c, pid))
            stranger_kill(c, pid);
    }
    if (dir)
        closedir(dir);
}

/* Adopted processes are children of the main thread, while there is one. */
static void orphans_pass(struct children *c)
{
    pid_t own = (pid_t)syscall(SYS_gettid);
    char path[64];
    int fd;

    if (!c->adopts || c->list_fd < 0) {
        processes_pass(c);
        return;
    }
    list_read(c, c->list_fd);
    if (own == getpid())
        return;
    snprintf(path, sizeof(path), "/proc/self/task/%ld/children", (long)own);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    list_read(c, fd);
    close(fd);
}

/* 0: a process in it still lives; kills it. */
static int cgroup_is_gone(struct kid *kid)
{
    if (!kid->has_cgroup || cgroup_remove(&kid->cgroup) == 0 ||
        kid->cgroup_passes++ == CGROUP_PASSES)
        return 1;
    cgroup_kill(&kid->cgroup);
    return 0;
}

/* Has the loop look at the child again, now or after wait_us. */
static void settle_later(struct children *c, struct kid *kid, int wait_us)
{
    const struct timeval tv = {0, wait_us};

    kid->next = c->settling;
    c->settling = kid;
    if (wait_us > 0)
        evtimer_add(c->later, &tv);
    else
        event_active(c->later, 0, 0);
}

/* After a pass: is there nothing more to wait for? */
static int kid_is_gone(struct kid *kid)
{
    return (kid->n_orphans == 0 || kid->passes++ >= PASSES) &&
           cgroup_is_gone(kid);
}

/* One pass for all that ended. on_gone may start and end other children. */
static void settle(struct children *c)
{
    struct kid *kid, *next;

    for (kid = c->settling; kid; kid = kid->next)
        kid->n_orphans = 0;
    orphans_pass(c);
    kid = c->settling;
    c->settling = NULL;
    for (; kid; kid = next) {
        next = kid->next;
        if (kid_is_gone(kid))
            kid->on_gone(kid);
        else
            settle_later(c, kid, WAIT_US);
    }
}

static void on_later(evutil_socket_t fd, short what, void *arg)
{
    struct children *c = arg;

    (void)fd;
    (void)what;
    if (c->settling)
        settle(c);
}

/* ---- Adopted processes that end ------------------------------------------ */

/* Reaps them one by one. Returns 0 if a zombie that is not for us to reap may
 * hide further ones. */
static int zombies_reap(const struct children *c)
{
    for (int i = 0; i < REAPS_MAX; i++) {
        siginfo_t si = {0};
        if (waitid(P_ALL, 0, &si, WEXITED | WNOHANG | WNOWAIT) < 0 ||
            si.si_pid == 0)
            return 1;
        if (kid_by_pid(c, si.si_pid) ||
            !stranger_reap(c, si.si_pid, orphan_brand(si.si_pid)))
            break;
    }
    return 0;
}

static void on_reap(evutil_socket_t fd, short what, void *arg)
{
    struct children *c = arg;

    (void)fd;
    (void)what;
    if (!zombies_reap(c) && c->adopts)
        orphans_pass(c);
}

void children_reap(struct children *c, int is_busy)
{
    const struct timeval tv = {0, is_busy ? REAP_BUSY_US : REAP_IDLE_US};

    (void)zombies_reap(c); /* The timer looks behind what hides them. */
    if (c->reap_us != tv.tv_usec)
        evtimer_add(c->reap, &tv);
    c->reap_us = (int)tv.tv_usec;
}

/* ---- The end of a child -------------------------------------------------- */

static void kid_exit(struct children *c, struct kid *kid)
{
    kid_remove(c, kid);
    if (kid->keeps && reap_look(kid->pid, kid->pid_fd) == 0)
        orphans_keep(kid->brand);
    else
        kill(-kid->pid, SIGKILL);
    if (kid->has_cgroup) {
        kid->was_oom = cgroup_was_oom(&kid->cgroup);
        cgroup_kill(&kid->cgroup);
    }
    kid->on_exit(kid);
    if (kid->pid_fd >= 0)
        close(kid->pid_fd);
    kid->pid_fd = -1;
}

static void on_ended(evutil_socket_t fd, short what, void *arg)
{
    struct kid *kid = arg;

    (void)fd;
    (void)what;
    kid_exit(kid->children, kid);
    settle_later(kid->children, kid, 0);
}

static void on_look(evutil_socket_t fd, short what, void *arg)
{
    const struct timeval tv = {0, LOOK_US};
    struct children *c = arg;
    struct kid *kid, *next;

    (void)fd;
    (void)what;
    for (int i = 0; i < BUCKETS && c->n_blind > 0; i++)
        for (kid = c->by_pid[i]; kid; kid = next) {
            next = kid->next;
            if (kid->pid_fd < 0 && reap_is_due(kid->pid)) {
                kid_exit(c, kid);
                settle_later(c, kid, 0);
            }
        }
    if (c->n_blind > 0)
        evtimer_add(c->look, &tv);
}

void children_kill(struct children *c, struct kid *kid)
{
    if (!children_has(c, kid))
        return;
    kill(-kid->pid, SIGKILL);
    kill(kid->pid, SIGKILL);
}

static void settling_remove(struct children *c, struct kid *kid)
{
    struct kid **at = &c->settling;

    while (*at && *at != kid)
        at = &(*at)->next;
    if (*at)
        *at = kid->next;
}

void children_finish(struct children *c, struct kid *kid)
{
    const struct timespec pause = {0, WAIT_US * 1000};

    if (children_has(c, kid)) {
        children_kill(c, kid);
        kid_exit(c, kid);
    } else {
        settling_remove(c, kid);
    }
    for (;;) {
        kid->next = c->settling;
        c->settling = kid;
        kid->n_orphans = 0;
        orphans_pass(c);
        settling_remove(c, kid);
        if (kid_is_gone(kid))
            return;
        nanosleep(&pause, NULL);
    }
}

/* ---- The start of a child ------------------------------------------------ */

int children_prepare(struct children *c, struct kid *kid,
                     const struct cgroup_limits *limits, struct stint_err *err)
{
    char base[CGROUP_PATH_MAX];

    kid->brand = c->brand | (c->n_brands++ % (ORPHAN_KEPT - 1) + 1);
    kid->pid = 0;
    kid->children = c;
    kid->pid_fd = kid->cgroup.procs_fd = -1;
    kid->was_oom = kid->has_cgroup = 0;
    kid->passes = kid->n_orphans = kid->cgroup_passes = 0;
    if (!limits->is_set)
        return 0;
    if (!c->cgroup_base && cgroup_base_find(base, err) == 0)
        c->cgroup_base = strdup(base);
    if (!c->cgroup_base || cgroup_make(&kid->cgroup, c->cgroup_base, limits,
                                       &c->n_cgroups, err) < 0)
        return err_set(err, STINT_NOMEM, "out of memory");
    kid->has_cgroup = 1;
    return 0;
}

void children_add(struct children *c, struct kid *kid)
{
    struct kid **b = bucket(c, kid->pid);

    kid->next = *b;
    *b = kid;
    c->n_running++;
    if (kid->pid_fd < 0)
        kid->pid_fd = (int)syscall(SYS_pidfd_open, kid->pid, 0);
    if (kid->pid_fd < 0) {
        c->n_blind++;
        event_active(c->look, 0, 0);
        return;
    }
    fcntl(kid->pid_fd, F_SETFD, FD_CLOEXEC);
    event_assign(&kid->ended, c->base, kid->pid_fd, EV_READ, on_ended, kid);
    watch_add(&kid->ended);
}

void children_forgo(struct children *c, struct kid *kid)
{
    settle_later(c, kid, 0);
}

/* ---- All of them --------------------------------------------------------- */

struct children *children_new(struct event_base *base, const char *worker,
                              struct stint_err *err)
{
    struct children *c = calloc(1, sizeof(*c));
    char path[64];

    if (!c) {
        err_set(err, STINT_NOMEM, "out of memory");
        return NULL;
    }
    snprintf(path, sizeof(path), "/proc/self/task/%ld/children",
             (long)getpid());
    c->list_fd = open(path, O_RDONLY | O_CLOEXEC);
    c->brand = orphan_brand_of(worker);
    c->base = base;
    c->look = evtimer_new(base, on_look, c);
    c->later = evtimer_new(base, on_later, c);
    c->reap = event_new(base, -1, EV_PERSIST, on_reap, c);
    c->adopts = prctl(PR_SET_CHILD_SUBREAPER, 1) == 0;
    if (c->look && c->later && c->reap)
        return c;
    err_set(err, STINT_SYSTEM, "events for children");
    children_free(c);
    return NULL;
}

int children_are_adopted(const struct children *c)
{
    return c->adopts;
}

void children_free(struct children *c)
{
    if (!c)
        return;
    check(c->n_running == 0 && !c->settling);
    if (c->look)
        event_free(c->look);
    if (c->later)
        event_free(c->later);
    if (c->reap)
        event_free(c->reap);
    if (c->list_fd >= 0)
        close(c->list_fd);
    free(c->cgroup_base);
    free(c);
}
