#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A whole workflow in a child that knows only the protocol, and the commands that
# show and steer it. The group has parts, of which the child knows nothing.
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
. "$here/workflow_lib.sh"

s group main --parts 3
touch hold-b 'broken-ship#2'
s queue-task order --id o --args '["a", "b"]' --retry-failed 1 --retry-delay 0.01
exits "a draining worker leaves it at its signal" 0 \
    "$STINT" worker --config worker.json --drain
contains "why names the step" "At step approval" "$("$STINT" why o)"
exits "its status" 0 "$STINT" task-status o
[[ $out =~ charge\ +COMPLETED\ .*\ 1\ +#[#.]+\ +\{\"paid\":7.*approval\ +WAITING.*for\ a\ signal ]] ||
    fail "the time line: $out"

exits "a signal with another name" 0 "$STINT" signal o --name aproval
contains "is kept" KEPT "$out"
contains "with a warning" "waits for one with --name approval" "$errout"
exits "a signal without a name" 0 "$STINT" signal o --json
contains "also says so" '"waits_for":"approval"' "$out"
exits "an empty name" 2 "$STINT" signal o --name ''
exits "the right name" 0 "$STINT" signal o --name approval --data '"yes"'
equal "wakes it" "o WOKEN|" "$out|$errout"

worker w
until_true 20 "it waits for its children" waits_at o labels
child=$(of o 'steps["labels"]["children"][1]')
until_true 20 "one of which sleeps" waits_at "${child#*/}" held
contains "the time line names the child" "child $child" "$("$STINT" task-status o)"
[[ $("$STINT" task-status "${child#*/}") =~ caller\ +main/o$'\n' ]] || fail "no caller"
rm hold-b
s run-now "${child#*/}"

ends FAILED o
equal "only the failed step ran twice" "charge ship ship#2 ship#2" "$(did o)"
equal "with one key" 1 "$(grep '^o ship#2' did | sort -u | grep -c .)"
equal "the steps, without their parts" \
    "charge cooling-off approval labels ship ship#2" "$(of o '" ".join(steps)')"
equal "the failed one" "['FAILED', 2, 'ship#2 is <broken>', 'Broken', None]" "$(of o \
    '[steps["ship#2"][k] for k in ("status", "attempts", "error", "error_class", "result")]')"

rm 'broken-ship#2'
s requeue-task o
ends COMPLETED o
equal "its result" "[7, 'yes', ['A', 'B'], 'a', 'b']" "$(of o 't["result"]')"
equal "a requeue goes on from the failed step" "charge ship ship#2 ship#2 ship#2" "$(did o)"
equal "each child ran once" 2 "$(grep -c ' print ' did)"

: >did
exits "an unknown step" 2 "$STINT" requeue-task o --from-step shipp
exits "an empty step" 2 "$STINT" requeue-task o --from-step ''
exits "a step and --reset" 2 "$STINT" requeue-task o --from-step ship --reset
exits "a step of many tasks" 2 "$STINT" requeue-task --matching --function order --yes \
    --from-step ship
equal "these change nothing" "COMPLETED 6" "$(of o 't["status"] + " " + str(len(steps))')"
s requeue-task o --from-step ship
ends COMPLETED o
equal "--from-step repeats from there" "ship ship#2" "$(did o)"

printf ' Müller%.0s' {1..60} >broken-book
s queue-task saga --id u
ends FAILED u
contains "why shortens a long error" "… " "$("$STINT" why u)"
contains "so that its advice is whole" "and completed children." "$("$STINT" why u)"
exits "a requeue after a step that may have undone the work" 0 "$STINT" requeue-task u
contains "says that the failure stays" "keeps the failure of step book" "$errout"
contains "and what its remedy repeats" "later steps of all branches then run again too" "$errout"
contains "and what to do" "--reset, or --from-step with the first step that was undone" "$errout"
ends FAILED u
contains "so does its JSON" '"kept_failure":"book"' "$("$STINT" requeue-task u --json)"
ends FAILED u
broker b
contains "and the route" '"kept_failure":"book"' "$(curl -s -X POST \
    -H 'Content-Type: application/json' -d '{}' "$url/api/v1/tasks/u/requeue")"
ends FAILED u
exits "a dry run" 0 "$STINT" requeue-task --matching --function saga --dry-run
contains "counts the failures that would stay" "not tried again in 1 of them" "$errout"
exits "a dry run of a reset" 0 "$STINT" requeue-task --matching --function saga --dry-run --reset
equal "has none" "" "$errout"
exits "a requeue of many" 0 "$STINT" requeue-task --matching --function saga --yes
contains "counts the failures that stay" "a failed step is not tried again in 1 of them" "$errout"
ends FAILED u
contains "and so does the route" '"kept_failures":1' "$(curl -s -X POST \
    -H 'Content-Type: application/json' -d '{"action": "requeue", "ids": ["u"]}' \
    "$url/api/v1/tasks/actions")"
ends FAILED u
exits "--from-step after work that may have been undone" 0 \
    "$STINT" requeue-task u --from-step book
contains "warns of it" "the steps after the failure of book may have undone their work" "$errout"
ends FAILED u
contains "so does its JSON" '"forgotten_failure":"book"' \
    "$("$STINT" requeue-task u --from-step book --json)"
ends FAILED u
contains "and the route" '"forgotten_failure":"book"' "$(curl -s -X POST \
    -H 'Content-Type: application/json' -d '{"from_step": "book"}' "$url/api/v1/tasks/u/requeue")"
ends FAILED u
equal "--from-step with the first step keeps nothing" '{"id":"u","status":"QUEUED","error":null}' \
    "$("$STINT" requeue-task u --from-step car --json)"

s queue-task patient --id p
ends COMPLETED p
equal "a wait that times out, and a name with escapes" "[None, 1.5] True 9" "$(of p \
    '"%s %s %s" % (t["result"], steps["late"]["timed_out"], len(list(steps)[1]))')"
s queue-task other --id plain
equal "a plain task has no steps" False "$(of plain '"steps" in t')"
fsck_clean
passed
