/* SPDX-License-Identifier: MIT */
#define _GNU_SOURCE /* getdelim, CLOCK_BOOTTIME */
#include "offspring.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "orphan.h"
#include "time/clock.h"

#define DEPTH_MAX   32 /* generations; each keeps two files open */
#define FLAGS_FIELD 9  /* in /proc/PID/stat */
#define START_FIELD 22
#define PF_EXITING  4   /* one of these flags */
#define TRUST_MS    500 /* In more time, the pids may come round again. */

enum owner { OWNER_UNKNOWN, OWNER_RUN, OWNER_OTHER };

struct search {
    struct offspring *o;
    int signal_number;
    int64_t began; /* the run, in clock ticks since the boot */
};

/* ---- One process --------------------------------------------------------- */

static FILE *proc_open(pid_t pid, const char *file)
{
    char path[320];
    snprintf(path, sizeof(path), "/proc/%ld/%s", (long)pid, file);
    return fopen(path, "re");
}

/* A number from its file `stat`. -1: it has ended. */
static int64_t stat_read(pid_t pid, int wanted)
{
    char text[1024];
    FILE *file = proc_open(pid, "stat");
    if (file == NULL)
        return -1;
    text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
    fclose(file);
    const char *at = strrchr(text, ')'); /* the end of field 2 */
    if (at == NULL || at[1] == '\0' || at[2] == 'Z' || at[2] == 'X')
        return -1;
    for (int field = 2; at != NULL && field < wanted; field++)
        at = strchr(at + 1, ' ');
    return at != NULL ? strtoll(at, NULL, 10) : -1;
}

/* When it began, in clock ticks since the boot. -1: it has ended. */
static int64_t began_read(pid_t pid)
{
    return stat_read(pid, START_FIELD);
}

static enum owner owner_read(pid_t pid, const char *run)
{
    static const char name[] = "STINT_RUN=";
    enum owner owner = OWNER_UNKNOWN;
    FILE *file = proc_open(pid, "environ");
    char *entry = NULL;
    size_t cap = 0;
    if (file == NULL)
        return owner;
    while (owner == OWNER_UNKNOWN && getdelim(&entry, &cap, '\0', file) > 0)
        if (strncmp(entry, name, strlen(name)) == 0)
            owner = strcmp(entry + strlen(name), run) == 0 ? OWNER_RUN
                                                           : OWNER_OTHER;
    free(entry);
    fclose(file);
    return owner;
}

/* A process that is ending gives up its memory first, and with it the
 * environment that named its run. It keeps its files and locks until later. */
static int is_ending(pid_t pid)
{
    int64_t flags = stat_read(pid, FLAGS_FIELD);
    return flags < 0 || (flags & PF_EXITING) != 0;
}

static void children_visit(const struct search *s, pid_t pid, enum owner owner,
                           int depth, uint64_t brand);

/* Its children come first: after its end they have another parent. */
static void process_visit(const struct search *s, pid_t pid, enum owner owner,
                          int depth)
{
    s->o->has_none = 0;
    int64_t began = pid != getpid() ? began_read(pid) : -1;
    if (began < 0)
        return;
    if (began >= s->began && owner == OWNER_UNKNOWN)
        owner = owner_read(pid, s->o->run);
    if (depth < DEPTH_MAX && owner != OWNER_OTHER)
        children_visit(s, pid, owner, depth + 1, 0);
    if (began < s->began || owner == OWNER_OTHER)
        return;
    int is_unclear = owner == OWNER_UNKNOWN && !s->o->is_alone;
    if (is_unclear && is_ending(pid))
        s->o->n_ending++;
    else if (is_unclear)
        s->o->n_unclear++;
    else if (kill(pid, s->signal_number) == 0)
        s->o->n_own++;
    else /* it has ended, or is another user's */
        s->o->n_unclear += began_read(pid) >= 0;
}

/* ---- Many ---------------------------------------------------------------- */

