#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Idle workers wait, they do not poll: between two heartbeats not one command
# goes to Redis, and a task that is due later costs one worker one look.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../calls.sh"

idle_workers 30 4
calls_begin
sleep 3
calls_end
cat "$tmp/calls"
equal "30 idle workers, 3 s: no command" 0 "$(grep -c . "$tmp/calls")"

# Two workers get an alarm for it, and call again at its time.
calls_begin
"$STINT" queue-task noop --start-time +2s >/dev/null || fail "queueing"
sleep 1
is_done() {
    [ "$(ask_redis hget '{stint:main}:ended' COMPLETED)" = 1 ]
}
until_true 10 "a scheduled task is done" is_done
until_true 10 "all wait again" blocked 60
sleep 1
calls_end
equal "queue_task" 1 "$(calls queue_task)"
equal "assign, for each alarm and at its time" 4 "$(calls assign)"
equal "report" 1 "$(calls report)"
equal "two workers wait again, once" 2 "$(calls BZPOPMIN)"
equal "no heartbeat" 0 "$(calls heartbeat)"
equal "no look by the reaper" 0 "$(calls wake)"
equal "two workers had to do with it" 2 "$(callers)"
passed
