/* SPDX-License-Identifier: MIT */
#include "launcher.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { LOOK_MS = 200 };

/* Signals belong to the process, and so does this. */
static atomic_bool is_forgotten;
/* The launcher's /proc/PID/stat. It never refers to a later owner of the id. */
static int stat_fd = -1;

static bool launcher_has_ended(void)
{
    char text[128];
    ssize_t n = pread(stat_fd, text, sizeof text - 1, 0);
    if (n < 0)
        return errno == ESRCH || errno == ENOENT;
    text[n] = '\0';
    const char *name_end = strrchr(text, ')');
    return name_end && strncmp(name_end, ") Z", 3) == 0;
}

static void *launcher_wait(void *arg)
{
    do
        poll(NULL, 0, LOOK_MS);
    while (!launcher_has_ended());
    if (!is_forgotten)
        kill(getpid(), SIGTERM);
    return arg;
}

void launcher_watch(void)
{
    const char *pid = getenv("STINT_LAUNCHER_PID");
    if (pid == NULL)
        return;
    char path[40];
    snprintf(path, sizeof path, "/proc/%ld/stat", strtol(pid, NULL, 10));
    unsetenv("STINT_LAUNCHER_PID");
    stat_fd = open(path, O_RDONLY | O_CLOEXEC);
    if (stat_fd < 0)
        return;
    sigset_t all, before;
    pthread_t thread;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    if (pthread_create(&thread, NULL, launcher_wait, NULL) == 0)
        pthread_detach(thread);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

void launcher_forget(void)
{
    is_forgotten = true;
}
