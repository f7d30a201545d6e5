/* SPDX-License-Identifier: MIT */
/* The text that Redis answers INFO with: lines "name:value". */
#ifndef STINT_CORE_INFO_H
#define STINT_CORE_INFO_H

#include <stddef.h>
#include <stdint.h>

#define INFO_COUNT_MAX (INT64_C(1) << 53) /* more is no count */

/* Returns the value of the first line "name:value"; NULL: there is none. */
const char *info_find(const char *text, const char *name);
/* Adds up to INFO_COUNT_MAX; `more` may be any number. */
int64_t info_add(int64_t n, int64_t more);
/* Adds the values of all such lines: a cluster has one for each primary. */
int64_t info_count(const char *text, const char *name);
/* Copies the value of the first such line, cut to fit. 0: there is none. */
int info_text(const char *text, const char *name, char *to, size_t cap);
/* Returns how many keys expire, if Redis evicts these to make room, or else 0. */
int64_t info_evictable(const char *text);

/* The state of the append-only file; a later one is worse. */
enum info_aof {
    INFO_AOF_ON,
    INFO_AOF_REWRITING, /* if it was just switched on, it stores nothing yet */
    INFO_AOF_UNTOLD,    /* INFO has no such line */
    INFO_AOF_WAITING,   /* for another try of a rewrite that has failed. Redis
                           acknowledges writes meanwhile, and may store none */
    INFO_AOF_OFF
};
/* Returns the worst state among the primaries. */
enum info_aof info_aof(const char *text);

#endif
