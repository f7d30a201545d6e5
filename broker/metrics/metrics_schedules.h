/* SPDX-License-Identifier: MIT */
/* The metrics of schedules. */
#ifndef STINT_BROKER_METRICS_SCHEDULES_H
#define STINT_BROKER_METRICS_SCHEDULES_H

#include <stint/stint.h>

#include "metric_writer.h"

/* Reads the schedules, and writes their families. If `s` is NULL because Redis
 * is away, the families have no samples. */
void schedules_show(struct metric_writer *e, stint *s);

#endif
