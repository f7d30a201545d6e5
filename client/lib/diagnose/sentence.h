/* SPDX-License-Identifier: MIT */
/* Puts values into the sentences of schema/reasons.toml. */
#ifndef STINT_LIB_SENTENCE_H
#define STINT_LIB_SENTENCE_H

#include <stddef.h>

struct sentence {
    const char *name, *text;
};

/* The last row has no name. */
extern const struct sentence sentences[];

struct sentence_value {
    const char *name, *text;
};

/* Returns the text of the value with that name, or "". The last value has no
 * name. */
const char *sentence_value(const struct sentence_value *values,
                           const char *name);

/* Appends `more` to the string in `text`, which has room for `cap` bytes. If not
 * all fits, it cuts between two characters and returns -1. */
int sentence_append(char *text, size_t cap, const char *more);

/* Appends the sentence of that name in the same way. A value with the format
 * `parents` must be the finished text. */
int sentence_write(char *text, size_t cap, const char *name,
                   const struct sentence_value *values);

/* Appends the sentence about a first cause whose depth is above 0. */
struct first_cause;
int sentence_write_cause(char *text, size_t cap, const struct first_cause *c);

#endif
