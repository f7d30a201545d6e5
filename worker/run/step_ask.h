/* SPDX-License-Identifier: MIT */
/* Reads the frame "step", by which the run of a workflow stores a step or loads
 * its journal. Redis judges what the frame means. */
#ifndef STINT_WORKER_STEP_ASK_H
#define STINT_WORKER_STEP_ASK_H

#include <stddef.h>
#include <stdint.h>
#include <stint/stint.h>

struct json_members;

#define STEP_DETAIL_LEN 180

enum step_op {
    STEP_OP_COMPLETE,
    STEP_OP_FAIL,
    STEP_OP_SLEEP,
    STEP_OP_SIGNAL,
    STEP_OP_CALL,
    STEP_OP_PART,
    STEP_OP_JOIN,
    STEP_OP_TAKE,
    STEP_OP_GIVE, /* It gets no answer. */
    STEP_OP_LOAD,
    STEP_OP_VALUE,
    STEP_OP_SESSION, /* loads the value of a session, in any task */
    /* These three only move the run's timeout, and get no answer. */
    STEP_OP_BEGIN,
    STEP_OP_BEGIN_CALL,
    STEP_OP_ABANDON,
    /* Only the worker uses these two, and no frame has them. */
    STEP_OP_PROGRESS,
    STEP_OP_RESULT, /* stores the pieces of the run's result */
    STEP_OP_N
};

struct step_ask {
    int64_t n; /* The answer repeats this. It is -1 if the frame has none. */
    enum step_op op;
    int is_brief; /* The answer may be "stored". */
    /* This ABANDON stands for a FAIL that a signal to all processes may
     * excuse. */
    int is_doubted;
    /* The timeout of a step that begins. 0 means that of its task. */
    int64_t timeout_ms;
    char name[STINT_STEP_NAME_LEN + 1];
    char detail[STEP_DETAIL_LEN + 1];
    const char *value; /* A checked JSON object. It is borrowed, or NULL. */
    size_t value_len;
    /* The value's result, if that is to be stored in pieces. It is borrowed, or
     * NULL. `value` then points to `rest`, which is owned and has null for it. */
    const char *large;
    size_t large_len;
    char *rest;
    /* With blanks between; owned, or NULL. TAKE and GIVE have their rules here,
     * and LOAD has its member `since`. */
    char *children;
};

/* Reads a frame that is a valid JSON object. `plain` has its members if the
 * caller has found them already, or is NULL. After success, call step_ask_close.
 * ask->n is set after an error, too. Errors: INVALID, TOO_BIG, NOMEM. */
int step_ask_read(struct step_ask *ask, const char *json,
                  const struct json_members *plain, struct stint_err *err);
void step_ask_close(struct step_ask *ask);

/* Returns the answer to a refused call, a JSON object that the caller frees. */
char *step_refusal_write(const char *code, const char *text);
/* Does the same with the code and the text of an error. */
char *step_error_write(const struct stint_err *err);

#endif
