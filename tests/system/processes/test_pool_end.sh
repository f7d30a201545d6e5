#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Nothing of a run goes on when it is reported, and its neighbours do not pay
# for that. A result that cannot be stored fails once.
. "$(dirname "$0")/../pool_lib.sh"

serve one --python x --concurrency 101 --processes 1 --grace 3

# programs_are_gone ID
programs_are_gone() {
    local pid
    noted "program $1 " || fail "$1 has started no program"
    while read -r _ _ pid; do
        gone "$pid" || fail "program $pid of $1 is left"
    done < <(grep "^program $1 " "$NOTES")
    equal "the programs of $1 are gone, and never overlapped" 0 \
        "$(count_notes overlap)"
}

queue late alone '["spawn", "plain", "never"]' --timeout 1 --retry-failed 1 \
    --retry-delay 0.01
ends TIMEOUT late
equal "it ran twice" 2 "$(count_notes "run late")"
programs_are_gone late
queue fails alone '["spawn", "plain", "fail"]' --retry-failed 1 \
    --retry-delay 0.01
ends FAILED fails
contains "with its own error" "it gives up" "$(field reason fails)"
programs_are_gone fails

# A program with the name of its run is ended beside a neighbour's.
queue neighbour shared '["spawn", "named", "go1"]' --timeout 900
until_true 10 "a neighbour has a program" noted "program neighbour"
queue named shared '["spawn", "named", "never"]' --timeout 900
until_true 10 "the run, too" noted "program named"
"$STINT" stop-task named >/dev/null
ends STOPPED named
programs_are_gone named
gone "$(last_note "program neighbour")" && fail "the neighbour's was killed"
touch go1
ends COMPLETED neighbour

# A neighbour that may have waited for that program loses no attempt.
queue helps shared '["spawn", "named", "never"]' --timeout 900
until_true 10 "a run has a helper" noted "program helps"
queue hangs shared '["hang", "hung"]' --timeout 6
until_true 10 "a neighbour waits" noted "run hangs"
"$STINT" stop-task helps >/dev/null
ends COMPLETED hangs
equal "it went back at its timeout" "2 0" \
    "$(count_notes "run hangs") $(field times_failed hangs)"
queue breaks shared '["broken"]' --timeout 0.5
ends TIMEOUT breaks
equal "a run that breaks each process goes back once" 2 \
    "$(count_notes "run breaks")"

# Without the name, the report waits for the end of the process.
queue beside shared '["wait", "go2"]' --timeout 900
until_true 10 "a neighbour runs" noted "run beside"
queue unnamed shared '["spawn", "plain", "never"]' --timeout 900
until_true 10 "a run has a program" noted "program unnamed"
"$STINT" stop-task unnamed >/dev/null
until_true 10 "its process is retired" \
    logged one "event=retire pid=$(last_note "run unnamed") "
equal "it is not reported" RUNNING "$(field status unnamed)"
touch go2
ends STOPPED unnamed
programs_are_gone unnamed
ends COMPLETED beside

# One of 100 ignores its timeout.
queue_many 99 n shared '["wait", "go3"]'
until_true 10 "99 runs overlap" noted "run n[0-9]" 99
queue deaf shared '["deaf", "never"]' --timeout 0.2
until_true 10 "the process takes no more" logged one "does not end within"
queue next shared '["pid"]'
equal "all wait" "100 QUEUED" "$(count_status RUNNING) $(field status next)"
until_true 20 "why says that it has timed out" why_says deaf "has timed out, but"
contains "and so does its status" "has timed out, but" "$("$STINT" task-status deaf)"
contains "and the log" "event=linger id=deaf" "$(<one.log)"
contains "which warns of its locks" "keeps its locks" "$(<one.log)"
until_true 20 "why names the cause" why_says next "runs of a retired process"
touch go3
ends TIMEOUT deaf
gone "$(last_note "run deaf")" || fail "its process lives"
ends COMPLETED next
until_true 10 "its neighbours end" completed 103
equal "and ran once" 99 "$(count_notes "run n[0-9]")"

