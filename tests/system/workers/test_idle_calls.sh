#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# With STINT_HEARTBEAT=60 an idle worker makes at most 10,000 calls a day, those
# of its reaper included.
#
# The test counts the calls of 20 heartbeats, with a short heartbeat, and adds
# those whose pace does not follow the heartbeat. IDLE_HEARTBEAT=60 makes it
# count the real ones for 20 minutes.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../calls.sh"
. "$(dirname "$0")/../broker.sh"

DAY=86400
SETTING=60
BEATS=20

echo "{\"tasks\": {\"noop\": {\"module\": \"$NOOP_MODULE\"}}}" >"$tmp/worker.json"
"$STINT" stats >/dev/null || fail "no embedded Redis"

# idle_worker SECONDS
idle_worker() {
    STINT_HEARTBEAT=$1 "$STINT" worker --config "$tmp/worker.json" \
        >>"$tmp/worker.log" 2>&1 &
    worker_pid=$!
    pids+=("$worker_pid")
    until_true 20 "the worker waits" blocked 2
}

for bad in soon 0 601 1x; do
    exits "STINT_HEARTBEAT=$bad" 2 env STINT_HEARTBEAT="$bad" \
        "$STINT" worker --config "$tmp/worker.json"
    contains "is refused" "STINT_HEARTBEAT must be" "$errout"
done

# ---- The setting itself ----------------------------------------------------------

calls_begin
STINT_HEARTBEAT=$SETTING broker broker
until_true 20 "a broker follows it" grep -q '"duties[^"]*" "" "114000"' "$tmp/monitor"
kill "$broker_pid"
ended "$broker_pid" 20
idle_worker "$SETTING"
calls_end
block_s=$(awk -F '"' '$2 == "BZPOPMIN" { print $(NF - 1) }' "$tmp/monitor" | sort -u)
equal "waits last two heartbeats" 120 "$block_s"
exits "a task" 0 "$STINT" queue-task noop --wait
exits "a scheduled task" 0 "$STINT" queue-task noop --start-time +0.2s --wait
kill "$worker_pid"
ended "$worker_pid" 20

# ---- The calls -------------------------------------------------------------------

beat_s=${IDLE_HEARTBEAT:-0.25}
idle_worker "$beat_s"
sleep 1 # the calls of its start
calls_begin
began=$EPOCHREALTIME
sleep "$(awk "BEGIN { print $BEATS * $beat_s }")"
calls_end
beats=$(awk "BEGIN { print ($EPOCHREALTIME - $began) / $beat_s }")
cut -d ' ' -f 1 "$tmp/calls" | sort | uniq -c
[ "$(calls wake)" -gt 0 ] || fail "it is not the reaper"
paced=$(grep -cvE '^(BZPOPMIN|sample) ' "$tmp/calls")
waits=$((2 * DAY / block_s))
samples=$((DAY / 60)) # of an idle group, at most
day=$(awk "BEGIN { print int($paced / $beats * $DAY / $SETTING) + $waits + $samples }")
[ "$day" -le 10000 ] || fail "$day calls a day"
ok "$day calls a day, at most"
passed
