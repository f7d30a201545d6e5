#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker that cannot be woken warns, shows its trouble everywhere, and polls
# for tasks. The trouble ends with its cause.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../redis_lib.sh"
. "$(dirname "$0")/../broker.sh"

write_worker

# prints TEXT COMMAND...
prints() {
    local text=$1
    shift
    [[ $("$@" 2>&1) == *"$text"* ]]
}

blocked() {
    prints "blocked_clients:$1" R INFO clients
}

# is_troubled NAME CAUSE: it says so, and runs tasks all the same
is_troubled() {
    local text="it cannot be woken, so it polls for tasks: "
    until_true 20 "$1: stint workers names the cause" prints "$2" "$STINT" workers
    until_true 20 "$1: and what the worker does" prints "$text" "$STINT" workers
    grep -i warn "$tmp/$1.log" | grep 'event=trouble' | grep -qF "$2" ||
        fail "$1: no warning"
    exits "$1: a task runs" 0 "$STINT" queue-task noop --wait
    exits "$1: a scheduled one, too" 0 "$STINT" queue-task noop --wait \
        --start-time +0.2s
    contains "$1: doctor" "$1 has trouble: $text" "$("$STINT" doctor)"
}

# recovers NAME
recovers() {
    until_true 20 "$1: the trouble ends" prints '"troubles":[]' \
        "$STINT" workers --json
    until_true 20 "$1: it waits again" blocked 2
    exits "$1: a task runs" 0 "$STINT" queue-task noop --wait
}

leaves() {
    kill "$worker_pid"
    ended "$worker_pid" 20
}

redis_up
redis_wait

# ---- An ACL. With these heartbeats, only polling can find a task ----------------

R ACL SETUSER default -bzpopmin >/dev/null
worker denied --heartbeat 600
is_troubled denied "'bzpopmin'"
exits "a task that waits" 0 "$STINT" queue-task noop --id held --disabled
exits "why" 0 "$STINT" why held --json
reason=$(python3 -c 'import json, sys; print(json.load(sys.stdin)["reason"])' \
    <<<"$out")
contains "why names the cause" "has trouble: it cannot be woken" "$reason"
broker broker
contains "why by HTTP" "$reason" "$(curl -s "$url/api/v1/tasks/held/why")"
contains "workers by HTTP" "cannot be woken" "$(curl -s "$url/api/v1/workers")"
equal "the metric" 1 "$(curl -s "$url/metrics" |
    awk '/^stint_worker_troubles\{worker="denied/ { print $2 + 0 }')"
kill_hard "$broker_pid"
R ACL SETUSER default +bzpopmin >/dev/null
recovers denied
exits "why" 0 "$STINT" why held
equal "why says no more of it" 0 "$(grep -c trouble <<<"$out")"
leaves

# ---- A connection that hangs ---------------------------------------------------

touch "$tmp/hang"
python3 "$here/workers/swallow.py" "$tmp/r/proxy" "$tmp/r/s" "$tmp/hang" &
pids+=($!)
until_true 10 "the proxy listens" test -S "$tmp/r/proxy"
worker hung --heartbeat 1 --url "unix://$tmp/r/proxy"
until_true 20 "it is there" prints hung "$STINT" workers
exits "a task that it is not woken for" 0 "$STINT" queue-task noop --wait
exits "and another" 0 "$STINT" queue-task noop --wait --start-time +1s
is_troubled hung "gets no reply"
rm "$tmp/hang"
recovers hung
leaves

# ---- Too few connections -------------------------------------------------------

# This connection takes one of two places, and can raise the limit again.
mkfifo "$tmp/commands"
redis-cli -s "$tmp/r/s" <"$tmp/commands" >"$tmp/answers" &
pids+=($!)
exec 7>"$tmp/commands"
answers() {
    echo "$2" >&7
    grep -q "$1" "$tmp/answers"
}
runs() { # ID
    local state="redis.call('HGET', '{stint:main}:state', '$1')"
    echo "FCALL stint_queue_task 1 {stint:main} 1 0 1 $1 noop +0 '' '' {}" >&7
    until_true 20 "crowded: task $1 runs" answers "^$1 COMPLETED" \
        "EVAL \"return '$1 ' .. $state\" 0"
}
until_true 10 "the limit is set" answers OK "CONFIG SET maxclients 2"
worker crowded --heartbeat 600 7>&-
until_true 20 "crowded: it warns" grep -q \
    "it polls for tasks: .*max number of clients" "$tmp/crowded.log"
runs lone
# The one free place goes to the connection for calls again.
echo "CLIENT KILL TYPE normal" >&7
runs next
# Without any place it names the cause.
printf '%s\n' "CONFIG SET maxclients 1" "CLIENT KILL TYPE normal" >&7
until_true 20 "crowded: it says why it is locked out" grep -q \
    "level=warn event=disconnect.*maxclients" "$tmp/crowded.log"
echo "CONFIG SET maxclients 100" >&7
exec 7>&-
recovers crowded
leaves
fsck_clean

# ---- A renamed command ---------------------------------------------------------

redis_kill
redis_up --rename-command BZPOPMIN ''
redis_wait
worker renamed --heartbeat 600
is_troubled renamed "unknown command"
passed
