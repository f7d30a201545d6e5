/* SPDX-License-Identifier: MIT */
/* Reads numbers from the files in /proc/PID. Allocates nothing. */
#ifndef STINT_WORKER_PROC_FILE_H
#define STINT_WORKER_PROC_FILE_H

#include <stdint.h>
#include <sys/types.h>

/* Returns the number behind the first `label` in the file; 0: there is none. */
uint64_t proc_file_number(pid_t pid, const char *file, const char *label,
                          int base);
/* Returns its resident memory in bytes; 0: not known. */
int64_t proc_file_rss(pid_t pid);

#endif
