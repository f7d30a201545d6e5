#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Changes from the command line are in the audit log, and hidden fields are not.
. "$(dirname "$0")/lib.sh"
. "$here/redis_lib.sh"
. "$here/broker.sh"

redis_up
redis_wait
broker b --hide task_name
queue 7 t noop ',"batch":"b"'
for command in 'stop-task t1 t2 none' 'requeue-task t1' 'delete-task none' \
    'group main' 'group main --pause' 'group main --purge --dry-run' \
    'limit l --running 1' 'group main --purge --yes' 'batch b --delete'; do
    # shellcheck disable=SC2086
    "$STINT" $command
done
log=$(curl -s "$url/api/v1/audit")
equal "what was changed" "stop /tasks 2
requeue /tasks/t1 1
pause /groups/main None
change /limits/l None
delete /tasks 6
delete /batches/b None" "$(python3 -c 'import json, sys
for e in reversed(json.load(sys.stdin)["entries"]):
    print(e["details"]["action"], e["path"], e["tasks"])' <<<"$log")"
contains "which tasks" '"filter":{"status":"QUEUED","group":"main"}' "$log"
equal "who" "$(logname 2>/dev/null || id -un)" "$(json_field user <<<"$log")"
equal "where" "$(uname -n)" "$(json_field address <<<"$log")"

curl -s -X PUT "$url/api/v1/tasks/d" -H 'Content-Type: application/json' \
    -d '{"function":"noop","task_name":"secret"}'
contains "--hide" '"task_name":"(hidden)"' "$(curl -s "$url/api/v1/audit")"

R ACL SETUSER narrow on '>word' '~{stint}' '~{stint:*' '~{stint}:[^a]*' '~{stint}:a[^u]*' +@all
exits "a user who may not write the log" 0 "$STINT" delete-task d \
    --url "unix://narrow:word@$tmp/r/s"
equal "hears nothing of it" "" "$errout"
equal "and leaves no entry" 7 "$(R ZCARD '{stint}:audit')"

curl -s "$url/api/v1/tasks/requeue" -H 'Content-Type: application/json' -d '{"ids":["d"]}'
contains "ticked tasks are named" '"ids":["d"]' "$(curl -s "$url/api/v1/audit")"
passed
