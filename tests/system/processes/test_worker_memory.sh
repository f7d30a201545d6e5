#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker's memory includes that of its programs, and of what these start.
. "$(dirname "$0")/../lib.sh"

cat >"$tmp/big.py" <<'END'
import time
held = b"x" * (100 << 20)
time.sleep(900)
END
cat >"$tmp/worker.json" <<END
{"tasks": {"big": {"exec": ["sh", "-c", "python3 $tmp/big.py; exit"]}}}
END
# uses -gt|-lt KB
uses() {
    test "$("$STINT" workers --json | json_field rss_kb)" "$@" 2>/dev/null
}

worker one --heartbeat 1
until_true 30 "an idle worker is small" uses -lt 100000
exits "a task with 100 MiB" 0 "$STINT" queue-task big --id big --timeout 900
until_true 60 "the worker counts them" uses -gt 102400
exits "the task is stopped" 0 "$STINT" stop-task big
until_true 60 "then it is small again" uses -lt 100000
passed