queue lingers shared '["linger"]'
ends FAILED lingers
gone "$(last_note "run lingers")" || fail "the process of a thread lives"
queue retires shared '["retire"]'
ends COMPLETED retires
until_true 10 "a process that retires is told to exit" \
    noted "exit $(last_note "run retires")"

queue replaced shared '["draft", "early", "."]' --timeout 900
queue drafted shared '["draft", "early", "never"]' --timeout 900
ends COMPLETED replaced
until_true 10 "a run has sent a draft" noted "draft drafted"
kill -KILL "$(last_note "run drafted")"
ends COMPLETED drafted
equal "a draft counts only if the process ends without the answer" \
    '"final" "early" 1' \
    "$(result replaced) $(result drafted) $(count_notes "run drafted")"

queue large alone '["large"]' --retry-failed 2 --retry-delay 0.01
ends FAILED large
equal "a child's number that is too large fails once" 1 \
    "$(field times_failed large)"
leave

# A neighbour's program that is exiting holds up no report, and retires no process.
serve exits --python x --concurrency 2 --processes 1
queue stays shared '["wait", "go5"]' --timeout 900
until_true 10 "a neighbour runs" noted "run stays"
queue errs shared '["beside_exit", "fail"]' --timeout 900
until_true 60 "a failure is reported" has_status FAILED errs
queue cancelled shared '["beside_exit", "never"]' --timeout 900
until_true 60 "the next run shares the process" noted "program cancelled"
"$STINT" stop-task cancelled >/dev/null
until_true 60 "a stop is reported" has_status STOPPED cancelled
logged exits event=retire && fail "the process was retired"
touch go5
ends COMPLETED stays
leave

# A shutdown gives back only the runs that it ends, after one signal or two.
for n in 1 2; do
    serve "stops$n" --python x --concurrency 9 --processes 1 --grace 1 \
        --shutdown $((n == 1 ? 1 : 900)) --group "s$n"
    queue "healthy$n" shared '["deaf", "never"]' --timeout 900 --group "s$n"
    queue "failed$n" shared "[\"linger\", \"fail$n\"]" --group "s$n"
    until_true 20 "two runs begin" noted "run (healthy|failed)$n" 2
    queue "hung$n" shared '["deaf", "never"]' --timeout 0.2 --group "s$n"
    until_true 20 "a third times out" logged "stops$n" "event=linger id=hung"
    touch "fail$n"
    until_true 20 "and one fails" logged "stops$n" "event=linger id=failed"
    if ((n == 2)); then
        kill -TERM "$worker_pid"
        until_true 20 "it shuts down" logged stops2 status=TERMINATING
    fi
    leave
    equal "their outcomes count" "QUEUED FAILED TIMEOUT" "$(
        for id in healthy failed hung; do
            "$STINT" task-status "$id$n" --group "s$n"
        done | awk '$1 == "status" {print $2}' | xargs)"
done

# A worker that was away ends only the runs that others can repeat.
serve away --python x --concurrency 2 --heartbeat 0.3
queue last alone '["wait", "go4"]' --timeout 900 --max-crashes 1
queue repeated alone '["wait", "go4"]' --timeout 900 --max-crashes -1
until_true 20 "two runs begin" noted "run (last|repeated)" 2
away=$worker_pid
kill -STOP "$away"
echo '{"tasks": {"idle": {"exec": ["true"]}}}' >worker.json
serve reaps --config worker.json --heartbeat 0.3
ends FAILED last
until_true 20 "the other is queued again" has_status QUEUED repeated
leave
kill -CONT "$away"
until_true 20 "its run is cancelled" logged away "event=stale id=repeated"
until_true 20 "and has ended, so that the next begins" noted "run repeated" 2
gone "$(last_note "run last")" && fail "the last run was killed"
touch go4
until_true 20 "the last run finishes" logged away 'id=last function=alone text="its run has ended'
ends COMPLETED repeated
leave "$away"

echo '{"tasks": {"bad": {"exec": ["sh", "-c", "echo NaN >&3"]}}}' >worker.json
queue bad bad '[]' --retry-failed 2 --retry-delay 0.01
serve programs --config worker.json --drain
ends FAILED bad
equal "a program's, too" 1 "$(field times_failed bad)"
ended "$worker_pid" 20
fsck_clean
passed
