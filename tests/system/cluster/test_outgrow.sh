#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# "If your group has no parts" and then "From one Redis to several" in
# docs/guides/outgrowing.md, under load.
. "$(dirname "$0")/../lib.sh"
. "$here/cluster/customers_lib.sh"

reserve_port
bus=$port
reserve_port
new_bus=$port
reserve_port
export new_port=$port
reserve_port
export port STINT_URL=redis://$host:$port
start_redis "$tmp/old/redis.sock" --port "$port" --appendonly yes
old=$redis
start_redis "$tmp/new/redis.sock" --port "$new_port" --cluster-enabled yes \
    --cluster-port "$new_bus"

exits "a limit by customer" 0 stint limit api --running 1
exits "a task for later" 0 stint queue-task note --id later --start-time +1d \
    --limit api/0
worker before --group main --group shop
client_start main
grows runs

# ---- A new group with parts ------------------------------------------------------

step 4

# The old group still has a backlog when the new one gets its first tasks.
exits "hold the old group" 0 stint group main --pause
grows queued
client_stop
client_start shop
grows queued
exits "release the old group" 0 stint group main --resume
bash -ec "$(block 5)" >left.out &
loop=$!
pids+=("$loop")
only_later_is_left() {
    [ "$(stint list --group main --status QUEUED,ASSIGNED,RUNNING --json | grep -c .)" = 1 ] &&
        grep -qs '^later' left.out
}
until_true 60 "the loop names the task for later" only_later_is_left
gone "$loop" && fail "the loop has not waited for it"
exits "the page's remedy" 0 stint stop-task later --group main
ended "$loop" 60
equal "lets the loop end" 0 "$ended_status"
step 6
grows runs
exits "a client that was missed" 0 stint queue-task note --id missed --limit api/0

# ---- A second shard --------------------------------------------------------------

kill "$old"
ended "$old" 20
start_redis "$tmp/old/redis.sock" --port "$port" --appendonly yes \
    --cluster-enabled yes --cluster-port "$bus"
step 1
contains "only slots with keys are refused" "already busy" "$errout"
grows queued
grows runs

eval "$(block 2)"
before=$worker_pid
worker after --group main --group shop
kill "$before"
ended "$before" 30
client_stop
client_start shop
grows runs

step 3
contains "a part is on the new shard" "$new_host:$new_port" "$(stint group shop)"
grows runs

uneven() {
    stint doctor | grep -A 1 parts_uneven
}
shares() {
    stint group shop --json | grep -o '"shard": *"[^"]*"' | sort | uniq -c |
        awk '{print $1}' | sort | xargs
}
exits "a key that needs quotes" 0 stint queue-task note --group-name shop \
    --unique 'a "b" ü' --start-time +1d
contains "the others are a trouble" "$host:$port has 11 of the 12 parts of group shop" "$(uneven)"
remedy=$(uneven | cut -s -d '`' -f 2)
exits "its remedy: $remedy" 0 bash -c "$remedy"
exits "can be repeated" 0 bash -c "$remedy"
equal "the parts are even" "6 6" "$(shares)"
equal "and the trouble has ended" "" "$(uneven)"
grows runs
judge
equal "the task of the missed client has waited" QUEUED "$(field status missed)"

for wrong in "" 5 "$host:$port" "$host:$port 16384" "$host:$port 5 x"; do
    # shellcheck disable=SC2086 # several words
    exits "move-slots refuses '$wrong'" 2 deploy/move-slots $wrong
done
passed
