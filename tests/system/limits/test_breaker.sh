#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A circuit breaker in a group of two parts holds tasks while a service is down, and
# outlives its worker. why, a metric, a webhook and Python report it.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../broker.sh"
cd "$tmp" || exit 1

cat >worker.json <<END
{"concurrency": 4, "tasks": {"other": {"exec": ["true"]},
 "call": {"exec": ["sh", "-c", "echo request \$\$ refused >&2; test -e $tmp/up"]}}}
END
python() {
    PYTHONPATH=$here/../../client/python python3 -B -c \
        "import stint; c = stint.Client('$redis'); $1"
}
shows() { "$STINT" group main | grep -qE "$1"; }
hook_reads() { redis-cli -s "${redis#unix://}" HGET '{stint}:readers' webhook:h | grep -qE ' [0-9]+ [0-9]'; }

exits "a breaker without a time" 2 "$STINT" group main --breaker 20
exits "too many failures" 2 "$STINT" group main --breaker 1001/60
exits "it is set" 0 "$STINT" group main --parts 2 --events 2000 --breaker 3/600
redis=unix://$STINT_HOME/redis/redis.sock
echo 200 >answer
python3 "$here/webhook_receiver.py" . none >receiver.log 2>&1 </dev/null &
pids+=("$!")
until_true 20 "the receiver runs" test -s port
echo '{"webhooks": [{"name": "h", "url": "http://127.0.0.1:'"$(cat port)"'/",
    "statuses": ["BREAKER_OPEN", "BREAKER_CLOSED"]}]}' >broker.json
broker b --config broker.json
until_true 20 "the webhook reads" hook_reads

seq 30 | sed 's/.*/{"function":"call","id":"c&"}/' >tasks
exits "queueing" 0 "$STINT" queue-task --file tasks
worker w1
until_true 30 "three of each part fail, the rest is held" shows '^call +open +24 '
"$STINT" queue-task other --id other >/dev/null
exits "other functions run" 0 "$STINT" wait other --timeout 120
lose_worker "$worker_pid"
"$STINT" queue-task call --id last >/dev/null
contains "why" "The breaker of call has been open" "$("$STINT" why last)"
exits "a misspelt function" 0 "$STINT" group main --close-breaker cal
contains "is named" "cal has no open breaker in group main" "$errout"
contains "the metric" 'stint_breaker_open{group="main",function="call"} 1' \
    "$(curl -s "${url%/}/metrics")"
until_true 20 "the webhook" grep -qs '"call","status":"BREAKER_OPEN".*refused' received
equal "Python" "open" "$(python 'print(*[b["state"] for b in c.breakers()["functions"]])')"
fsck_clean

touch up
start_reaper
worker w2
all_have_run() { [ "$(count_status COMPLETED)" = 26 ]; }
until_true 90 "no held task is lost" all_have_run
until_true 20 "the webhook tells of the end" grep -q BREAKER_CLOSED received

rm up
python 'c.set_breaker(1, 2.5)'
contains "Python sets it" '"failures":1,"window":2.5' "$("$STINT" group main --json)"
"$STINT" queue-task call >/dev/null
until_true 30 "it opens again" shows '^call +open'
python 'c.close_breaker("call")'
contains "Python closes it" closing "$("$STINT" group main)"
"$STINT" queue-task call >/dev/null
until_true 30 "it opens once more" shows '^call +open'
exits "the command closes it" 0 "$STINT" group main --close-breaker call
equal "without a warning" "" "$errout"
fsck_clean
passed
