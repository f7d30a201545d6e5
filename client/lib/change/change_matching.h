/* SPDX-License-Identifier: MIT */
/* stint_act for the library's own use. */
#ifndef STINT_LIB_CHANGE_MATCHING_H
#define STINT_LIB_CHANGE_MATCHING_H

#include "look/search.h"

/* As stint_act, but changes only tasks of `groups`, unless that is NULL. It is
 * one change: each phase goes through all the groups before the next begins. */
int act_in_groups(stint *s, const struct stint_act_options *o,
                  const struct group_list *groups, struct stint_acted *acted,
                  char **cursor, struct stint_err *err);

#endif
