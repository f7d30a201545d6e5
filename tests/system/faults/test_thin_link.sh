#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A task that takes longer to arrive than a lease and a call's deadline runs once, and one
# that never arrives is not blamed.
# shellcheck disable=SC2317 # until_true calls functions
. "$(dirname "$0")/../lib.sh"

start_redis "$tmp/s"
export STINT_URL=unix://$tmp/s
echo '{"concurrency": 2, "tasks": {"big": {"exec": ["true"]}}}' >"$tmp/worker.json"
queue() { # ID
    printf '{"function":"big","id":"%s","max_crashes":1,"args":["%0500000d"]}\n' "$1" 0 |
        "$STINT" queue-task --file - >/dev/null || fail "queueing"
}
is_held() { [[ $(field status "$1") =~ ASSIGNED|RUNNING ]]; }
has_no_run() { [ "$(test_redis LLEN "{stint:main}:run:$1")" = 0 ]; }

queue slow
queue cut
start_reaper
python3 "$here/faults/thin_link.py" "$tmp/thin" "$tmp/s" 75000 &
link=$!
pids+=("$link")
until_true 10 "the link is up" test -S "$tmp/thin"
STINT_URL=unix://$tmp/thin worker far --heartbeat 2

until_true 60 "a task that takes 7 s to arrive has run" has_status COMPLETED slow
equal "the worker has kept its connection and its lease" "" "$(grep -E 'disconnect|lease|stale' "$tmp/far.log")"
contains "its log names the cause" slow_reply "$(cat "$tmp/far.log")"
equal "and no jump of the clock" "" "$(grep jumped "$tmp/far.log")"

until_true 30 "the next task is on its way" is_held cut
kill_hard "$link"
until_true 30 "it is queued again, although it may be lost only once" has_status QUEUED cut
has_no_run cut || fail "it has a lost run"
passed
