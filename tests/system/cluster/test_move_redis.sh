#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# "To another Redis" in docs/guides/outgrowing.md, under load. The name by which
# programs reach Redis is a link to a unix socket.
. "$(dirname "$0")/../lib.sh"
. "$here/cluster/customers_lib.sh"

reserve_port
export new_port=$port
reserve_port
export port STINT_URL=unix://$tmp/name.sock
start_redis "$tmp/old/redis.sock" --port "$port" --repl-diskless-sync-delay 0
old=$redis
start_redis "$tmp/new/redis.sock" --port "$new_port"
ln -s old/redis.sock name.sock

exits "a limit by customer" 0 stint limit api --running 1
exits "a task for later" 0 stint queue-task note --id later --start-time +1d
worker one
worker two
client_start main
grows runs

step 7
grows runs
step 8
is_refusing() {
    redis-cli -p "$port" INFO errorstats | grep -q READONLY
}
until_true 20 "the old Redis refuses writes" is_refusing
ln -s new/redis.sock next.sock
mv -T next.sock name.sock
grows queued
grows runs
step 9
ended "$old" 20
grows runs

judge
equal "the task for later has moved" QUEUED "$(field status later)"
passed
