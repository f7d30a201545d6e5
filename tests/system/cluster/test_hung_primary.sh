#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A primary behind Sentinel hangs, a replica takes its place, and it wakes up
# without knowing. Clients in Python and Node.js that were connected to it go on at
# the new one: nothing that they were told is queued is lost, and no call takes
# longer than it may.
. "$(dirname "$0")/../lib.sh"
. "$here/cluster/feeders.sh"

ports=()
for _ in 0 1 2; do
    reserve_port
    ports+=("$port")
done
start() { # NUMBER OPTIONS...
    start_redis "$tmp/redis$1/s" --port "${ports[$1]}" \
        --repl-diskless-sync-delay 0 --replica-lazy-flush no "${@:2}"
}
cli() { # NUMBER COMMAND...
    timeout 5 redis-cli -p "${ports[$1]}" "${@:2}" 2>/dev/null
}
start 0
primary_pid=$redis
start 1 --replicaof 127.0.0.1 "${ports[0]}"
# has PATTERN NUMBER COMMAND...
has() {
    [ "$(cli "${@:2}" | grep -c "$1")" -gt 0 ]
}
until_true 20 "a replica follows" has state=online 0 INFO replication
cat >"$tmp/sentinel.conf" <<CONF
port ${ports[2]}
bind 127.0.0.1
dir $tmp
unixsocket $tmp/sentinel.sock
sentinel monitor orders 127.0.0.1 ${ports[0]} 1
sentinel down-after-milliseconds orders 600000
CONF
start_redis "$tmp/sentinel.sock" "$tmp/sentinel.conf" --sentinel
until_true 20 "the sentinel knows both" has ^127.0.0.1: 2 SENTINEL REPLICAS orders

# The first one is not there.
export STINT_URL="redis+sentinel://127.0.0.1:1,127.0.0.1:${ports[2]}/orders"
load_library
feeders_start main 10 py sentinel node redis ioredis
if [ "${#feeder_names[@]}" -eq 0 ]; then
    skip_all "neither redis-py nor a library for Node.js is here"
fi
feeders_go_on

# Redis may answer a write before it passes that to its replica, and only level 3
# survives a hang in between. So it hangs between two writes. Its answer to PING shows
# that it has sent all earlier ones, and the pause is over before it wakes up.
equal "the primary holds writes back" OK "$(cli 0 CLIENT PAUSE 2000 WRITE)"
equal "and has sent the earlier ones" PONG "$(cli 0 PING)"
kill -STOP "$primary_pid"
# Before and after the hang, a busy machine must not cause a failover, which may lose tasks.
down_after() { equal "a server is down after $1 ms" OK "$(cli 2 SENTINEL SET orders down-after-milliseconds "$1")"; }
down_after 1000
until_true 30 "a replica takes its place" has master 1 ROLE
sleep "${HANG:-2}"
down_after 600000
kill -CONT "$primary_pid"
until_true 60 "the old one hears of it" has slave 0 ROLE
feeders_go_on
feeders_end main
passed
