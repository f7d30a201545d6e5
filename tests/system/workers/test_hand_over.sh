#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A task is handed to an idle worker that is dead or frozen. It runs elsewhere,
# once, and keeps its retries.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../calls.sh"

cat >"$tmp/worker.json" <<END
{"tasks": {"note": {"exec": ["sh", "-c", "echo \$0 >>$tmp/runs", "{args.0}"]}}}
END

# offers WORKER: its full name to $full
offers() {
    full=$(ask_redis zrange '{stint:main}:idle' 0 -1 | grep "^$1\.")
}

# hand_to WORKER SIGNAL [options]: the task has the worker's name as its id
hand_to() {
    local name=$1 signal=$2
    shift 2
    worker "$name" --concurrency 1 --heartbeat 0.5
    until_true 10 "$name offers its slot" offers "$name"
    kill "-$signal" "$worker_pid"
    [ "$signal" = STOP ] || until_true 10 "Redis sees it go" blocked 0
    # The lease must last until the task comes, however busy the machine is.
    ask_redis zadd '{stint:main}:workers' 9e12 "$full" >/dev/null
    exits "queue" 0 "$STINT" queue-task note --id "$name" --args "[\"$name\"]" "$@"
    equal "$name has the task" "$name" \
        "$(ask_redis smembers "{stint:main}:running:$full")"
}

exits "Redis" 0 "$STINT" stats
hand_to dead KILL --retry-failed 1
dead=$full
ended "$worker_pid" 10
hand_to frozen STOP
frozen=$worker_pid
sleep 1.5 # by its own clock, too, the frozen worker's lease is over
now_ms=$(date +%s%3N)
ask_redis zadd '{stint:main}:workers' "$now_ms" "$dead" "$now_ms" "$full" >/dev/null

start_reaper
worker well
exits "both complete" 0 "$STINT" wait dead frozen
kill -CONT "$frozen"
until_true 10 "the frozen one offers again" offers frozen
kill -TERM "$frozen"
ended "$frozen" 10
equal "each ran once" "dead frozen" "$(sort "$tmp/runs" | xargs)"
for id in dead frozen; do
    equal "$id: no retry is used" 0 "$(field times_failed "$id")"
    equal "$id: one run counts" 1 "$(field times_run "$id")"
done
equal "the dead one lost no run" 0 \
    "$("$STINT" task-status dead --runs --json | grep -c LOST)"
fsck_clean
passed
