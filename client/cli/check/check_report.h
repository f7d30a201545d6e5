/* SPDX-License-Identifier: MIT */
/* Groups and prints the verdicts of `stint check`. A report is a JSON object
 * that has the groups of each function. */
#ifndef STINT_CLI_CHECK_REPORT_H
#define STINT_CLI_CHECK_REPORT_H

#include "check.h"
#include "check_replay.h"

/* Counts n tasks. `ref` is GROUP/ID of one of them, or NULL. */
void check_report_add(json_t *report, const char *function, const char *ref,
                      size_t n, const struct verdict *v);
/* Returns the number of tasks that have a finding. */
size_t check_report_print(const struct check *c, bool as_json);

#endif
