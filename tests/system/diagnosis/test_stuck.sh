#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A group is stuck only if a free worker could take its late tasks.
# shellcheck disable=SC2317 # until_true calls functions
. "$(dirname "$0")/../lib.sh"
cd "$tmp" || exit 1

S() { "$STINT" "$@" >/dev/null 2>>commands.log || fail "stint $*"; }
has() { grep -q "$1" <<<"$("$STINT" doctor)"; }
have_named() { [ "$(test_redis HLEN '{stint:main}:offers')" = 2 ]; }
is_left() { [[ $(test_redis ZRANGE '{stint:main}:lines' 0 -1) = *~nap* ]]; }

# The only worker that has the function is busy in another group.
S limit api --running 5
S queue-task nap --group side --id long --timeout 3600
echo '{"concurrency": 1, "tasks": {"nap": {"exec": ["sleep", "3600"]}}}' >worker.json
worker able --group main --group side
until_true 30 "one worker is busy" has_status RUNNING long
echo '{"concurrency": 1, "tasks": {"other": {"exec": ["true"]}}}' >worker.json
heartbeat=60 worker free # It keeps its lease while it is stopped.
until_true 30 "both have named their functions" have_named
S queue-task nap --limit api --start-time -2m
until_true 30 "the free worker leaves the task to the other" is_left

kill -STOP "$worker_pid"
S queue-task nap --id plain --start-time -2m
until_true 60 "a task that no free worker looks at is stuck" has group_stuck
S delete-task plain
out=$("$STINT" doctor)
contains "a task whose function the free worker lacks waits for a worker" \
    'for a free worker' "$out"
equal "and is not stuck" 0 "$(grep -c group_stuck <<<"$out")"
kill -CONT "$worker_pid"
S stop-task long
passed
