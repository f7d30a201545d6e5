#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Runs that outlast --shutdown are cancelled before they are killed, children
# get the time to stop, and `stint terminate` lets runs finish.
. "$(dirname "$0")/../pool_lib.sh"

cat >trap.sh <<'END'
trap 'echo trapped >>"$NOTES"; exit 0' TERM
echo "run $STINT_TASK_ID" >>"$NOTES"
until [ -e "$1" ]; do sleep 0.1; done
END
cat >worker.json <<END
{"concurrency": 4,
 "tasks": {"*": {"child": ["python3", "stint.py"]},
           "other": {"child": ["python3", "stint.py"], "processes": 1,
                     "grace": 0.2},
           "traps": {"exec": ["sh", "trap.sh", "{args.0}"]}}}
END

serve one --config worker.json --shutdown 0.2 --grace 200
queue program traps '["go"]' --timeout 900
queue polite alone '["wait", "go"]' --timeout 900
queue deaf other '["deaf", "go"]' --timeout 900
until_true 10 "three runs go on" noted run 3
touch stopping
kill -TERM "$worker_pid"
until_true 10 "the worker leaves Redis" logged one status=GONE
equal "the program got SIGTERM" 1 "$(count_notes trapped)"
equal "the child a cancel" 1 "$(count_notes "cancel polite shutdown")"
gone "$(last_note "run deaf")" || fail "the function's own grace is not kept"
equal "all went back" "3 0" "$(count_status QUEUED) $(field times_failed polite)"
sleep 1.5
gone "$worker_pid" && fail "it does not wait for its children to stop"
rm stopping
ended "$worker_pid" 10
equal "they exit by themselves" "0 1" \
    "$ended_status $(count_notes "exit $(last_note "run polite")")"

serve two --config worker.json --shutdown 0.1 --grace 0.1
until_true 10 "they run again" noted run 6
exits "terminate" 0 "$STINT" terminate --worker two
until_true 10 "it is heard" logged two TERMINATING
sleep 1
touch go
ended "$worker_pid" 10
ends COMPLETED program polite deaf

serve three --config worker.json --shutdown 0.1 --grace 200
queue limited alone '["wait", "never"]' --timeout 900
until_true 10 "a run goes on" noted "run limited"
exits "terminate" 0 "$STINT" terminate --worker three
until_true 10 "it is heard" logged three TERMINATING
leave
equal "SIGTERM after it sets the limit" "1 QUEUED" \
    "$(count_notes "cancel limited shutdown") $(field status limited)"
fsck_clean
passed
