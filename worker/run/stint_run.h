/* SPDX-License-Identifier: MIT */
/* A run as a handler sees it, behind stint_run_* of <stint/worker.h>. Executors
 * of C functions embed it; ops has what differs between them. */
#ifndef STINT_WORKER_STINT_RUN_H
#define STINT_WORKER_STINT_RUN_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>
#include <stint/stint.h>

#include "bounds.h"
#include "executor.h"

/* Called on the handler's thread. */
struct stint_run_ops {
    int (*is_cancelled)(struct stint_run *r);
    /* text: valid UTF-8 of at most PROGRESS_BYTES_MAX bytes. */
    void (*progress)(struct stint_run *r, double percent, const char *text);
    /* Adds text to the output. */
    void (*log)(struct stint_run *r, const char *text, size_t len);
    /* Our clock, for end_mono_ms; NULL: clock_mono_ms. */
    int64_t (*mono_ms)(struct stint_run *r);
    /* Gives the worker a checked state, the n_saves-th. Returns 0 when Redis has
     * it, -1 when the run is cancelled. */
    int (*save)(struct stint_run *r, const char *state);
    /* Gives the worker a checked value for the stream. */
    void (*emit)(struct stint_run *r, const char *value);
};

struct stint_run {
    const struct stint_run_ops *ops;
    /* Borrowed, good until the handler has returned: */
    const char *id, *function;
    const char *json; /* an object with args and vars */
    size_t json_len;
    uint64_t fence;
    int attempt;
    int64_t scheduled_ms;     /* see task_scheduled_ms */
    int64_t deadline_wall_ms; /* by Redis's clock */
    int64_t end_mono_ms;      /* the same by our clock */
    /* What the handler says: */
    char *result; /* JSON, owned, or NULL */
    size_t result_len;
    int has_bad_result; /* it cannot be stored: a retry would not help */
    char refused[64];   /* why it fails whatever it returns; "": it does not */
    enum retry_advice retry;
    int64_t retry_ms;
    char *held_limit; /* owned, or NULL */
    json_t *spent;    /* owned, or NULL: see result_spend */
    int64_t n_saves;
    int goes_on; /* as `again` says */
    struct run_again again;
    char *next_state; /* again.state; owned, or NULL */
    char error[ERROR_BYTES_MAX + 1];
    int is_answered, status; /* by stint_run_answer */
    /* Of a call for many tasks: their runs, borrowed. Else NULL. */
    struct stint_run **members;
    size_t n_members;
    /* Of such a member: */
    int is_seen; /* the handler has asked for it */
    void (*on_answer)(struct stint_run *r, const struct run_result *result);
    /* Made when the handler asks: */
    json_t *task;
    char *args, *vars;
    char *state, *signal;
};

/* Tells r which run it is; borrows its texts. */
void stint_run_show(struct stint_run *r, const struct run *run,
                    int64_t end_mono_ms);
/* Calls the handler, and returns the status of the run. Unless the run fails,
 * answers for the members that the handler left. */
int stint_run_call(struct stint_run *r, const struct function *f);
int64_t stint_run_mono_ms(struct stint_run *r);

/* Frees what the handler left and clears everything but ops. */
void stint_run_clear(struct stint_run *r);

/* How a run ended that nobody ended early; status is what the handler returned.
 * The result borrows from r. */
void stint_run_judge(struct stint_run *r, int status,
                     struct run_result *result);

#endif
