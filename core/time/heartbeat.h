/* SPDX-License-Identifier: MIT */
/* The time between two heartbeats of a worker or a broker. */
#ifndef STINT_CORE_HEARTBEAT_H
#define STINT_CORE_HEARTBEAT_H

#include <stdint.h>
#include <stint/stint.h>

/* Sets *ms by the option `seconds`; if that is 0, by STINT_HEARTBEAT, or else
 * to 3 s. Errors: INVALID. */
int heartbeat_read(int64_t *ms, double seconds, struct stint_err *err);

#endif
