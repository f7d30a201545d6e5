#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Encryption, with and without the key. Every secret has "s3cr-t" in it, and in the
# end no file of Redis or of the spool may have that.
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"

cd "$tmp" || fail "no directory"
cat >worker.json <<END
{"concurrency": 4, "tasks": {
  "say": {"exec": ["sh", "-c", "echo \$0; echo '\\"'\$0'\\"' >&3", "{args.0}"]},
  "heir": {"exec": ["echo", "{parents.a.result}"]},
  "touch": {"exec": ["touch", "$tmp/touched"]},
  "fail": {"exec": ["sh", "-c", "echo s3cr-t-error >&2; exit 3"]},
  "live": {"exec": ["sh", "-c", "echo s3cr-t-live; exec sleep 300"]},
  "shut": {"exec": ["sh", "-c", "test -z \\"\$STINT_KEY_FILE\\""], "may_queue": false},
  "more": {"exec": ["$STINT", "queue-task", "say", "--id", "inner", "--args",
                    "[\\"s3cr-t-inner\\"]"], "env": ["PATH"], "cwd": "/"}}}
END
queue() { # ID FUNCTION [options]
    "$STINT" queue-task --id "$@" >/dev/null || fail "queue-task $1"
}
shows() { # TEXT ID
    [[ $("$STINT" task-status --output --runs "$2") == *"$1"* ]]
}
redis() {
    redis-cli -s "$STINT_HOME/redis/redis.sock" "$@"
}

# ---- The file ----------------------------------------------------------------

for command in "queue-task say" "worker --config worker.json"; do
    # shellcheck disable=SC2086
    STINT_KEY_FILE='' exits "an empty variable: $command" 1 "$STINT" $command
    contains "is an error" "STINT_KEY_FILE is empty" "$errout"
done
export STINT_KEY_FILE=keys
exits "without its file nothing is queued" 1 "$STINT" queue-task say
contains "and it says why" "the key file keys cannot be read" "$errout"
exits "nor does a worker start" 1 "$STINT" worker --config worker.json
exits "a file that is something else stays" 2 "$STINT" key add --file worker.json
first=$("$STINT" key add)
equal "only its owner reads the file" 600 "$(stat -c %a keys)"
exits "a key that is not there" 1 "$STINT" key use 5
seq 8 | xargs -P 8 -I @ "$STINT" key add --file many >/dev/null
equal "changes at once lose no key" 8 "$("$STINT" key list --file many | wc -l)"
exits "a ninth is refused" 2 "$STINT" key rotate --file many

# ---- Workers -----------------------------------------------------------------

exits "a breaker, which notes hashes of errors" 0 "$STINT" group main --breaker 50/600
queue a say --args '["s3cr-t-a"]' --vars '{"k": "s3cr-t-var"}'
keyless worker bare
bare=$worker_pid
until_true 10 "a worker without the key leaves it" shows "has key $first" a
contains "why names the key" "with key $first" "$("$STINT" why a)"
fsck_clean
cp keys keys.worker
STINT_KEY_FILE=keys.worker worker keyed --heartbeat 2 # Heartbeats read the keys again.
keyed=$worker_pid
exits "one with the key runs it" 0 "$STINT" wait a
queue b heir --depends-on a
queue cast say --args '["s3cr-t-cast"]' --broadcast
queue outer more
queue shut shut
long=$(printf 's3cr-t%.0s' {1..5000})
queue long say --args "[\"$long\"]"
queue bad fail --retry-failed 1 --retry-delay 0
queue live live --sync-output 0.1
exits "others, too" 0 "$STINT" wait b cast outer shut long
exits "and one that a task has queued" 0 "$STINT" wait inner
exits "one fails" 1 "$STINT" wait bad
equal "a child gets its parent's result" 's3cr-t-a\n' "$(field output b --output)"
equal "a broadcast runs where the key is" 1 "$(field runs cast --output)"
equal "a long result is whole" "$long" "$(field result long --output)"
for hash in task run; do
    [ "$(redis HSTRLEN "{stint:main}:$hash" long)" -lt 300 ] ||
        fail ":$hash is not compressed"
done
until_true 10 "live output" shows s3cr-t-live live
exits "is stopped" 0 "$STINT" stop-task live
equal "search in arguments" a "$("$STINT" list --text t-var --json | json_field id)"
equal "and in errors" bad "$("$STINT" list --error 'status 3' --json | json_field id)"

queue forged touch --disabled
stolen=$(redis HGET '{stint:main}:task' a)
redis HSET '{stint:main}:task' forged "touch ${stolen#say }" >/dev/null
"$STINT" enable-task forged >/dev/null
exits "a task that cannot be decrypted fails" 1 "$STINT" wait forged
contains "and says why" damaged "$(keyless field error forged --output)"
[ ! -e touched ] || fail "it has run"

