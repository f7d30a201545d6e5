/* SPDX-License-Identifier: MIT */
/* Decodes what Redis knows of a task, and writes the task as a run gets it. */
#ifndef STINT_CORE_TASK_STATE_H
#define STINT_CORE_TASK_STATE_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>
#include <stint/stint.h>

/* Redis keeps what was queued as "FUNCTION {the rest as JSON}". Returns where
 * the JSON begins, and sets the length of the name. Returns NULL for any other
 * text, such as the "-" that is left of a pruned task. */
const char *task_text_split(const char *text, size_t len, size_t *name_len);
/* Returns such a text as one object with "function" first, which the caller
 * owns. If it returns NULL, errno is ENOMEM without memory, and 0 for a wrong
 * text. */
struct json_t *task_text_load(const char *text, size_t len);

enum { PARKED_UNKNOWN = 1, PARKED_BY_BREAKER };
enum { MISSED_ONE, MISSED_ALL, MISSED_NONE };

/* What a task between two steps waits for. */
enum { AWAITS_TIME = 1, AWAITS_SIGNAL };

/* The state record, decoded: "STATUS fence token worker next start stop
 * key=value…". Pointers borrow from the text given. */
struct task_state {
    char status[12];
    uint64_t fence;
    char ticket[40];                 /* "fence token", as report shows it */
    char worker[STINT_NAME_LEN + 1]; /* "-" without a worker */
    int64_t next_ms, start_ms, stop_ms;
    int priority, immediate; /* both from the field `level` */
    bool names_retries;      /* It has `retry_failed`, perhaps as 0. */
    /* The timeout of its function, or 0. A record lacks it: the worker sets it. */
    int64_t function_timeout_ms;
    int n_limits; /* how many limits the task names */
    /* A field that the record lacks is 0, but period_ms is 60000 and repeats 1. */
    /* clang-format off */
    /* begin generated: fields */
    /* The option `start_time`, in ms since the epoch. Without it, the task's
     * start time is the time when it is due. */
    int64_t begin_ms;
    /* The option `stop_time`, in ms since the epoch. */
    int64_t expire_ms;
    /* When the task was queued, in ms since the epoch. It is absent if that is
     * the task's start time, or may be if the id tells it: an id that Stint
     * makes begins with the time. */
    int64_t queued_ms;
    /* The option `repeats`. */
    int64_t repeats;
    /* The option `period`, in ms. */
    int64_t period_ms;
    /* The option `prevent_drift`. */
    int prevent_drift;
    /* The option `retry_failed`. */
    int64_t retry_failed;
    /* The task is disabled. */
    int disabled;
    /* The option `missed`: 1 means `all`, and 2 means `none`. */
    int64_t missed;
    /* The scheduled time that the current run of a schedule stands for. It is
     * set when that run is queued again, as for a retry. */
    int64_t planned_ms;
    /* The mark of the last declaration or edit that changed the task. */
    int64_t edited;
    /* The mark of an action that is about to stop, delete or disable the task.
     * It counts only while that action renews its lease. */
    int64_t doomed_ms;
    /* The task was requeued with this mark, and waits for its batch again. A
     * batch that had failed fails it only if members were requeued with the
     * same mark. */
    int64_t lenient;
    /* The task was in a collected call that failed as a whole, so workers give
     * it a call of its own. */
    int apart;
    /* A run of the task went back from a disturbed process, so workers give it
     * a process to itself. A workflow loses this flag when one of its steps
     * ends. */
    int unshared;
    /* The task's place among those that were queued in the same millisecond. A
     * task with limits keeps it for a later requeue. */
    int64_t turn;
    /* The option `discard_results`. */
    int discard;
    /* The task has a cronline, so whoever reports a run names the time of the
     * next one. */
    int cron;
    /* The option `on_dependency` is `run`. */
    int anyway;
    /* The option `broadcast`. */
    int cast;
    /* The id of the key that encrypts the task, or of another key that its next
     * run needs. Workers ask for such a task as `FUNCTION@KEY`. */
    int64_t seal;
    /* How many runs have succeeded. */
    int64_t times_run;
    /* How many runs have failed since the last success. */
    int64_t times_failed;
    /* How many runs were lost with their worker since the last success, if the
     * task is suspected of killing workers. */
    int64_t lost;
    /* How many runs were lost with their worker since the last success, if the
     * task is not a suspect. */
    int64_t away;
    /* Since the last success, a worker has given back a run that had begun, as
     * it does at a shutdown. Only a task with a `stop_time` gets this flag. */
    int was_cut_off;
    /* The task is due, but set aside. 1 means that no worker could run it, and
     * 2 that its function's breaker is open. */
    int64_t parked;
    /* How many parents the task has. */
    int64_t parents;
    /* How many of its parents have not ended. */
    int64_t waits;
    /* Other tasks depend on this one. */
    int has_children;
    /* The task's worker has been told to stop the run. */
    int stopping;
    /* The hash `:run` has output or progress of the run that is going on. */
    int live;
    /* The hash `:run` has the last progress of an earlier run of the
     * workflow. */
    int keeps_progress;
    /* How many copies the running broadcast has, one for each worker. */
    int64_t parts;
    /* How many of the copies have not ended. */
    int64_t open;
    /* A run has saved a state. */
    int saved;
    /* How many signals have been sent to the task. */
    int64_t sent;
    /* How many of the signals have ended a wait. */
    int64_t heard;
    /* The last signal that was heard began the current step. */
    int woken;
    /* What the task waits for between two steps: 1 means a time, and 2 a
     * signal. */
    int64_t awaits;
    /* How many steps the workflow's journal has. */
    int64_t steps;
    /* How often the journal has been dropped or cut. It is a part of each
     * step's key. */
    int64_t generation;
    /* The task has become a schedule while a run was under way. Until that run
     * is over, the keys of its steps contain no scheduled time. */
    int unscheduled;
    /* The id of the oldest key that encrypts a step. */
    int64_t step_key;
    /* The workflow has limits, and its next run goes on from an earlier one. No
     * rate counts that run. */
    int is_waking;
    /* The tasks that the workflow waits for are those that it has called. */
    int joins;
    /* 1 if the record has the field `ending`. */
    int is_ending;
    /* How many undos the workflow has stored, until it has completed or has run
     * them all. */
    int64_t undos;
    /* How many of these signals no step has taken yet. */
    int64_t named_kept;
    /* The mark of the call that last requeued the task. A repeated call with
     * the same mark changes nothing. */
    int64_t again;
    /* When the task began to wait for its parents, in microseconds since the
     * epoch. */
    int64_t born_us;
    /* The option `on_failure` is `next`. */
    int onward;
    /* How many of the failures belong to earlier runs of the series. These use
     * up no retry. */
    int64_t times_past;
    /* The task was requeued after its `stop_time`. It runs at least once, and
     * does not repeat. */
    int late;
    /* The time that stands for the `stop_time` of such a task once its first
     * run is over. */
    int64_t late_stop_ms;
    /* The task has a slot in each of its limits. If it is QUEUED, the value is
     * its place in the queue, in ms since the epoch: when it got the slots or,
     * if none of the limits has `running`, when it was due. */
    int64_t slot_ms;
    /* The task has begun, and keeps its place while it waits, for example for a
     * retry: at a limit that runs one task at a time, it comes before the tasks
     * that have not begun. A disabled task gets that place again when it is
     * enabled. It is 2 for a workflow that wakes, and otherwise 1. */
    int64_t keeps;
    /* 1 if the record has the field `batch`. */
    int is_member;
    /* A worker gave the task back because it lacked the time zone of the
     * cronline. */
    int zoned;
    /* When the last successful run of a schedule ended. */
    int64_t succeeded_ms;
    /* When the current run of a schedule began, if it has paused or continued
     * since. */
    int64_t continued_ms;
    /* The run that is due at this time was stopped, and lost with its worker.
     * The next worker does not run it, but only reports the next match of the
     * cronline. */
    int64_t dropped_ms;
    /* end generated: fields */
    /* clang-format on */
};
/* Decodes a record. NULL or an empty text stands for a QUEUED task with all
 * defaults. Returns -1 if the text is no record. */
