/* SPDX-License-Identifier: MIT */
/* A copy is written under another name and renamed, so readers always find a
 * whole one. Only the worker may write to the directory: so no user of a task
 * can put a link there. */
#include "grant.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "confine.h"
#include "err.h"
#include "redis/url/conf.h"
#include "run/base/string_list.h"
#include "task/keyring.h"
#include "text/buf.h"

#define SECRET_BYTES_MAX (1 << 20) /* a file of many certificates */
#define URL_BYTES_MAX    32768
#define FOLDERS          3

struct grant_file {
    struct grant_file *next;
    char path[CONF_PATH_CAP];
    char from[CONF_PATH_CAP]; /* the original; "": it is `text` */
    char text[CONF_PASSWORD_CAP];
    uid_t uid;
    struct stat seen; /* the original, when it was copied */
};

/* The secrets of a conf: the member with a path, and the one with the text
 * itself. */
static const struct secret {
    const char *name;
    size_t path, text;
    int has_text;
} secrets[] = {
    {"password", offsetof(struct conf, password_file),
     offsetof(struct conf, password), 1},
    {"sentinel", offsetof(struct conf, sentinel_password_file),
     offsetof(struct conf, sentinel_password), 1},
    {"ca", offsetof(struct conf, tls_ca), 0, 0},
    {"cert", offsetof(struct conf, tls_cert), 0, 0},
    {"key", offsetof(struct conf, tls_key), 0, 0},
};

/* ---- The directory ------------------------------------------------------- */

/* Folders for the directory, the best first. NULL: this one cannot be used. */
static const char *folder(int i)
{
    const char *const folders[FOLDERS] = {"/dev/shm", getenv("TMPDIR"), "/tmp"};

    return folders[i] && folders[i][0] == '/' ? folders[i] : NULL;
}

static int dir_name(char dir[static GRANT_DIR_CAP], int i, const char *worker)
{
    int n = folder(i)
                ? snprintf(dir, GRANT_DIR_CAP, "%s/stint-%s", folder(i), worker)
                : -1;

    return n > 0 && n < GRANT_DIR_CAP ? 0 : -1;
}

/* Others may open files in it, but not list it. */
static int dir_make(const char *dir)
{
    struct stat st;

    if (mkdir(dir, 0711) < 0 && errno != EEXIST)
        return -1;
    if (lstat(dir, &st) < 0 || !S_ISDIR(st.st_mode) || st.st_uid != geteuid())
        return -1;
    return chmod(dir, 0711);
}

static int dir_open(struct grant *a, struct stint_err *err)
{
    for (int i = 0; !a->dir[0] && i < FOLDERS; i++)
        if (dir_name(a->dir, i, a->worker) < 0 || dir_make(a->dir) < 0)
            a->dir[0] = '\0';
    return a->dir[0] ? 0
                     : err_set(err, STINT_SYSTEM,
                               "no directory for the "
                               "files that clients in runs read: neither "
                               "/dev/shm nor /tmp can be written to");
}

static void dir_remove(const char *dir)
{
    struct dirent *d;
    struct stat st;
    DIR *list;

    if (lstat(dir, &st) < 0 || !S_ISDIR(st.st_mode) || st.st_uid != geteuid() ||
        !(list = opendir(dir)))
        return;
    while ((d = readdir(list)) != NULL)
        if (d->d_name[0] != '.')
            unlinkat(dirfd(list), d->d_name, 0);
    closedir(list);
    rmdir(dir);
}

void grant_sweep(const char *worker)
{
    char dir[GRANT_DIR_CAP];

    for (int i = 0; i < FOLDERS; i++)
        if (dir_name(dir, i, worker) == 0)
            dir_remove(dir);
}

/* ---- Copies -------------------------------------------------------------- */

