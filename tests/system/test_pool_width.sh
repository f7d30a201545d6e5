#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Runs that can share a process get one, and another when that is saturated.
. "$(dirname "$0")/pool_lib.sh"
echo '{"functions": ["shared"]}' >hello.json

# processes_of PREFIX: how many have had runs of these tasks
processes_of() {
    grep "^run $1" "$NOTES" | cut -d ' ' -f 3 | sort -u | wc -l
}

serve one --python x --concurrency 40
until_true 10 "it serves" logged one functions=1
equal "with one process" 1 "$(count_notes load)"
queue_many 40 a shared '["wait", "go"]'
until_true 20 "all runs overlap" noted "run a" 40
# A busy machine may delay a pong, and then the log has the reason.
widened=$(grep -c "its runs saturate" one.log)
(($(processes_of a) <= 1 + widened)) || fail "$(processes_of a) processes"
touch go
until_true 20 "and end" completed 40
leave

# By default it has a run for each core, and these share no process.
serve default --python x
until_true 10 "it serves" logged default functions=1
cores=$(grep -oPm 1 'concurrency=\K[0-9]+' default.log)
queue_many "$cores" d shared '["wait", "go2"]'
until_true 30 "all runs begin" noted "run d" "$cores"
equal "each in its own process" "$cores" "$(processes_of d)"
touch go2
leave

if ((cores > 1)); then
    serve two --python x --concurrency 40
    until_true 10 "it serves" logged two functions=1
    blocked=blocked.$(last_note load)
    touch "$blocked"
    queue blocks shared '["wait", "go3"]' --timeout 900
    until_true 10 "a run blocks its process" noted "run blocks"
    queue_many 5 b shared '["pid"]'
    ends COMPLETED b1
    contains "another process has taken over" "its runs saturate" "$(<two.log)"
    rm "$blocked"
    touch go3
    ends COMPLETED blocks b2 b3 b4 b5
    leave
else
    skip "a second process needs a second core"
fi

# Frames and reports gather while runs are quick. None stays behind.
queue_many 2000 q shared '["pid"]'
serve quick --python x --concurrency 200 --drain
ended "$worker_pid" 120
equal "each quick run has run once, and is reported" "2000 2000" \
    "$(count_notes "run q") $(grep -oP 'event=drain runs=\K[0-9]+' quick.log)"
equal "with its result" "$(last_note "run q2000")" "$(result q2000)"

# The runs of one assign do not fit into the socket. The rest follows when there is room.
"$STINT" group main --pause >/dev/null
serve full --python x --processes 1 --concurrency 100
until_true 10 "it serves" logged full functions=1
kill -STOP "$(last_note load)"
queue_many 100 f shared "[\"pid\"],\"vars\":{\"a\":\"$(printf '%08000d' 0)\"}"
"$STINT" group main --resume >/dev/null
until_true 20 "it takes them" has_status RUNNING f1
kill -CONT "$(last_note load)"
until_true 30 "all reach the process" noted "run f" 100
leave

# Forks are there before the work, if no run can share one.
echo '{"concurrent": []}' >hello.json
serve forks --python x --concurrency 6 --preload
children_are() {
    [ "$(count_notes fork)" -eq "$1" ]
}
until_true 20 "six forks" children_are 6
leave
fsck_clean
passed
