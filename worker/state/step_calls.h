/* SPDX-License-Identifier: MIT */
/* The calls by which runs of workflows store their steps. held/step_calls.c
 * takes them from the runs, and calls/steps.c sends them until Redis answers.
 * A call is always in one list, or waits for its reply. */
#ifndef STINT_WORKER_STEP_CALLS_H
#define STINT_WORKER_STEP_CALLS_H

#include <stddef.h>
#include <stdint.h>

#include "run/step_ask.h"
#include "step_cache.h"
#include "task/large.h"
#include "text/buf.h"

struct held;
struct worker;

/* A step whose function is under way. Its times are of the monotonic clock. */
struct open_step {
    struct open_step *prev, *next;
    int64_t began_ms, timeout_ms, due_ms;
    int is_call; /* It only talks to Redis, so it does not fail with its run. */
    char name[STINT_STEP_NAME_LEN + 1];
    char detail[STEP_DETAIL_LEN + 1]; /* the end of the detail of its failure */
};

/* See held/step_clock.c. */
struct step_clock {
    struct open_step *first,
        *last; /* An owned list. The step that is due first comes first. */
    int n_open;
    /* When a step has last ended for which a later one may have waited. */
    int64_t freed_ms;
    /* When a step has last begun while no other was under way, or 0. */
    int64_t began_ms;
    /* The timeout that holds while no step is under way. */
    int64_t stretch_due_ms;
    int64_t saving_ms; /* since when a state waits for Redis, or 0 */
    int64_t due_ms;    /* what the executor was last told, or 0 */
    /* The step that `why` names, because it is slow or late, or NULL. */
    const struct open_step *shown;
    int is_late;  /* That step is late, and waits for the others. */
    int has_news; /* Redis has not been told of a change of these two. */
};

/* A large value on its way to Redis, or from there. */
struct large_value {
    struct buf text; /* its JSON, as far as it has been loaded */
    char digest[LARGE_DIGEST_CAP];
    /* A new value waits for the answer to how much memory Redis has. */
    enum { LARGE_NEW, LARGE_MOVING, LARGE_STORED } stage;
    int64_t k, n_pieces; /* the next piece, and how many there are */
    size_t at, sent_len; /* where that piece begins, and its length */
    int64_t most;        /* a quarter of Redis's maxmemory, or 0 */
    int n_restarts;
    char *output; /* of the run whose result this is; owned, or NULL */
};

/* First in, first out. */
struct step_list {
    struct step_call *first, *last;
};

/* A run that has made such calls. It outlives its task until these have
 * ended. */
struct step_caller {
    struct worker *worker;
    struct held *held; /* NULL if the worker has dropped the task */
    int n_calls; /* How many calls have not ended. The report waits for them. */
    /* Failures that are sent only if common_signal.c lets them count. */
    struct step_list doubted;
    size_t bytes;       /* the size of all these calls */
    size_t large_bytes; /* that of their large values, which it leaves out */
    /* How many replicas must have a step before the run hears of it. */
    int replicas;
    /* How many steps the journal has at least, by Redis's replies to this run. */
    int64_t n_confirmed;
    struct step_clock clock;
};

struct step_call {
    struct step_call *next;
    struct step_caller *caller;
    struct step_ask ask; /* Its value is in `value`. */
    char *value;         /* as Redis may keep it; owned, or NULL */
    char *error; /* of a failure, as the log may show it; owned, or NULL */
    /* The size of its value and children, as the run has sent them. */
    size_t bytes;
    /* The answer while it waits for the replicas. It is owned, or NULL. */
    char *answer;
    int64_t n_emitted; /* how many values the run had emitted before it */
    /* The cached steps of a load that waits for its reply. Owned, or NULL. */
    struct cached_journal *journal;
    /* The value that it stores or loads in pieces, or NULL. It is owned, unless
     * it is the task's result. */
    struct large_value *large;
};

struct step_calls {
    struct step_list unsent;
    /* Hashes of the functions and limits of which `spend` has been warned. */
    uint64_t unspent[32];
    size_t n_unspent;
    struct step_list failed; /* These are sent again at again_mono_ms. */
    int64_t again_mono_ms;
    int64_t show_mono_ms; /* Until then no step becomes slow or late. */
    int64_t sent_mono_ms; /* when the last one was sent */
    size_t sent_bytes;    /* what the calls that wait for a reply count as */
    struct {              /* calls that need replicas: calls/steps_confirm.c */
        struct step_list unsent, answered;
        int is_waiting; /* WAIT is under way. */
        int has_marked; /* The write before WAIT has succeeded. */
        int64_t again_mono_ms;
    } durable;
    struct step_cache cache;
};

#endif