static int original_read(struct grant_file *f, struct buf *b)
{
    char data[4096];
    ssize_t n = -1;
    int fd = open(f->from, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

    if (fd < 0)
        return -1;
    if (fstat(fd, &f->seen) == 0)
        while ((n = read(fd, data, sizeof(data))) > 0)
            if (buf_add(b, data, (size_t)n) < 0) {
                errno = EFBIG;
                break;
            }
    close(fd);
    return n == 0 ? 0 : -1;
}

static int copy_write(const struct grant_file *f, const struct buf *b)
{
    char fresh[CONF_PATH_CAP + 4];
    int fd;

    snprintf(fresh, sizeof(fresh), "%s.new", f->path);
    unlink(fresh);
    fd = open(fresh, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0400);
    if (fd < 0)
        return -1;
    int is_written =
        write(fd, b->data, b->len) == (ssize_t)b->len &&
        (f->uid == geteuid() || fchown(fd, f->uid, (gid_t)-1) == 0);
    close(fd);
    return is_written ? rename(fresh, f->path) : -1;
}

static int copy_make(struct grant_file *f, struct stint_err *err)
{
    struct buf b;

    buf_init(&b, SECRET_BYTES_MAX);
    int rc = f->from[0] ? original_read(f, &b) : buf_add_str(&b, f->text);
    if (rc < 0)
        err_errno(err, "cannot read %.100s", f->from);
    else if ((rc = copy_write(f, &b)) < 0)
        err_errno(err, "cannot write %.120s", f->path);
    if (b.len > 0)
        explicit_bzero(b.data, b.len);
    buf_close(&b);
    return rc;
}

static int copy_is_old(const struct grant_file *f)
{
    struct stat st;

    if (lstat(f->path, &st) < 0)
        return 1;
    return f->from[0] && stat(f->from, &st) == 0 &&
           (st.st_ino != f->seen.st_ino || st.st_size != f->seen.st_size ||
            st.st_mtim.tv_sec != f->seen.st_mtim.tv_sec ||
            st.st_mtim.tv_nsec != f->seen.st_mtim.tv_nsec);
}

/* Finds or makes a copy for a user. Returns its path. NULL: err is set. */
static const char *copy_take(struct grant *a, const char *name, uid_t uid,
                             const char *text, const char *from,
                             struct stint_err *err)
{
    char path[CONF_PATH_CAP];
    struct grant_file *f = a->files;

    if (dir_open(a, err) < 0)
        return NULL;
    snprintf(path, sizeof(path), "%s/%u.%s", a->dir, (unsigned)uid, name);
    while (f && strcmp(f->path, path) != 0)
        f = f->next;
    if (f)
        return f->path;
    f = calloc(1, sizeof(*f));
    if (!f) {
        err_set(err, STINT_NOMEM, "out of memory");
        return NULL;
    }
    memcpy(f->path, path, sizeof(path));
    snprintf(f->from, sizeof(f->from), "%s", from);
    snprintf(f->text, sizeof(f->text), "%s", text);
    f->uid = uid;
    if (copy_make(f, err) < 0) {
        free(f);
        return NULL;
    }
    f->next = a->files;
    a->files = f;
    return f->path;
}

/* ---- The URL ------------------------------------------------------------- */

/* Makes the path absolute, as a run may have another working directory. */
static int path_complete(char path[static CONF_PATH_CAP], struct stint_err *err)
{
    char dir[CONF_PATH_CAP], whole[2 * CONF_PATH_CAP];

    if (path[0] == '/' || path[0] == '\0')
        return 0;
    if (!getcwd(dir, sizeof(dir)) ||
        snprintf(whole, sizeof(whole), "%s/%s", dir, path) >= CONF_PATH_CAP)
        return err_set(err, STINT_INVALID, "the path of %.100s is too long",
                       path);
    memcpy(path, whole, CONF_PATH_CAP);
    return 0;
}

static int is_file(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 && S_ISREG(st.st_mode);
}

/* Replaces a secret by a path that the run's user can read. */
static int secret_folder(struct grant *a, struct conf *to,
                         const struct secret *s, uid_t uid,
                         struct stint_err *err)
{
    char *path = (char *)to + s->path, none[] = "";
    char *text = s->has_text ? (char *)to + s->text : none;
    const char *copy;

    if (path_complete(path, err) < 0)
        return -1;
    if (*text == '\0' && (uid == geteuid() || !is_file(path)))
        return 0;
    copy = copy_take(a, s->name, uid, text, path, err);
    if (!copy)
        return -1;
    snprintf(path, CONF_PATH_CAP, "%s", copy);
    if (s->has_text)
        *text = '\0';
    return 0;
}

/* Without the worker's keys a run would queue its tasks as plain text. */
static int keys_folder(struct grant *a, struct confine *c, uid_t uid,
                       struct stint_err *err)
{
    char own[CONF_PATH_CAP];
    const char *path = keyring_path();

    if (!path)
        return 0;
    if (snprintf(own, sizeof(own), "%s", path) >= CONF_PATH_CAP)
        return err_set(err, STINT_INVALID, "STINT_KEY_FILE is too long");
    if (path_complete(own, err) < 0)
        return -1;
    path = uid == geteuid() ? own : copy_take(a, "keyring", uid, "", own, err);
    if (!path)
        return -1;
    free(c->keys);
    c->keys = string_entry("STINT_KEY_FILE", path);
    return c->keys ? 0 : err_set(err, STINT_NOMEM, "out of memory");
}

static int url_make(struct grant *a, struct confine *c, struct stint_err *err)
{
    struct conf to = *a->conf;
    uid_t uid = confine_is_strange(c) ? c->user.uid : geteuid();
    struct buf b;

    for (size_t i = 0; i < sizeof(secrets) / sizeof(*secrets); i++)
        if (secret_folder(a, &to, &secrets[i], uid, err) < 0)
            return -1;
    if (keys_folder(a, c, uid, err) < 0)
        return -1;
    buf_init(&b, URL_BYTES_MAX);
    if (buf_add_str(&b, "STINT_URL=") < 0 || conf_write_url(&to, &b) < 0) {
        buf_close(&b);
        return err_set(err, STINT_NOMEM, "out of memory");
    }
    free(c->access);
    c->access = buf_take(&b);
    return 0;
}

int grant_give(struct grant *a, struct confine *c, struct stint_err *err)
{
    if (!a->conf || c->may_queue == QUEUE_NO ||
        (c->may_queue == QUEUE_BY_USER && confine_is_strange(c)))
        return 0;
    return url_make(a, c, err) < 0 ? err_wrap(err, "may_queue") : 0;
}

/* ---- Its life ------------------------------------------------------------ */

int64_t grant_tick(struct grant *a, int64_t now_ms, int64_t every_ms, int *rc,
                   struct stint_err *err)
{
    *rc = 0;
    if (!a->files)
        return INT64_MAX;
    if (now_ms < a->next_ms)
        return a->next_ms;
    a->next_ms = now_ms + every_ms;
    for (struct grant_file *f = a->files; f; f = f->next)
        if (copy_is_old(f) && (dir_make(a->dir) < 0 || copy_make(f, err) < 0))
            *rc = -1;
    return a->next_ms;
}

void grant_close(struct grant *a)
{
    while (a->files) {
        struct grant_file *f = a->files;

        a->files = f->next;
        explicit_bzero(f->text, sizeof(f->text));
        free(f);
    }
    if (a->dir[0])
        dir_remove(a->dir);
    a->dir[0] = '\0';
}
