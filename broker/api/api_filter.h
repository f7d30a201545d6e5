/* SPDX-License-Identifier: MIT */
/* Filters for tasks, with the same names in a query and in a body. */
#ifndef STINT_BROKER_API_FILTER_H
#define STINT_BROKER_API_FILTER_H

#include "http/call.h"

/* The names, with blanks between them. */
/* begin generated: filter */
/* clang-format off */
#define API_FILTER "status kind group_name function id id_prefix task_name tag batch error text from until scheduled owing limit_key waits_for error_digest"
/* clang-format on */
/* end generated: filter */

/* These read a filter into *o, whose strings are borrowed from the request.
 * They return true, or answer with a problem and return false. The library
 * checks the rest later. An empty value would match every task, and is refused. */
bool api_filter_query(struct http_call *c, struct stint_search_options *o);
bool api_filter_body(struct http_call *c, const json_t *filter,
                     struct stint_search_options *o);

/* Returns the text fields of a filter as a new object, as a body has them. */
json_t *api_filter_json(const struct stint_search_options *o);

#endif
