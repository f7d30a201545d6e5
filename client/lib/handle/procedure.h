/* SPDX-License-Identifier: MIT */
/* The loop for procedures, the verbs that steer their client through a job of
 * many calls. lua/base/procedure.lua describes the replies. */
#ifndef STINT_LIB_PROCEDURE_H
#define STINT_LIB_PROCEDURE_H

#include <jansson.h>

#include "client.h"

/* The caller sets the first five members, and zeroes the others. */
struct procedure {
    stint *s;
    enum script_id verb;
    json_t *request; /* owned: an array of strings */
    /* Answers one ask of a reply ASK, by appending strings to `words`. p->reply
     * is that reply. Returns 0, or -1 and err. */
    int (*answer)(struct procedure *p, const struct redisReply *ask,
                  json_t *words, struct stint_err *err);
    void *arg;
    group_name part;          /* of the next call; "" is the fleet */
    const char *state;        /* for the next call; NULL: the first one */
    struct redisReply *reply; /* owned: the last one */
    json_t *answers;          /* owned: an array of strings for each ask */
    int is_done;
};

/* Appends a string to an array. Returns -1 without memory. */
int procedure_add(json_t *words, const char *word);

/* Makes one call, and returns the list `told` of its reply, which is valid until
 * the next step. Returns NULL after an error: then p->part is that of the call,
 * and the step may be repeated. Call procedure_answer before the next step. */
const struct redisReply *procedure_step(struct procedure *p,
                                        struct stint_err *err);
/* Answers the asks of the last reply. */
int procedure_answer(struct procedure *p, struct stint_err *err);

void procedure_close(struct procedure *p);

#endif
