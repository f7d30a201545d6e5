#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker keeps a known number of processes, and spreads its runs over them.
. "$(dirname "$0")/../pool_lib.sh"
echo '{"functions": ["shared"]}' >hello.json

# processes_of PREFIX: how many have had runs of these tasks
processes_of() {
    grep "^run $1" "$NOTES" | cut -d ' ' -f 3 | sort -u | wc -l
}

serve one --python x --concurrency 40
until_true 10 "it serves" logged one functions=1
kept=$(grep -oPm 1 ' processes=\K[0-9]+' one.log)
until_true 20 "it starts the processes that it has logged" noted load "$kept"
queue_many 40 a shared '["wait", "go"]'
until_true 20 "all runs overlap" noted "run a" 40
equal "in these processes" "$kept $kept" "$(processes_of a) $(count_notes load)"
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
equal "and these are as many as it keeps" "$kept" $((cores < 40 ? cores : 40))
touch go2
leave

# A stall disturbs the runs that share the process.
serve stalls --python x --concurrency 40 --processes 1 --grace 600
queue returns shared '["wait", "go3"]' --timeout 900
until_true 10 "a run has begun" noted "run returns"
blocked=blocked.$(last_note "run returns")
touch "$blocked"
queue late shared '["hang", "hung"]' --timeout 0.2
until_true 20 "the log has advice" logged stalls "{concurrent: false}"
equal "no run is cancelled during a stall" 0 "$(count_notes "cancel late")"
rm "$blocked"
until_true 20 "one that times out goes back" logged stalls \
    'release id=late function=shared cause="the event loop has stalled"'
until_true 20 "and waits for its turn" why_says late "waits for a process to itself"
touch go3
ends COMPLETED returns late
equal "it has lost no attempt, and the other ran once" "0 1" \
    "$(field times_failed late) $(count_notes "run returns")"
leave

# After a crash the runs take turns, also in another worker, and also if long runs
# fill its processes.
serve crashes --python x --concurrency 40 --processes 1
queue_many 6 c shared '["wait", "go4"]'
until_true 10 "six runs share a process" noted "run c" 6
"$STINT" group main --pause >/dev/null
kill -KILL "$(last_note "run c")"
until_true 20 "they go back" has_status QUEUED c6
leave
loads=$(count_notes load)
queue_many "$kept" long shared '["wait", "go5"],"priority":9'
serve turns --python x --concurrency 40
until_true 20 "its processes start" noted load $((loads + kept))
"$STINT" group main --resume >/dev/null
until_true 60 "one of them runs again" noted "run c" 7
all_say_so() {
    local id n=0
    for id in c{1..6}; do
        why_says "$id" "waits for a process to itself" && n=$((n + 1))
    done
    ((n + $(count_notes "run c") == 12))
}
until_true 30 "each of the others says what it waits for" all_say_so
queue fresh shared '["pid"]'
ends COMPLETED fresh
touch go4
ends COMPLETED c{1..6}
(($(count_notes load) - loads <= kept + 1)) || fail "too many processes"
touch go5
leave

# A worker with one process takes new work meanwhile, and starts only one more.
serve single --python x --threads 40
queue_many 6 t shared '["wait", "go7"]'
until_true 10 "six runs share its process" noted "run t" 6
loads=$(count_notes load)
kill -KILL "$(last_note "run t")"
until_true 30 "one of them runs again" noted "run t" 7
queue_many 3 n shared '["wait", "go8"]'
until_true 30 "new runs begin beside it" noted "run n" 3
equal "in one process, while the others wait" "1 7" \
    "$(processes_of n) $(count_notes "run t")"
doctor_warns() {
    [[ $("$STINT" doctor 2>&1) == *"wait for their turns"* ]]
}
until_true 30 "doctor tells of their wait" doctor_warns
touch go7
ends COMPLETED t{1..6}
until_true 30 "that trouble ends" logged single "it is over"
equal "two processes were enough" $((loads + 2)) "$(count_notes load)"
touch go8
leave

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

# Runs that cannot share get further processes.
echo '{"concurrent": []}' >hello.json
serve forks --python x --concurrency 6 --preload
until_true 20 "it keeps some forks" noted fork $((kept < 6 ? kept : 6))
queue_many 6 x shared '["wait", "go6"]'
until_true 20 "all runs begin" noted "run x" 6
equal "each in a fork of its own" "6 6" "$(processes_of x) $(count_notes fork)"
touch go6
leave
fsck_clean
passed
