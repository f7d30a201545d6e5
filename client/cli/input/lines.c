/* SPDX-License-Identifier: MIT */
#include "lines.h"

#include <string.h>

int lines_open(struct lines *l, const char *path)
{
    l->number = 0;
    l->fault[0] = '\0';
    return source_open(&l->in, path, false);
}

ssize_t lines_next(struct lines *l)
{
    size_t len = 0, solid = 0; /* without blanks at the end */
    int c;
    l->number = l->in.line;
    while ((c = source_next(&l->in)) >= 0 && (c != '\n' || !solid)) {
        if (c == '\n') {
            len = 0;
            l->number = l->in.line;
            continue;
        }
        if (len == LINE_BYTES_MAX) {
            snprintf(l->fault, sizeof l->fault, "longer than %d bytes",
                     LINE_BYTES_MAX);
            return -1;
        }
        l->text[len++] = (char)c;
        if (c != ' ' && c != '\t')
            solid = len;
    }
    l->text[solid] = '\0';
    memcpy(l->fault, l->in.fault, sizeof l->fault);
    return solid && !l->fault[0] ? (ssize_t)solid : -1;
}

void lines_close(struct lines *l)
{
    source_close(&l->in);
}
