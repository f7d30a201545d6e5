/* SPDX-License-Identifier: MIT */
/* A task before it is queued, and all else of tasks: their names, their
 * durability, and what Redis keeps of them. No I/O but for the key file. */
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

#define RULES_CAP 8192 /* of a task with the longest names and unique key */

/* A checked task as the script queue_task takes it. */
struct stint_task {
    char id[STINT_ID_LEN + 1];
    char group[STINT_NAME_LEN + 1];
    char function[STINT_NAME_LEN + 1];
    char start[24]; /* ms since the epoch, or "+n"/"-n" ms from Redis's now */
    char stop[24];  /* the same, "" for none */
    char *rules;    /* "key=value key=value…" of what differs from the
                        defaults; see schema/record.toml for the keys; "": none;
                        owned */
    char *depends;  /* parents, "ID" or "GROUP/ID", a blank between; owned,
                       or NULL */
    size_t generation; /* 0: no parent is queued by the same call; otherwise
                       above the generations of all parents */
    int sent;          /* after queueing: Redis may have the task */
    char holder[STINT_ID_LEN + 1]; /* who has its unique key, if that is another
                       task, */
    const char *duplicate; /* and that was "kept" or "replaced"; or NULL */
    char note[12];         /* what Redis says about a declaration: "restarted",
                       "stopped", "superseded", or nothing of interest */
    int is_declared;       /* by stint_task_declare */
    const char *obstacle;  /* why it cannot be declared; a constant, or NULL */
    struct durability durability;
    char *cronline, *timezone; /* owned, or NULL; start is then the first
                       match once task_cron_start was called */
    char *text; /* as it is kept: the function, a blank, and a JSON object
                       of args, vars, task_name, timeout… or "{}"; owned */
    size_t text_len;
};

/* Removes the options that are null, which means that they are not given. */
void task_nulls_drop(json_t *object);
/* stint_task_from_json for a parsed object; errors must not be NULL. flat_args:
 * instead of its args, see text/json_flat.h; or NULL. */
struct stint_task *task_from_object(json_t *object, const char *flat_args,
                                    struct stint_errors *errors,
                                    struct stint_err *err);

/* The same for the options of a stored task. Its member "context" moves from
 * the object into the task. */
struct stint_task *task_from_stored(json_t *object, struct stint_errors *errors,
                                    struct stint_err *err);

/* How a declared task compares with the stored one. */
struct task_comparison {
    char meaning[41];   /* a digest that is equal with every key, or "" */
    int is_same;        /* 0 also if the stored one cannot be decrypted */
    int has_other_work; /* the function, args or vars are not known to be equal */
};
/* stored: as Redis keeps it, or NULL if there is none. Errors: SYSTEM, NOMEM. In
 * task_meaning.c. */
int task_compare(struct task_comparison *c, const struct stint_task *t,
                 const char *stored, size_t len, struct stint_err *err);
/* If `stored` is the same task, only encrypted with another key, this gives the
 * task those bytes and returns 1. Otherwise it returns 0. Errors: NOMEM. In
 * task_meaning.c. */
int task_adopt_stored(struct stint_task *t, const char *stored, size_t len,
                      struct stint_err *err);
/* Gives an edited task the rule `unique`, with a key that was made. */
int task_note_key(struct stint_task *t, const char key[static 41],
                  struct stint_err *err);
/* Appends rules to those of the task. Errors: NOMEM. */
int task_rules_append(struct stint_task *t, const char *rules,
                      struct stint_err *err);
/* Gives a declared task the rules `meaning`, `same` and `anew`, in place of those
 * that it has. edited: from the record of the stored task. */
int task_note_comparison(struct stint_task *t, const struct task_comparison *c,
                         int64_t edited, struct stint_err *err);

/* Reads the keys of STINT_KEY_FILE, if that is set. Errors: SYSTEM, NOMEM. */
int task_keys_load(struct keyring *keys, struct stint_err *err);

/* Reads the next parent, "ID" or "GROUP/ID". *at begins as task->depends. 0:
 * there are no more. */
enum { TASK_REF_CAP = STINT_NAME_LEN + STINT_ID_LEN + 2 };
int task_parent_next(const char **at, char ref[static TASK_REF_CAP]);

/* Sets the start of a task with a cronline to the first match at or after its
 * start_time, which stays as the rule `begin`. now_ms: by Redis's clock. A
 * second call does nothing. Errors: INVALID (it never matches), SYSTEM (tz
 * database). */
int task_cron_start(struct stint_task *t, int64_t now_ms,
                    struct stint_err *err);

/* Sets *next_ms to the first match of the cronline after an instant; -1: there
 * is no cronline, or no match. task: what Redis keeps of it. Errors: NOMEM,
 * SYSTEM (tz database), INVALID (this host does not know the zone). */
int task_cron_next_ms(const char *task, size_t len, int64_t after_ms,
                      int64_t *next_ms, struct stint_err *err)
    __attribute__((warn_unused_result));

#endif
