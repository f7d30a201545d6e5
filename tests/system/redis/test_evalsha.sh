#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A server without functions: the same rules by EVALSHA, also after SCRIPT FLUSH.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../broker.sh"

start_redis "$tmp/redis.sock" --rename-command FCALL '' \
    --rename-command FCALL_RO '' --rename-command FUNCTION ''
export STINT_URL=unix://$tmp/redis.sock
cat >"$tmp/worker.json" <<END
{"concurrency": 4,
 "tasks": {"noop": {"module": "$NOOP_MODULE"},
           "check": {"exec": ["test", "-e", "$tmp/mended"]},
           "sleep_ms": {"module": "$NOOP_MODULE"}}}
END
seq 500 | sed 's/.*/{"function":"noop","id":"n&"}/' >"$tmp/tasks"
echo '{"function":"noop","id":"last","depends_on":["n1","n500"]}' >>"$tmp/tasks"
echo '{"function":"noop","id":"all","broadcast":true}' >>"$tmp/tasks"
"$STINT" queue-task --file "$tmp/tasks" >"$tmp/ids" || fail "queueing"
cached=$(redis-cli -s "$tmp/redis.sock" INFO memory | grep -oP 'cached_scripts:\K\d+')
[ "$cached" -le 8 ] || fail "queueing has loaded $cached scripts"
worker w1 --heartbeat 2 # Its reaper is tested, too.
for text in "$(dirname "$STINT")"/lua/*.lua; do
    [ "${text##*/}" = library.lua ] ||
        redis-cli -s "$tmp/redis.sock" -x SCRIPT LOAD <"$text" |
        grep -qE '^[0-9a-f]{40}$' || fail "${text##*/} is no script"
done
ok "every verb is a script"
exits "all are COMPLETED" 0 "$STINT" wait last all n250 n499 --timeout 120
redis-cli -s "$tmp/redis.sock" SCRIPT FLUSH >/dev/null
"$STINT" queue-task sleep_ms --id long --args '[30000]' >/dev/null
runs() {
    has_status RUNNING long
}
until_true 10 "it goes on after SCRIPT FLUSH" runs
redis-cli -s "$tmp/redis.sock" SCRIPT FLUSH >/dev/null
exits "stopped" 0 "$STINT" stop-task long
stopped() {
    has_status STOPPED long
}
until_true 10 "it is STOPPED" stopped

# A large group is listed without a search, also if no reaper has seen it.
cli() { redis-cli -s "$tmp/redis.sock" "$@"; }
kill_hard "$worker_pid"
seq 3000 | sed 's/.*/{"function":"noop","group_name":"new","start_time":"+1d","retry_failed":1}/' >"$tmp/tasks"
"$STINT" queue-task --file "$tmp/tasks" >/dev/null || fail "queueing"
exits "a schedule" 0 "$STINT" queue-task noop --id hourly --group new --repeats 0 --period 3600
cli CONFIG RESETSTAT >/dev/null
contains "the command lists it" '"hourly"' "$("$STINT" schedules --group new --json)"
library=$(dirname "$STINT")/lua/library.lua
equal "Python lists it" hourly "$(STINT_LIBRARY=$library PYTHONPATH=$here/../../client/python \
    python3 -B -c 'import stint; print(stint.Client().schedules()[0]["id"])')"
equal "Node.js lists it" hourly "$(STINT_LIBRARY=$library NODE_PATH=$NODE_MODULES node --input-type=module -e "
    import {Client} from '$here/../../client/node/index.js';
    const client = new Client();
    console.log((await client.schedules())[0].id);
    await client.close();")"
equal "nobody has searched" 0 "$(cli INFO commandstats | grep -c cmdstat_hscan)"

# While a large group is not searched yet, the broker says that its list is not complete, and still alerts.
seq 24000 | sed 's/.*/{"function":"noop","start_time":"+1d","retry_failed":1}/' >"$tmp/tasks"
"$STINT" queue-task --file "$tmp/tasks" >/dev/null || fail "queueing"
mkdir "$tmp/hook"
echo 200 >"$tmp/hook/answer"
python3 "$here/webhook_receiver.py" "$tmp/hook" none >"$tmp/hook/log" 2>&1 </dev/null &
pids+=($!)
until_true 30 "the receiver runs" test -s "$tmp/hook/port"
echo '{"webhooks": [{"name": "ops", "url": "http://127.0.0.1:'"$(cat "$tmp/hook/port")"'/",
    "alerts": {"schedules": true, "every_s": 1}}]}' >"$tmp/broker.json"
broker b --config "$tmp/broker.json"
says_so() { # The broker's reaper searches meanwhile.
    cli HDEL '{stint:main}:ended' searched >/dev/null
    grep -qx "stint_schedules_left_out 1" <<<"$(curl -s "${url%/}/metrics")"
}
until_true 30 "the metrics say so" says_so
worker w2 --heartbeat 2
exits "a schedule" 0 "$STINT" queue-task check --id check --repeats 0 --period 3600 --on-failure next
until_true 60 "fails" grep -qs 'check of group main is failing' "$tmp/hook/received"
touch "$tmp/mended"
exits "it runs again" 0 "$STINT" run-now check
until_true 60 "its alert is resolved" grep -q 'is no longer failing' "$tmp/hook/received"
kill_hard "$broker_pid"

# Somebody has loaded the script that tells the version, and no other.
kill_hard "$worker_pid"
redis-cli -s "$tmp/redis.sock" SCRIPT FLUSH >/dev/null
redis-cli -s "$tmp/redis.sock" -x SCRIPT LOAD \
    <"$(dirname "$STINT")/lua/fleet_list.lua" >/dev/null
exits "a missing script is loaded" 0 "$STINT" queue-task noop
fsck_clean
passed
