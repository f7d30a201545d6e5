#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker dies with running and assigned tasks: they run elsewhere, the lost
# run is shown, no failure is counted.
. "$(dirname "$0")/../lib.sh"

cat >"$tmp/worker.json" <<END
{"tasks": {"nap": {"exec": ["sleep", "600"]}, "touch": {"exec": ["sh", "-c",
  "if mkdir \"\$0\" 2>/dev/null; then exec sleep 600; fi; echo again",
  "{args.0}"]}}}
END
for i in 1 2 3 4; do
    "$STINT" queue-task touch --id "r$i" --args "[\"$tmp/mark$i\"]" \
        --timeout 900 >/dev/null 2>>"$tmp/queue.log" || fail "queueing r$i"
done
worker first --concurrency 2 --prefetch 2 --heartbeat 1
first=$worker_pid
count() {
    [ "$(count_status "$1")" -eq "$2" ]
}
until_true 10 "two are RUNNING" count RUNNING 2
until_true 10 "two are ASSIGNED" count ASSIGNED 2
until_true 10 "and really run" test -d "$tmp/mark1" -a -d "$tmp/mark2"
mkdir -p "$tmp/mark3" "$tmp/mark4" # these end at once
worker second --concurrency 4
until_true 10 "the second is there" sh -c \
    '"$0" workers | grep -q "^second"' "$STINT"
kill_hard "$first"
start_reaper

"$STINT" wait r1 r2 r3 r4 --timeout 120 >/dev/null 2>"$tmp/wait.log" ||
    fail "not all are COMPLETED"
ok "all run elsewhere"
for i in 1 2; do
    runs=$("$STINT" task-status "r$i" --runs --json)
    contains "r$i: the lost run is shown" LOST "$runs"
    contains "r$i: and the good one" COMPLETED "$runs"
done
for i in 1 2 3 4; do
    equal "r$i: no failure counted" 0 "$(field times_failed "r$i")"
    equal "r$i: one success" 1 "$(field times_run "r$i")"
    contains "r$i: run by the second" second \
        "$("$STINT" task-status "r$i" --runs --json)"
done

# Six that were lost together, by no fault of theirs, run at once elsewhere.
worker third --concurrency 6
third=$worker_pid
until_true 10 "the third is there" sh -c '"$0" workers | grep -q "^third"' "$STINT"
exits "the second takes nothing" 0 "$STINT" disable --worker second
until_true 10 "it has heard" sh -c '"$0" workers | grep -q "^second.*DISABLED"' "$STINT"
for i in 1 2 3 4 5 6; do
    "$STINT" queue-task nap --id "n$i" --timeout 900 >/dev/null
done
until_true 10 "six run" count RUNNING 6
worker fourth --concurrency 20
until_true 10 "the fourth is there" sh -c \
    '"$0" workers | grep -q "^fourth"' "$STINT"
lose_worker "$third"
at_the_fourth() {
    local i
    for i in 1 2 3 4 5 6; do
        case "$(field worker "n$i") $(field status "n$i")" in
        fourth*RUNNING) ;;
        *) return 1 ;;
        esac
    done
}
until_true 10 "all six run at the fourth at once" at_the_fourth
exits "stop them" 0 "$STINT" stop-task n1 n2 n3 n4 n5 n6
until_true 10 "they are STOPPED" count STOPPED 6
fsck_clean
passed
