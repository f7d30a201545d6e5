/* SPDX-License-Identifier: MIT */
#define _GNU_SOURCE /* flock, getentropy */
#include "archive_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "err.h"

/* How the name of an unfinished file begins. Its writer holds a lock on it. */
#define UNFINISHED ".unfinished-"

/* Another archiver may delete a new file before it is locked, and a user an empty
 * folder before the file is in it. */
enum { TRIES = 3 };

void archive_word_make(char word[static ARCHIVE_WORD_CAP])
{
    uint64_t n;
    check(getentropy(&n, sizeof n) == 0);
    snprintf(word, ARCHIVE_WORD_CAP, "%016" PRIx64, n);
}

static int path_make(char path[static PATH_MAX], const char *folder,
                     const char *start, const char *rest)
{
    if (snprintf(path, PATH_MAX, "%s/%s%s", folder, start, rest) < PATH_MAX)
        return 0;
    errno = ENAMETOOLONG;
    return -1;
}

static int folder_sync(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return -1;
    /* Some network file systems cannot sync a folder, and need not. */
    int rc = fsync(fd) != 0 && errno != EINVAL ? -1 : 0, e = errno;
    close(fd);
    errno = e;
    return rc;
}

int archive_folder_prepare(const char *folder)
{
    char parent[PATH_MAX];
    if (mkdir(folder, 0700) == 0 &&
        (path_make(parent, folder, "..", "") || folder_sync(parent)))
        return -1;
    int e = errno;
    DIR *dir = opendir(folder);
    if (dir == NULL) {
        errno = errno == ENOENT ? e : errno;
        return -1;
    }
    for (const struct dirent *d; (d = readdir(dir)) != NULL;) {
        if (strncmp(d->d_name, UNFINISHED, strlen(UNFINISHED)) != 0)
            continue;
        int fd = openat(dirfd(dir), d->d_name,
                        O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0)
            unlinkat(dirfd(dir), d->d_name, 0);
        if (fd >= 0)
            close(fd);
    }
    closedir(dir);
    return access(folder, W_OK);
}

static int file_begin(struct archive_file *f, int64_t end_ms)
{
    for (int i = 0; i < TRIES && f->out == NULL; i++) {
        struct stat st;
        archive_word_make(f->word);
        if (path_make(f->path, f->folder, UNFINISHED, f->word))
            return -1;
        int fd = open(f->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (fd < 0)
            return -1;
        (void)flock(fd, LOCK_EX); /* Without locks, nobody deletes it either. */
        if (fstat(fd, &st) == 0 && st.st_nlink == 0)
            close(fd);
        else
            check((f->out = fdopen(fd, "w")) != NULL);
    }
    if (f->out == NULL) {
        errno = ENOENT;
        return -1;
    }
    check((f->zstd = ZSTD_createCCtx()) != NULL);
    ZSTD_CCtx_setParameter(f->zstd, ZSTD_c_checksumFlag, 1);
    f->first_ms = end_ms;
    return 0;
}

static int file_write(struct archive_file *f, const char *text,
                      ZSTD_EndDirective how)
{
    char room[16384];
    ZSTD_inBuffer in = {text, strlen(text), 0};
    size_t left;
    do {
        ZSTD_outBuffer out = {room, sizeof room, 0};
        left = ZSTD_compressStream2(f->zstd, &out, &in, how);
        check(!ZSTD_isError(left));
        if (fwrite(room, 1, out.pos, f->out) != out.pos)
            return -1;
    } while (in.pos < in.size || (how == ZSTD_e_end && left > 0));
    f->bytes += in.size;
    return 0;
}

int archive_file_add(struct archive_file *f, const char *line, int64_t end_ms)
{
    return (f->out == NULL && file_begin(f, end_ms)) ||
                   file_write(f, line, ZSTD_e_continue) ||
                   file_write(f, "\n", ZSTD_e_continue)
               ? -1
               : 0;
}

static struct tm time_split(int64_t ms)
{
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm = {0};
    gmtime_r(&seconds, &tm);
    return tm;
}

static int hour_path_make(char path[static PATH_MAX], const char *folder,
                          int64_t ms)
{
    char word[64];
    struct tm tm = time_split(ms);
    strftime(word, sizeof word, "%Y-%m-%dT%H", &tm);
    return path_make(path, folder, ARCHIVE_HOUR, word);
}

static int file_publish(const struct archive_file *f)
{
    char own[64], hour[PATH_MAX], final[PATH_MAX];
    struct tm tm = time_split(f->first_ms);
    snprintf(own, sizeof own, "%02d%02d-%s" ARCHIVE_LINES_END, tm.tm_min,
             tm.tm_sec, f->word);
    if (hour_path_make(hour, f->folder, f->first_ms) ||
        path_make(final, hour, f->name != NULL ? f->name : own, ""))
        return -1;
    for (int i = 1;; i++) {
        if (mkdir(hour, 0700) != 0 && errno != EEXIST)
            return -1;
        if (rename(f->path, final) == 0)
            break;
        if (errno != ENOENT || i == TRIES)
            return -1;
    }
    /* If the hour's folder is gone, a user has moved the file away already. */
    return folder_sync(hour) && errno != ENOENT ? -1 : folder_sync(f->folder);
}

int archive_file_finish(struct archive_file *f)
{
    int has_failed =
        f->out != NULL && (file_write(f, "", ZSTD_e_end) || fflush(f->out) ||
                           fsync(fileno(f->out)) || file_publish(f));
    archive_file_drop(f);
    return has_failed ? -1 : 0;
}

void archive_file_drop(struct archive_file *f)
{
    int e = errno;
    if (f->out != NULL) {
        unlink(f->path);
        fclose(f->out);
    }
    ZSTD_freeCCtx(f->zstd);
    *f = (struct archive_file){.folder = f->folder};
    errno = e;
}

int archive_value_store(const char *folder, int64_t end_ms, const char *name,
                        const char *json)
{
    struct archive_file f = {.folder = folder, .name = name};
    if (archive_file_add(&f, json, end_ms) == 0)
        return archive_file_finish(&f);
    archive_file_drop(&f);
    return -1;
}

void archive_value_delete(const char *folder, int64_t end_ms, const char *name)
{
    char hour[PATH_MAX], path[PATH_MAX];
    if (hour_path_make(hour, folder, end_ms) == 0 &&
        path_make(path, hour, name, "") == 0)
        unlink(path);
}
