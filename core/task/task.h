/* SPDX-License-Identifier: MIT */
/* A task before it is queued. This header also includes those for names,
 * durability, and what Redis keeps of a task. Of these functions, only
 * task_keys_load reads a file that the user has named. */
#ifndef STINT_CORE_TASK_H
#define STINT_CORE_TASK_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>
#include <stint/stint.h>

#include "durability.h"
#include "keyring.h"
#include "names/task_name.h"
#include "task_state.h"

#define RULES_CAP 16384 /* enough for the longest names and unique key */

/* A checked task as the script queue_task takes it. */
struct stint_task {
    char id[STINT_ID_LEN + 1];
    char group[STINT_NAME_LEN + 1];
    char function[STINT_NAME_LEN + 1];
    /* Either ms since the epoch, or "+n" or "-n" ms from Redis's present
     * time. */
    char start[24];
    char stop[24]; /* the same, or "" for none */
    /* "key=value key=value…" for the options that scripts read, or "".
     * schema/record.toml has the keys. It is owned. */
    char *rules;
    /* Its parents as "ID" or "GROUP/ID", with blanks between. It is owned, or
     * NULL. */
    char *depends;
    /* This is 0 if the same call queues none of its parents. Otherwise it is
     * above the generations of all its parents. */
    size_t generation;
    int has_made_id; /* Its id may still change, to fit its part. */
    /* It comes from a spool of 0.3.0, and so may lack options that it names. */
    int inherits_nothing;
    int sent; /* It was sent, so Redis may have it. */
    /* The id of another task that has its unique key. */
    char holder[STINT_ID_LEN + 1];
    /* Whether that task was "kept" or "replaced". It is NULL without one. */
    const char *duplicate;
    int is_declared; /* stint_task_declare was called. */
    /* What Redis has done with the declaration, and whether the schedule stays
     * stopped. The string is a constant, or NULL. */
    const char *declared;
    int is_stopped;
    /* The options that the defaults of a declaration depend on, as far as the task
     * names them. A comma follows each. It is "" without an id. */
    char named[64];
    const char *obstacle; /* why it cannot be declared; a constant, or NULL */
    struct durability durability;
    /* These are owned, or NULL. With a cronline, task_cron_start sets `start`
     * to its first match. */
    char *cronline, *timezone;
    /* The task as Redis keeps it: the function, a blank, and a JSON object with
     * args, vars, task_name, timeout and so on, or "{}". It is owned. */
    char *text;
    size_t text_len;
};

/* Removes the options that are null, which means that they are not given. */
void task_nulls_drop(json_t *object);
/* Works like stint_task_from_json, but takes a parsed object. `errors` must not
 * be NULL. If flat_args is not NULL, it is used as the object's args: see
 * text/json_flat.h. */
struct stint_task *task_from_object(json_t *object, const char *flat_args,
                                    struct stint_errors *errors,
                                    struct stint_err *err);

/* The digests of what a task means, and of its function and arguments. They are the
 * same with every encryption key, and "" if the task cannot be decrypted. */
struct task_digests {
    char meaning[41], work[41];
};
/* task_meaning.c. Takes a task as Redis keeps it. Errors: SYSTEM, NOMEM. */
int task_digests_make(struct task_digests *d, const char *text, size_t len,
                      struct stint_err *err);
/* If `stored` is the same task, only encrypted with another key, this gives the
 * task those bytes and returns 1. Otherwise it returns 0. Errors: NOMEM. In
 * task_meaning.c. */
int task_adopt_stored(struct stint_task *t, const char *stored, size_t len,
                      struct stint_err *err);
/* Gives an edited task the rule `unique`, with a key that Stint has made from
 * its function and arguments. */
int task_note_key(struct stint_task *t, const char key[static 41],
                  struct stint_err *err);

/* Makes the task unique, as its function demands. `rules` is what queue_task has
 * answered with UNIQUE, and `parts` says how many its group has. Errors: SYSTEM,
 * NOMEM. In task_meaning.c. */
int task_inherit_unique(struct stint_task *t, const char *rules, int parts,
                        struct stint_err *err);

/* Reads the keys of STINT_KEY_FILE, if that is set. Errors: SYSTEM, NOMEM. */
int task_keys_load(struct keyring *keys, struct stint_err *err);

/* task_parent_next reads the next parent, "ID" or "GROUP/ID". Set *at to
 * task->depends before the first call. It returns 0 if there are no more. */
enum { TASK_REF_CAP = STINT_NAME_LEN + STINT_ID_LEN + 2 };
int task_parent_next(const char **at, char ref[static TASK_REF_CAP]);

/* Sets the start of a task with a cronline to the first match at or after its
 * start_time, which stays as the rule `begin`. now_ms is Redis's time. A second
 * call does nothing. Errors: INVALID (it never matches), SYSTEM (tz
 * database). */
int task_cron_start(struct stint_task *t, int64_t now_ms,
                    struct stint_err *err);

/* Sets *next_ms to the first match of the cronline after an instant, or to -1
 * if there is no cronline or no match. `task` is the task as Redis keeps it.
 * Errors: NOMEM, SYSTEM (tz database), INVALID (this host does not know the
 * zone). */
[[nodiscard]] int task_cron_next_ms(const char *task, size_t len,
                                    int64_t after_ms, int64_t *next_ms,
                                    struct stint_err *err);

#endif
