/* SPDX-License-Identifier: MIT */
/* The metric stint_trouble. */
#ifndef STINT_BROKER_METRICS_TROUBLES_H
#define STINT_BROKER_METRICS_TROUBLES_H

#include <stint/stint.h>

#include "metric_writer.h"

/* Writes a sample for each trouble, or none if `s` is NULL. Returns -1 if Redis
 * has not answered. */
int metrics_troubles_show(struct metric_writer *e, stint *s);

#endif
