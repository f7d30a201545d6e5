/* SPDX-License-Identifier: MIT */
/* What a client does with filters: it passes them on to lua/finding/filter.lua,
 * and tests those that need plain text. It does no I/O. */
#ifndef STINT_LIB_SEARCH_FILTER_H
#define STINT_LIB_SEARCH_FILTER_H

#include <jansson.h>
#include <stint/stint.h>

/* Appends a name and its value to a request, unless the value is NULL. Returns
 * -1 without memory. */
int search_request_add(json_t *request, const char *name, const char *value);

/* Appends the filters to a request. Errors: INVALID (a time is wrong), NOMEM. */
int search_filter_add(json_t *request, const struct stint_search_options *o,
                      struct stint_err *err);

/* Returns 1 if the task fits the filters text, error and error_digest, 0 if not,
 * and -1 without memory. t should have the error of its last run. */
int search_texts_fit(const struct stint_search_options *o,
                     const struct stint_status *t);

/* Call it for a task that does not fit. Returns 1 if it might fit with its key. */
int search_is_locked(const struct stint_search_options *o,
                     const struct stint_status *t);

#endif
