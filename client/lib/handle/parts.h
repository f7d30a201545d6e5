/* SPDX-License-Identifier: MIT */
/* What a handle knows of groups: which there are, and how many parts each has,
 * so where a task is. A handle assumes one part until Redis tells otherwise:
 * the script queue_task refuses a wrong number, and a caller that does not find
 * a task asks. Names of parts (main~3) stay inside the library. */
#ifndef STINT_LIB_PARTS_H
#define STINT_LIB_PARTS_H

#include "client.h"

struct group_known {
    group_name name;
    int parts;
    int sure;              /* the group said so, not only the fleet's copy */
    int64_t heard_ms;      /* when it did */
    int registered;        /* the fleet knows the group, with so many parts */
    int64_t registered_ms; /* when it was told */
    int counted; /* the most parts it ever had, as stats said; 0: not heard */
    int64_t counted_ms; /* when it did */
};

/* Returns how many parts the group has, as far as the handle knows. */
int parts_of(const struct stint *s, const char *group);
/* Returns over how many parts the group's counters are spread: it may have had
 * more parts than today. -1: err. */
int parts_counted(struct stint *s, const char *group, struct stint_err *err);
/* Reads that from the reply of stats for part 0, and returns it. */
int parts_learn_counted(struct stint *s, const char *group,
                        const struct redisReply *r);
/* Notes that the group has n parts. What is not sure does not replace what is.
 * 1: this is news, 0: it is not, -1: out of memory. */
int parts_learn(struct stint *s, const char *group, int n, int sure);
/* Asks Redis for the number of parts. 1: it has changed, 0: it has not, -1:
 * err. */
int parts_refresh(struct stint *s, const char *group, struct stint_err *err);
/* Call this if a task was not found in `group` (NULL: in any). 1: the parts
 * have changed, look again; *err is cleared. */
int parts_look_again(struct stint *s, const char *group, struct stint_err *err);
/* Writes the part that has, or would have, a task with that id. */
void parts_route(const struct stint *s, const char *group, const char *id,
                 group_name base);
/* Returns what the handle knows of a group, in a new row if need be. It stays
 * where it is as long as the handle. NULL: out of memory. */
struct group_known *parts_row(struct stint *s, const char *group);

/* Sees that the fleet knows the group. It tells the fleet again now and then, as
 * Redis may have lost its data. In a cluster it does not: the group must go on
 * while the fleet's node is away. */
int client_register(struct stint *s, const char *group, struct stint_err *err);
/* Returns the *n groups of the fleet, and learns their parts. free() it. NULL:
 * err. */
group_name *client_groups(struct stint *s, size_t *n, struct stint_err *err);
/* The same for one group, or for all if group is NULL. Errors besides: INVALID,
 * not a name of a group. */
group_name *client_groups_wanted(struct stint *s, const char *group, size_t *n,
                                 struct stint_err *err);

#endif
