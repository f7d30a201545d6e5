/* SPDX-License-Identifier: MIT */
/* The metrics of late tasks and of releases. */
#ifndef STINT_BROKER_METRICS_LATE_H
#define STINT_BROKER_METRICS_LATE_H

#include "metric_writer.h"
#include "snapshot.h"

/* Reads and writes them for the groups of the snapshot. With `asks` 0, or if
 * Redis does not answer, it writes the families without samples. It returns -1
 * in the second case. */
int metrics_late_show(struct metric_writer *e, stint *s,
                      const struct snapshot *snap, int asks);

#endif
