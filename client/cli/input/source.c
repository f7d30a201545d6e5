/* SPDX-License-Identifier: MIT */
/* Copies a pipe to a temporary file while it reads it. So an error is reported
 * before the pipe has ended. */
#include "source.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli.h"

enum { SOURCE_BYTES = 65536 };

int source_open(struct source *s, const char *path, bool twice)
{
    struct stat st;
    bool is_stdin = !strcmp(path, "-");
    *s = (struct source){.line = 1, .column = 1};
    s->file.fd = is_stdin ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    if (s->file.fd < 0)
        return -1;
    bool is_file = !is_stdin && !fstat(s->file.fd, &st) && S_ISREG(st.st_mode);
    s->copy = twice && !is_file ? tmpfile() : NULL;
    if (twice && !is_file && !s->copy) {
        int e = errno;
        source_close(s);
        errno = e;
        return -1;
    }
    s->bytes = memory_new(SOURCE_BYTES, 1);
    return 0;
}

static bool source_fill(struct source *s)
{
    s->file.is_begun |= s->is_raw; /* Then no byte order mark is looked for. */
    ssize_t n = s->fault[0] ? -1
                            : text_file_read(&s->file, s->bytes, SOURCE_BYTES,
                                             s->fault);
    s->at = 0;
    s->n = n > 0 ? (size_t)n : 0;
    if (s->copy && n >= 0 &&
        (fwrite(s->bytes, 1, s->n, s->copy) != s->n ||
         (!n && fflush(s->copy)))) {
        snprintf(s->fault, sizeof s->fault, "cannot be copied: %s",
                 strerror(errno));
        s->n = 0;
    }
    return s->n > 0;
}

int source_next(struct source *s)
{
    for (;;) {
        if (s->at == s->n && !source_fill(s))
            return -1;
        if (s->most > 0 && ++s->n_taken > 2 * s->most) {
            snprintf(s->fault, sizeof s->fault, "longer than %zu bytes",
                     s->most);
            return -1;
        }
        char c = s->bytes[s->at++];
        if (s->is_raw)
            return (unsigned char)c;
        bool is_rest = c == '\n' && s->after_cr;
        s->after_cr = c == '\r';
        if (is_rest)
            continue;
        s->column++;
        if (c != '\r' && c != '\n')
            return (unsigned char)c;
        s->column = 1;
        s->line++;
        return '\n';
    }
}

void source_back(struct source *s)
{
    s->at--;
    s->column--;
}

static void file_close(struct source *s)
{
    if (s->file.fd != STDIN_FILENO)
        close(s->file.fd);
}

void source_rewind(struct source *s)
{
    if (s->copy) {
        file_close(s);
        s->file.fd = dup(fileno(s->copy));
        fclose(s->copy);
        s->copy = NULL;
    }
    lseek(s->file.fd, 0, SEEK_SET);
    s->file.is_begun = 0;
    s->at = s->n = 0;
    s->line = s->column = 1;
    s->after_cr = false;
}

void source_close(struct source *s)
{
    if (s->copy)
        fclose(s->copy);
    if (s->file.fd >= 0)
        file_close(s);
    free(s->bytes);
}
