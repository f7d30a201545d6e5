#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A slot that 0.4.0 has leaked (tests/golden/leaks) is freed without anybody's help, and
# the task that waits for it runs.
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/golden/lib.sh
. "$here/../golden/lib.sh"

dir=$golden/leaks/0.4.0
gold load "$dir"
exits "fsck finds the leak" 1 "$STINT" fsck
waiting=$(sed -n 's/ QUEUED$//p' "$dir/states")
start_reaper
serve py --python answers --concurrency 1
until_true 90 "the waiting task runs" says '^status +COMPLETED' task-status "$waiting"
equal "once" 1 "$(wc -l <"$tmp/noted")"
workers_stop
fsck_clean
passed
