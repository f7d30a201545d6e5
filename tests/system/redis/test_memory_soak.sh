#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Tasks return several times as many bytes as Redis has room for. Nothing is refused,
# Redis stays under its limit, and no task that needs a result fails. SOAK_MB sets the
# limit, SOAK_TIMES how often the results would fill it, and SOAK_RESULT_BYTES their size.
. "$(dirname "$0")/../lib.sh"
cd "$tmp" || exit 1

mb=${SOAK_MB:-32}
start_redis "$tmp/redis/socket" --maxmemory "${mb}mb"
export STINT_URL=unix://$tmp/redis/socket
export PYTHONPATH=$here/../../client/python:$here/redis PYTHONDONTWRITEBYTECODE=1

exits "a group of two parts" 0 "$STINT" group main --parts 2

# The heartbeat is the default one, as it decides how often the reaper looks.
"$STINT" worker --python memory_tasks --concurrency 4 >worker.log 2>&1 </dev/null &
pids+=($!)
timeout 1500 python3 "$here/redis/memory_tasks.py" $((mb << 20)) "${SOAK_TIMES:-2}" ||
    fail "the soak: $("$STINT" errors)"
ok "nothing is refused, and nothing fails"
until_true 20 "the log says how long results are kept" \
    grep -q 'event=memory.* kept_s=[0-9]' worker.log
"$STINT" memory
fsck_clean
passed
