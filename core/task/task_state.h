/* SPDX-License-Identifier: MIT */
/* What Redis knows of a task, and what a run is told. */
#ifndef STINT_CORE_TASK_STATE_H
#define STINT_CORE_TASK_STATE_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>
#include <stint/stint.h>

/* What was queued is kept as "FUNCTION {the rest as JSON}". Where the JSON
 * begins, and how long the name is; NULL: it is nothing of the kind ("-", what
 * is left of a pruned task). */
const char *task_text_split(const char *text, size_t len, size_t *name_len);
/* The whole as one object, "function" first; owned by the caller. NULL: errno
 * is ENOMEM without memory, and 0 if it is not that. */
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
    char worker[STINT_NAME_LEN + 1]; /* "-": none */
    int64_t next_ms, start_ms, stop_ms;
    int64_t times_run, times_failed, lost;
    int64_t times_past; /* of times_failed: by earlier runs of the series */
    int64_t begin_ms;   /* start_time; 0: next_ms of the record */
    int64_t expire_ms;  /* stop_time; 0: none */
    int64_t period_ms;  /* 60000 */
    int64_t repeats;    /* 1 */
    int priority, immediate;
    int64_t seal; /* the id of the key that encrypts it; 0: none */
    int prevent_drift, disabled, discard;
    int64_t parked;     /* 0, or PARKED_... */
    int64_t missed;     /* MISSED_... */
    int64_t planned_ms; /* with that rule: the match of a run that has begun
                           before; 0: it has not */
    int cron, cast, live, stopping;
    int saved, woken;       /* its runs get a state; the data of a signal */
    int64_t sent, heard;    /* signals that came; that ended a wait */
    int zoned;              /* a worker lacked the time zone of its cronline */
    int64_t awaits;         /* AWAITS_TIME, AWAITS_SIGNAL or 0 */
    int anyway;             /* it runs however its parents ended */
    int onward;             /* a run that failed does not end the series */
    int n_limits;           /* how many limits it names */
    int is_member;          /* of a batch */
    int64_t slot_ms;        /* since when it has their slots; 0: it waits */
    int late;               /* queued again behind its stop_time */
    int64_t again;          /* the mark of who requeued it; 0: none */
    int64_t edited;         /* the mark of its last change; 0: none */
    int64_t doomed_ms;      /* see lua/postpone_task.lua; 0: it is not */
    int64_t lenient;        /* see lua/requeue_task.lua; 0: it is not */
    int64_t turn;           /* with limits: among those queued in its ms */
    int keeps;              /* with limits: it comes before the others */
    int apart;              /* a function that collects gets it alone */
    int64_t parents, waits; /* depends_on: named, open */
    int64_t born_us;     /* of one that waits: later than that of its parents */
    int64_t parts, open; /* of a running broadcast */
};
/* text NULL or len 0: a task nobody has touched: QUEUED, all defaults.
 * -1: not a record. */
int task_state_decode(struct task_state *st, const char *text, size_t len);

/* The options that a task was queued with, as a JSON object: all that there
 * are, by name, with what holds for those that were not given (null: nothing of
 * the task's own). Without its names, args, vars and times. task: as
 * task_text_load has it, may be NULL; record: what st was decoded from, a C
 * string. free() it; NULL: out of memory. */
char *task_options_write(const json_t *task, const struct task_state *st,
                         const char *record, size_t len);
/* Which try of this run of the series it is, from 1 on. */
int64_t task_attempt(const struct task_state *st);

/* The whole task as JSON for a run's stdin: what was queued plus id,
 * group_name, fence, attempt, run_id, times_run, times_failed, start_time.
 * New reference, or NULL (not JSON, or out of memory). */
json_t *task_run_json(const char *id, const char *group, const char *task,
                      size_t task_len, const struct task_state *st);

#endif
