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

/* Returns where the last name of an exception in the text stands, or NULL. */
static const char *exception_find(const char *text)
{
    const char *found = NULL;
    for (const char *at = text; (at = strchr(at, 'E')) != NULL; at++)
        if (strncmp(at, "Error: ", 7) == 0 ||
            strncmp(at, "Exception: ", 11) == 0)
            found = at;
    return found;
}

static char *line_copy(char *to, size_t cap, const char *at, const char *end)
{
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

char *last_line(char *to, size_t cap, const char *text)
{
    text = text != NULL ? text : "";
    const char *end, *at = exception_find(text);
    if (at == NULL) {
        at = line_find(text, &end);
        return line_copy(to, cap, at, end);
    }
    end = at + strcspn(at, "\r\n");
    while (at > text && at[-1] != '\n')
        at--;
    return line_copy(to, cap, at, end);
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
    line_copy(cut + len, max + 1 - len, at, end);
}
