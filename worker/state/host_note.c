/* SPDX-License-Identifier: MIT */
/* A note is one line of a fixed length, which is overwritten in place and never
 * synced. A note that is lost or old only hides a loss, and feigns none. */
#include "host_note.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "redis/info.h"
#include "text/sha1.h"

#define FOLDER     "heartbeats/"
#define NAME_LEN   40 /* a SHA-1 in hex */
#define LINE_LEN   34
#define KEPT_S     86400
#define SWEEP_MAX  1000 /* how many notes one start looks at */
#define OPEN_FLAGS (O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)

static void old_notes_delete(const char *folder)
{
    DIR *dir = opendir(folder);
    if (dir == NULL)
        return;
    const struct dirent *e;
    for (int i = 0; i < SWEEP_MAX && (e = readdir(dir)) != NULL; i++) {
        struct stat st;
        if (strlen(e->d_name) == NAME_LEN &&
            fstatat(dirfd(dir), e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
            st.st_mtime < time(NULL) - KEPT_S)
            (void)unlinkat(dirfd(dir), e->d_name, 0);
    }
    (void)closedir(dir);
}

static void note_read(struct host_note *n)
{
    char line[LINE_LEN + 1] = "", *end;
    int fd = open(n->path, O_RDONLY | OPEN_FLAGS);
    if (fd < 0)
        return;
    if (read(fd, line, LINE_LEN) == LINE_LEN) {
        int64_t ms = strtoll(line, &end, 10);
        n->heard_ms = ms > 0 ? ms : 0;
        n->heard_life = strtoull(end, NULL, 16);
    }
    (void)close(fd);
}

void host_note_open(struct host_note *n, const char *host,
                    const struct conf *conf)
{
    struct stint_err ignored = {0};
    char folder[HOME_PATH_CAP], place[1024], name[NAME_LEN + 1];
    if (home_path(folder, FOLDER, &ignored) < 0 ||
        home_make(folder, &ignored) < 0)
        return;
    snprintf(place, sizeof(place), "%.64s %s %d %s %d %s %s", host, conf->host,
             conf->port, conf->path, conf->db, conf->master, conf->name_space);
    sha1_hex(place, strlen(place), name);
    if (snprintf(n->path, sizeof(n->path), "%s%s", folder, name) >=
        (int)sizeof(n->path)) {
        *n->path = '\0';
        return;
    }
    old_notes_delete(folder);
    note_read(n);
}

void host_note_see_info(struct host_note *n, const char *info)
{
    n->life = 0;
    /* A cluster has one run_id for each primary, in any order. */
    while ((info = info_find(info, "run_id")) != NULL) {
        char digits[17];
        snprintf(digits, sizeof(digits), "%.16s", info);
        n->life ^= strtoull(digits, NULL, 16);
    }
}

void host_note_write(const struct host_note *n, int64_t redis_ms)
{
    char line[2 * LINE_LEN];
    if (*n->path == '\0')
        return;
    int fd = open(n->path, O_WRONLY | O_CREAT | OPEN_FLAGS, 0600);
    if (fd < 0)
        return;
    snprintf(line, sizeof(line), "%016" PRId64 " %016" PRIx64 "\n", redis_ms,
             n->life);
    if (write(fd, line, LINE_LEN) != LINE_LEN)
        (void)unlink(n->path);
    (void)close(fd);
}
