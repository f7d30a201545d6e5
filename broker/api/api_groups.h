/* SPDX-License-Identifier: MIT */
/* Groups as JSON, for several handlers. */
#ifndef STINT_BROKER_API_GROUPS_H
#define STINT_BROKER_API_GROUPS_H

#include "http/call.h"

struct api_groups {
    json_t *idle;    /* the names of the idle groups, as keys */
    json_t *groups;  /* array */
    json_t *totals;  /* object: the counts of all of them */
    size_t n_known;  /* that hold something, or have workers */
    json_t *missing; /* see api_spare; NULL: nothing is */
};
/* One group, or all of them: NULL. */
int api_groups_look(stint *s, const char *group, struct api_groups *to,
                    struct stint_err *err);
void api_groups_free(struct api_groups *g);

/* Adds the rates of each group to the object by_name, under its name
 * (api_history.c). On an error it has the groups that answered. */
int api_rates(stint *s, const char *group, json_t *by_name,
              struct stint_err *err);
/* The same for an idle group, without asking Redis. */
void api_rates_idle(const char *group, json_t *by_name);

#endif
