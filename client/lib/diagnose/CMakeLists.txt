# SPDX-License-Identifier: MIT
# Finds and repairs faults: why, troubles, doctor and fsck.
target_sources(stintcore PRIVATE
  doctor.c
  doctor_health.c
  doctor_keeping.c
  doctor_server.c
  doctor_version.c
  fsck.c
  fsck_batches.c
  fsck_keys.c
  repair.c
  trouble_flood.c
  trouble_notices.c
  trouble_parts.c
  trouble_patches.c
  trouble_retries.c
  trouble_runs.c
  trouble_schedules.c
  trouble_shards.c
  trouble_standing.c
  trouble_table.c
  trouble_undos.c
  trouble_waits.c
  trouble_workers.c
  trouble_workflows.c
  troubles.c
  why.c)
