#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker that lacks the time zone of a cronline leaves the task to others. The
# task loses no attempt, and the worker says why.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../redis_lib.sh"
heartbeat=600 # nothing here may need the reaper

write_worker
redis_up
redis_wait
mkdir "$tmp/zones"
: >"$tmp/ran"

# nightly ID [options]: due now, and then once a year
nightly() {
    local id=$1
    shift
    exits "queue $id" 0 "$STINT" queue-task note --id "$id" --cronline '0 3 1 1 *' \
        --timezone Europe/Rome "$@"
    exits "make it due" 0 "$STINT" run-now "$id"
}

says() { # ID TEXT
    [[ $("$STINT" why "$1") == *"$2"* ]]
}

has_run() {
    [ "$(field times_run "$1")" = 1 ]
}

ran_once() { # ID
    until_true 20 "$1 runs" has_run "$1"
    equal "once" 1 "$(grep -c "^$1" "$tmp/ran")"
    equal "without a failure" 0 "$(field times_failed "$1")"
    contains "and is due on its night" -01-01T02:00:00 "$(field next_run_time "$1")"
}

is_parked() {
    until_true 20 "$1 waits" says "$1" "waits for a worker that has its time zone"
}

TZDIR=$tmp/zones worker bare
exits "a limit" 0 "$STINT" limit one --running 1
nightly plain
nightly limited --limit one --priority 5
is_parked plain
is_parked limited
until_true 20 "why names the worker and the zone" says plain \
    "has trouble: it leaves tasks to other workers: time zone Europe/Rome"
contains "its status says so, too" "has its time zone" "$("$STINT" task-status plain)"
contains "so does its log" "Europe/Rome" "$(grep 'warn event=trouble' "$tmp/bare.log")"
contains "and doctor" "bare has trouble" "$("$STINT" doctor)"
equal "nothing has run" "" "$(cat "$tmp/ran")"
equal "list shows both" 2 "$("$STINT" list --status QUEUED --json | grep -c .)"
exits "a task behind it in the limit" 0 "$STINT" queue-task note --id behind --limit one
exits "it runs other tasks of the function" 0 "$STINT" queue-task note --wait
equal "but keeps the limit's order" QUEUED "$(field status behind)"
fsck_clean

nightly cast --broadcast
until_true 20 "a broadcast that all skip is put off" says cast "is due in"
equal "without a failure" 0 "$(field times_failed cast)"
equal "or a run" 0 "$(grep -c '^cast' "$tmp/ran")"

worker full
ran_once plain
ran_once limited
exits "then the task behind it" 0 "$STINT" wait behind
exits "the broadcast again" 0 "$STINT" run-now cast
ran_once cast
for i in 1 2 3 4; do # whichever worker is woken first
    nightly "shared$i"
    ran_once "shared$i"
done
kill "$worker_pid"
ended "$worker_pid" 20

nightly last
is_parked last
mkdir "$tmp/Europe"
cp /usr/share/zoneinfo/Europe/Rome "$tmp/Europe"
mv "$tmp/Europe" "$tmp/zones"
ran_once last
is_well() {
    ! says last trouble
}
until_true 20 "with the zone, the trouble is over" is_well
fsck_clean
passed