int task_state_decode(struct task_state *st, const char *text, size_t len);

/* Returns all options of a task as a JSON object, but for its names, args, vars
 * and times. An option that was not given has its default, or null if the task
 * has no value of its own. `task` is from task_text_load, and may be NULL.
 * `record` is the C string from which st was decoded. The caller frees the
 * text. Returns NULL without memory. */
char *task_options_write(const json_t *task, const struct task_state *st,
                         const char *record, size_t len);
/* Adds the limits and costs that a task has from its function to `task`, which is
 * from task_text_load. Only its record has them. Returns -1 without memory. */
int task_inherited_add(json_t *task, const char *record, size_t len);
/* Returns the attempt of the current run, from 1 on. */
int64_t task_attempt(const struct task_state *st);
/* Returns 1 if no retry is left for this run. Redis decides the same in
 * series.has_retry. */
int task_attempt_is_last(const struct task_state *st);

/* Returns the whole task as a run gets it: what was queued, and id, group_name,
 * fence, attempt, is_last_attempt, run_id, times_run, times_failed and
 * start_time. Some tasks also get scheduled_time, queued_time and workflow. The
 * caller owns the object. Returns NULL if the task is no JSON, or without
 * memory. */
json_t *task_run_json(const char *id, const char *group, const char *task,
                      size_t task_len, const struct task_state *st);

/* Returns the time that the current run of a schedule stands for, or 0 if the
 * task is no schedule. */
int64_t task_scheduled_ms(const struct task_state *st);

/* Returns the queued_time that a run gets. The run uses it to tell its task
 * from an earlier one with the same id. It is 0 if Stint has made the id. */
int64_t task_run_queued_ms(const char *id, const struct task_state *st);

/* Returns 1 if the run that is due was stopped, so that a worker must skip it. */
int task_run_is_dropped(const struct task_state *st);

/* Returns the timeout of a run whose task names none. */
int64_t task_usual_timeout_ms(const struct task_state *st);

#endif
