/* SPDX-License-Identifier: MIT */
/* Open files: each process of a worker takes some, and a run that finds none
 * left fails. So the worker raises its limit for all slots, and warns if it
 * cannot. Programs that run broadcasts take no slot; they get what is left. */
#include <dirent.h>
#include <sys/resource.h>

#include "stint_worker.h"

/* The files assumed to be open at the start if there is no /proc. */
#define FILES_UNKNOWN 32

static int64_t files_count(void)
{
    DIR *dir = opendir("/proc/self/fd");
    int64_t n = -3; /* ".", ".." and dir itself */
    if (dir == NULL)
        return FILES_UNKNOWN;
    while (readdir(dir) != NULL)
        n++;
    closedir(dir);
    return n;
}

/* Returns how many resident processes there may be. */
static int64_t files_residents(const struct config *c)
{
    int64_t n = 0;
    for (int i = 0; i < c->n_pools; i++)
        n += c->pools[i]->processes > 0 ? c->pools[i]->processes
                                        : c->concurrency;
    return n;
}

/* Raises the soft limit as far as needed and possible. Returns it. */
static int64_t files_limit(int64_t wanted)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) < 0)
        return INT64_MAX;
    if (limit.rlim_cur < (rlim_t)wanted && limit.rlim_cur < limit.rlim_max) {
        struct rlimit more = limit;
        more.rlim_cur =
            (rlim_t)wanted < limit.rlim_max ? (rlim_t)wanted : limit.rlim_max;
        if (setrlimit(RLIMIT_NOFILE, &more) == 0)
            limit = more;
    }
    return limit.rlim_cur > INT64_MAX ? INT64_MAX : (int64_t)limit.rlim_cur;
}

void files_reserve(stint_worker *sw, struct config *c)
{
    int64_t *n_open = &sw->files_open;
    int64_t slots = config_count(c, EXECUTOR_PROGRAM) > 0 ? c->concurrency : 0;
    int64_t n = slots + files_residents(c);
    if (*n_open == 0)
        *n_open = files_count();
    int64_t others = *n_open + FILES_KEPT;
    int64_t limit = files_limit(others + (n + CASTS_LEAST) * RUN_FILES);
    /* One file of each run is open only for a moment, and is not counted
     * here. */
    int64_t needed = *n_open + slots * (RUN_FILES - 1);
    if (slots > 0 && limit < needed)
        log_warn(&sw->log, log_event("open_files"),
                 log_n("concurrency", c->concurrency), log_n("needed", needed),
                 log_n("limit", limit),
                 log_text("advice", "raise ulimit -Hn, or lower the "
                                    "concurrency"));
    int64_t casts = (limit - others) / RUN_FILES - n;
    c->casts = casts < 1                 ? 1
               : casts > CONCURRENCY_MAX ? CONCURRENCY_MAX
                                         : (int)casts;
}
