/* SPDX-License-Identifier: MIT */
/* Splits the target of a request into decoded segments of the path and decoded
 * pairs of the query. Refuses what a browser or a proxy may read in another
 * way. It does no I/O, and keeps no memory of its own. */
#ifndef STINT_BROKER_TARGET_H
#define STINT_BROKER_TARGET_H

#include <stddef.h>

#include "http_limits.h"

struct target {
    char text[2 * HTTP_TARGET_MAX + 2]; /* holds the strings below */
    size_t n_segments;
    const char *segment[HTTP_SEGMENTS_MAX]; /* "/a/b%20c": "a", "b c" */
    size_t n_pairs;
    struct {
        const char *name, *value;
    } pair[HTTP_PAIRS_MAX];
    const char *id_group; /* the GROUP of GROUP%2FID, or NULL */
};

/* Parses "/path?query". Returns 0, or the status with which to refuse it.
 *
 * The status is 400 for a missing path, a bad escape, bytes that are no UTF-8,
 * control bytes and a fragment. It is also 400 for a segment that is ".", ".."
 * or empty, or that contains "/" or "\". It is 414 if the target is too long,
 * or has too many segments or pairs.
 *
 * Only the id of a task may be GROUP%2FID. That adds the pair group_name,
 * unless the query has it. */
int target_parse(struct target *t, const char *text);
/* Returns the first value of that name in the query, or NULL. */
const char *target_query(const struct target *t, const char *name);
/* Returns a name that the query has twice, or NULL. */
const char *target_repeated(const struct target *t);
/* Returns 1 if the target fits a route's path, such as "/api/v1/tasks/{id}".
 * {name} matches any segment. */
int target_fits(const struct target *t, const char *path);
/* Returns the segment that {name} in the route's path stands for, or NULL if
 * the path has no {name}. */
const char *target_segment(const struct target *t, const char *path,
                           const char *name);

#endif
