/* SPDX-License-Identifier: MIT */
#define _GNU_SOURCE /* prlimit */
#include "orphan.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "run/base/proc_file.h"

#define KEEP_PASSES 100

/* Looks for the entry in a stream of NUL-terminated entries. *at: how much of
 * it has matched; SIZE_MAX: this one differs. */
static int entry_find(const char *data, size_t len, const char *entry,
                      size_t *at)
{
    for (size_t i = 0; i < len; i++) {
        if (*at != SIZE_MAX && data[i] == entry[*at]) {
            if (data[i] == '\0')
                return 1;
            ++*at;
        } else {
            *at = data[i] == '\0' ? 0 : SIZE_MAX;
        }
    }
    return 0;
}

int orphan_has(pid_t pid, const char *entry)
{
    char path[40], data[4096];
    size_t at = 0;
    ssize_t n;
    int fd, found = 0;

    snprintf(path, sizeof(path), "/proc/%ld/environ", (long)pid);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    while (!found && (n = read(fd, data, sizeof(data))) > 0)
        found = entry_find(data, (size_t)n, entry, &at);
    close(fd);
    return found;
}

/* 40 bits of FNV-1a: never 0, and never "unlimited". */
uint64_t orphan_brand_of(const char *worker)
{
    uint64_t hash = UINT64_C(14695981039346656037);

    for (; *worker; worker++)
        hash = (hash ^ (unsigned char)*worker) * UINT64_C(1099511628211);
    hash = (hash ^ hash >> 40) & ((UINT64_C(1) << 40) - 1);
    return (hash ? hash : 1) << ORPHAN_RUN_BITS;
}

void orphan_brand_set(uint64_t brand)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_LOCKS, &limit) < 0)
        return;
    limit.rlim_cur = (rlim_t)brand;
    (void)setrlimit(RLIMIT_LOCKS, &limit); /* the environment has a sign, too */
}

void orphan_brand_give(pid_t pid, uint64_t brand)
{
    struct rlimit limit;

    if (prlimit(pid, RLIMIT_LOCKS, NULL, &limit) < 0)
        return;
    limit.rlim_cur = (rlim_t)brand;
    (void)prlimit(pid, RLIMIT_LOCKS, &limit, NULL);
}

/* Reads it from /proc: slower, but allowed for all processes. */
static uint64_t brand_read(pid_t pid)
{
    return proc_file_number(pid, "limits", "Max file locks", 10);
}

/* For other users' processes prlimit needs CAP_SYS_RESOURCE, which root in a
 * container may lack. */
uint64_t orphan_brand(pid_t pid)
{
    struct rlimit limit;

    if (prlimit(pid, RLIMIT_LOCKS, NULL, &limit) < 0)
        return errno == EPERM ? brand_read(pid) : 0;
    return limit.rlim_cur == RLIM_INFINITY ? 0 : limit.rlim_cur;
}

/* Looks at all processes once. Returns how many it has spared. */
static int keep_pass(uint64_t brand)
{
    DIR *dir = opendir("/proc");
    struct dirent *d;
    struct rlimit limit;
    int n = 0;

    while (dir && (d = readdir(dir)) != NULL) {
        pid_t pid = (pid_t)strtol(d->d_name, NULL, 10);

        if (pid <= 0 || prlimit(pid, RLIMIT_LOCKS, NULL, &limit) < 0 ||
            limit.rlim_cur != (rlim_t)brand)
            continue;
        limit.rlim_cur = (rlim_t)(brand | ORPHAN_KEPT);
        n += prlimit(pid, RLIMIT_LOCKS, &limit, NULL) == 0;
    }
    if (dir)
        closedir(dir);
    return n;
}

/* A pass may miss a process that starts meanwhile; the next pass finds it. */
void orphans_keep(uint64_t brand)
{
    for (int i = 0; i < KEEP_PASSES && keep_pass(brand) > 0; i++)
        continue;
}