# ---- Rotation ----------------------------------------------------------------

once=(queue-task say --args '["s3cr-t-once"]' --unique --group-name wide)
"$STINT" group wide --parts 4 >/dev/null 2>&1
exits "a unique task" 0 "$STINT" "${once[@]}"
holder=$out
chmod 640 keys
second=$("$STINT" key rotate)
equal "the new key encrypts" "$second encrypts $first" "$("$STINT" key list | xargs)"
equal "the file keeps its mode" 640 "$(stat -c %a keys)"
equal "unique keys stay" "$holder" "$("$STINT" "${once[@]}" 2>/dev/null)"
queue c say --args '["s3cr-t-c"]'
until_true 10 "a task waits for the new key" shows "has key $second" c
cp keys keys.worker
exits "a worker takes that without a restart" 0 "$STINT" wait c
equal "the old one decrypts" s3cr-t-a "$(field result a --output)"

# ---- Python, Node.js, HTTP ---------------------------------------------------

cat >look.py <<'END'
import json, stint, subprocess, os
client = stint.Client()
if "STINT_KEY_FILE" in os.environ:
    client.queue_task("say", ["s3cr-t" * 900], id="py", depends_on=["a"])
    assert client.wait("py") == {"py": "COMPLETED"}
for id in "a", "bad", "py", "forged":
    assert client.task_status(id, output=True, runs=True) == json.loads(
        subprocess.check_output([os.environ["STINT"], "task-status", id,
                                 "--output", "--runs", "--json"])), id
END
cat >look.mjs <<END
import assert from 'node:assert/strict';
import {execFileSync} from 'node:child_process';
import {Client} from '$here/../../client/node/index.js';
const client = new Client();
if (process.env.STINT_KEY_FILE) {
    await client.queueTask('say', ['s3cr-t-js'], {id: 'js', depends_on: ['a']});
    assert.deepEqual(await client.wait('js'), ['COMPLETED']);
}
for (const id of ['a', 'bad', 'js', 'forged'])
    assert.deepEqual(await client.taskStatus(id, {output: true, runs: true}),
        JSON.parse(execFileSync('$STINT',
            ['task-status', id, '--output', '--runs', '--json'])));
await client.close();
END
for file in keys ''; do
    there=(env -u STINT_KEY_FILE ${file:+"STINT_KEY_FILE=$file"} "STINT_URL=$("$STINT" embedded url)"
        "PYTHONPATH=$here/../../client/python" "NODE_PATH=$NODE_MODULES")
    exits "Python, with '$file'" 0 "${there[@]}" python3 -B look.py
    exits "Node.js, with '$file'" 0 "${there[@]}" node look.mjs
done
broker with
exits "a broker queues" 0 curl -fsS "$url/api/v1/tasks" \
    -H 'Content-Type: application/json' -d '{"function":"say","args":["s3cr-t"]}'
contains "and decrypts" '"result":"s3cr-t-a"' "$(curl -s "$url/api/v1/tasks/a?output=1")"
keyless broker without
contains "one without the key says so" \
    "\"args\":null,\"vars\":null,\"context\":null,\"locked\":\"encrypted with key $first" \
    "$(curl -s "$url/api/v1/tasks/a?output=1")"

# ---- The spool, and what is on disk ------------------------------------------

for id in a spooled; do
    queue $id say --args '["s3cr-t-spool"]' --spool spool --url "unix://$tmp/none" 2>/dev/null
done
equal "the spool has no secret" "" "$(grep -rl s3cr-t spool)"
keyless "$STINT" spool replay --spool spool >/dev/null 2>&1
exits "to replay it needs no key" 0 "$STINT" wait spooled
contains "a refused task can be read" '"args":["s3cr-t-spool"]' \
    "$("$STINT" key decrypt <spool/refused)"

kill "$keyed"
ended "$keyed" 10
keyless queue blind heir --depends-on a
until_true 10 "a parent's result waits for its key" shows "has key $first" blind
equal "and costs no attempt" "QUEUED 0" "$(field status blind) $(field times_failed blind)"
fsck_clean
grep -rq "\"sealed\":\"$second" home || fail "Redis has no log of its writes"
equal "no file has a secret" "" "$(grep -rl s3cr-t home spool ./*.log)"

keyless queue plain fail
exits "the same error without keys" 1 "$STINT" wait plain
equal "has another hash" 2 \
    "$(redis ZRANGE '{stint:main}:failures' 0 -1 | grep -cE '^fail [0-9a-f]+ 50$')"
kill "$bare"
ended "$bare" 10
passed
