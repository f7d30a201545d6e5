/* SPDX-License-Identifier: MIT */
/* Recognises plain JSON: text that json_write would write again byte for byte
 * after jansson has read it, and that has no key twice. Plain JSON can be passed
 * on without parsing it. Valid JSON need not be plain, so callers parse what is
 * not. Allocates nothing. */
#ifndef STINT_CORE_JSON_PLAIN_H
#define STINT_CORE_JSON_PLAIN_H

#include <stddef.h>

#define JSON_PLAIN_KEYS 32 /* an object with more is not plain */

/* The members of an object. The texts are borrowed; keys have no quotes. */
struct json_members {
    int n;
    struct json_member {
        const char *key, *value;
        size_t key_len, value_len;
    } at[JSON_PLAIN_KEYS];
};

int json_is_plain(const char *text, size_t len);
/* Returns 1 and fills `members` if the text is a plain object. */
int json_plain_object(const char *text, size_t len,
                      struct json_members *members);
/* NULL: it has no such key. */
const struct json_member *json_member_find(const struct json_members *members,
                                           const char *key);

#endif
