#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# 500 customers with limits, in a group with parts on three shards. Under that load,
# each of ROUNDS rounds moves MOVES slots and kills a primary. No task is lost or runs
# twice, and no limit or order breaks. RATE tasks come a second.
#
# A primary dies only when its replica has all of its writes. A write that is lost
# may let a task run again, which docs/reliability.md allows.
. "$(dirname "$0")/../lib.sh"
. "$here/nodes.sh"
. "$here/doc_lib.sh"
doc_start guides/outgrowing.md
doc_clients
cp "$here/limits/parted_load.py" .
export RATE=${RATE:-150}
touch queued runs

# owner SLOT: the port of its primary
owner() {
    stint group main --json | grep -oP "\"slot\": *$1,[^}]*\"shard\": *\"[^\"]*:\K\d+"
}
info() { # PORT FIELD
    redis-cli -p "$1" INFO replication 2>/dev/null | grep -oP "^$2:\K[^\r]*"
}
primaries() {
    local port
    for port in $(ports); do
        [ "$(info "$port" role)" != master ] || echo "$port"
    done
}
is_whole() {
    local port
    for port in $(ports); do
        [[ $(redis-cli -p "$port" CLUSTER INFO) == *cluster_state:ok* ]] || return
        [[ $(info "$port" slave0) == *state=online* ]] ||
            [ "$(info "$port" master_link_status)" = up ] || return
    done
}
has_caught_up() { # REPLICA PRIMARY
    [ "$(info "$1" master_repl_offset)" = "$(info "$2" master_repl_offset)" ]
}
has_role() { # PORT ROLE
    [ "$(info "$1" role)" = "$2" ]
}
has_lines() { # FILE N
    ! gone "$client" || fail "the client has ended"
    [ "$(wc -l <"$1")" -ge "$2" ]
}
goes_on() {
    local file
    for file in queued runs; do
        until_true 90 "$file grows" has_lines $file $(($(wc -l <$file) + RATE))
    done
}
all_have_ended() {
    [ "$(stint stats --group main --json | json_field completed)" -ge "$(wc -l <queued)" ]
}

cluster_options=(--replicas 1)
cluster_start
only_failover_to
export STINT_URL
exits "a group with parts" 0 stint group main --parts 12
mapfile -t slots < <(stint group main --json | grep -oP '"slot": *\K\d+')
workers=()
for name in one two; do
    stint worker --python parted_load --name $name --concurrency 4 --heartbeat 10 \
        2>$name.log &
    workers+=("$!")
    pids+=("$!")
done
python3 parted_load.py queue 2>client.log &
client=$!
pids+=("$client")
goes_on

turn=0
for ((round = 1; round <= ${ROUNDS:-1}; round++)); do
    until_true 90 "each shard has its replica" is_whole
    for ((move = 0; move < ${MOVES:-2}; move++, turn++)); do
        # The busy customers c0 to c4 live in some of these parts.
        slot=${slots[$(redis-cli -p "$(port_of 0)" CLUSTER KEYSLOT c$((turn % 5))) % 12]}
        to=$(primaries | grep -vx "$(owner "$slot")" | sed -n $((turn % 2 + 1))p)
        exits "round $round: slot $slot moves" 0 "$here/../../deploy/move-slots" \
            "127.0.0.1:$to" "$slot"
        goes_on
    done

    replica=$(info "$to" slave0 | grep -oP 'port=\K\d+')
    only_failover_to "$replica"
    redis-cli -p "$to" CLIENT PAUSE 60000 WRITE >/dev/null
    until_true 30 "the replica has all writes" has_caught_up "$replica" "$to"
    kill_hard "$(cat "$nodes/$to/pid")"
    until_true 60 "round $round: the replica takes over" has_role "$replica" master
    goes_on
    cluster_start
    only_failover_to
    until_true 60 "the old primary follows it" has_role "$to" slave
done

touch stop
ended "$client" 30
equal "the client saw no error" 0 "$ended_status"
until_true 120 "all $(wc -l <queued) tasks complete" all_have_ended
exits "the judge" 0 python3 parted_load.py judge
equal "each task ran once, in order and within its rate" "" "$out"
fsck_clean

# ---- A worker's connections ------------------------------------------------------

connections() {
    local port
    for port in $(primaries); do
        redis-cli -p "$port" CLIENT LIST
    done | grep -c ' name=stint '
}
has_connections() {
    [ "$(connections)" = "$1" ]
}
kill "${workers[@]}"
until_true 60 "the workers end" has_connections 0
exits "a group of 48 parts" 0 stint group wide --parts 48
echo "{\"tasks\": {\"noop\": {\"module\": \"$NOOP_MODULE\"}}}" >worker.json
heartbeat=1 worker wide --group wide
until_true 60 "its worker has 65 connections, and one for each shard" has_connections 68
exits "a limit" 0 stint limit api --group wide --running 1
seq 200 | sed 's|.*|{"function": "noop", "group_name": "wide", "limits": ["api/&"]}|' |
    stint queue-task --file - >ids || fail "queueing"
timeout 100 stint wait - <ids || fail "the worker does not serve all parts"
equal "it serves all parts with these" 68 "$(connections)"
passed
