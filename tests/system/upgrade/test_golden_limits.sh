#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Limits that a release has left with lines, slots, rates, zeros and pauses
# (tests/golden/limits): they mean today what they meant then, and every task runs once.
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/golden/lib.sh
. "$here/../golden/lib.sh"
# shellcheck source=tests/golden/features.sh
. "$golden/features.sh"
write_feature_worker

all_are() { # STATUS ID...
    local id
    for id in "${@:2}"; do has_status "$1" "$id" || return 1; done
}
order_of() { # PREFIX
    grep "^$1-.\$" "$tmp/noted" | xargs
}

for dir in "$golden"/limits/*; do
    rm -f "$tmp/up"
    golden_open "$dir"
    start_reaper
    worker today
    until_true 30 "lost runs get their slots again" all_are RUNNING run-0 pair-{0,1}
    until_true 30 "a key's zero lifts the restriction of its name" all_are RUNNING zero-{1,2,3}
    until_true 30 "zeros and a name that nobody has set restrict nothing" \
        all_are COMPLETED zeros-{1,2,3} unset-{1,2,3}
    until_true 30 "tasks with slots run, and then their line" all_are COMPLETED passed-{1,2,3}
    until_true 60 "rates let their lines start" all_are COMPLETED rate-{3,4} burst-2
    all_are QUEUED {retry,run,line,paused,paused-key}-{1,2,3} later disabled parked ||
        fail "a task has passed a full or paused limit: $(xargs <"$tmp/noted")"
    fsck_clean

    touch "$tmp/up"
    s run-now retry-0 later
    s enable-task disabled
    s limit paused --resume --group limits
    s limit pair/paused --resume --group limits
    sed 's/"note":/"unknown":/' "$tmp/worker.json" >"$tmp/unknown.json"
    serve other --config "$tmp/unknown.json"
    # shellcheck disable=SC2046 # words
    until_true 60 "every task completes" all_are COMPLETED $(cut -d' ' -f1 "$dir/states")
    equal "the order behind a retry" "retry-0 retry-1 retry-2 retry-3" "$(order_of retry)"
    equal "the order behind a lost run" "run-0 run-1 run-2 run-3" "$(order_of run)"
    equal "no task has run twice" "" "$(sort "$tmp/noted" "$dir/noted" | uniq -d)"
    workers+=("$worker_pid")
    workers_stop
    kill_hard "$reaper_pid"
    fsck_clean
done
passed
