#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Many hosts declare an encrypted schedule in a group with parts. It changes during
# a run, and a broker without the key edits it.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../broker.sh"
cd "$tmp" || exit 1

cat >worker.json <<END
{"tasks": {"f": {"exec": ["sh", "-c", "until test -e $tmp/go; do sleep 0.05; done"]}}}
END
declare_as() { "$STINT" queue-task f --id job --args '["secret"]' --replace --cronline "$@"; }
edit() { curl -s -X PATCH -H 'Content-Type: application/json' -d "$1" "${url%/}/api/v1/tasks/job"; }

exits "parts" 0 "$STINT" group main --parts 2
broker b
export STINT_KEY_FILE=$tmp/keys
exits "a key" 0 "$STINT" key add
exits "no id" 2 "$STINT" queue-task f --replace
equal "its message" "stint: id: is required to declare a task" "$errout"
equal "one of many creates it" "1 job created 5 job unchanged" "$(
    for i in 1 2 3 4 5 6; do
        TRACEPARENT=$(printf '00-%032d-%016d-01' "$i" "$i") declare_as '0 3 29 2 *' &
    done | sort | uniq -c | xargs)"
equal "Python declares the same" unchanged "$(
    PYTHONPATH=$here/../../client/python python3 -B -c "import asyncio, stint.aio
c = stint.aio.Client('unix://$STINT_HOME/redis/redis.sock')
print(asyncio.run(c.schedule('job', 'f', ['secret'], cronline='0 3 29 2 *')))")"

worker w1
exits "run-now" 0 "$STINT" run-now job
until_true 30 "it runs" has_status RUNNING job
contains "a change" '"declared":"changed"' "$(declare_as '0 5 29 2 *' --timezone Europe/Rome --json)"
touch go
until_true 30 "the run ends" has_status QUEUED job
equal "it counts" 1 "$(field times_run job)"
contains "the new cronline" 02-29T04:00 "$(field next_run_time job)"

contains "arguments need the key" STINT_KEY_FILE "$(edit '{"vars":{"a":1}}')"
contains "other options do not" '"changed":true' "$(edit '{"timezone":null}')"
contains "the new zone" 02-29T05:00 "$(field next_run_time job)"
equal "all else stays" "job unchanged" "$(declare_as '0 5 29 2 *')"
contains "no cronline" '"changed":true' "$(edit '{"cronline":null}')"
exits "then it runs once" 0 "$STINT" wait job --timeout 120

printf '%s\n' id,function,cronline a,f,@yearly b,f,@yearly >tasks.csv
equal "a file" "a created b created" "$("$STINT" queue-task --file tasks.csv --replace | xargs)"
printf '%s\n' id,function,cronline a,f,@yearly b,f,@monthly c,f,@yearly >tasks.csv
{ cat tasks.csv; echo ,f,@daily; } >bad.csv
exits "a line without an id stops all" 2 "$STINT" queue-task --file bad.csv --replace
equal "its next version" "a unchanged b changed c created" \
    "$("$STINT" queue-task --file tasks.csv --replace | xargs)"
fsck_clean
passed
