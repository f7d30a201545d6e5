#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Output while a task runs: --sync-output, task-status --follow, wait's bar.
. "$(dirname "$0")/../lib.sh"
cd "$tmp" || fail "no directory"

# "sh shown TEXT FILE" holds a task until the file has the text.
echo 'until grep -qs "$1" "$2"; do sleep 0.1; done' >shown
cat >"$tmp/worker.json" <<'END'
{"tasks": {
  "count": {"exec": ["sh", "-c",
    "for i in 1 2 3 4; do echo line $i; sh shown $i go; done"]},
  "percent": {"exec": ["sh", "-c",
    "for i in 10 40 70; do echo \"!clear!$i%\"; sh shown $i% $1; done; $0",
    "echo !clear!100%", "{args.0}"]},
  "quote": {"exec": ["echo", "{args}"]},
  "seen": {"exec": ["sh", "shown", "RUNNING", "out"]},
  "bad": {"exec": ["sh", "-c",
    "echo begun; sleep 0.5; echo broken >&2; exit 3"]},
  "bar": {"exec": ["printf",
    "10%%\\r100%%\\n\\033[32mgreen\\033[0m\\033[2J\\n"]},
  "nap": {"exec": ["sleep", "{args.0}"]}}}
END
worker one

queue() {
    "$STINT" queue-task "$@" >/dev/null 2>>"$tmp/queue.log" ||
        fail "queueing $*"
}

has_output() {
    "$STINT" task-status "$2" --output | grep -q "^output  *$1"
}

# The output grows, and is printed once.
queue count --id count --sync-output 0.1
until_true 5 "the output so far" has_output "line 1" count
equal "it runs still" RUNNING "$(field status count)"
timeout 120 "$STINT" task-status count --output --follow >"$tmp/out" \
    2>"$tmp/follow.log" </dev/null &
pid=$!
pids+=("$pid")
echo 1 >go
until_true 5 "--follow prints it" grep -q "line 2" "$tmp/out"
equal "while it runs" RUNNING "$(field status count)"
echo 1234 >go
ended "$pid" 10
equal "exit status when it is COMPLETED" 0 "$ended_status"
equal "every line, once" "line 1
line 2
line 3
line 4" "$(cat "$tmp/out")"
equal "nothing on stderr" "" "$(cat "$tmp/follow.log")"

# What was cleared is printed anew.
exits "without sync_output" 0 "$STINT" queue-task quote --args '["a!clear!b"]' --id quote --wait
exits "the output is whole" 0 "$STINT" task-status quote --output
contains "and !clear! is text" 'a!clear!b' "${out##*output}"
queue percent --id percent --args '["out"]' --sync-output 0.1
exits "follow what is cleared" 0 "$STINT" task-status percent --output --follow
contains "first" "10%" "$out"
equal "the last line" "100%" "$(tail -n 1 "$tmp/out")"
[ "$(grep -c % "$tmp/out")" -ge 3 ] || fail "not printed anew: $out"
ok "each is printed"
exits "in the end only the last is kept" 0 "$STINT" task-status percent --output
equal "it is" "output            100%" "$(grep '^output' "$tmp/out")"

# Failures, states, JSON.
queue bad --id bad --sync-output 0.1
exits "follow what fails" 1 "$STINT" task-status bad --output --follow
contains "its output" begun "$out"
contains "the error" "FAILED: exit status 3" "$errout"
contains "a list has it, too" '"error":"exit status 3' \
    "$("$STINT" list --id bad --json)"
queue seen --id states --start-time +1h
(timeout 120 sh shown QUEUED out && "$STINT" run-now states >/dev/null) &
pids+=($!)
exits "follow the states" 0 "$STINT" task-status states --follow
equal "a line for each" "QUEUED RUNNING COMPLETED " \
    "$(sed 's/^[^ ]*  *\([A-Z]*\).*/\1/' "$tmp/out" | tr '\n' ' ')"
contains "on whom" "RUNNING    on one." "$out"
queue nap --id json --args '["0.5"]'
exits "as JSON" 0 "$STINT" task-status json --follow --json
equal "objects, and nothing else" "" "$(grep -v '^{"id":"json",' "$tmp/out")"
contains "the last one" '"status":"COMPLETED"' "$(tail -n 1 "$tmp/out")"
exits "it is over" 0 "$STINT" task-status json --follow
equal "one line" 1 "$(grep -c . "$tmp/out")"
exits "no such task" 1 "$STINT" task-status nobody --follow
contains "it is named" "nobody: no such task" "$errout"
queue nap --id expired --start-time -60s --stop-time -30s
exits "one that expires" 1 "$STINT" task-status expired --follow

# A pipe gets the bytes of a run, a terminal the lines it would end up showing.
queue bar --id written
exits "it runs" 0 "$STINT" wait written
exits "its output" 0 "$STINT" task-status written --output
contains "unchanged" \
    "$(printf '10%%\r100%%\n\033[32mgreen\033[0m\033[2J\n')" "$out"
terminal() {
    TERM=xterm script -qec "$*" /dev/null </dev/null 2>&1 | tr -d '\r'
}

# What needs a terminal.
queue percent --id bar --args '["bar"]' --sync-output 0.1
queue nosuch --id unknown
if command -v script >/dev/null &&
    [ "$(script -qec 'echo yes' /dev/null </dev/null 2>/dev/null |
        tr -d '\r\n')" = yes ]; then
    script -qec "'$STINT' wait bar" /dev/null >"$tmp/bar" 2>&1 </dev/null ||
        fail "wait: $(cat "$tmp/bar")"
    contains "a bar" "[#########               ] 40%" "$(cat "$tmp/bar")"
    contains "it grows" "[################        ] 70%" "$(cat "$tmp/bar")"
    lines=$(printf '100%%\n%18s\033[0;32mgreen\033[0m\\x1b[2J' '')
    contains "lines and colours" "output            $lines" \
        "$(terminal "'$STINT' task-status written --output")"
    contains "also when it is followed" \
        "$(printf '100%%\n\033[0;32mgreen\033[0m\\x1b[2J')" \
        "$(terminal "'$STINT' task-status written --output --follow")"
    contains "no colours if none are wanted" "$(printf '%18sgreen\\x1b' '')" \
        "$(terminal "'$STINT' task-status written --output --color never")"
    contains "why nothing moves" "0/1 0%  No live worker of group main knows" \
        "$(terminal "'$STINT' wait unknown --timeout 4.5")"
else
    skip "no terminal to be had here"
    echo 10% 40% 70% >bar
fi
exits "no bar without one" 0 "$STINT" wait bar
equal "nothing on stderr" "" "$errout"
fsck_clean
passed
