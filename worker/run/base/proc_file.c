/* SPDX-License-Identifier: MIT */
#include "proc_file.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

uint64_t proc_file_number(pid_t pid, const char *file, const char *label,
                          int base)
{
    char path[64], text[4096];
    snprintf(path, sizeof(path), "/proc/%ld/%s", (long)pid, file);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    ssize_t n = read(fd, text, sizeof(text) - 1);
    close(fd);
    text[n > 0 ? n : 0] = '\0';
    const char *at = strstr(text, label);
    return at != NULL ? strtoull(at + strlen(label), NULL, base) : 0;
}

/* The first number in statm is the address space. */
int64_t proc_file_rss(pid_t pid)
{
    return (int64_t)proc_file_number(pid, "statm", " ", 10) *
           sysconf(_SC_PAGESIZE);
}
