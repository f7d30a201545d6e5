#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker that drains ends when nothing can become due any more: 20,000 tasks,
# two workers, one killed midway; tasks that depend on others, here and in other
# groups; what nobody will run keeps no worker.
. "$(dirname "$0")/../lib.sh"
n=20000

cat >"$tmp/worker.json" <<END
{"concurrency": 8, "tasks": {"noop": {"module": "$NOOP_MODULE"},
  "nap": {"exec": ["sleep", "{args.0}"]}}}
END
seq $n | sed 's/.*/{"function":"noop","id":"n&","args":[&]}/' >"$tmp/tasks"
"$STINT" queue-task --file "$tmp/tasks" >"$tmp/ids" 2>"$tmp/queue.log" ||
    fail "queueing"
equal "ids printed" $n "$(grep -c . "$tmp/ids")"
equal "ids in the order of the input" "n1 n2 n$n" \
    "$(sed -n "1p;2p;${n}p" "$tmp/ids" | tr '\n' ' ' | sed 's/ $//')"

worker one
one=$worker_pid
worker two --drain
two=$worker_pid
some_are_done() {
    [ "$("$STINT" stats --json | json_field completed)" -ge 500 ]
} 2>/dev/null
until_true 30 "tasks are being completed" some_are_done
lose_worker "$one"
start_reaper
ok "one worker killed"
ended "$two" 90
equal "the other drained and left" 0 "$ended_status"

timeout 150 "$STINT" wait - <"$tmp/ids" >/dev/null 2>"$tmp/wait.log" ||
    fail "not all are COMPLETED"
ok "all are COMPLETED"
equal "COMPLETED in the list" $n "$(count_status COMPLETED)"

# task GROUP ID FUNCTION [PARENTS [MORE]]: a line of a file of tasks
task() {
    printf '{"group_name":"%s","id":"%s","function":"%s","args":[0.3]%s}\n' \
        "$1" "$2" "$3" "${4:+,\"depends_on\":[$4]}${5:+,$5}"
}
queue() {
    "$STINT" queue-task --file - >/dev/null 2>>"$tmp/queue.log" ||
        fail "queueing"
}
# drains WHAT GROUPS: a worker of these groups ends by itself
drains() {
    worker "${1// /-}" --group "$2" --drain
    ended "$worker_pid" 20
    equal "$1" 0 "$ended_status"
}
count() { "$STINT" list --group "$1" --status "$2" --limit 0 | grep -c .; }

# To and fro between two groups.
{
    task a p1 noop
    for i in 1 3 5 7; do
        task b "p$((i + 1))" noop "\"a/p$i\""
        task a "p$((i + 2))" noop "\"b/p$((i + 1))\""
    done
} | queue
drains "children in another group" a,b
equal "all of them ran" "5 4" "$(count a COMPLETED) $(count b COMPLETED)"

# Four layers of 20: each task depends on the whole layer before.
for layer in 1 2 3 4; do
    for i in $(seq 20); do
        task layers "l$layer.$i" noop "${before:-}"
    done
    before=$(seq -f "\"l$layer.%g\"" 20 | paste -sd,)
done | queue
drains "layers" layers
equal "all 80 ran" 80 "$(count layers COMPLETED)"

# Another worker has the parent, in a group of its own, and comes a little later.
task far parent nap | queue
task near child noop '"far/parent"' | queue
worker near --group near --drain
near=$worker_pid
sleep 0.3
worker far --group far --drain
far=$worker_pid
ended "$near" 20
equal "a parent that runs elsewhere" 0 "$ended_status"
equal "its child ran" COMPLETED "$(field status child)"
ended "$far" 20

# Due a little later, and one of them on all workers.
{
    task soon later noop "" '"start_time":"+0.7s"'
    task soon all noop "" '"start_time":"+0.7s","broadcast":true'
} | queue
drains "what is due later" soon
equal "both ran" 2 "$(count soon COMPLETED)"

# What nobody will run: a disabled task, one of an unknown function, one whose
# parent is in a group without a worker; and what depends on these.
{
    task dead off noop "" '"disabled":true'
    task dead strange nosuch
    task nobody there noop
    for parent in off strange nobody/there; do
        task dead "after-${parent#*/}" noop "\"$parent\""
    done
    task dead last noop '"after-off","after-there"'
} | queue
heartbeat=0.5 # It waits for them as long as a lease lasts.
drains "tasks that nobody will run" dead
equal "they are left" 6 "$(count dead QUEUED)"
fsck_clean
passed
