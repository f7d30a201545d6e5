#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker takes only the tasks that it can start, for each function by itself.
. "$(dirname "$0")/../pool_lib.sh"

serve one --python x --concurrency 64 --processes 2
one=$worker_pid
queue_many 60 a alone '["wait", "go"]'
until_true 10 "two runs begin" noted "run a" 2
serve two --python x --concurrency 64 --processes 1
until_true 10 "a second worker gets its share" noted "run a" 3
equal "only these are RUNNING" 3 "$(count_status RUNNING)"
leave_two=$worker_pid
touch go
until_true 30 "all end" completed 60
leave "$leave_two"

queue_many 64 s shared '["wait", "go2"]'
until_true 10 "runs that can share fill all slots" noted "run s" 64
touch go2
until_true 30 "and end" completed 124

# Runs that share must not keep the others out for ever.
queue_many 2 long shared '["wait", "go3"]'
until_true 10 "both processes are busy" noted "run long" 2
queue_many 5 b alone '["pid"]'
queue_many 5 t shared '["pid"]'
ends COMPLETED t{1..5}
equal "no task that waits for a process is RUNNING" 2 "$(count_status RUNNING)"
touch go3
until_true 30 "all end" completed 136
leave "$one"

# Quick runs are taken ahead. Slow ones that follow them go back.
{
    seq -f '{"id":"q%g","function":"alone","args":["pid"]}' 200
    seq -f '{"id":"z%g","function":"alone","args":["wait","go5"],"timeout":900}' 40
} | "$STINT" queue-task --file - >/dev/null || fail "queueing"
serve ahead --python x --concurrency 64 --processes 2
until_true 60 "the quick runs end" completed 336
until_true 10 "two slow ones begin" noted "run z" 2
most_are_queued() {
    [ "$(count_status QUEUED)" -ge 38 ]
}
until_true 10 "none waits in the worker" most_are_queued
touch go5
until_true 30 "all end" completed 376
equal "each has run once" 40 "$(count_notes "run z")"
leave

# A full pool does not hold up other functions, and they do not hide its tasks.
cat >worker.json <<END
{"concurrency": 8,
 "tasks": {"alone": {"child": ["python3", "stint.py"], "processes": 1},
           "noop": {"module": "$NOOP_MODULE"}}}
END
total=376
for prefetch in 0 4; do
    queue_many 20 "c$prefetch-" alone "[\"wait\", \"gate$prefetch\"]"
    queue_many 500 "n$prefetch-" noop '[]'
    serve mixed --config worker.json --drain --prefetch $prefetch
    until_true 10 "the pool is full" noted "run c$prefetch-"
    [ $prefetch -gt 0 ] ||
        until_true 30 "the other function goes on" completed $((total + 500))
    [ $prefetch -gt 0 ] || equal "one is RUNNING" 1 "$(count_status RUNNING)"
    [ $prefetch -gt 0 ] || equal "the others are due, and not unknown" "19 0" \
        "$("$STINT" stats --json | json_field due) $("$STINT" stats --json | json_field unknown)"
    touch gate$prefetch
    ended "$worker_pid" 60
    total=$((total + 520))
    equal "--drain waits for all, with --prefetch $prefetch" $total \
        "$(count_status COMPLETED)"
done

# Nor does an idle one make the worker take the others' tasks one by one.
queue_many 400 w noop '[]'
serve wide --config worker.json --concurrency 64 --drain --log-level debug
ended "$worker_pid" 60
assigns=$(grep -oP 'event=start .*fence=\K[0-9]+' wide.log | sort -u | wc -l)
((assigns > 0 && assigns < 100)) || fail "$assigns assigns, by their fences"
ok "400 tasks take $assigns assigns"

# The tasks of one call that collects take one slot.
serve collects --python x --concurrency 2 --set 'collect={"tasks":3,"wait":60}'
queue_many 3 g alone '["wait", "go6"]'
counts_are() {
    local all
    all=$("$STINT" workers --json)
    [ "$(json_field running <<<"$all") $(json_field busy <<<"$all")" = "$1" ]
}
until_true 20 "three tasks run, and one slot is busy" counts_are "3 1"
touch go6
ends COMPLETED g1 g2 g3
leave
fsck_clean
passed
