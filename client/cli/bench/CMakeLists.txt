# SPDX-License-Identifier: MIT
# stint bench, the load generator.
target_sources(stint-cli PRIVATE
  bench_bulk.c
  bench_ceiling.c
  bench_clean.c
  bench_crew.c
  bench_groups.c
  bench_load.c
  bench_lone.c
  bench_open.c
  bench_schedule.c
  bench_show.c
  cmd_bench.c
  histogram.c)
