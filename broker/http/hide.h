/* SPDX-License-Identifier: MIT */
/* The one place that knows what --hide hides. Every JSON answer and the body of
 * a webhook passes through hide_json, which finds the values of users by the
 * names of their fields, wherever those stand. So a new route needs no code to
 * hide them, if it calls them as a task's status does. */
#ifndef STINT_BROKER_HIDE_H
#define STINT_BROKER_HIDE_H

#include <jansson.h>
#include <stddef.h>

/* The names of --hide. They are borrowed. */
struct hide {
    const char *const *names;
    size_t n;
};

/* Returns all names that a function's positional parameters have ever had, or
 * "" if none is known. Commas separate the positions, and blanks the names of
 * one position. "*" stands for an unknown name. The result is borrowed until
 * the next call. */
typedef const char *(*hide_parameters_fn)(const char *group,
                                          const char *function, void *arg);

/* Returns whether --hide has this name, in any case. */
bool hide_names(const struct hide *h, const char *name);
/* Replaces the hidden values of an answer by JSON_HIDDEN. `parameters` may be
 * NULL. */
void hide_json(const struct hide *h, json_t *answer,
               hide_parameters_fn parameters, void *arg);
/* Returns whether a result may have something to hide. */
bool hide_touches_results(const struct hide *h);
/* Returns whether the filter of this name can test hidden values. */
bool hide_is_searched_by(const struct hide *h, const char *filter);

#endif
