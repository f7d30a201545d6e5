#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# --missed: three runs of a cronline have passed when a worker comes.
. "$(dirname "$0")/../lib.sh"

cat >"$tmp/worker.json" <<END
{"tasks": {"ok": {"exec": ["true"]},
           "flaky": {"exec": ["sh", "-c", "! mkdir $tmp/tried"]}}}
END
# Half a day from now, so that no match comes during the test.
line="0 $(((10#$(date -u +%H) + 12) % 24)) * * *"
queue() { # ID FUNCTION MISSED [options]
    exits "$1 is queued" 0 "$STINT" queue-task "$2" --id "$1" --missed "$3" \
        --cronline "$line" --start-time -72h "${@:4}"
}
rests() { "$STINT" why "$1" | grep -qE 'due in 1[0-2] h'; }
queue one ok one
queue all ok all
queue none ok none
queue retried flaky all --retry-failed 1 --retry-delay 0
queue over ok none --stop-time +1h
exits "no cronline" 2 "$STINT" queue-task ok --missed all
worker w1
for row in one:1 all:3 none:0 retried:3; do
    id=${row%:*}
    until_true 30 "$id waits for its next match" rests "$id"
    equal "runs of $id" "${row#*:} 0" "$(field times_run "$id") $(field times_failed "$id")"
done
until_true 30 "no match is left" has_status EXPIRED over
shown=$("$STINT" task-status none --runs --json)
contains "the option is shown" '"missed":"none"' "$shown"
contains "so is the run that was left out" 'missed: ' "$shown"
fsck_clean
passed
