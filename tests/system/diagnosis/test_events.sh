#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# stint events: off unless told; what a task goes through; --follow shows it as it
# happens, also after a restart of Redis; traceparent is kept with the task.
. "$(dirname "$0")/../lib.sh"
cat >"$tmp/worker.json" <<'END'
{"groups": ["main"], "tasks": {"yes": {"exec": ["true"]}}}
END
start_redis "$tmp/s" --appendonly yes --appendfsync no
export STINT_URL=unix://$tmp/s
exits "a task" 0 "$STINT" queue-task yes --id before
exits "no events" 0 "$STINT" events
equal "are kept" "" "$out"
exits "now they are" 0 "$STINT" group main --events 100
"$STINT" events --follow >"$tmp/followed" 2>"$tmp/follow.log" </dev/null &
follower=$!
pids+=("$follower")
follows() { "$STINT" queue-task yes --disabled >/dev/null && test -s "$tmp/followed"; }
until_true 10 "somebody follows" follows
trace=00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01
TRACEPARENT=$trace exits "one with a trace" 0 "$STINT" queue-task yes --id one
contains "is kept" "\"traceparent\":\"$trace\"" \
    "$(redis-cli -s "$tmp/s" HGET '{stint:main}:task' one)"
TRACEPARENT=rubbish exits "rubbish in the environment" 0 "$STINT" queue-task yes --id two
exits "but not as an option" 2 "$STINT" queue-task yes --traceparent rubbish
worker w --drain
ended "$worker_pid" 10
equal "the worker drained" 0 "$ended_status"
exits "of one task" 0 "$STINT" events --id one
equal "all it went through" "queue_task QUEUED yes
assign RUNNING yes
report COMPLETED yes" "$(echo "$out" | awk '{ print $2, $3, $4 }')"
exits "ends only" 0 "$STINT" events --ended --json
equal "three" 3 "$(echo "$out" | grep -c '"status":"COMPLETED"')"
cursor=$(echo "$out" | sed -n '1s/.*"cursor":"\([^"]*\)".*/\1/p')
exits "behind the first" 0 "$STINT" events --ended --after "$cursor" --limit 1
equal "is the next" 1 "$(echo "$out" | grep -c .)"
until_true 5 "they were followed" \
    eval '[ "$(grep -c "report  *COMPLETED" "$tmp/followed")" -eq 3 ]'
kill_hard "$redis"
sleep 0.3
start_redis "$tmp/s" --appendonly yes
exits "after a restart" 0 "$STINT" queue-task yes --id three
until_true 10 "it goes on" grep -q 'queue_task .*three' "$tmp/followed"
equal "none twice" "" "$(sort "$tmp/followed" | uniq -d)"
kill -INT "$follower" 2>/dev/null
kill -TERM "$follower" 2>/dev/null
ended "$follower" 3
# One read looks at 10,000 entries, so the next begins at one of another task.
"$STINT" group long --events 20000 >/dev/null 2>&1
redis-cli -s "$tmp/s" EVAL 'for i = 1, 10500 do
    redis.call("XADD", KEYS[1], "*", "verb", "queue_task", "n", 1, "tasks", "QUEUED - 0 yes t" .. i)
end' 1 '{stint:long}:events' >/dev/null
exits "a task after many others" 0 "$STINT" queue-task yes --group long --id late
exits "has events" 0 "$STINT" events --group long --id late
contains "and lacks none" "QUEUED" "$out"
exits "off" 0 "$STINT" group main --events 0
equal "they are gone" 0 "$(redis-cli -s "$tmp/s" EXISTS '{stint:main}:events')"
exits "a cursor that is none" 2 "$STINT" events --after x-1
echo "passed: $checks checks"
