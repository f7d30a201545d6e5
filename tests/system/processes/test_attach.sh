#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# --attach: the worker serves the application that has started it, and never
# kills it.
. "$(dirname "$0")/../pool_lib.sh"

# start NAME [options]: the application's pid to $app
start() {
    python3 stint.py attach "$STINT" worker --name "$1" --heartbeat "$heartbeat" \
        "${@:2}" >"$1.log" 2>&1 &
    app=$!
    pids+=("$app")
    until_true 10 "the worker is ready" noted "ready $app"
    pids+=("$(last_note worker)")
}

exits "it needs a socket" 2 "$STINT" worker --attach 9
contains "and says so" "descriptor of a socket" "$errout"
exits "it has no other child" 2 "$STINT" worker --attach 3 --python x

start one --concurrency 3 --grace 0.2 --shutdown 0.2
queue_many 4 a shared '["wait", "go"]'
until_true 10 "runs overlap" noted "run a" 3
touch go
queue retires alone '["retire"]'
ends COMPLETED a{1..4} retires
queue spawns shared '["spawn", "named", "never"]' --timeout 900
until_true 10 "a run has a program" noted program
"$STINT" stop-task spawns >/dev/null
ends STOPPED spawns
gone "$(last_note program)" || fail "the program of a stopped run is left"

queue deaf shared '["deaf", "go2"]' --timeout 0.1
ends TIMEOUT deaf
queue_many 3 b shared '["wait", "go3"]'
until_true 10 "the other slots work" noted "run b" 2
equal "a run that goes on keeps its own" 2 "$(count_status RUNNING)"
touch go2
until_true 10 "until it ends" noted "run b" 3
queue held shared '["deaf", "never"]' --timeout 900
touch go3
ends COMPLETED b{1..3}
until_true 10 "a run ignores the shutdown" noted "run held"
kill -HUP "$(last_note worker)"
until_true 10 "there is nothing to reload" logged one refused
kill -TERM "$(last_note worker)"
ended "$app" 20
forget "$(last_note worker)"
equal "the application outlives the worker" "0 0" \
    "$ended_status $(last_note status)"
equal "all ran in it" "$app" "$(awk '/^run/ {print $3}' "$NOTES" | sort -u)"
equal "the task went back" QUEUED "$(field status held)"

# The next run begins only when the programs of a cancelled one have exited, even
# if the application orphans them as soon as it reads the cancel.
for n_others in 0 200; do
    start "locks$n_others" --concurrency 1 --group locks
    first=first$n_others next=next$n_others
    queue "$first" shared "[\"locks\", $n_others]" --timeout 900 --group locks
    until_true 60 "a run has the lock" noted "locked $first"
    queue "$next" shared '["locks", 0]' --timeout 900 --group locks
    "$STINT" stop-task "$first" >/dev/null
    until_true 60 "the next run has begun" noted "locked $next"
    "$STINT" stop-task "$next" >/dev/null
    ends STOPPED "$first" "$next"
    equal "the lock was free" 0 "$(count_notes overlap)"
    kill -TERM "$(last_note worker)"
    ended "$app" 20
    forget "$(last_note worker)"
done

start two --heartbeat 1
until_true 10 "it runs again" noted "run held" 2
kill_hard "$app"
until_true 10 "the worker ends with its application" gone "$(last_note worker)"
forget "$(last_note worker)"
touch never
start_reaper
serve three --python x
ends COMPLETED held
equal "whose task has not failed" 0 "$(field times_failed held)"
leave
fsck_clean
passed
