#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Open files: a worker takes only what they suffice for. Broadcasts that come in a
# heap wait for room, slots have theirs, and a limit that is too low is told at once.
. "$(dirname "$0")/../lib.sh"
cd "$tmp" || fail "no directory"

cat >"$tmp/worker.json" <<'END'
{"tasks": {"nap": {"exec": ["sleep", "{args.0}"]},
           "gate": {"exec": ["flock", "-s", "gate", "true"]}}}
END

# limited SOFT HARD NAME [arguments]: a worker with these limits
limited() {
    local soft=$1 hard=$2
    shift 2
    # The limits are the process's: Redis is there already, with its own.
    ulimit -S -n "$soft" && ulimit -H -n "$hard" &&
        exec "$STINT" worker --config "$tmp/worker.json" --heartbeat "$heartbeat" \
            --name "$@"
}
"$STINT" stats >/dev/null || fail "no Redis"

# Room for 8 programs or so beyond the slot.
seq 60 | sed 's/.*/{"function":"nap","id":"b&","args":["0.05"],"broadcast":true}/' \
    >"$tmp/tasks"
"$STINT" queue-task --file "$tmp/tasks" >"$tmp/ids" 2>>"$tmp/queue.log"
limited 128 128 small --concurrency 1 >>"$tmp/small.log" 2>&1 </dev/null &
pids+=($!)
"$STINT" wait --timeout 120 - <"$tmp/ids" 2>"$tmp/wait.log" ||
    fail "$(cat "$tmp/wait.log"); $(field reason b60)"
ok "60 broadcasts at once are all COMPLETED"

# They leave the slot to others, and others leave room to them.
"$STINT" queue-task nap --id slow --args '["60"]' >/dev/null
until_true 5 "a task runs" has_status RUNNING slow
"$STINT" queue-task nap --id beside --broadcast --args '["60"]' >/dev/null
until_true 5 "a broadcast beside it" has_status RUNNING beside@1
exits "the slot" 0 "$STINT" stop-task slow
"$STINT" queue-task nap --id next --args '["0"]' >/dev/null
"$STINT" wait next --timeout 120 || fail "a broadcast has the slot"
ok "the broadcast does not take the slot"
exits "stop it" 0 "$STINT" stop-task beside

# The soft limit is raised as far as the slots need it.
exits "the small one leaves" 0 "$STINT" terminate --worker small
ended "${pids[-1]}" 10
limited 64 4096 large --concurrency 60 >>"$tmp/large.log" 2>&1 </dev/null &
pids+=($!)
exec 9>gate
flock 9
seq 60 | sed 's/.*/{"function":"gate","id":"p&"}/' >"$tmp/tasks"
"$STINT" queue-task --file "$tmp/tasks" >"$tmp/ids"
sixty() {
    [ "$(count_status RUNNING)" = 60 ]
}
until_true 10 "60 programs at once" sixty
flock -u 9
"$STINT" wait --timeout 120 - <"$tmp/ids" || fail "not all are COMPLETED"
ok "all are COMPLETED"
fsck_clean
passed
