#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Among many groups, an idle one costs a scrape and the overview next to nothing, and
# gets all its metrics back with its next task. N_GROUPS sets the number of groups.
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
cd "$tmp" || exit 1

n=${N_GROUPS:-110}
echo "{\"concurrency\": 4, \"tasks\": {\"sleep_ms\": {\"module\": \"$NOOP_MODULE\"}}}" >worker.json
seq "$n" | sed 's/.*/{"function":"sleep_ms","args":[0],"group_name":"g&"}/' >tasks
exits "a task in each group" 0 "$STINT" queue-task --file tasks
for first in $(seq 1 50 "$n"); do
    mapfile -t groups < <(seq "$first" "$n" | head -n 50 | sed 's/^/--group=g/')
    "$STINT" worker --config worker.json "${groups[@]}" --drain --heartbeat 20 \
        >>worker.log 2>&1 || fail "a worker"
done

# Each group gets its last sample, which is then made ten minutes old.
seq "$n" | sed "s/.*/DEL {stint:g&}:history:hour\nFCALL stint_sample 1 {stint:g&} 1 $((($(date +%s) - 600) * 1000))/" |
    test_redis >/dev/null
test_redis SET '{stint}:leader' nobody PX 600000 >/dev/null # so no reaper calls Redis
broker b

# fetch PATH: the answer goes to the file `answer`, and the number of scripts to $calls.
fetch() {
    test_redis CONFIG RESETSTAT >/dev/null
    curl -sf "${url%/}$1" >answer || fail "GET $1"
    read -r calls us < <(test_redis INFO commandstats |
        sed -n 's/^cmdstat_fcall:calls=\([0-9]*\),usec=\([0-9]*\),.*/\1 \2/p')
    echo "$1: $(grep -vc '^#' answer) lines, $calls scripts, $((us / 1000)) ms of Redis"
}
fetch /api/v1/overview
overview_calls=$calls
contains "the overview has the rates of an idle group" '"queued_per_s":0' "$(tr -d ' ' <answer)"
fetch /metrics
equal "an idle group has its counts" 'stint_tasks_queued{group="g7"} 0
stint_tasks_due{group="g7"} 0
stint_demand_slots{group="g7"} 0
stint_tasks_retained{group="g7"} 1
stint_tasks_ended_total{group="g7",status="COMPLETED"} 1
stint_tasks_ended_total{group="g7",status="FAILED"} 0' "$(grep 'group="g7"' answer)"
[ "$overview_calls" -lt $((n + 20)) ] || fail "the overview makes $overview_calls calls"
ok "the overview asks each group once"

exits "a new task" 0 "$STINT" queue-task sleep_ms --group g7
is_back() {
    curl -sf "${url%/}/metrics" >answer &&
        grep -q '^stint_runs_ended_total{group="g7",function="sleep_ms",status="COMPLETED"} 1' answer
}
until_true 20 "brings the group's other metrics back" is_back
contains "with its backlog" 'stint_tasks_late{group="g7",reason="worker"} 1' "$(<answer)"
passed
