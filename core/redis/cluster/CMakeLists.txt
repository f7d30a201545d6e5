# SPDX-License-Identifier: MIT
# The connections to a Redis Cluster.
target_sources(stintcore PRIVATE
  slots.c
  store_cluster.c
  store_cluster_async.c
  store_cluster_sync.c)
