#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# No slot of a worker is idle while a task that fits it is due, and the worker reaps
# the processes that it adopts.
. "$(dirname "$0")/../pool_lib.sh"

# A process that has had its runs gets its successor, although one of them goes on.
serve spent --python x --threads 20 --max-tasks 10
queue long shared '["wait", "go"]' --timeout 900
until_true 10 "a long run begins" noted "run long"
queue_many 9 a shared '["pid"]'
until_true 20 "the successor starts before it has work" noted load 2
queue_many 30 b shared '["pid"]'
until_true 30 "further runs go on beside the long one" completed 39
equal "no process has more than ten" 10 \
    "$(awk '/^run/ {n[$3]++} END {for (p in n) print n[p]}' "$NOTES" | sort -n | tail -1)"
touch go
ends COMPLETED long
leave

# One process is cleared for a run that needs it, and the other takes all the rest.
loads=$(count_notes load)
serve two --python x --concurrency 20 --processes 2
until_true 20 "two processes start" noted load $((loads + 2))
for n in 1 2 3 4 5 6 7 8; do
    queue "c$n" shared '["wait", "go2"]' --timeout 900
    until_true 10 "a run begins" noted "run c" $n
    [ "$(grep "^run c" "$NOTES" | cut -d ' ' -f 3 | sort -u | wc -l)" = 2 ] && break
done
queue own alone '["pid"]'
queue_many 11 d shared '["wait", "go3"]'
until_true 30 "other runs begin while it waits" noted "run d" 11
equal "in one process" 1 "$(grep "^run d" "$NOTES" | cut -d ' ' -f 3 | sort -u | wc -l)"
touch go2
ends COMPLETED own
equal "it has needed no further process" $((loads + 2)) "$(count_notes load)"
touch go3
leave

# Of workers with one process each, only one stops for a run that needs its process.
workers=()
for n in 1 2; do
    serve "one$n" --python x --group "main,own$n" --concurrency 6 --processes 1
    workers+=("$worker_pid")
    queue "e$n" shared '["wait", "go4"]' --timeout 900 --group "own$n"
    until_true 20 "a run begins" noted "run e$n"
done
queue whole alone '["pid"]'
both_have_had_it() {
    "$STINT" why whole >>whole.log
    grep -q one1 whole.log && grep -q one2 whole.log
}
until_true 20 "it goes from one to the other" both_have_had_it
queue_many 4 f shared '["pid"]'
ends COMPLETED f1 f2 f3 f4
serve idle --python x --processes 1
ends COMPLETED whole # on the idle worker
leave
touch go4
leave "${workers[0]}"
leave "${workers[1]}"

# A broadcast runs on a full worker.
for function in alone shared; do
    serve "full-$function" --python x --concurrency 2
    queue_many 2 "$function" "$function" "[\"wait\", \"$function\"]"
    until_true 20 "the worker is full" noted "run $function" 2
    queue "next-$function" "$function" '["pid"]'
    queue "cast-$function" "$function" '["pid"]' --broadcast
    ends COMPLETED "cast-$function"
    equal "but no other task" 0 "$(count_notes "run next-$function")"
    touch "$function"
    ends COMPLETED "next-$function"
    leave
done

orphans_are_reaped() {
    local pid
    while read -r _ pid; do
        [ ! -e "/proc/$pid" ] || return 1
    done < <(grep ^orphan "$NOTES")
}
serve reaps --python x
queue leaves alone '["orphans", "go5"]' --timeout 900
until_true 20 "a run leaves programs" noted orphan 20
until_true 10 "they are reaped while it goes on" orphans_are_reaped
touch go5
ends COMPLETED leaves
leave

# Process 1 also adopts the orphans of commands that enter its container.
if unshare --pid --fork --mount-proc true 2>/dev/null; then
    has_no_zombie() {
        local pid
        for pid in $(<"/proc/$first/task/$first/children"); do
            ! gone "$pid" || return 1
        done
    }
    for how in "" --supervise; do
        unshare --pid --fork --mount-proc --kill-child "$STINT" worker --python x $how \
            --url "unix://$STINT_HOME/redis/redis.sock" 2>"first$how.log" </dev/null &
        outer=$!
        pids+=("$outer")
        until_true 20 "process 1 serves $how" logged "first$how" functions=3
        read -r first <"/proc/$outer/task/$outer/children"
        nsenter --target "$first" --pid setsid sh -c 'sleep 0.01 & exit' | cat
        until_true 10 "it reaps an orphan" has_no_zombie
        kill -TERM "$first"
        ended "$outer" 30
    done
else
    skip "no namespace for processes can be made"
fi
fsck_clean
passed
