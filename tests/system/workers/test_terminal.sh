#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The ways in which a developer stops a worker besides Ctrl-C: a closed terminal,
# and the SIGUSR2 of nodemon. Both let its runs finish.
. "$(dirname "$0")/../pool_lib.sh"

# in_terminal NAME [PREFIX...]: a worker with a run, whose terminal is then closed
in_terminal() {
    python3 -c '
import os, pty, signal, sys, time
signal.signal(signal.SIGHUP, signal.SIG_DFL)
pid, _ = pty.fork()
if pid == 0:
    os.execvp("sh", ["sh", "-c", "exec \"$@\" >$0.log 2>&1", *sys.argv[1:]])
print(pid, flush=True)
time.sleep(900)' "$@" "$STINT" worker --name "$1" --heartbeat "$heartbeat" \
        --python x >"$1.pid" &
    local terminal=$!
    pids+=("$terminal")
    until_true 10 "the worker is started" test -s "$1.pid"
    worker_pid=$(cat "$1.pid")
    pids+=("$worker_pid")
    queue "$1" shared "[\"wait\", \"$1.go\"]" --timeout 900
    until_true 10 "it has a run" noted "run $1"
    kill_hard "$terminal"
}

in_terminal closed
until_true 10 "it shuts down with its terminal" logged closed TERMINATING
touch closed.go
ends COMPLETED closed
until_true 10 "it ends" gone "$worker_pid"
forget "$worker_pid"

in_terminal kept nohup
until_true 10 "under nohup it only reloads" logged kept reload
! logged kept TERMINATING || fail "it shuts down"
kill -USR2 "$worker_pid"
until_true 10 "it shuts down at SIGUSR2" logged kept TERMINATING
touch kept.go
ends COMPLETED kept
until_true 10 "it ends" gone "$worker_pid"
forget "$worker_pid"

in_terminal deaf env --ignore-signal=HUP
until_true 10 "it only reloads if SIGHUP was ignored" logged deaf reload
touch deaf.go
queue later shared '["wait", "deaf.go"]'
ends COMPLETED deaf later
kill "$worker_pid"
until_true 10 "it ends" gone "$worker_pid"
forget "$worker_pid"

sleep 900 &
npx=$!
pids+=("$npx")
STINT_LAUNCHER_PID=$npx in_terminal launched nohup env --default-signal=HUP
until_true 10 "it reloads under nohup and npx" logged launched reload
kill_hard "$npx"
touch launched.go
queue last shared '["wait", "launched.go"]' --start-time +1s
ends COMPLETED launched last
kill "$worker_pid"
until_true 10 "it ends" gone "$worker_pid"
forget "$worker_pid"
fsck_clean
passed
