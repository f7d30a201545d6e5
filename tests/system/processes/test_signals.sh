#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker in a storm of signals, with thousands of short children: nothing is
# lost or doubled, no zombie and no descriptor stays behind. A C function that
# blocks for longer than the lease keeps nothing else from going on. SIGTERM
# again and again releases all, and burns no attempt. Rows 16, 75, 78, 80, 81,
# 86 and 88 of the catalogue of faults.
#   N=100000 tests/system/processes/test_signals.sh      many more children
. "$(dirname "$0")/../lib.sh"
cd "$tmp" || fail "no directory"
n=${N:-1500}

mkdir "$tmp/ran"
cat >"$tmp/worker.json" <<END
{"concurrency": 8, "tasks": {
 "note": {"exec": ["sh", "-c", "echo \$STINT_FENCE >>\"$tmp/ran/\$0\"",
                   "{args.0}"]},
 "fds": {"exec": ["sh", "-c", "exec ls -l /proc/self/fd"]},
 "sleep": {"exec": ["sleep", "{args.0}"]},
 "many": {"module": "$NOOP_MODULE"}}}
END
# queued N PREFIX FUNCTION ARGS
queued() {
    seq "$1" | sed "s/.*/{\"function\":\"$3\",\"id\":\"$2&\",\"args\":$4}/" |
        "$STINT" queue-task --file - >"$tmp/ids.$2" 2>"$tmp/queue.log" ||
        fail "queueing $2"
}
done_all() {
    timeout 150 "$STINT" wait - <"$tmp/ids.$1" >/dev/null 2>"$tmp/wait.log" ||
        fail "not all of $1 are COMPLETED"
    ok "all of $1 are COMPLETED"
}
worker one
one=$worker_pid

# What a run has open, and what the worker has when it rests.
"$STINT" queue-task fds --id fds >/dev/null
"$STINT" wait fds --timeout 120 2>/dev/null
open=$(field output fds --output | grep -o -- '->' | grep -c .)
equal "a run has its pipes and no more (and ls its folder)" 5 "$open"
sleep 0.3
fds_before=$(find "/proc/$one/fd" | wc -l)

# The storm, with one short pause past nothing.
queued "$n" s note '["&"]'
(
    while [ ! -e "$tmp/calm" ]; do
        for signal in CHLD PIPE URG WINCH CONT CHLD CHLD; do
            kill -"$signal" "$one" 2>/dev/null
        done
        kill -STOP "$one"
        kill -CONT "$one"
        sleep 0.005
    done
) &
storm=$!
pids+=("$storm")
done_all s
touch "$tmp/calm"
wait "$storm"
forget "$storm"
equal "each ran" "$n" "$(find "$tmp/ran" -type f | wc -l)"
equal "and once" "$n" "$(cat "$tmp/ran"/* | wc -l)"
no_zombies() {
    ! grep -qsF ") Z $one " /proc/[0-9]*/stat
}
until_true 5 "no child of it is left unreaped" no_zombies
fds_as_before() {
    [ "$(find "/proc/$one/fd" | wc -l)" -le "$fds_before" ]
}
until_true 5 "it has no more descriptors than before" fds_as_before

# Functions hold every slot for longer than a lease, until there is a file "go".
kill -TERM "$one"
ended "$one" 10
worker two --heartbeat 0.5
queued 8 b many '["hang"],"timeout":900'
all_run() {
    [ "$(count_status RUNNING)" = 8 ]
}
until_true 10 "eight block" all_run
lease_end_ms() {
    test_redis ZRANGE '{stint:main}:workers' -1 -1 WITHSCORES | tail -n 1
}
first_end_ms=$(lease_end_ms)
is_renewed() {
    [ "$(lease_end_ms)" -gt $((first_end_ms + 2000)) ]
}
until_true 10 "the worker's heart beats meanwhile" is_renewed
touch go
done_all b
for i in 1 2 3 4 5 6 7 8; do
    [ "$(field times_run b$i)" = 1 ] || fail "b$i ran twice"
    case "$("$STINT" task-status b$i --runs --json)" in
    *LOST*) fail "b$i was lost" ;;
    esac
done
ok "and nobody takes them for lost"

# Again and again.
kill -TERM "$worker_pid"
ended "$worker_pid" 10
worker three
one=$worker_pid
queued 12 t sleep '["600"]'
until_true 10 "eight run" all_run
for i in $(seq 30); do
    kill -TERM "$one" 2>/dev/null
    kill -INT "$one" 2>/dev/null
done
ended "$one" 10
equal "its end is a good one" 0 "$ended_status"
equal "all are QUEUED again" 12 "$(count_status QUEUED)"
for i in 1 5 12; do
    equal "t$i: no failure is counted" 0 "$(field times_failed t$i)"
done
fsck_clean
passed
