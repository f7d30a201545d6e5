/* SPDX-License-Identifier: MIT */
#include "target.h"

#include <event2/http.h>
#include <stdlib.h>
#include <string.h>

#include "text/utf8.h"

/* ---- Decoding ------------------------------------------------------------ */

/* Returns 1 if the text is UTF-8 without control bytes. With `blanks`, tabs and
 * line feeds are allowed. The text must end with a NUL. */
static int text_is_clean(const char *text, size_t len, int blanks)
{
    for (size_t i = 0, n; i < len; i += n) {
        unsigned char c = (unsigned char)text[i];
        n = utf8_len(text + i);
        if (n == 0 || c == 127)
            return 0;
        if (c < ' ' && !(blanks && (c == '\t' || c == '\n')))
            return 0;
    }
    return 1;
}

/* Decodes `len` bytes at `from` into *to, adds a NUL, and moves *to behind it.
 * Returns the text, or NULL if the bytes are not allowed. */
static char *text_decode(char **to, const char *from, size_t len,
                         int plus_is_blank)
{
    char *text = memcpy(*to, from, len);
    size_t size = 0, n_escapes = 0;
    text[len] = '\0';
    for (size_t i = 0; i < len; i++)
        n_escapes += from[i] == '%';
    char *decoded = evhttp_uridecode(text, plus_is_blank, &size);
    /* It copies a bad escape, and each good one shortens the text by two. */
    int is_good = decoded != NULL && size + 2 * n_escapes == len &&
                  text_is_clean(decoded, size, plus_is_blank);
    if (is_good) {
        memcpy(text, decoded, size + 1);
        *to += size + 1;
    }
    free(decoded);
    return is_good ? text : NULL;
}

/* ---- The path, the query ------------------------------------------------- */

static int segment_is_plain(const char *s)
{
    return *s != '\0' && strcmp(s, ".") != 0 && strcmp(s, "..") != 0 &&
           strpbrk(s, "/\\") == NULL;
}

/* Returns the ID of a task's GROUP%2FID, and notes the group. */
static const char *id_split(struct target *t, char *s)
{
    char *slash = strchr(s, '/');
    if (slash == NULL || t->n_segments != 3 ||
        strcmp(t->segment[2], "tasks") != 0)
        return s;
    *slash = '\0';
    t->id_group = s;
    return segment_is_plain(s) ? slash + 1 : "";
}

static int path_parse(struct target *t, char **to, const char *path, size_t len)
{
    for (size_t i = 1; len > 1;) { /* The path "/" has no segments. */
        const char *slash = memchr(path + i, '/', len - i);
        size_t end = slash != NULL ? (size_t)(slash - path) : len;
        if (t->n_segments == HTTP_SEGMENTS_MAX)
            return 414;
        char *decoded = text_decode(to, path + i, end - i, 0);
        const char *s = decoded != NULL ? id_split(t, decoded) : "";
        if (!segment_is_plain(s))
            return 400;
        t->segment[t->n_segments++] = s;
        if (slash == NULL)
            break;
        i = end + 1;
    }
    return 0;
}

static int query_parse(struct target *t, char **to, const char *query)
{
    while (*query != '\0') {
        size_t len = strcspn(query, "&");
        const char *equals = memchr(query, '=', len);
        size_t name_len = equals != NULL ? (size_t)(equals - query) : len;
        if (len > 0) {
            if (t->n_pairs == HTTP_PAIRS_MAX)
                return 414;
            const char *name = text_decode(to, query, name_len, 1);
            const char *value =
                equals != NULL
                    ? text_decode(to, equals + 1, len - name_len - 1, 1)
                    : "";
            if (name == NULL || value == NULL)
                return 400;
            t->pair[t->n_pairs].name = name;
            t->pair[t->n_pairs++].value = value;
        }
        query += len + (query[len] == '&');
    }
    return 0;
}

int target_parse(struct target *t, const char *text)
{
    size_t len = strlen(text);
    char *to = t->text;
    t->n_segments = t->n_pairs = 0;
    t->id_group = NULL;
    if (len > HTTP_TARGET_MAX)
        return 414;
    if (text[0] != '/' || memchr(text, '#', len) != NULL)
        return 400;
    size_t path_len = strcspn(text, "?");
    int status = path_parse(t, &to, text, path_len);
    if (status == 0 && text[path_len] == '?')
        status = query_parse(t, &to, text + path_len + 1);
    if (status != 0 || t->id_group == NULL || target_query(t, "group_name"))
        return status;
    if (t->n_pairs == HTTP_PAIRS_MAX)
        return 414;
    t->pair[t->n_pairs].name = "group_name";
    t->pair[t->n_pairs++].value = t->id_group;
    return 0;
}

const char *target_query(const struct target *t, const char *name)
{
    for (size_t i = 0; i < t->n_pairs; i++)
        if (strcmp(t->pair[i].name, name) == 0)
            return t->pair[i].value;
    return NULL;
}

const char *target_repeated(const struct target *t)
{
    for (size_t i = 0; i < t->n_pairs; i++)
        for (size_t k = 0; k < i; k++)
            if (strcmp(t->pair[i].name, t->pair[k].name) == 0)
                return t->pair[i].name;
    return NULL;
}

/* ---- Against a route ----------------------------------------------------- */

/* Moves to the next segment of a route's path. Returns its length, or 0 if
 * there is none. */
static size_t path_next(const char **path)
{
    if (**path == '/')
        ++*path;
    return strcspn(*path, "/");
}

int target_fits(const struct target *t, const char *path)
{
    for (size_t i = 0;; i++) {
        size_t len = path_next(&path);
        if (len == 0 || i == t->n_segments)
            return len == 0 && i == t->n_segments;
        if (path[0] != '{' && (strlen(t->segment[i]) != len ||
                               memcmp(t->segment[i], path, len) != 0))
            return 0;
        path += len;
    }
}

const char *target_segment(const struct target *t, const char *path,
                           const char *name)
{
    size_t name_len = strlen(name);
    for (size_t i = 0; i < t->n_segments; i++) {
        size_t len = path_next(&path);
        if (len == name_len + 2 && path[0] == '{' &&
            memcmp(path + 1, name, name_len) == 0)
            return t->segment[i];
        path += len;
    }
    return NULL;
}
