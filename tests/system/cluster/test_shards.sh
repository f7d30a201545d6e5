#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Shards behind one address: a cluster of one node, without cluster commands,
# under a URL that names no cluster. Redis refuses each command that spans
# slots. Only a worker's first waits may do so.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../redis_lib.sh"
. "$(dirname "$0")/../broker.sh"

# prints TEXT COMMAND...
prints() {
    local text=$1
    shift
    [[ $("$@" 2>&1 | tr -d '\r' | tr '\n' ' ') == *"$text"* ]]
}

blocked() {
    prints "blocked_clients:$1 " R INFO clients
}

# The node needs a port for its bus. No other node ever connects to it.
reserve_port
redis_up --cluster-enabled yes --cluster-port "$port" \
    --rename-command CLUSTER HIDDEN
redis_wait
R HIDDEN ADDSLOTSRANGE 0 16383 >/dev/null
until_true 20 "it serves all slots" prints cluster_state:ok R HIDDEN INFO

write_worker
exits "a group in parts" 0 "$STINT" group wide --parts 3
exits "events" 0 "$STINT" group wide --events 100
# With such heartbeats, a task that starts at all was woken for.
worker w --heartbeat 600 --group main --group other --group wide
until_true 20 "two waits a part, and one for the fleet" blocked 11
R CONFIG RESETSTAT >/dev/null
exits "more parts" 0 "$STINT" group wide --parts 5
until_true 20 "the worker hears of them" blocked 15

for group in main other wide wide wide wide; do
    exits "a task of $group" 0 "$STINT" queue-task noop --group-name "$group" --wait
    exits "a scheduled one" 0 "$STINT" queue-task noop --group-name "$group" \
        --start-time +0.1s --wait
done
queue 40 t noop ',"group_name":"wide","batch":"b"'
mapfile -t ids <"$tmp/ids"
exits "wait for tasks in all parts" 0 "$STINT" wait "${ids[@]}"

exits "a long task" 0 "$STINT" queue-task sleep --args '[600]' --id long \
    --group-name other
exits "its child" 0 "$STINT" queue-task noop --id child --depends-on other/long \
    --on-dependency run
until_true 20 "it runs" has_status RUNNING long
exits "a signal stops it" 0 "$STINT" stop-task long
exits "the child in another group follows" 0 "$STINT" wait child
exits "a broadcast" 0 "$STINT" queue-task noop --broadcast --group-name other --wait
exits "a command of the fleet" 0 "$STINT" disable w
until_true 20 "arrives" prints DISABLED "$STINT" workers
exits "resume" 0 "$STINT" resume w

while read -ra words; do
    exits "${words[*]}" 0 "$STINT" "${words[@]}"
done <<END
list --limit 0
stats --functions
events --group wide
errors
top --once
why child
graph child
task-status child --follow
batch b
doctor
fsck --repair
library status
requeue-task --matching --status STOPPED --dry-run
group wide --pause
group wide --resume
queue-task noop --group-name gone
group gone --purge --yes
END

broker broker --log json
for path in readyz metrics api/v1/{groups,tasks,workers,events,tasks/child/wait}; do
    equal "GET /$path" 200 "$(curl -s -o /dev/null -w '%{http_code}' "$url/$path")"
done

equal "no command spanned slots" "" "$(R INFO errorstats | grep CROSSSLOT)"
equal "the worker had no trouble" "" "$(grep event=trouble "$tmp/w.log")"
exits "bench" 0 "$STINT" bench drain --tasks 20 --groups 2
passed
