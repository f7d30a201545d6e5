#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A full worker gives each of its groups and parts its turn. Its backlog lasts for much longer
# than this test waits.
. "$(dirname "$0")/../lib.sh"

cat >"$tmp/worker.json" <<'END'
{"tasks": {"nap": {"exec": ["sleep", "0.2"]}}}
END
"$STINT" group bulk --parts 2 >/dev/null || fail "setting parts"
for i in $(seq 3000); do
    echo "{\"function\": \"nap\", \"group_name\": \"bulk\", \"id\": \"bulk-$i\"}"
done >"$tmp/bulk.jsonl"
"$STINT" queue-task --file "$tmp/bulk.jsonl" >/dev/null 2>>"$tmp/queue.log" || fail "queueing"

worker full --group mail,bulk --concurrency 1
"$STINT" wait bulk-1 bulk-2 bulk-3 --timeout 120 >/dev/null || fail "the backlog does not begin"
"$STINT" queue-task nap --group-name mail --id mail >/dev/null || fail "queueing"
"$STINT" wait mail --timeout 120 >/dev/null || fail "the task in mail waits for the backlog"
ok "a task of the other group has run beside the backlog"

contains "why says that it counts one part" "the 2 parts of its group take turns" \
    "$("$STINT" why bulk-3000)"
