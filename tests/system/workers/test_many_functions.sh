#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker serves as many functions as the manual says, and refuses more. Its calls for a task
# do not name them all.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../calls.sh"

configure() { # how many functions
    echo "{\"tasks\": {$(seq -s, -f '"f%g": {"exec": ["true"]}' "$1")}}" \
        >"$tmp/worker.json"
}

configure 2049
exits "2,049 functions are refused" 2 "$STINT" worker --config "$tmp/worker.json" --drain
contains "the error names the limit" "at most 2048 functions" "$errout"

configure 2048
exits "a task is queued" 0 "$STINT" queue-task f2048 --id last
exits "2,048 functions are served" 0 "$STINT" worker --config "$tmp/worker.json" --drain
equal "the last one runs" COMPLETED "$(field status last)"

worker many --heartbeat 600
until_true 10 "the worker waits" blocked 2
bytes() { ask_redis info stats | grep -oP '^total_net_input_bytes:\K\d+'; }
run() { "$STINT" queue-task "$@" --wait >/dev/null || fail "queue-task $*"; }
run f1 --start-time +0.05s # Its first wait may still name them all.
until_true 10 "the calls of its start are over" no_call_comes
before=$(bytes)
run f2
run f2048 --start-time +0.05s
until_true 10 "it waits again" blocked 2
n=$(($(bytes) - before))
[ $n -lt 10000 ] || fail "$n bytes for two tasks, and the names have 20,000"

# Another worker parks a task, and the marker of the list wakes this one.
ask_redis FCALL stint_heartbeat 1 '{stint:main}' 1 0 other 60000 0 >/dev/null
printf '%s\n' MULTI "FCALL stint_queue_task 1 {stint:main} 1 0 0 parked f7 +0 '' '' {}" \
    "FCALL stint_assign 1 {stint:main} 1 0 other t 1 0 g" "DEL {stint:main}:wake" EXEC | ask_redis >"$tmp/parking"
until_true 10 "a parked task runs" has_status COMPLETED parked
fsck_clean
kill "$worker_pid"
ended "$worker_pid" 20
equal "the list goes with its last worker" "" "$(ask_redis keys '*:list*')"

export STINT_KEY_FILE=$tmp/keys
exits "a key is made" 0 "$STINT" key add
exits "with a key they are too many" 2 "$STINT" worker --config "$tmp/worker.json" --drain
contains "the error names that limit" "1 encryption key serves at most 1152" "$errout"

configure 1152
worker keyed --heartbeat 2 # Heartbeats read the keys again.
exits "an encrypted task is queued" 0 "$STINT" queue-task f1152 --id sealed
until_true 10 "it runs" has_status COMPLETED sealed
exits "a second key is made" 0 "$STINT" key add
until_true 10 "the worker says that it cannot take it" \
    grep -q "2 encryption keys serves at most 768" "$tmp/keyed.log"
exits "another task is queued" 0 "$STINT" queue-task f1 --id later
until_true 10 "the worker goes on with the old key" has_status COMPLETED later
passed
