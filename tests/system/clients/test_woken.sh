#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Clients that wait are woken, and send nothing meanwhile.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../calls.sh"
. "$(dirname "$0")/../broker.sh"

waiters=()
waiter() {
    "$STINT" "$@" >>"$tmp/waiters" 2>&1 &
    waiters+=($!)
    pids+=($!)
}

# all_exit STATUS
all_exit() {
    local pid
    for pid in "${waiters[@]}"; do
        wait "$pid"
        equal "a waiter's exit status" "$1" $?
        forget "$pid"
    done
    waiters=()
}

idle_workers 1 1
exits "queue-task --wait" 0 "$STINT" queue-task noop --wait --json
equal "prints the task" 1 "$(grep -c COMPLETED <<<"$out")"
exits "not with a file" 2 "$STINT" queue-task --file - --wait

waiter queue-task noop --id a --disabled --wait
until_true 10 "it blocks" blocked 3
waiter wait a
waiter task-status a --follow
until_true 10 "all block" blocked 5
calls_begin
sleep 1
calls_end
[ "$(calls task_status)" -le 3 ] || fail "more than a renewal each: $(cat "$tmp/calls")"
fsck_clean
ask_redis client kill type normal >/dev/null
until_true 10 "all block again" blocked 5
exits "enable" 0 "$STINT" enable-task a
all_exit 0
equal "no list of waiters stays" "" "$(ask_redis keys '*:watchers:*')"

exits "parts" 0 "$STINT" group wide --parts 4
waiter queue-task noop --id b --group-name wide --wait
until_true 10 "it blocks in a part" blocked 3
exits "delete" 0 "$STINT" delete-task b
all_exit 1

broker woken
exits "a task for HTTP" 0 "$STINT" queue-task noop --id h --disabled
for i in 1 2 3; do
    curl -s "$url/api/v1/tasks/h/wait" >"$tmp/answer$i" &
    waiters+=($!)
    pids+=($!)
done
until_true 10 "long polls share a connection" blocked 3
exits "enable" 0 "$STINT" enable-task h
all_exit 0
equal "each has its answer" 3 "$(grep -l COMPLETED "$tmp"/answer? | wc -l)"

# A user of Redis who may not block asks instead.
ask_redis acl setuser default -bzpopmin >/dev/null
is_refused() {
    ask_redis acl log | grep -qi bzpopmin
}
waiter queue-task noop --id c --group-name wide --wait
until_true 10 "it may not block" is_refused
exits "stop" 0 "$STINT" stop-task c
all_exit 1
grep -q 'c: STOPPED' "$tmp/waiters" || fail "$(cat "$tmp/waiters")"
passed
