/* SPDX-License-Identifier: MIT */
#include "text_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { HEAD = 4, STEP = 4096 }; /* bytes that tell the encoding; first buffer */

static ssize_t bytes_read(int fd, char *to, size_t cap, char *why)
{
    ssize_t n;
    do
        n = read(fd, to, cap);
    while (n < 0 && errno == EINTR);
    if (n < 0)
        snprintf(why, TEXT_FILE_WHY, "cannot be read: %s", strerror(errno));
    return n;
}

int text_file_mark(const char *head, size_t n)
{
    if (n >= 2 &&
        (memcmp(head, "\xff\xfe", 2) == 0 || memcmp(head, "\xfe\xff", 2) == 0))
        return -1;
    return n >= 3 && memcmp(head, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}

/* A pipe may bring its first bytes one by one. */
static ssize_t begin(struct text_file *f, char *to, size_t cap, char *why)
{
    size_t n = 0;
    ssize_t got = 1;
    while (n < HEAD && got > 0) {
        got = bytes_read(f->fd, to + n, cap - n, why);
        if (got < 0)
            return -1;
        n += (size_t)got;
    }
    f->is_begun = 1;
    int mark = text_file_mark(to, n);
    if (mark < 0) {
        snprintf(why, TEXT_FILE_WHY, "is UTF-16: save it as UTF-8");
        return -1;
    }
    n -= (size_t)mark;
    memmove(to, to + mark, n);
    return (ssize_t)n;
}

ssize_t text_file_read(struct text_file *f, char *to, size_t cap,
                       char why[static TEXT_FILE_WHY])
{
    return f->is_begun ? bytes_read(f->fd, to, cap, why)
                       : begin(f, to, cap, why);
}

/* Twice the room; not by realloc, which leaves what may be a secret behind.
 * NULL: there is no memory, and the old room is gone. */
static char *grow(char *text, size_t len, size_t *room)
{
    char *more = malloc(2 * *room);
    if (more != NULL)
        memcpy(more, text, len);
    explicit_bzero(text, len);
    free(text);
    *room *= 2;
    return more;
}

char *text_file_load(int fd, size_t most, size_t *len,
                     char why[static TEXT_FILE_WHY])
{
    struct text_file f = {.fd = fd};
    size_t room = STEP, n = 0;
    ssize_t got = 1;
    char *text = malloc(room);
    while (text != NULL && got > 0 && n <= most) {
        if (room - n <= HEAD)
            text = grow(text, n, &room);
        if (text == NULL)
            break;
        got = text_file_read(&f, text + n, room - n - 1, why);
        n += got > 0 ? (size_t)got : 0;
    }
    *len = n;
    if (text == NULL) {
        snprintf(why, TEXT_FILE_WHY, "out of memory");
        errno = ENOMEM;
        return NULL;
    }
    if (got == 0 && n <= most) {
        text[n] = '\0';
        return text;
    }
    if (got >= 0)
        snprintf(why, TEXT_FILE_WHY, "has over %zu bytes", most);
    explicit_bzero(text, n); /* it may be a secret */
    free(text);
    errno = 0;
    return NULL;
}

size_t text_file_trim(const char *text, size_t len)
{
    if (len > 0 && text[len - 1] == '\n') {
        len--;
        if (len > 0 && text[len - 1] == '\r')
            len--;
    }
    return len;
}
