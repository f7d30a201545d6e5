#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A slot that 0.4.0 has leaked (tests/golden/leaks) is freed without anybody's help, and the
# task that waits behind it runs with its limit.
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/golden/lib.sh
. "$here/../golden/lib.sh"

dir=$golden/leaks/0.4.0
: >"$tmp/noted"
gold load "$dir"
exits "the data have the leak" 1 "$STINT" fsck
waiting=$(sed -n 's/ QUEUED$//p' "$dir/states")
serve today --python answers --concurrency 1
until_true 30 "the task behind the leaked slot completes" has_status COMPLETED "$waiting"
contains "it has got its limit back" '"limits":["llm"]' "$("$STINT" task-status --json "$waiting")"
for n in 1 2 3; do
    exits "call $n by name returns" 0 "$STINT" queue-task ask --args "[\"again-$n\"]" --wait
done
workers_stop
fsck_clean
passed
