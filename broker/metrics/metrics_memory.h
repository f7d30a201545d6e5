/* SPDX-License-Identifier: MIT */
/* The metrics of Redis's memory. */
#ifndef STINT_BROKER_METRICS_MEMORY_H
#define STINT_BROKER_METRICS_MEMORY_H

#include <stint/stint.h>

#include "metric_writer.h"

/* Writes them for each primary. They have no values if `s` is NULL, or if Redis
 * refuses INFO, as some hosts do. */
void metrics_memory_show(struct metric_writer *e, stint *s);

#endif
