/* SPDX-License-Identifier: MIT */
/* Asks the script why, and makes the further calls that it names. They go to the
 * parts of other tasks, and to the list of workers. */
#ifndef STINT_LIB_INQUIRY_H
#define STINT_LIB_INQUIRY_H

#include "handle/client.h"

enum { CAUSE_REF_CAP = STINT_NAME_LEN + STINT_ID_LEN + 16 };

/* Returns the reply TEXT, which the caller frees, or NULL. It does without what
 * is in another part that cannot be reached. */
struct redisReply *inquiry_text(stint *s, const char *part, const char *id,
                                struct stint_err *err);

/* The first cause of a wait for other tasks. All texts are empty if there is
 * none. */
struct first_cause {
    char first[CAUSE_REF_CAP]; /* GROUP/ID of the task that is the cause */
    char phrase[32];           /* its name in schema/reasons.toml */
    char sentence[700];
};

/* Finds no cause if the task's own part cannot be reached. Errors: NOMEM. */
int first_cause_find(stint *s, const char *part, const char *id,
                     struct first_cause *found, struct stint_err *err);

#endif
