/* SPDX-License-Identifier: MIT */
/* The functions of glibc 2.36 that libevent and libcrypt use. The program of
 * pip and npm defines them itself, so that it runs with glibc 2.34: see
 * glibc_lower.c. Like those of glibc, they ask the kernel each time. */
#define _GNU_SOURCE /* the declarations, where the C library has them */
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/random.h>

#define EXPORTED __attribute__((visibility("default")))

/* NOLINTBEGIN(readability-redundant-declaration) */
EXPORTED void arc4random_buf(void *buffer, size_t size);
EXPORTED uint32_t arc4random(void);
/* NOLINTEND(readability-redundant-declaration) */

void arc4random_buf(void *buffer, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t n = getrandom((char *)buffer + done, size - done, 0);
        if (n >= 0)
            done += (size_t)n;
        else if (errno != EINTR)
            abort(); /* There is no way to tell the caller. */
    }
}

uint32_t arc4random(void)
{
    uint32_t number;
    arc4random_buf(&number, sizeof(number));
    return number;
}
