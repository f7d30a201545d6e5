#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Clients in Python and Node.js queue into a cluster whose slots move and whose
# nodes restart. Their libraries follow ASK. Nothing that was acknowledged is lost,
# and no call fails.
. "$(dirname "$0")/../lib.sh"
. "$here/nodes.sh"
. "$here/cluster/feeders.sh"

cluster_start --appendonly
export STINT_URL
load_library
group=$(group_at 0)
seq 3000 | sed "s/.*/{\"function\":\"f\",\"group_name\":\"$group\",\"id\":\"old-&\"}/" \
    >"$tmp/old.jsonl"
"$STINT" queue-task --file "$tmp/old.jsonl" >/dev/null || fail "queueing"
feeders_start "$group" 30 py cluster node redis ioredis
if [ "${#feeder_names[@]}" -eq 0 ]; then
    skip_all "neither redis-py nor a library for Node.js is here"
fi
feeders_go_on

slot_to "$(slot_of "{stint:$group}")" 0 1 1
feeders_go_on
ok "a slot has moved under ${feeder_names[*]}"
fleet=$(($(slot_of '{stint}') * 3 / 16384))
slot_to "$(slot_of '{stint}')" "$fleet" $(((fleet + 1) % 3)) 1
feeders_go_on
ok "and the fleet's"

"$here/../../deploy/cluster" stop "$nodes" || fail "deploy/cluster stop"
sleep 1
cluster_start
feeders_go_on
ok "all nodes have restarted"
feeders_end "$group"
equal "the old ones are there, too" 3000 "$(grep -c ^old- "$tmp/there")"
fsck_clean
passed
