/* SPDX-License-Identifier: MIT */
/* The options of a task as users write them: a table checks each of them. Only
 * task.c and task_shown.c use this. */
#ifndef STINT_CORE_TASK_FIELDS_H
#define STINT_CORE_TASK_FIELDS_H

#include <jansson.h>
#include <stdint.h>
#include <stint/stint.h>

#include "durability.h"

struct task_time {
    int64_t ms;
    int relative; /* to Redis's clock */
    int given;
};

/* Strings and JSON borrow from the object read; NULL: not given. */
struct task_fields {
    const char *flat_args; /* instead of args, see text/json_flat.h; or NULL */
    const char *function, *id, *task_name, *group_name;
    const char *cronline, *timezone, *missed, *on_dependency, *traceparent;
    const char *on_failure, *on_duplicate;
    const char *batch, *after_batch;
    const char *unique; /* "": the default key */
    json_t *args, *vars, *timeout, *depends_on, *tags, *limits;
    json_t *context; /* no option: an edit keeps it, see docs/keys.md */
    struct task_time start_time, stop_time;
    int64_t period_ms, delay_ms, cap_ms, ttl_ms; /* delay -1: not given */
    int64_t timeout_ms, sync_ms, hold_ms;
    int64_t repeats, retry_failed, priority; /* repeats -1: not given */
    int64_t max_crashes;
    int64_t backoff; /* in 1/100000 */
    struct durability durability;
    int prevent_drift, immediate, disabled, discard_results, broadcast;
};

#define BACKOFF_UNIT 100000

enum field_kind {
    FIELD_FUNCTION,
    FIELD_ID,
    FIELD_LABEL,
    FIELD_GROUP,
    FIELD_ARRAY,
    FIELD_OBJECT,
    FIELD_TIME,
    FIELD_TIMEOUT,
    FIELD_SECONDS,
    FIELD_COUNT,
    FIELD_FACTOR,
    FIELD_FLAG,
    FIELD_IDS,
    FIELD_CRON,
    FIELD_ZONE,
    FIELD_MISSED,
    FIELD_DEPENDENCY,
    FIELD_FAILURE,
    FIELD_DURABILITY,
    FIELD_TAGS,
    FIELD_LIMITS,
    FIELD_TRACE,
    FIELD_BATCH,
    FIELD_UNIQUE,
    FIELD_DUPLICATE
};

/* A row of the table of all fields. */
struct field {
    const char *name;
    enum field_kind kind;
    size_t at; /* in struct task_fields */
    double min, max;
    const char *text;  /* the sentence when it is wrong */
    const char *usual; /* JSON: what holds when it is not given; NULL: null */
    const char *rule;  /* the key that it has in the state record; NULL: it is
                         kept with what was queued, under its own name */
};
/* The i-th; NULL: there are no more. */
const struct field *task_field_at(size_t i);

/* Reads every field of the object; adds a sentence for each wrong one. -1: out
 * of memory. */
int task_fields_read(struct task_fields *f, json_t *object,
                     struct stint_errors *errors);

/* An object of what differs from the defaults; args and vars are parsed, and
 * are left out and reported when they are not JSON. NULL: out of memory. */
json_t *task_fields_from_options(const struct stint_task_options *o,
                                 struct stint_errors *errors);

#endif
