#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A task's children and a grandchild that left the group die with the task, at
# its end, its timeout, and with a killed worker. With keep_background a
# successful run may leave some behind, which the worker's end does not touch.
. "$(dirname "$0")/../lib.sh"

# Lengths of sleep that nobody else uses mark our processes.
base=$((100000 + $$ % 100000))
cat >"$tmp/worker.json" <<END
{"tasks": {
 "spread": {"exec": ["sh", "-c",
  "sleep \"\$0\" & setsid sleep \"\$1\" & : >$tmp/spread; wait", "{args.0}", "{args.1}"]},
 "leave": {"exec": ["sh", "-c",
  "sleep \"\$0\" & setsid sleep \"\$1\" &", "{args.0}", "{args.1}"]},
 "keep": {"keep_background": true, "exec": ["sh", "-c",
  "sleep \"\$0\" & echo \$! >>\"$tmp/kept\"; setsid sleep \"\$1\" & echo \$! >>\"$tmp/kept\"; sleep \"\$3\"; exit \"\$2\"",
  "{args.0}", "{args.1}", "{args.2}", "{args.3}"]}}}
END
both_are_there() {
    mark_is_there "$base.1" && mark_is_there "$base.2"
}

"$STINT" queue-task spread --id timed --args "[\"$base.1\", \"$base.2\"]" \
    --timeout 1 >/dev/null 2>>"$tmp/queue.log" || fail "queueing"
worker one --concurrency 2
one=$worker_pid
has_spread() { # On a busy machine its timeout may come first.
    [ -e "$tmp/spread" ] && return
    "$STINT" requeue-task timed >/dev/null 2>&1
    return 1
}
until_true 10 "the children have started" has_spread
"$STINT" wait timed --timeout 120 >/dev/null 2>"$tmp/wait.log"
equal "the task timed out" TIMEOUT "$(field status timed)"
until_true 8 "nothing is left of its child" mark_is_gone "$base.1"
until_true 8 "nor of the one in its own session" mark_is_gone "$base.2"
kill -0 "$one" || fail "the worker ended"

# left FUNCTION ID STATUS SECONDS [options]: it leaves two behind, exits with
# STATUS after SECONDS, and has ended then
left() {
    local function=$1 id=$2 status=$3 seconds=$4
    shift 4
    base=$((base + 100000))
    "$STINT" queue-task "$function" --id "$id" "$@" \
        --args "[\"$base.1\", \"$base.2\", \"$status\", \"$seconds\"]" \
        >/dev/null 2>>"$tmp/queue.log" || fail "queueing $id"
}
ends_as() {
    "$STINT" wait "$2" --timeout 120 >/dev/null 2>"$tmp/wait.log"
    equal "$2 has ended" "$1" "$(field status "$2")"
}
are_gone() {
    mark_is_gone "$base.1" || fail "$1: the child lives"
    mark_is_gone "$base.2" || fail "$1: the one in its own session lives"
    ok "$1: nothing is left"
}
left leave plain 0 0
ends_as COMPLETED plain
are_gone "a success"
left keep failed 1 0.2
ends_as FAILED failed
are_gone "a failure that would keep them"
left keep late 0 60 --timeout 1
ends_as TIMEOUT late
are_gone "its timeout"
left keep stopped 0 60 --timeout 900
until_true 10 "its children run" both_are_there
"$STINT" stop-task stopped >/dev/null
ends_as STOPPED stopped
are_gone "its stop"

: >"$tmp/kept"
left keep kept 0 0.2
ends_as COMPLETED kept
kept=$base
mapfile -t pids_kept <"$tmp/kept"
pids+=("${pids_kept[@]}") # ours to end
left leave plain-2 0 0 # whose orphans are looked for
ends_as COMPLETED plain-2
base=$kept
both_are_there || fail "what it may keep is gone"
ok "what it may keep is there"
worker two --group two
: >"$tmp/kept"
left keep kept-2 0 0.2 --group-name two
ends_as COMPLETED kept-2
kept_2=$base
mapfile -t pids_kept <"$tmp/kept"
pids+=("${pids_kept[@]}")
kill -TERM "$worker_pid"
ended "$worker_pid" 10

base=$((base + 100000))
"$STINT" queue-task spread --id lost --args "[\"$base.1\", \"$base.2\"]" \
    --timeout 900 >/dev/null 2>>"$tmp/queue.log" || fail "queueing"
until_true 10 "the children run again" both_are_there
kill_hard "$one"
until_true 8 "a killed worker leaves no child" mark_is_gone "$base.1"
until_true 8 "nor one in its own session" mark_is_gone "$base.2"
for base in "$kept" "$kept_2"; do
    both_are_there || fail "what was kept ended with its worker"
    ok "what was kept lives on"
done
passed
