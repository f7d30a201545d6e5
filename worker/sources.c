/* SPDX-License-Identifier: MIT */
/* Notices that source files have changed. It polls: inotify misses changes in
 * the shared folders of containers and virtual machines. */
#define _GNU_SOURCE /* DT_DIR */
#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "stint_worker.h"
#include "time/clock.h"

#define LOOK_MS     300
#define REST_FACTOR 20 /* rests so many times as long as a look took */
#define ENTRIES_MAX 20000
#define DEPTH_MAX   16

struct look {
    uint64_t sum; /* of a hash of each file: their order does not count */
    int n_entries;
};

static int is_source(const char *name)
{
    static const char *const ends[] = {".py", ".js",  ".mjs", ".cjs",
                                       ".ts", ".mts", ".cts"};
    const char *end = strrchr(name, '.');
    for (size_t i = 0; end != NULL && i < sizeof(ends) / sizeof(*ends); i++)
        if (strcmp(end, ends[i]) == 0)
            return 1;
    return 0;
}

static int is_skipped(const char *name)
{
    return name[0] == '.' || strcmp(name, "node_modules") == 0 ||
           strcmp(name, "site-packages") == 0 ||
           strcmp(name, "__pycache__") == 0;
}

static void file_look(struct look *look, int dir_fd, const char *name)
{
    struct stat s;
    if (fstatat(dir_fd, name, &s, 0) == 0)
        look->sum += ((uint64_t)s.st_ctim.tv_sec * 1000000000 +
                      (uint64_t)s.st_ctim.tv_nsec + (uint64_t)s.st_size) *
                     (2 * (uint64_t)s.st_ino + 1);
}

static void folder_look(struct look *look, int dir_fd, const char *name,
                        int depth)
{
    int fd = openat(dir_fd, name,
                    O_DIRECTORY | O_CLOEXEC | (depth > 0 ? O_NOFOLLOW : 0));
    if (fd < 0)
        return;
    DIR *dir = fdopendir(fd);
    if (dir == NULL) {
        close(fd);
        return;
    }
    for (const struct dirent *e = readdir(dir);
         e != NULL && ++look->n_entries <= ENTRIES_MAX; e = readdir(dir)) {
        if (is_skipped(e->d_name))
            continue;
        if (e->d_type != DT_DIR && is_source(e->d_name))
            file_look(look, fd, e->d_name);
        else if (e->d_type != DT_REG && depth < DEPTH_MAX)
            folder_look(look, fd, e->d_name, depth + 1);
    }
    closedir(dir);
}

int sources_have_changed(stint_worker *sw, int64_t now_ms)
{
    struct look look = {0};
    int is_first = sw->sources_mono_ms == 0;
    if (sw->watch == NULL || now_ms < sw->sources_mono_ms)
        return 0;
    if (sw->config_path != NULL)
        file_look(&look, AT_FDCWD, sw->config_path);
    folder_look(&look, AT_FDCWD, sw->watch, 0);
    if (is_first && look.n_entries > ENTRIES_MAX)
        log_warn(&sw->log, log_event("reload"), log_n("most", ENTRIES_MAX),
                 log_text("text", "too many files: some are not watched"));
    int have_changed = !is_first && look.sum != sw->sources_sum;
    sw->sources_sum = look.sum;
    sw->sources_mono_ms =
        now_ms + LOOK_MS + REST_FACTOR * (clock_mono_ms() - now_ms);
    return have_changed;
}
