/* SPDX-License-Identifier: MIT */
/* Writes groups as JSON, for several handlers. */
#ifndef STINT_BROKER_API_GROUPS_H
#define STINT_BROKER_API_GROUPS_H

#include "http/call.h"

struct api_groups {
    json_t *idle;    /* the names of the idle groups, as keys */
    json_t *groups;  /* an array */
    json_t *totals;  /* an object with the counts of all groups */
    size_t n_known;  /* how many have tasks or workers */
    json_t *missing; /* See api_spare. It is NULL if nothing is missing. */
};
/* Reads one group, or with NULL all groups. */
int api_groups_look(stint *s, const char *group, struct api_groups *to,
                    struct stint_err *err);
void api_groups_free(struct api_groups *g);

/* Adds the rates of each group to the object by_name, under its name
 * (api_history.c). On an error it has the groups that answered. */
int api_rates(stint *s, const char *group, json_t *by_name,
              struct stint_err *err);
/* Does the same for an idle group, without asking Redis. */
void api_rates_idle(const char *group, json_t *by_name);

#endif
