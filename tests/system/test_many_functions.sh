#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker serves as many functions as the manual says, and refuses more.
. "$(dirname "$0")/lib.sh"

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
