/* SPDX-License-Identifier: MIT */
/* The worker's loop waits for this walk, so it has bounds. It goes generation by
 * generation, and so the bounds leave out the most distant processes. It does
 * not read smaps_rollup, whose cost grows with the memory of a process. */
#include "proc_tree.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>

#include "proc_file.h"

#define PROCESSES_MAX 1024
#define THREADS_MAX   512 /* that are asked for their children */

struct tree {
    pid_t pids[PROCESSES_MAX];
    int n, n_threads;
};

static void thread_read(struct tree *t, pid_t pid, const char *thread)
{
    char path[320], word[16];
    snprintf(path, sizeof(path), "/proc/%ld/task/%s/children", (long)pid,
             thread);
    FILE *list = fopen(path, "re");
    t->n_threads++;
    if (list == NULL)
        return;
    while (t->n < PROCESSES_MAX && fscanf(list, "%15s", word) == 1)
        t->pids[t->n++] = (pid_t)strtol(word, NULL, 10);
    fclose(list);
}

static void children_add(struct tree *t, pid_t pid)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%ld/task", (long)pid);
    DIR *threads = opendir(path);
    if (threads == NULL)
        return;
    for (struct dirent *d;
         t->n_threads < THREADS_MAX && (d = readdir(threads)) != NULL;)
        if (d->d_name[0] != '.')
            thread_read(t, pid, d->d_name);
    closedir(threads);
}

int64_t proc_tree_rss(pid_t root)
{
    struct tree t = {.pids = {root}, .n = 1};
    int64_t bytes = 0;
    for (int i = 0; i < t.n; i++) {
        bytes += proc_file_rss(t.pids[i]);
        if (t.n_threads < THREADS_MAX)
            children_add(&t, t.pids[i]);
    }
    return bytes;
}
