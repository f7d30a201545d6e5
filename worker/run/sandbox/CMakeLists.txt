# SPDX-License-Identifier: MIT
# What a child process may do and use.
target_sources(stintworker PRIVATE
  account.c
  cgroup.c
  confine.c
  grant.c)
