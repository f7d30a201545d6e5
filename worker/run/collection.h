/* SPDX-License-Identifier: MIT */
/* One call of a function that collects. To an executor it is one run, with the
 * longest timeout of its tasks. The run of each task is a member.
 *
 * A member is open until the function answers for it, or the worker cancels it;
 * the first of these stands. Members that are open at the end of the call end as
 * the call does. */
#ifndef STINT_WORKER_COLLECTION_H
#define STINT_WORKER_COLLECTION_H

#include <pthread.h>

#include "capture.h"
#include "executor.h"
#include "stint_run.h"
#include "text/buf.h"

enum member_state { MEMBER_OPEN, MEMBER_ANSWERED, MEMBER_CANCELLED };

struct member {
    struct stint_run pub; /* for a C function in this process; first */
    struct collection *collection;
    struct run *run;              /* the worker's, until the call's on_done */
    char *id;                     /* owned: a thread may outlive the run */
    char name[STINT_ID_LEN + 24]; /* in frames: ID@FENCE */
    size_t line_at;               /* where its task is in `lines` */
    /* Under the lock: */
    enum member_state state;
    struct run_result end; /* unless it is open; texts in the next five */
    char *result, *error, *error_class, *cause, *traceback; /* owned, or NULL */
    struct capture log;                                     /* its own output */
};

struct collection {
    struct run run;         /* the call */
    void *owner;            /* the worker's */
    struct member *members; /* owned */
    int n;
    int found;            /* the member that was looked for last */
    struct buf lines;     /* a line of JSON for each task: run.json */
    pthread_mutex_t lock; /* a function may answer on another thread */
    int n_open;           /* under the lock */
    /* With a C function in this process: */
    struct stint_run *call;  /* the executor's */
    struct stint_run **pubs; /* of the members; owned */
    /* With a process that stays: */
    int is_waiting; /* for the process: no timeout counts yet */
    void (*on_cancel)(struct member *m); /* NULL: nobody is told */
    /* With a program: */
    struct buf answer; /* the line that it is writing */
    int n_answers;     /* whole lines so far */
    int is_too_long;   /* that line is */
    char fault[120];   /* of the first wrong line; "": none */
};

/* ---- For the worker ------------------------------------------------------ */

/* Makes a call of n >= 1 runs of one function, which begin now. */
struct collection *collection_new(struct run *const *runs, int n);
void collection_free(struct collection *c);
/* Are all members answered or cancelled? */
int collection_is_settled(struct collection *c);
/* Was the member neither answered nor cancelled? */
int member_is_open(struct member *m);
/* Ends a member as RUN_TIMEOUT or RUN_STOPPED. 0: it was not open. */
int member_cancel(struct member *m, enum run_outcome why);
/* How a member ended, without output, given how the call did. The result
 * borrows from both. Returns 1 if the function answered for the member. */
int member_judge(struct member *m, const struct run_result *call,
                 struct run_result *result);
/* Adds the member's own output, then the end of the call's, to `to`. Returns 1
 * if its own has changed since the last time. */
int member_output(struct member *m, const char *shared, size_t len,
                  struct buf *to);

/* ---- For executors ------------------------------------------------------- */

/* Finds a member by its name or its id. NULL: there is none. */
struct member *collection_find(struct collection *c, const char *word);
/* Copies the answer, if the member is open. */
void member_answer(struct member *m, const struct run_result *answer);
void member_log(struct member *m, const char *text, size_t len);
/* Gives the run of a C function in this process its members. */
void collection_show(struct collection *c, struct stint_run *call);
/* Reads the next bytes of a program's answers, a line of JSON each. */
void collection_read(struct collection *c, const char *data, size_t len);

#endif
