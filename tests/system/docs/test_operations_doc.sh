#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Runs what docs/operations.md and docs/acl.md show to whoever sets up a host.
. "$(dirname "$0")/../lib.sh"
. "$here/docs/host.sh"

page acl.md
[ "$commands" -ge 10 ] || fail "only $commands commands were found"

page operations.md
[ "$commands" -ge 35 ] || fail "only $commands commands were found"
STINT_URL=unix://stint-admin:$(password stint-admin)@$sys/run/redis/redis.sock
export STINT_URL
until_true 20 "the restored Redis has the worker again" \
    sh -c '"$STINT" workers | grep -q "host.main.*ACTIVE"'
equal "and the task" QUEUED "$(field status kept)"
fsck_clean
redis_service stop
unset STINT_URL
passed
