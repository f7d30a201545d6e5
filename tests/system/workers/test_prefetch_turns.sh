#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A prefetched task that has gone back to its queue does not come back behind a backlog again
# and again. Each run is short enough for prefetching, but a task behind two runs goes back.
. "$(dirname "$0")/../lib.sh"

cat >"$tmp/worker.json" <<'END'
{"tasks": {"nap": {"exec": ["sleep", "0.3"]}, "block": {"exec": ["sleep", "600"]}}}
END

# Tasks go back only if their group has another worker. This one never has a free slot.
"$STINT" queue-task block --group-name mail --id block --timeout 600 >/dev/null || fail "queueing"
worker blocked --group mail --concurrency 1
until_true 60 "the other worker is full" has_status RUNNING block

for i in $(seq 1000); do
    echo "{\"function\": \"nap\", \"group_name\": \"bulk\", \"id\": \"bulk-$i\"}"
done >"$tmp/bulk.jsonl"
"$STINT" queue-task --file "$tmp/bulk.jsonl" >/dev/null 2>>"$tmp/queue.log" || fail "queueing"
heartbeat=0.5 worker ahead --group bulk,mail --concurrency 1 --prefetch 4
"$STINT" wait bulk-3 --timeout 60 >/dev/null || fail "the backlog does not begin"

# The worker learns of the other one while it holds a task of mail, so the first may get through.
for i in 1 2 3; do
    "$STINT" queue-task nap --group-name mail --id "mail-$i" >/dev/null || fail "queueing"
    "$STINT" wait "mail-$i" --timeout 30 >/dev/null || fail "mail-$i waits for the backlog"
done
ok "the tasks of the other group have run beside the backlog"
"$STINT" stop-task block >/dev/null || fail "stopping"
passed
