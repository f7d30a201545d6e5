#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker that starts notices that Redis has lost data since the last worker of its host,
# and takes nothing else for a loss.
# shellcheck disable=SC2317 # until_true calls functions
. "$(dirname "$0")/../lib.sh"

start_redis "$tmp/s"
export STINT_URL=unix://$tmp/s
echo '{"tasks": {"f": {"exec": ["true"]}}}' >"$tmp/worker.json"
has_fault() { grep -q '^fault .*\[data_lost\]' <<<"$("$STINT" doctor)"; }
restart() { kill_hard "$redis" && start_redis "$tmp/s"; }
leave() { kill "$worker_pid" && wait "$worker_pid" && forget "$worker_pid"; }
n=0
starts() { # WHAT LOSSES: a new worker logs so many
    worker "w$((++n))"
    exits "a task" 0 "$STINT" queue-task f --wait
    equal "$1" "$2" "$(grep -c event=data_lost "$tmp/w$n.log")"
}

mkdir "$STINT_HOME/heartbeats"
old=$STINT_HOME/heartbeats/$(printf '%040d' 0)
touch -d '2 days ago' "$old"
starts "the first start is no loss" 0
[ ! -e "$old" ] || fail "an old note stays"
leave
test_redis SAVE >/dev/null
restart
starts "nor is a restart that keeps the data" 0
leave
test_redis FLUSHALL >/dev/null
starts "nor a Redis that is emptied between two workers" 0
leave

rm -f "$tmp/dump.rdb"
restart
STINT_URL="$STINT_URL?namespace=other" starts "nor a new namespace" 0
leave
STINT_HOME=$tmp/elsewhere starts "a worker without the note notices nothing" 0
leave
restart
exits "a client comes first" 0 "$STINT" queue-task f
starts "a restart without the data is a loss" 1
until_true 30 "doctor finds a fault" has_fault
equal "the worker has loaded only once" "" "$(grep event=reload "$tmp/w$n.log")"
leave
starts "the next worker does not report it again" 0
! has_fault || fail "the fault lasts"

kill_hard "$worker_pid"
host=$(test_redis ZRANGE '{stint}:hosts' 0 0)
test_redis ZINCRBY '{stint}:hosts' -600000 "$host" >/dev/null # as it was ten minutes ago
test_redis SAVE >/dev/null
restart
starts "a restart from an older snapshot is a loss" 1
leave
STINT_HOME=/dev/null/home starts "a worker that can keep no note works" 0
passed
