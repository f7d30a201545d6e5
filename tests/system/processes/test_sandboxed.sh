#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker goes on without pidfds and without being a subreaper. It warns once,
# and what a run leaves behind still dies with the run, or with the worker.
. "$(dirname "$0")/../lib.sh"
SANDBOX=${SANDBOX:-$(dirname "$STINT")/tests/sandbox}

# Lengths of sleep that nobody else uses mark our processes.
mark=$((700000 + $$ % 100000))
cat >"$tmp/worker.json" <<END
{"concurrency": 4, "tasks": {
 "exit": {"exec": ["sh", "-c", "exit \$0", "{args.0}"]},
 "noop": {"module": "$NOOP_MODULE", "isolation": "process"},
 "spread": {"exec": ["sh", "-c",
  "setsid sh -c 'sleep \$0 & echo \$! >$tmp/pid\$0' \$0; until [ -e $tmp/\$0 ]; do sleep 0.05; done",
  "{args.0}"]}}}
END
"$STINT" stats >/dev/null || fail "no embedded Redis"
"$SANDBOX" "$STINT" worker --config "$tmp/worker.json" >"$tmp/worker.log" 2>&1 &
worker_pid=$!
pids+=("$worker_pid")

exits "a program runs" 0 "$STINT" queue-task exit --args '[0]' --wait
exits "one fails" 1 "$STINT" queue-task exit --args '[7]' --id seven --wait
equal "with its status" "exit status 7" "$(field reason seven)"
exits "a C function runs in a process" 0 "$STINT" queue-task noop --wait

for i in 1 2; do
    exits "queue" 0 "$STINT" queue-task spread --id "t$i" --args "[\"$mark.$i\"]"
    until_true 20 "run $i has an orphan" test -s "$tmp/pid$mark.$i"
    pids+=("$(<"$tmp/pid$mark.$i")")
done
touch "$tmp/$mark.1"
exits "the first run ends" 0 "$STINT" wait t1
gone "$(<"$tmp/pid$mark.1")" || fail "its orphan lives"
! gone "$(<"$tmp/pid$mark.2")" || fail "the orphan of the other run is dead"
kill_hard "$worker_pid"
until_true 20 "the other dies with the worker" gone "$(<"$tmp/pid$mark.2")"

for feature in CLONE_PIDFD PR_SET_CHILD_SUBREAPER; do
    equal "one warning of $feature" 1 \
        "$(grep -c "warn event=kernel lacks=$feature" "$tmp/worker.log")"
done
passed
