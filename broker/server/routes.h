/* SPDX-License-Identifier: MIT */
/* The table of all routes. */
#ifndef STINT_BROKER_ROUTES_H
#define STINT_BROKER_ROUTES_H

#include "http/call.h"

struct target;

/* Returns the i-th route, or NULL if there are not so many. */
const struct route *route_at(size_t i);
/* Returns the route of a request. HEAD uses that of GET. If it returns NULL,
 * `allow` has the methods of the path, such as "GET, POST", or "" for an
 * unknown path. */
const struct route *route_find(const char *method, const struct target *t,
                               char allow[static 64]);

/* The names that a route of the API takes, with blanks between them. */
struct route_arguments {
    const char *method, *path;
    const char *query;
    const char *body; /* NULL if it has no body, or the body is a task */
};
/* They come from schema/calls.toml. The last row has no method. */
extern const struct route_arguments route_arguments[];
/* Returns the names that a route takes, or NULL if it is no route of the
 * API. */
const struct route_arguments *route_arguments_of(const struct route *r);

#endif
