/* SPDX-License-Identifier: MIT */
/* The checked options of one task. option_table.h describes each option. */
#ifndef STINT_CORE_TASK_FIELDS_H
#define STINT_CORE_TASK_FIELDS_H

#include <jansson.h>
#include <stdint.h>
#include <stint/stint.h>

#include "durability.h"
#include "option_table.h"

struct task_time {
    int64_t ms;
    int relative; /* to Redis's clock */
    int given;
};

/* Texts and JSON borrow from the object that was read, and are NULL if the
 * option is not given. `unique` is "" for the default key. A factor counts in
 * 1/FACTOR_UNIT. Seconds that have no default are -1 if they are not given. */
struct task_fields {
    const char *flat_args; /* instead of args, see text/json_flat.h; or NULL */
    int64_t seal;          /* the id of the key that encrypts it; 0: none */
    bool is_named[FIELDS_N]; /* indexed like option_table */
    /* begin generated: options */
    const char *function;
    json_t *args;
    json_t *vars;
    const char *id;
    const char *task_name;
    const char *group_name;
    struct task_time start_time;
    struct task_time stop_time;
    json_t *timeout;
    int64_t repeats;
    int64_t period_ms;
    int64_t prevent_drift;
    int64_t retry_failed;
    int64_t retry_delay_ms;
    int64_t retry_backoff;
    int64_t retry_max_delay_ms;
    int64_t immediate;
    int64_t priority;
    int64_t disabled;
    int64_t result_ttl_ms;
    int64_t discard_results;
    const char *cronline;
    const char *timezone;
    int64_t max_crashes;
    json_t *depends_on;
    const char *on_dependency;
    int64_t broadcast;
    int64_t sync_output_ms;
    struct durability durability;
    json_t *tags;
    const char *traceparent;
    const char *missed;
    const char *batch;
    const char *after_batch;
    const char *on_failure;
    json_t *limits;
    const char *unique;
    int64_t unique_for_ms;
    const char *on_duplicate;
    const char *caller;
    int64_t detached;
    json_t *context;
    int64_t failed_ttl_ms;
    json_t *costs;
    /* end generated: options */
};

#define FACTOR_UNIT 100000

/* A task for which no option is given. */
extern const struct task_fields task_defaults;
/* The options that become rules of the script queue_task, and those that go into
 * the JSON, in the order in which they are written. Both lists end with NULL. */
extern const struct field *const task_rule_order[];
extern const struct field *const task_json_order[];

/* Gives the options that `given` lacks the defaults of a task with a cronline. */
void task_cronline_defaults_set(struct task_fields *f, const json_t *given);

/* Reads every field of the object; adds a sentence for each wrong one. -1: out
 * of memory. */
int task_fields_read(struct task_fields *f, json_t *object,
                     struct stint_errors *errors);

/* An object of the members that are set; args and vars are parsed, and
 * are left out and reported when they are not JSON. NULL: out of memory. */
json_t *task_fields_from_options(const struct stint_task_options *o,
                                 struct stint_errors *errors);

#endif
