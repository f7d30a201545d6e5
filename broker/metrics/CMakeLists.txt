# SPDX-License-Identifier: MIT
# The handlers for metrics, health and autoscaling.
target_sources(stinthttp PRIVATE
  autoscale.c
  health.c
  metric_writer.c
  metrics.c
  metrics_late.c
  metrics_memory.c
  metrics_schedules.c
  metrics_troubles.c
  snapshot.c
  trends.c)
