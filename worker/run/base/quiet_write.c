/* SPDX-License-Identifier: MIT */
#include "quiet_write.h"

#include <errno.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

ssize_t quiet_write(int fd, const char *data, size_t len)
{
    const struct timespec now = {0, 0};
    sigset_t sigpipe, old;
    ssize_t n;
    int code;

    sigemptyset(&sigpipe);
    sigaddset(&sigpipe, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &sigpipe, &old);
    n = write(fd, data, len);
    code = errno;
    if (n < 0 && code == EPIPE)
        sigtimedwait(&sigpipe, NULL, &now);
    pthread_sigmask(SIG_SETMASK, &old, NULL);
    errno = code;
    return n;
}
