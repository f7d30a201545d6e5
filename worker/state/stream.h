/* SPDX-License-Identifier: MIT */
/* The values that runs emit, on their way to Redis. held/stream.c takes them
 * from the runs, and calls/emit.c sends them until Redis answers.
 *
 * A run has one call under way at most, so its values arrive in order. Its
 * later steps, its states and its report wait for them: a run that is not
 * repeated would not emit them again. */
#ifndef STINT_WORKER_STREAM_H
#define STINT_WORKER_STREAM_H

#include <stddef.h>
#include <stdint.h>

#include "step_calls.h"

struct stream_value {
    struct stream_value *next;
    int64_t n;     /* its number within the run, from 1 on */
    char *object;  /* as Redis may keep it; owned */
    size_t len;    /* of that */
    char origin[]; /* see the verb emit */
};

/* A run that has emitted. While it has values, it is in one list of struct
 * streams, or waits for a reply. It outlives its task until then. */
struct run_stream {
    struct run_stream *next;
    struct worker *worker;
    struct held *held; /* NULL if the worker has dropped the task */
    /* The values that Redis has not confirmed. The list is owned. */
    struct stream_value *first, *last;
    size_t bytes;            /* what these count as */
    int64_t n_emitted;       /* the number of the last value */
    int64_t n_outside;       /* how many were outside of steps */
    int64_t n_sent;          /* the last value of the call under way */
    size_t sent_bytes;       /* what that call counts as */
    int is_refused;          /* The log has told of a refusal. */
    struct step_list behind; /* steps that wait for earlier values */
};

/* First in, first out. */
struct stream_list {
    struct run_stream *first, *last;
};

struct streams {
    struct stream_list unsent;
    struct stream_list failed; /* These are sent again at again_mono_ms. */
    int64_t again_mono_ms;
};

#endif
