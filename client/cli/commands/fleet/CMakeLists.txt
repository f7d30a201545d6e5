# SPDX-License-Identifier: MIT
# The commands that run, show and control workers and brokers.
target_sources(stint-cli PRIVATE
  cmd_broker.c
  cmd_fleet.c
  cmd_healthy.c
  cmd_releases.c
  cmd_worker.c
  cmd_workers.c
  worker_application.c
  worker_celery.c
  worker_child.c)
