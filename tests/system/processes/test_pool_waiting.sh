#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A task is RUNNING only when its function can begin, and waits in no worker while
# another one could run it.
. "$(dirname "$0")/../pool_lib.sh"
heartbeat=5

has_count() { # STATUS N
    [ "$(count_status "$1")" -eq "$2" ]
}

# The worker keeps one process, and the next ones take long to load.
echo '{"tasks": {"alone": {"child": ["python3", "stint.py"], "concurrency": 8}}}' \
    >worker.json
serve slow --config worker.json --concurrency 8
slow=$worker_pid
queue first alone '["wait", "go"]' --timeout 900
until_true 10 "its process is busy" noted "run first"
touch loading
"$STINT" limit api --rate 2/3600 >/dev/null
for n in 1 2 3 4; do
    queue "rated$n" alone '["wait", "go"]' --limit api --timeout 900
done
queue brief alone '["pid"]' --stop-time +1s
until_true 10 "further processes start" noted load 2
equal "their tasks are not RUNNING" 1 "$(count_status RUNNING)"
ends EXPIRED brief
mkdir elsewhere && cp stint.py elsewhere && ln -s ../go elsewhere/go
serve quick --config "$tmp/worker.json" --directory elsewhere --concurrency 1
until_true 20 "another worker runs one of them" noted "run rated"
rm loading
until_true 20 "the other begins when its process has loaded" noted "run rated" 2
touch go
until_true 20 "they end" completed 3
equal "the wait has used nothing of the rate" "2 2" \
    "$(count_notes "run rated") $(count_status QUEUED)"
"$STINT" delete-task rated3 rated4 >/dev/null
leave
leave "$slow"

# Slow tasks follow quick ones, and so are taken ahead. They go back, and those with a
# rate have never been RUNNING.
cat >worker.json <<END
{"concurrency": 2,
 "tasks": {"sleep_ms": {"module": "$NOOP_MODULE"}}}
END
"$STINT" limit wide --rate 1000/1 >/dev/null
for limits in '' ',"limits":["wide"],"priority":-1'; do
    queue_many 3000 "q${#limits}-" sleep_ms '[0]'
    queue_many 30 "z${#limits}-" sleep_ms "[600000]$limits"
    serve ahead --config worker.json --shutdown 0.1
    until_true 30 "two slow tasks run" has_status RUNNING "z${#limits}-2"
    until_true 30 "the others wait in the queue" has_count QUEUED 28
    [ -z "$limits" ] || ! logged ahead event=release || fail "a rate has counted them"
    leave
    "$STINT" group main --purge --yes >/dev/null
done

# The same for runs that share a process.
queue_many 1000 s shared '["pid"]'
queue_many 30 y shared '["wait", "go2"]'
serve shares --python x --concurrency 2 --processes 1
until_true 60 "two slow runs begin" noted "run y" 2
until_true 30 "the others wait in the queue" has_count QUEUED 28
touch go2
until_true 30 "all begin" noted "run y" 30
leave

# A prefetched task does not begin in a paused group.
queue_many 4 p alone '["wait", "go3"]'
serve prefetches --python x --concurrency 1 --prefetch 3
until_true 20 "three tasks are prefetched" has_count ASSIGNED 3
until_true 20 "and one runs" noted "run p"
"$STINT" group main --pause >/dev/null
touch go3
until_true 20 "they go back" has_count QUEUED 3
equal "and none has begun" 1 "$(count_notes "run p")"
"$STINT" group main --resume >/dev/null
ends COMPLETED p{1..4}

# Nor does it wait beside an idle worker.
first=$worker_pid
queue_many 4 o alone '["wait", "go4"]'
until_true 20 "three tasks are prefetched" has_count ASSIGNED 3
serve idle --python x --concurrency 3
until_true 30 "another worker runs them" noted "run o" 4
touch go4
leave
leave "$first"
fsck_clean
passed
