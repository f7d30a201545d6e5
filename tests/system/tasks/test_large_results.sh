#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The large results of programs, on the command line and over HTTP.
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
cd "$tmp" || exit 1

cat >worker.json <<'END'
{"tasks": {
  "numbers": {"exec": ["sh", "-c", "echo made; { printf '['; seq -s, \"$0\" | tr -d '\\n'; echo ']'; } >&3", "{args.0}"]},
  "broken": {"exec": ["sh", "-c", "{ printf '['; seq -s, 100000; } >&3"]},
  "count": {"exec": ["python3", "-Sc", "import json, os, sys; os.write(3, b'%d' % sum(len(p['result']) for p in json.load(sys.stdin)['parents'].values()))"]}
}}
END
worker w
wanted=$({ printf '['; seq -s, 400000 | tr -d '\n'; echo ']'; } | cksum)

equal "--wait prints it" "$wanted" \
    "$("$STINT" queue-task numbers --id big --args '[400000]' --wait | cksum)"
equal "and so does task-result" "$wanted" "$("$STINT" task-result big | cksum)"
exits "a status" 0 "$STINT" task-status big --output --json
contains "has only the size, and the output" \
    '"result":null,"result_bytes":2688896,"output":"made\n"' "$(tr -d ' ' <<<"$out")"
"$STINT" queue-task numbers --id small --args '[3]' --wait >/dev/null
equal "a small result" "[1,2,3]" "$("$STINT" task-result small)"
equal "a program reads those of its parents" 400003 \
    "$("$STINT" queue-task count --depends-on big,small --wait)"
exits "a large result that is no JSON" 1 "$STINT" queue-task broken --id broken --wait
contains "fails its task" "the result is not JSON" "$errout"
exits "which has no result" 1 "$STINT" task-result broken
contains "doctor names the function" "numbers in main (2.6 MiB)" "$("$STINT" doctor)"

broker open
equal "HTTP sends it" "$wanted" "$({ curl -sf "$url/api/v1/tasks/big/result"; echo; } | cksum)"
equal "and a small one" "[1,2,3]" "$(curl -sf "$url/api/v1/tasks/small/result")"
code() { curl -s -o /dev/null -w '%{http_code}' "$url/api/v1/tasks/$1/result"; }
equal "a task without one" "409 404" "$(code broken) $(code none)"
results() { curl -s -H 'Content-Type: application/json' "$url/api/v1/tasks/results" -d "{\"ids\":[$1]}"; }
equal "a list of results has only its size" \
    '{"results":[{"id":"big","status":"COMPLETED","result_bytes":2688896,"error":null}]}' "$(results '"big"')"
"$STINT" group main --parts 4 >/dev/null 2>&1
for i in $(seq 20); do echo "{\"function\":\"numbers\",\"id\":$i,\"args\":[45000]}"; done | "$STINT" queue-task --file - >/dev/null
equal "and ends at 4 MiB, in the order of the ids" "$(seq 16)" "$(results "$(seq -s, 20)" | grep -o '"id":"[0-9]*' | tr -dc '0-9\n')"
open=$url
for name in result password; do
    broker "$name" --hide "$name"
    equal "--hide $name covers it" 403 "$(code big)"
done

socket=$STINT_HOME/redis/redis.sock
pieces() { redis-cli -s "$socket" --scan --pattern '*:piece:*'; }
redis-cli -s "$socket" del "$(pieces | grep ':5$')" >/dev/null
exits "an answer that is cut short is an error" 18 curl -sf -o /dev/null "$open/api/v1/tasks/big/result"
"$STINT" queue-task numbers --id bigger --args '[1500000]' --wait >/dev/null
start_reaper
"$STINT" delete-task bigger >/dev/null
"$STINT" delete-task big >/dev/null
is_empty() { [ -z "$(pieces)" ]; }
until_true 60 "the pieces go with their tasks" is_empty
exits "fsck" 0 "$STINT" fsck
