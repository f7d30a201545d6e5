/* SPDX-License-Identifier: MIT */
/* The key of a limit and a unique key may be any text. Rules and records hold
 * them in a form without blanks, which docs/keys.md describes. */
#ifndef STINT_CORE_KEY_TEXT_H
#define STINT_CORE_KEY_TEXT_H

#include <stddef.h>
#include <stint/stint.h>

#include "bounds.h"

enum {
    LIMIT_TEXT_CAP = STINT_NAME_LEN + KEY_BYTES_MAX + 2, /* NAME/KEY */
    /* a limit or a unique key in its stored form */
    KEY_STORED_CAP = STINT_NAME_LEN + 3 * KEY_BYTES_MAX + 2,
    /* the name of a line, which joins all limits of a task */
    LINE_STORED_CAP = TASK_LIMITS_MAX * KEY_STORED_CAP
};

#define LIMIT_TEXT_RULE                                                        \
    "NAME or NAME/KEY, with a NAME of A-Za-z0-9_.- and any KEY of up to 512 "  \
    "bytes"

/* Returns 1 if the key is 1 to KEY_BYTES_MAX bytes of UTF-8 without a NUL. */
int key_is_valid(const char *s, size_t len);
/* Returns 1 for NAME or NAME/KEY. */
int key_limit_is_valid(const char *s, size_t len);

/* These write the stored form of a valid limit or unique key, and return `to`. */
const char *key_limit_encode(char to[static KEY_STORED_CAP], const char *limit);
const char *key_unique_encode(char to[static KEY_STORED_CAP], const char *key);

/* Writes the text whose hash decides the part of a limit's key: the key up to its
 * first '@', in the form of a unique key. lua/features/parts/customers.lua has
 * the rule. Returns `to`. */
const char *key_customer_encode(char to[static KEY_STORED_CAP],
                                const char *key);

/* Reads the unique key whose stored form begins at `at` in a record that ends at
 * `end`. Returns the length of the text. */
size_t key_unique_decode(char to[static KEY_STORED_CAP], const char *at,
                         const char *end);

/* Reads the next limit of a record's field `limits` as a C string, and moves *at
 * behind it. Returns its length, or 0 if no valid limit follows. */
size_t key_line_next(char to[static KEY_STORED_CAP], const char **at,
                     const char *end);

#endif
