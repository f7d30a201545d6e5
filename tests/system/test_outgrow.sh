#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# "From one Redis to several" in docs/guides/outgrowing.md, under load. At its end,
# the remedy of parts_uneven evens out a group in parts.
. "$(dirname "$0")/lib.sh"
. "$here/customers_lib.sh"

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
worker before
client_start main
grows runs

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
worker after --group main --group main-0 --group main-1
kill "$before"
ended "$before" 30
client_stop
client_start main
grows runs

step 3
contains "main-1 is on the new shard" "$new_host:$new_port" "$(stint group main-1)"
grows runs

# The old group still has a backlog when the new ones get their first tasks.
exits "hold the old group" 0 stint group main --pause
grows queued
client_stop
client_start main-0 main-1
grows queued
exits "a task with a slow parent" 0 stint queue-task note --id orphan --depends-on later \
    --limit api/0
exits "release the old group" 0 stint group main --resume
bash -ec "$(block 4)" >left.out &
loop=$!
pids+=("$loop")
until_true 60 "the loop names that task" grep -qs '^orphan' left.out
exits "the page's remedy" 0 stint stop-task orphan
ended "$loop" 60
equal "lets the loop end" 0 "$ended_status"
step 5
grows runs

exits "a group that is in use moves too" 0 deploy/move-slots "$new_host:$new_port" \
    "$(stint group main-0 --json | json_field slot)"
grows queued
judge
equal "the task for later has stayed" QUEUED "$(field status later)"

# ---- Parts -----------------------------------------------------------------------

uneven() {
    stint doctor | grep -A 1 parts_uneven
}
shares() {
    stint group wide --json | grep -o '"shard": *"[^"]*"' | sort | uniq -c |
        awk '{print $1}' | sort | xargs
}
equal "groups of one part are no trouble" "" "$(uneven)"
exits "a group in parts" 0 stint group wide --parts 5
exits "with a key that needs quotes" 0 stint queue-task note --group-name wide \
    --unique 'a "b" ü'
equal "all its parts are on the old shard" 5 "$(shares)"
contains "that is a trouble" "$host:$port has 5 of the 5 parts of group wide" "$(uneven)"
remedy=$(uneven | cut -s -d '`' -f 2)
exits "its remedy: $remedy" 0 bash -c "$remedy"
exits "can be repeated" 0 bash -c "$remedy"
equal "the parts are even" "2 3" "$(shares)"
equal "and the trouble has ended" "" "$(uneven)"
for wrong in "" 5 "$host:$port" "$host:$port 16384" "$host:$port 5 x"; do
    # shellcheck disable=SC2086 # several words
    exits "move-slots refuses '$wrong'" 2 deploy/move-slots $wrong
done
fsck_clean
passed
