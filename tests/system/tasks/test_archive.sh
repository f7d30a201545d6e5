#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# stint archive: what a line has, secrets, a failing disk, the problem of a missing
# archiver, its user of Redis, and a cluster. tests/torture/archive.py kills it.
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
cd "$tmp" || exit 1

cat >worker.json <<'END'
{"tasks": {"echo": {"exec": ["sh", "-c", "echo \"said $0\"; echo '{\"pin\": 4711, \"n\": 1}' >&3", "{args.0}"]},
           "large": {"exec": ["sh", "-c", "{ printf '['; seq -s, 100000; echo ']'; } >&3"]},
           "false": {"exec": ["false"]}}}
END
S() { "$STINT" "$@" >/dev/null 2>>commands.log || fail "stint $*"; }
# ask FOLDER EXPRESSION: prints what Python makes of the tasks `t`, by their ids.
ask() {
    python3 -c 'import duckdb, json, sys
lines = duckdb.execute("SELECT json FROM read_ndjson_objects(?)", [sys.argv[1] + "/*/*.jsonl.zst"]).fetchall()
t = {task["id"]: task for task in (json.loads(line) for line, in lines)}
print(*eval("(%s)" % sys.argv[2]))' "$@"
}
waiting() { test_redis ZCARD '{stint:main}:unarchived'; }

"$here/../../deploy/users" acl
sed -i 's/^user default .*/user default on nopass ~* \&* +@all/' acl/users.acl
start_redis "$tmp/redis/s" --aclfile "$tmp/acl/users.acl"
export STINT_URL=unix://$tmp/redis/s
own=unix://stint-archiver:$(sed -n 's/^stint-archiver //p' acl/passwords)@$tmp/redis/s
once=("$STINT" archive --url "$own" --once)
worker w
S queue-task echo --id before --args '["x"]' --wait
S group main --archive on
S queue-task echo --id plain --args '["hello"]' --vars '{"password": "swordfish"}' --result-ttl 1 --wait
exits "a task fails twice" 1 "$STINT" queue-task false --id bad --retry-failed 1 --retry-delay 0 --wait
contains "the group shows what waits" '"unarchived":2' "$("$STINT" group main --json)"
S queue-task echo --id stopped --start-time +1h
S stop-task stopped
exits "a dry run of a purge" 0 "$STINT" group main --purge --status STOPPED --dry-run
contains "would leave what waits" $'0 tasks would be deleted\n1 is still needed' "$out"
exits "a purge" 0 "$STINT" group main --purge --status STOPPED --yes
contains "leaves it" $'0 tasks deleted\n1 is still needed' "$out"
contains "and says why" "or the archive" "$out"
S delete-task stopped

touch broken
exits "a disk that cannot sync" 1 env STINT_EIO="$tmp/broken" ASAN_OPTIONS=verify_asan_link_order=0 \
    LD_PRELOAD="$(dirname "$NOOP_MODULE")/eio.so" "${once[@]}" "$tmp"
contains "is named" "Input/output error. The tasks stay in Redis" "$errout"
full() { (ulimit -f 0 && "${once[@]}" a 2>&1) | cat; }
contains "and so is a limit on the size of files" "File too large. The tasks stay in Redis" "$(full)"
equal "neither leaves a file, or loses a task" 2 "$(find . -name '*.zst' -o -name '.unfinished*')$(waiting)"

end=$(test_redis ZSCORE '{stint:main}:unarchived' bad)
test_redis ZADD '{stint:main}:unarchived' $((end - 61000)) bad >/dev/null
contains "doctor names the consequence" "Redis fills up, and then refuses new tasks" "$("$STINT" doctor)"
broker b
metrics=$(curl -s "$url/metrics")
contains "the metrics have the problem" 'code="archive_behind"' "$metrics"
contains "and the count" 'stint_tasks_unarchived{group="main"} 2' "$metrics"
equal "HTTP has the lag" "2 True" "$(curl -s "$url/api/v1/groups/main" | python3 -c 'import json, sys
g = json.load(sys.stdin)
print(g["unarchived"], g["archive_lag_s"] > 60)')"
test_redis ZADD '{stint:main}:unarchived' "$end" bad >/dev/null
fsck_clean

: >a/.unfinished-0
test_redis CONFIG SET maxmemory 1 >/dev/null
exits "it works in a full Redis" 0 "${once[@]}" a --hide token,password --hide pin --json
test_redis CONFIG SET maxmemory 0 >/dev/null
contains "and counts" '{"tasks":2,' "$out"
equal "the lines" "['bad', 'plain'] {'password': '(hidden)'} {'pin': '(hidden)', 'n': 1} said hello FAILED 2 True None []" \
    "$(ask a 'sorted(t), t["plain"]["vars"], t["plain"]["result"], t["plain"]["output"].strip(), t["bad"]["status"],
