/* SPDX-License-Identifier: MIT */
/* What the broker needs of results.c. */
#ifndef STINT_LIB_RESULTS_H
#define STINT_LIB_RESULTS_H

#include <stint/client.h>

/* Receives the task ids[i], with only `id`, `status`, `result`, `result_bytes`,
 * `error` and `locked`. Returns how many of the first ids are still wanted. */
typedef size_t (*result_brief_fn)(size_t i, const struct stint_status *t,
                                  void *arg);

/* Like stint_results, but it loads no large result, and goes on without the key
 * for an encrypted one. */
STINT_API STINT_CHECKED int stint_private_results(stint *s, const char *group,
                                                  const char *const *ids,
                                                  size_t n, double timeout_s,
                                                  result_brief_fn fn, void *arg,
                                                  struct stint_err *err);

#endif
