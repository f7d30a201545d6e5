/* SPDX-License-Identifier: MIT */
/* Each function returns the end of what begins at `at`, or NULL if that is not
 * plain. */
#include "json_plain.h"

#include <string.h>

#include "json_text.h"

#define DEPTH_MAX      16
#define INTEGER_DIGITS 18 /* so many always fit into 64 bits */
#define REAL_DIGITS    15 /* so many always survive a double */

static const char *digits_end(const char *at, const char *end)
{
    while (at < end && *at >= '0' && *at <= '9')
        at++;
    return at;
}

/* Only the writer knows whether a long real needs all its digits. */
static int is_written_so(const char *at, size_t len)
{
    char text[NUMBER_TEXT_LEN] = "";
    if (len >= sizeof(text))
        return 0;
    memcpy(text, at, len);
    json_number_write(text, json_number_read(text));
    return strlen(text) == len && memcmp(text, at, len) == 0;
}

/* json_write gives reals below 0.0001 an exponent, and drops zeros at the end
 * unless the real is whole. */
static const char *number_end(const char *at, const char *end)
{
    const char *first = at + (*at == '-'), *point = digits_end(first, end);
    if (point == first || (*first == '0' && point > first + 1))
        return NULL;
    if (point == end || *point != '.')
        return point - first > INTEGER_DIGITS || (*first == '0' && first > at)
                   ? NULL
                   : point;
    const char *last = digits_end(point + 1, end);
    if (last - first > REAL_DIGITS + 1)
        return is_written_so(at, (size_t)(last - at)) ? last : NULL;
    if (last == point + 1 || (last[-1] == '0' && last > point + 2) ||
        (last - first > 6 && memcmp(first, "0.0000", 6) == 0))
        return NULL;
    return last;
}

static const char *string_end(const char *at, const char *end)
{
    at = json_literal_end(at + 1, end);
    while (end - at > 1 && *at == '\\' && memchr("\"\\bfnrt", at[1], 7))
        at = json_literal_end(at + 2, end);
    return at < end && *at == '"' ? at + 1 : NULL;
}

static const char *word_end(const char *at, const char *end, const char *word)
{
    size_t len = strlen(word);
    return (size_t)(end - at) >= len && memcmp(at, word, len) == 0 ? at + len
                                                                   : NULL;
}

static const struct json_member *member_find(const struct json_members *members,
                                             const char *key, size_t len)
{
    for (int i = 0; i < members->n; i++)
        if (members->at[i].key_len == len &&
            memcmp(members->at[i].key, key, len) == 0)
            return &members->at[i];
    return NULL;
}

static const char *value_end(const char *at, const char *end, int depth);

static const char *member_end(const char *at, const char *end, int depth,
                              struct json_members *members)
{
    const char *colon = at < end && *at == '"' ? string_end(at, end) : NULL;
    if (colon == NULL || colon == end || *colon != ':' ||
        members->n == JSON_PLAIN_KEYS)
        return NULL;
    size_t key_len = (size_t)(colon - at) - 2;
    const char *last = value_end(colon + 1, end, depth);
    if (last == NULL || member_find(members, at + 1, key_len) != NULL)
        return NULL;
    members->at[members->n++] = (struct json_member){
        at + 1, colon + 1, key_len, (size_t)(last - colon) - 1};
    return last;
}

/* Of an object, or of an array if `members` is NULL. */
static const char *list_end(const char *at, const char *end, int depth,
                            struct json_members *members)
{
    const char closing = members != NULL ? '}' : ']';
    if (members != NULL)
        members->n = 0;
    if (depth == DEPTH_MAX)
        return NULL;
    if (at + 1 < end && at[1] == closing)
        return at + 2;
    do
        at = members != NULL ? member_end(at + 1, end, depth + 1, members)
                             : value_end(at + 1, end, depth + 1);
    while (at != NULL && at < end && *at == ',');
    return at != NULL && at < end && *at == closing ? at + 1 : NULL;
}

static const char *value_end(const char *at, const char *end, int depth)
{
    struct json_members members;
    if (at == end)
        return NULL;
    switch (*at) {
    case '"': return string_end(at, end);
    case '{': return list_end(at, end, depth, &members);
    case '[': return list_end(at, end, depth, NULL);
    case 't': return word_end(at, end, "true");
    case 'f': return word_end(at, end, "false");
    case 'n': return word_end(at, end, "null");
    default: return number_end(at, end);
    }
}

int json_is_plain(const char *text, size_t len)
{
    return value_end(text, text + len, 0) == text + len;
}

int json_plain_object(const char *text, size_t len,
                      struct json_members *members)
{
    return len > 0 && *text == '{' &&
           list_end(text, text + len, 0, members) == text + len;
}

const struct json_member *json_member_find(const struct json_members *members,
                                           const char *key)
{
    return member_find(members, key, strlen(key));
}
