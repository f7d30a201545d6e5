/* SPDX-License-Identifier: MIT */
/* The calls by which runs of workflows store their steps. held/step_calls.c
 * takes them from the runs, and calls/steps.c sends them until Redis answers.
 * A call is always in one list, or waits for its reply. */
#ifndef STINT_WORKER_STEP_CALLS_H
#define STINT_WORKER_STEP_CALLS_H

#include <stddef.h>
#include <stdint.h>

#include "run/step_ask.h"

struct held;
struct worker;

/* A step whose function is under way. Times are mono ms. */
struct open_step {
    struct open_step *prev, *next;
    int64_t began_ms, timeout_ms, due_ms;
    int is_call; /* it only talks to Redis, so it fails with no run */
    char name[STINT_STEP_NAME_LEN + 1];
    char detail[STEP_DETAIL_LEN + 1]; /* ends the detail of its failure */
};

/* See held/step_clock.c. */
struct step_clock {
    struct open_step *first,
        *last; /* owned; the one that is due first, first */
    int n_open;
    int64_t stretch_due_ms; /* counts while no step is under way */
    int64_t saving_ms;      /* since when a state waits for Redis; 0: none */
    int64_t due_ms;         /* as the executor was told; 0: not yet */
};

/* A run that has made such calls. It outlives its task until these end. */
struct step_caller {
    struct worker *worker;
    struct held *held; /* NULL: the worker has dropped the task */
    int n_calls;       /* that have not ended: the report waits for them */
    size_t bytes;      /* of these */
    int replicas;      /* so many must have a step before the run hears of it */
    struct step_clock clock;
};

struct step_call {
    struct step_call *next;
    struct step_caller *caller;
    struct step_ask ask; /* its value is in `value` */
    char *value;         /* as Redis may keep it; owned, or NULL */
    size_t bytes;        /* of its value and children, as the run sent them */
    char *answer;        /* that waits for the replicas; owned, or NULL */
};

/* First in, first out. */
struct step_list {
    struct step_call *first, *last;
};

struct step_calls {
    struct step_list unsent;
    struct step_list failed; /* they are sent again at again_mono_ms */
    int64_t again_mono_ms;
    int64_t sent_mono_ms; /* when the last one was sent */
    size_t sent_bytes;    /* what the calls that wait for a reply count as */
    struct {              /* calls that need replicas: calls/steps_confirm.c */
        struct step_list unsent, answered;
        int is_waiting; /* WAIT is under way */
        int has_marked; /* the write before it has succeeded */
        int64_t again_mono_ms;
    } durable;
};

#endif
