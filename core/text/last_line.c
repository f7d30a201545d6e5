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

/* Tells whether a line leaves its message to the next ones. */
static int is_heading(const char *at, const char *end)
{
    while (end > at + 1 && end[-1] == ' ')
        end--;
    return strchr("[{:", end[-1]) != NULL;
}

/* Appends the lines, with one blank before each. */
static char *lines_append(char *to, size_t cap, const char *at)
{
    size_t len = strlen(to);
    while (*(at += strspn(at, " \t\r\n")) != '\0' && len + 2 < cap) {
        size_t n = strcspn(at, "\r\n");
        if (len > 0 && to[len - 1] != ' ')
            to[len++] = ' ';
        line_copy(to + len, cap - len, at, at + n);
        len += n;
        at += n;
    }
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
    line_copy(to, cap, at, end);
    return is_heading(at, end) ? lines_append(to, cap, end) : to;
}

char *error_line(char *to, size_t cap, const char *error)
{
    static const char *const printed[] = {"exit status ", "killed by signal ",
                                          "Traceback ("};
    const char *at = error != NULL ? error + strspn(error, " \t\r\n") : "";
    const char *end = at + strcspn(at, "\r\n");
    for (size_t i = 0; i < sizeof(printed) / sizeof(*printed); i++) {
        const char *found = strstr(at, printed[i]);
        if (found != NULL && found < end)
            return last_line(to, cap, at);
    }
    line_copy(to, cap, at, end);
    return at < end && is_heading(at, end) ? lines_append(to, cap, end) : to;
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
