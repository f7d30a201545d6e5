# SPDX-License-Identifier: MIT
# Finds and repairs faults: why, doctor and fsck.
target_sources(stintcore PRIVATE
  doctor.c
  doctor_fleet.c
  doctor_keeping.c
  doctor_server.c
  doctor_version.c
  doctor_workflows.c
  fsck.c
  fsck_batches.c
  fsck_keys.c
  repair.c
  sentence.c
  sentences.c
  why.c)
