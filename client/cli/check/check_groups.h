/* SPDX-License-Identifier: MIT */
/* Chooses the groups whose tasks `stint check` looks at. */
#ifndef STINT_CLI_CHECK_GROUPS_H
#define STINT_CLI_CHECK_GROUPS_H

#include "check.h"

/* Fills c->groups and c->left_out. `given` has the values of --group. `django`
 * and `config` may be NULL, and may name the groups of the worker. */
void check_groups_choose(struct check *c, const struct words *given,
                         const json_t *django, const json_t *config);

/* Adds the groups that Redis knows to the list `others`, but only if it knows
 * none of the checked groups. Returns -1 after an error. */
int check_groups_find_others(const struct check *c, json_t *others,
                             struct stint_err *err);

#endif