/* Each thread lists its own. With a brand, only those that have it count. */
static void children_visit(const struct search *s, pid_t pid, enum owner owner,
                           int depth, uint64_t brand)
{
    char path[300], *word = NULL;
    size_t cap = 0;
    snprintf(path, sizeof(path), "/proc/%ld/task", (long)pid);
    DIR *threads = opendir(path);
    if (threads == NULL)
        return;
    for (struct dirent *d; (d = readdir(threads)) != NULL;) {
        snprintf(path, sizeof(path), "task/%s/children", d->d_name);
        FILE *list = d->d_name[0] != '.' ? proc_open(pid, path) : NULL;
        if (list == NULL)
            continue;
        while (getdelim(&word, &cap, ' ', list) > 0) {
            pid_t child = (pid_t)strtol(word, NULL, 10);
            if (child > 1 && child != s->o->root &&
                (brand == 0 || orphan_brand(child) == brand))
                process_visit(s, child, owner, depth);
        }
        fclose(list);
    }
    free(word);
    closedir(threads);
}

static void all_visit(const struct search *s)
{
    DIR *all = opendir("/proc");
    if (all == NULL)
        return;
    for (struct dirent *d; (d = readdir(all)) != NULL;) {
        pid_t pid = (pid_t)strtol(d->d_name, NULL, 10);
        if (pid <= 1 || pid == s->o->root)
            continue;
        if (s->o->brand != 0 && orphan_brand(pid) == s->o->brand)
            process_visit(s, pid, OWNER_UNKNOWN, DEPTH_MAX);
        if (s->o->brand != 0 || began_read(pid) < s->began)
            continue;
        enum owner owner = owner_read(pid, s->o->run);
        if (owner == OWNER_RUN)
            process_visit(s, pid, OWNER_RUN, 0);
        else if (owner == OWNER_UNKNOWN && is_ending(pid))
            s->o->n_ending++;
    }
    closedir(all);
}

void offspring_signal(struct offspring *o, int signal_number)
{
    struct timespec now;
    clock_gettime(CLOCK_BOOTTIME, &now);
    /* Both clocks were rounded down, so the run may be 1 ms older. */
    int64_t began_ms =
        now.tv_sec * 1000 + now.tv_nsec / 1000000 - o->age_ms - 1;
    const struct search s = {o, signal_number,
                             began_ms * sysconf(_SC_CLK_TCK) / 1000};
    o->n_own = o->n_unclear = o->n_ending = o->has_none = 0;
    if (o->root == 0 || (o->brand != 0 && !o->is_adopted) ||
        access("/proc/thread-self/children", R_OK) < 0) {
        all_visit(&s);
        return;
    }
    o->has_none = 1;
    if (o->brand != 0) /* the worker has adopted these */
        children_visit(&s, getpid(), OWNER_UNKNOWN, 0, o->brand);
    children_visit(&s, o->root, OWNER_UNKNOWN, 0, 0);
    if (o->brand != 0 && o->n_own == 0) /* it may have adopted more meanwhile */
        children_visit(&s, getpid(), OWNER_UNKNOWN, 0, o->brand);
}

/* Returns the pid that the kernel has given out last, or 0 if it does not tell. */
static long last_pid_read(void)
{
    char text[24] = "";
    int fd = open("/proc/sys/kernel/ns_last_pid", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    ssize_t n = read(fd, text, sizeof(text) - 1);
    close(fd);
    return n > 0 ? strtol(text, NULL, 10) : 0;
}

int offspring_may_exist(int64_t since_mono_ms)
{
    /* The last pid has stayed the same from one of these times to the other. */
    static thread_local struct {
        long pid;
        int64_t from_ms, to_ms;
    } quiet;
    long pid = last_pid_read();
    int64_t now_ms = clock_mono_ms();
    if (pid == 0 || pid != quiet.pid || now_ms - quiet.to_ms > TRUST_MS)
        quiet.from_ms = now_ms;
    quiet.pid = pid;
    quiet.to_ms = now_ms;
    return quiet.from_ms >= since_mono_ms;
}
