/* SPDX-License-Identifier: MIT */
#include "reap.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <time.h>

/* For PIDFD_GET_INFO, which the <linux/pidfd.h> of older systems lacks. */
struct pidfd_exit {
    uint64_t mask;
    uint64_t cgroup;
    uint32_t ids[11];
    int32_t status;
};
#define GET_INFO  _IOWR(0xFF, 11, struct pidfd_exit)
#define INFO_EXIT (UINT64_C(1) << 3)

/* Tries for 100 ms: whoever reaps the child may not be done yet. */
static int pidfd_status(int pid_fd)
{
    const struct timespec pause = {0, 1000000};
    for (int i = 0; i < 100 && pid_fd >= 0; i++) {
        struct pidfd_exit info = {.mask = INFO_EXIT};
        if (ioctl(pid_fd, GET_INFO, &info) < 0)
            return -1;
        if (info.mask & INFO_EXIT)
            return info.status;
        nanosleep(&pause, NULL);
    }
    return -1;
}

int reap(pid_t pid, int pid_fd, struct rusage *usage)
{
    int status;
    pid_t got;
    memset(usage, 0, sizeof(*usage));
    do {
        got = wait4(pid, &status, 0, usage);
    } while (got < 0 && errno == EINTR);
    return got == pid ? status : pidfd_status(pid_fd);
}

int reap_look(pid_t pid, int pid_fd)
{
    siginfo_t si;
    memset(&si, 0, sizeof(si));
    if (waitid(P_PID, (id_t)pid, &si, WEXITED | WNOHANG | WNOWAIT) < 0)
        return pidfd_status(pid_fd);
    if (si.si_pid != pid)
        return -1;
    return si.si_code == CLD_EXITED ? si.si_status << 8 : si.si_status;
}

int reap_is_due(pid_t pid)
{
    siginfo_t si;
    memset(&si, 0, sizeof(si));
    return waitid(P_PID, (id_t)pid, &si, WEXITED | WNOHANG | WNOWAIT) < 0 ||
           si.si_pid == pid;
}
