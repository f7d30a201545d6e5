/* SPDX-License-Identifier: MIT */
/* Each function returns the end of what begins at `at`, or NULL if that is not
 * JSON. */
#include "json_scan.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "json_text.h"

#define DEPTH_MAX   1000
#define SAFE_DIGITS 18 /* A number with no more digits always fits. */

struct scan {
    const char *end;
    const char *fault;
};

static const char *blanks_end(const struct scan *s, const char *at)
{
    while (at < s->end &&
           (*at == ' ' || *at == '\n' || *at == '\r' || *at == '\t'))
        at++;
    return at;
}

static int is_at(const struct scan *s, const char *at, char c)
{
    return at < s->end && *at == c;
}

/* Needs at least one digit. */
static const char *digits_end(const struct scan *s, const char *first)
{
    const char *at = first;
    while (at < s->end && *at >= '0' && *at <= '9')
        at++;
    return at > first ? at : NULL;
}

/* Leaves a number that may be too large to the parser. */
static void number_check(struct scan *s, const char *at, const char *end)
{
    json_error_t why = {0};
    json_t *v = json_read(at, (size_t)(end - at), JSON_DECODE_ANY, &why);
    if (v == NULL)
        s->fault = json_fault(&why);
    json_decref(v);
}

static const char *number_end(struct scan *s, const char *begin)
{
    const char *first = begin + (*begin == '-'), *at = digits_end(s, first);
    if (at == NULL || (*first == '0' && at > first + 1))
        return NULL;
    int is_safe = at - first <= SAFE_DIGITS;
    if (is_at(s, at, '.') && (at = digits_end(s, at + 1)) == NULL)
        return NULL;
    if (is_at(s, at, 'e') || is_at(s, at, 'E')) {
        first = at + 1 + (is_at(s, at + 1, '+') || is_at(s, at + 1, '-'));
        if ((at = digits_end(s, first)) == NULL)
            return NULL;
        is_safe &= at - first <= 2;
    }
    if (!is_safe)
        number_check(s, begin, at);
    return at;
}

/* Returns the number of the escape \uXXXX at `at`, or -1. */
static long unit_read(const struct scan *s, const char *at)
{
    char hex[5] = "";
    if (s->end - at < 6 || at[0] != '\\' || at[1] != 'u')
        return -1;
    for (int i = 0; i < 4; i++)
        if (!isxdigit((unsigned char)(hex[i] = at[2 + i])))
            return -1;
    return strtol(hex, NULL, 16);
}

static const char *escape_end(struct scan *s, const char *at)
{
    if (s->end - at > 1 && memchr("\"\\/bfnrt", at[1], 8) != NULL)
        return at + 2;
    long unit = unit_read(s, at);
    if (unit < 0)
        return NULL;
    if (unit >> 10 == 0xD800 >> 10 &&
        unit_read(s, at + 6) / 1024 == 0xDC00 >> 10)
        return at + 12;
    if (unit == 0)
        s->fault = "holds text with a NUL";
    else if (unit >> 11 == 0xD800 >> 11)
        s->fault = "holds text that is not Unicode";
    return at + 6;
}

static const char *string_end(struct scan *s, const char *at)
{
    at = json_literal_end(at + 1, s->end);
    while (is_at(s, at, '\\')) {
        if ((at = escape_end(s, at)) == NULL)
            return NULL;
        at = json_literal_end(at, s->end);
    }
    return is_at(s, at, '"') ? at + 1 : NULL;
}

static const char *word_end(const struct scan *s, const char *at,
                            const char *word)
{
    size_t len = strlen(word);
    return (size_t)(s->end - at) >= len && memcmp(at, word, len) == 0 ? at + len
                                                                      : NULL;
}

static const char *value_end(struct scan *s, const char *at, int depth);

/* Includes the colon. */
static const char *key_end(struct scan *s, const char *at)
{
    at = blanks_end(s, at);
    if (!is_at(s, at, '"') || (at = string_end(s, at)) == NULL)
        return NULL;
    at = blanks_end(s, at);
    return is_at(s, at, ':') ? at + 1 : NULL;
}

static const char *list_end(struct scan *s, const char *at, int depth,
                            char closing)
{
    const char *first = blanks_end(s, at + 1);
    if (depth == DEPTH_MAX)
        return NULL;
    if (is_at(s, first, closing))
        return first + 1;
    do {
        at = closing == '}' ? key_end(s, at + 1) : at + 1;
        if (at == NULL || (at = value_end(s, at, depth + 1)) == NULL)
            return NULL;
        at = blanks_end(s, at);
    } while (is_at(s, at, ','));
    return is_at(s, at, closing) ? at + 1 : NULL;
}

static const char *value_end(struct scan *s, const char *at, int depth)
{
    if ((at = blanks_end(s, at)) == s->end)
        return NULL;
    switch (*at) {
    case '"': return string_end(s, at);
    case '{': return list_end(s, at, depth, '}');
    case '[': return list_end(s, at, depth, ']');
    case 't': return word_end(s, at, "true");
    case 'f': return word_end(s, at, "false");
    case 'n': return word_end(s, at, "null");
    default: return number_end(s, at);
    }
}

int json_scan(const char *text, size_t len, const char **fault)
{
    struct scan s = {.end = text + len};
    const char *end = value_end(&s, text, 0);
    *fault = s.fault;
    return end != NULL && blanks_end(&s, end) == s.end;
}
