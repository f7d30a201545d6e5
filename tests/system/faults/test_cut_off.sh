#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker is cut off and comes back: its lost run gets its grace period, the next
# run waits for that, and the worker learns of the broadcast that it has missed.
. "$(dirname "$0")/../lib.sh"
cd "$tmp" || fail "no directory"

cat >slow <<'END'
trap 'echo cancelled >>notes; until [ -e go ]; do sleep 0.05; done; echo ends >>notes; exit 1' TERM
echo begins >>notes
until [ -e go ]; do sleep 0.05; done
END
cat >worker.json <<'END'
{"concurrency": 4, "tasks": {"slow": {"exec": ["sh", "slow"], "timeout": 900, "grace": 900},
                             "clear": {"exec": ["true"]}}}
END
worker away --heartbeat 2
away=$worker_pid
exits "a task is queued" 0 "$STINT" queue-task slow --id slow
until_true 10 "it begins" test -s notes
echo '{"tasks": {"clear": {"exec": ["true"]}}}' >worker.json
worker stays
has_two_workers() { [ "$(test_redis ZCARD '{stint:main}:workers')" = 2 ]; }
until_true 10 "a second worker comes" has_two_workers
start_reaper

# The lease of the frozen worker ends only when the test says so.
name=$(field worker slow)
kill -STOP "$away"
test_redis ZADD '{stint:main}:workers' 9e12 "$name" >/dev/null
exits "a broadcast is queued" 0 "$STINT" queue-task clear --id clear --broadcast
until_true 10 "it fires" has_status RUNNING clear
test_redis ZADD '{stint:main}:workers' "$(date +%s%3N)" "$name" >/dev/null
exits "stint wait fails" 1 "$STINT" wait clear
contains "and the status says why" "1 of 2 workers were lost" "$("$STINT" task-status --output clear)"
until_true 10 "the task is taken back" has_status QUEUED slow

exits "a broadcast after the end of the lease fails, too" 1 "$STINT" queue-task clear --id later --broadcast --wait
contains "for the same reason" "1 of 2 workers were lost" "$("$STINT" task-status --output later)"

# A heartbeat that was held up renews the lease, and nobody reads its reply.
sleep 4.1 # so that the lease has ended by the worker's own clock, too
contains "a late heartbeat" NEW "$(test_redis FCALL stint_heartbeat 1 '{stint:main}' 1 0 "$name" 60000 0)"
kill -CONT "$away"
until_true 10 "the worker learns of the broadcast" grep -q 'event=missed_broadcast.* id=later' away.log
until_true 10 "the lost run gets SIGTERM" grep -q cancelled notes
until_true 10 "the same worker gets the task again" has_status RUNNING slow
exits "and runs others meanwhile" 0 "$STINT" queue-task clear --broadcast --wait
equal "but does not begin it" "begins cancelled" "$(xargs <notes)"
touch go
exits "until the lost run has ended" 0 "$STINT" wait slow
equal "so the runs do not overlap" "begins cancelled ends begins" "$(xargs <notes)"
equal "the other worker has missed nothing" 0 "$(grep -c missed_broadcast stays.log)"
fsck_clean
passed
