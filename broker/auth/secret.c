/* SPDX-License-Identifier: MIT */
#define _GNU_SOURCE /* explicit_bzero, O_CLOEXEC */
#include "secret.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#define SECRET_GROUPS_MAX 256 /* with more it goes by the first alone */

int secret_make(char text[static SECRET_TEXT + 1])
{
    static const char digits[] = "0123456789abcdef";
    unsigned char bytes[SECRET_BYTES];
    if (getrandom(bytes, sizeof(bytes), 0) != (ssize_t)sizeof(bytes))
        return -1;
    for (size_t i = 0; i < sizeof(bytes); i++) {
        text[2 * i] = digits[bytes[i] >> 4];
        text[2 * i + 1] = digits[bytes[i] & 15];
    }
    text[SECRET_TEXT] = '\0';
    explicit_bzero(bytes, sizeof(bytes));
    return 0;
}

int secret_is(const char *given, const char *wanted)
{
    size_t n = strlen(given), m = strlen(wanted);
    volatile unsigned char differs = n != m || m == 0;
    for (size_t i = 0; i < n; i++)
        differs |= (unsigned char)(given[i] ^ wanted[m > 0 ? i % m : 0]);
    return !differs;
}

void secret_forget(void *bytes, size_t len)
{
    explicit_bzero(bytes, len);
}

/* Accept files of root that one of our groups may read. This is how Kubernetes
 * gives secrets to other users (fsGroup). */
static int is_of_our_group(const struct stat *st)
{
    gid_t groups[SECRET_GROUPS_MAX];
    if (st->st_uid != 0 || (st->st_mode & 0037) != 0)
        return 0;
    if (st->st_gid == getegid())
        return 1;
    int n = getgroups(SECRET_GROUPS_MAX, groups);
    for (int i = 0; i < n; i++)
        if (groups[i] == st->st_gid)
            return 1;
    return 0;
}

static int secret_may_read(int fd, char *why)
{
    struct stat st;
    if (fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
        snprintf(why, TEXT_FILE_WHY, "it is no file");
    else if (st.st_uid != geteuid() && st.st_uid != 0)
        snprintf(why, TEXT_FILE_WHY, "it belongs to somebody else");
    else if ((st.st_mode & 0077) != 0 && !is_of_our_group(&st))
        snprintf(why, TEXT_FILE_WHY, "others may read or change it: chmod 600");
    else
        return 0;
    return -1;
}

char *secret_read(const char *path, size_t most, char why[static TEXT_FILE_WHY])
{
    size_t len = 0;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) {
        snprintf(why, TEXT_FILE_WHY, "%s", strerror(errno));
        return NULL;
    }
    char *text = secret_may_read(fd, why) == 0
                     ? text_file_load(fd, most, &len, why)
                     : NULL;
    close(fd);
    if (text != NULL && strlen(text) != len) {
        snprintf(why, TEXT_FILE_WHY,
                 "it is not a text file: it has a NUL byte");
        secret_forget(text, len);
        free(text);
        return NULL;
    }
    return text;
}
