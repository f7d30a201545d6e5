#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A declared limit belongs to one group, with real workers and a group in parts.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../calls.sh"

configure() {
    cat >"$tmp/worker.json" <<END
{"groups": ["chat", "bulk"], "tasks": {"ask": {"exec": ["true"]}},
 "limits": {"llm": {"rate": 10, "per": 60$1}}}
END
}
"$STINT" group chat --parts 4 >/dev/null || fail "parts"
configure ""
# The first task must not wait for a heartbeat.
heartbeat=60 worker w1
for customer in a b c d e; do
    exits "the first group gets the limit" 0 \
        timeout 30 "$STINT" queue-task ask --group chat --limit llm/$customer --wait
done
"$STINT" queue-task ask --group bulk --limit llm/a --id late >/dev/null
is_logged() { grep -q 'group=bulk limit=llm belongs_to=chat' "$tmp/w1.log"; }
until_true 20 "the log names both groups" is_logged
contains "so does why" "belongs to group chat, and the task is in group bulk" "$("$STINT" why late)"
contains "and doctor" "limit llm belongs to group chat, so the tasks of group bulk" \
    "$("$STINT" doctor)"

configure ', "group": ["chat", "bulk"]'
worker w2
exits "group= gives it to both" 0 "$STINT" wait late --timeout 30
configure ', "group": []'
exits "an empty list" 2 "$STINT" worker --config "$tmp/worker.json"
fsck_clean
passed
