/* SPDX-License-Identifier: MIT */
#include "last_line.h"

#include <string.h>

#include "utf8.h"

static const char *line_find(const char *text, const char **end)
{
    const char *at = text + strlen(text);
    while (at > text && strchr(" \t\r\n", at[-1]) != NULL)
        at--;
    *end = at;
    while (at > text && at[-1] != '\n')
        at--;
    return at;
}

char *last_line(char *to, size_t cap, const char *text)
{
    const char *end, *at = line_find(text != NULL ? text : "", &end);
    size_t len = 0;
    while (at < end) {
        size_t valid = utf8_len(at), n = valid > 0 ? valid : 1;
        if (len + n >= cap)
            break;
        memcpy(to + len, valid > 0 ? at : "?", n);
        len += n;
        at += n;
    }
    to[len] = '\0';
    return to;
}

void last_line_keep(char *cut, size_t max, const char *whole)
{
    static const char gap[] = "...\n";
    const char *end, *at = line_find(whole, &end);
    if ((size_t)(at - whole) <= max / 2 || (size_t)(end - whole) <= max)
        return;
    size_t len = utf8_cut(cut, strlen(cut), max / 2);
    memcpy(cut + len, gap, sizeof gap);
    len += sizeof gap - 1;
    last_line(cut + len, max + 1 - len, at);
}
