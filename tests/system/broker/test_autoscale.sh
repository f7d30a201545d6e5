#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The advice for autoscalers counts runs that have not ended, counts a task when it becomes due,
# and remembers how many slots a worker had.
# shellcheck disable=SC2317 # until_true calls functions
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
cd "$tmp" || exit 1

echo '{"tasks": {"stay": {"exec": ["sleep", "3600"]}}}' >worker.json
queue() { # GROUP TASKS START_TIME
    seq "$2" | sed "s/.*/{\"function\":\"stay\",\"group_name\":\"$1\",\"start_time\":\"$3\",\"timeout\":3600}/" |
        "$STINT" queue-task --file - >/dev/null || fail "queueing"
}
advice() { # GROUP [FIELD]
    curl -s "$url/api/v1/autoscale?group_name=$1&min=0&target_s=1" | grep -oP "\"${2:-recommended}\": *\K[0-9]+" | tail -1
}
advises() { [ "$(advice "$1" "${3:-}")" = "$2" ]; }
metric() { curl -s "$url/metrics" | awk -v name="stint_demand_slots{group=\"$1\"}" '$1 == name { print int($2) }'; }
ran_for_ten_minutes() { # GROUP: one run has, and a minute ago the group was empty
    test_redis HSET "{stint:$1}:measures" C17 1 rs 600000 >/dev/null
    test_redis DEL "{stint:$1}:history:hour" >/dev/null
    test_redis LPUSH "{stint:$1}:history:hour" "$((($(date +%s) - 61) * 1000)) 0 0 0 0 0 0 0 0 0 0 0 600000 r17=1" >/dev/null
}

broker b
queue long 100 -2m
worker long --group long --concurrency 2
until_true 30 "98 tasks behind two runs that go on ask for a slot each" advises long 50

queue later 3000 +7d
ran_for_ten_minutes later
equal "tasks for next week ask for no worker" 0 "$(advice later)"
equal "and for no slot" 0 "$(metric later)"

worker zero --group zero --concurrency 8
has_slots() { [ "$(test_redis HGET '{stint:zero}:ended' slots)" = 8 ]; }
until_true 30 "a worker tells its slots" has_slots
kill "${pids[-1]}"
until_true 30 "and leaves" advises zero 0 workers
queue zero 8 +0s
ran_for_ten_minutes zero
equal "8 tasks need one such worker" 1 "$(advice zero)"
equal "or 8 slots" 8 "$(metric zero)"
passed
