/* SPDX-License-Identifier: MIT */
/* Checks a time on the command line. */
#ifndef STINT_CLI_TYPED_TIME_H
#define STINT_CLI_TYPED_TIME_H

#include <stint/client.h>

/* The same as stint_time_check, but it only warns of a number after 1990 that
 * spells no date: scripts pass 99999999999 for "never". */
int typed_time_check(const char *text, struct stint_err *err);

#endif