len(t["bad"]["runs"]), t["bad"]["end_time"] == t["bad"]["runs"][0]["stop_time"], t["bad"]["workflow_id"], t["bad"]["steps"]' 2>&1)"
equal "only the owner reads, and nothing is unfinished" "" "$(find a -perm /077 -o -name '.*')"
equal "nothing waits" 0 "$(waiting)"
exits "the archiver cannot queue" 3 "$STINT" queue-task echo --url "$own"

S queue-task large --id large --wait
exits "a large result" 0 "${once[@]}" large
equal "is written as its size" "None True" "$(ask large 't["large"]["result"], t["large"]["result_bytes"] > 500000')"

kill_hard "$worker_pid"
S key add --file keys
export STINT_KEY_FILE=$tmp/keys
worker sealed
S queue-task echo --id secret --args '["swordfish"]' --wait
keyless S queue-task echo --id later --start-time +1h
keyless S stop-task later
exits "an encrypted task is an error" 1 "${once[@]}" b
contains "which names the options" "task main/secret is encrypted, and stays in Redis" "$errout"
equal "the task behind it is written" "['later'] 1" "$(ask b 'list(t),') $(waiting)"
exits "also without its key" 1 env -u STINT_KEY_FILE "${once[@]}" b --decrypt
exits "with the key" 0 "${once[@]}" b --decrypt
equal "it is readable" "['swordfish'] 4711" "$(ask b 't["secret"]["args"], t["secret"]["result"]["pin"]')"

# --once passes over the set again after it has met such a task, as a service does.
for i in {1..150}; do echo '{"function": "echo", "args": ["x"], "start_time": "+1h", "tags": ["many"]}'; done >many.json
S queue-task --file many.json --yes
S stop-task --matching --tag many --yes
S queue-task echo --id rounds --args '["swordfish"]' --repeats 0 --period 3600
has_round() { [ "$(test_redis ZCARD '{stint:main}:rounds')" = 1 ]; }
until_true 30 "an encrypted round ends" has_round
exits "many tasks without a key" 1 "${once[@]}" b
equal "are read and reported once" "2 1" "$(wc -l <<<"$errout") $(grep -c '150 more cannot be decrypted' <<<"$errout")"
exits "and written with the key" 0 "${once[@]}" b --decrypt
equal "the round, too" "True 4711" "$(ask b 't["rounds"]["round"], t["rounds"]["result"]["pin"]')"
S queue-task echo --id secret2 --args '["swordfish"]' --wait
unset STINT_KEY_FILE
S queue-task echo --id open --args '["swordfish"]' --wait
exits "without values" 0 "${once[@]}" c --no-values
equal "no task has any" "2 COMPLETED False" "$(ask c 'len(t), t["secret2"]["status"], "swordfish" in str(t) or "pin" in str(t)')"
exits "not both" 2 "${once[@]}" c --no-values --decrypt

S queue-task echo --id dropped --args '["x"]' --wait
S group main --archive off
equal "off releases" 0 "$(waiting)"
contains "and is in the audit log" archive "$("$STINT" audit)"
fsck_clean
kill_hard "$worker_pid"

# One node with all slots refuses calls across slots, as a large cluster does.
reserve_port
bus=$port
reserve_port
start_redis "$tmp/node/s" --port "$port" --cluster-port "$bus" --cluster-enabled yes --cluster-announce-ip 127.0.0.1
redis-cli -s "$tmp/node/s" CLUSTER ADDSLOTSRANGE 0 16383 >/dev/null
is_up() { [[ $(redis-cli -s "$tmp/node/s" CLUSTER INFO) == *cluster_state:ok* ]]; }
until_true 30 "the cluster is up" is_up
export STINT_URL=redis+cluster://127.0.0.1:$port
S group main --archive on
S group main --parts 4
worker c
for i in {1..12}; do S queue-task echo --id "t$i" --args '["x"]' --wait; done
"$STINT" archive d >service.log 2>&1 &
service=$!
pids+=("$service")
is_written() { [[ $("$STINT" group main --json) == *'"unarchived":0'* ]]; }
until_true 60 "a service writes all parts" is_written
kill "$service"
wait "$service" || fail "SIGTERM is no error"
forget "$service"
equal "under the name of the group" "12 {'main'}" "$(ask d 'len(t), {one["group_name"] for one in t.values()}')"
passed
