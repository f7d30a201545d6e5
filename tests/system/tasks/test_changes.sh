#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Tasks, keys and workers change while tasks are under way: over HTTP, on the command
# line, and in Python and Node.js. What was acknowledged takes effect, once.
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"

root=$here/../..
cd "$tmp" || fail "no directory"
cat >steps.sh <<'END'
[ "$1" != null ] && { echo "$1" >&3; exit; }
echo '{"state": 1, "signal": true}' >&3
exit 75
END
cat >worker.json <<'END'
{"concurrency": 2, "tasks": {
  "say": {"exec": ["sh", "-c", "echo 7 >&3"]},
  "heir": {"exec": ["sh", "-c", "echo $0 >&3", "{parents.p.result}"]},
  "steps": {"exec": ["sh", "steps.sh", "{step.signal}"], "steps": true},
  "rows": {"exec": ["sh", "-c", "! grep -q bad"], "collect": {"tasks": 5, "wait": 60}}}}
END
s() {
    "$STINT" "$@" >/dev/null || fail "$*"
}
send() { # METHOD PATH BODY [TYPE]: prints the status and the answer
    curl -s -o answer -w '%{http_code} ' -X "$1" "${url%/}/api/v1$2" \
        -H "Content-Type: ${4:-application/json}" --data-binary "$3"
    cat answer
}
args_of() {
    "$STINT" task-status --json "$1" | grep -oP '"args":\K\[[^]]*\]'
}
says() { # TEXT ID
    [[ $("$STINT" task-status --runs "$2") == *"$1"* ]]
}
is_at_first_step() { # ID
    [ "$(redis-cli -s "$STINT_HOME/redis/redis.sock" EXISTS "{stint:main}:step:$1")" = 0 ]
}
leave() {
    kill -TERM "$1"
    ended "$1" 20
}

# ---- Replacing and editing -------------------------------------------------------

s stats
export STINT_KEY_FILE=$tmp/keys
s key add
cp keys keys.old
broker b
task() {
    echo '{"function":"say","id":"r","unique":"k","on_duplicate":"replace","args":['"$1]}"
}
contains "a task with an id and a key" 201 "$(send POST /tasks "$(task 1)")"
contains "is replaced" '"duplicate":"replaced"' "$(send POST /tasks "$(task 2)")"
equal "by the new arguments" "[2]" "$(args_of r)"
send POST /tasks/bulk "$(task 3 && task 4)" application/x-ndjson >/dev/null
equal "also by lines" "[4]" "$(args_of r)"
s stop-task r
contains "when it has ended, its id is taken" 409 "$(send POST /tasks "$(task 5)")"
contains "but a request may be repeated" 200 "$(send POST /tasks "$(task 4)")"

unique() {
    "$STINT" queue-task other --unique --id "$1" --args "[\"$2\"]" 2>/dev/null
}
unique e ann >/dev/null
contains "an edit" '"changed":true' "$(send PATCH /tasks/e '{"args":["bob"]}')"
equal "moves the key" "e2 e" "$(unique e2 ann) $(unique e3 bob)"
contains "to none that is held" 409 "$(send PATCH /tasks/e '{"args":["ann"]}')"

s stop-task e2
unique e4 ann >/dev/null
exits "a change of many that leaves one out" 1 \
    "$STINT" requeue-task --matching --status STOPPED --text ann --yes
contains "says so" "1 could not be" "$out"

s stop-task --matching --text bob --yes
send POST /tasks/actions '{"action":"stop","filter":{"text":"ann"}}' >/dev/null
equal "the audit log hides texts" '"text":"(hidden)" "text":"(hidden)"' \
    "$(curl -s "${url%/}/api/v1/audit" | grep -o '"text":"[^"]*"' | paste -sd ' ')"

# ---- Keys ------------------------------------------------------------------------

STINT_KEY_FILE=keys.old worker old
old=$worker_pid
s queue-task say --id job --replace --vars '{"a": 1, "b": [1.0]}'
s queue-task steps --id waits
exits "a declared task runs" 0 "$STINT" wait job
until_true 20 "another waits for a signal" says CONTINUED waits
s key rotate
equal "the declaration means the same" "job unchanged" \
    "$("$STINT" queue-task say --id job --replace --vars '{"b": [1], "a": 1}')"
equal "also on a host that lacks the new key" "job unchanged" \
    "$(STINT_KEY_FILE=keys.old "$STINT" queue-task say --id job --replace --vars '{"a": 1, "b": [1]}')"
s signal waits --data 42
until_true 20 "a signal waits for a worker with its key" says "has key" waits
s queue-task say --id p --group-name side
exits "a parent's result gets the new key" 0 \
    "$STINT" worker --config worker.json --group side --drain
STINT_KEY_FILE=keys.old s queue-task heir --id reads --depends-on p
STINT_KEY_FILE=keys.old s queue-task say --id follows --depends-on p
exits "a child that does not read it runs" 0 "$STINT" wait follows
until_true 20 "one that does waits" says "lacks key" reads
worker new
exits "for a worker that has the key" 0 "$STINT" wait waits reads
equal "both have what they need" "42 7" \
    "$(field result waits --output) $(field result reads --output)"
for id in {c,py,js}-steps; do
    s queue-task steps --id "$id" --replace --args '[1]'
    until_true 20 "$id is between two steps" says CONTINUED "$id"
done
leave "$old"
leave "$worker_pid"

s queue-task steps --id c-steps --replace --args '[1]' --timeout 5
is_at_first_step c-steps && fail "another option drops the state"
s queue-task steps --id c-steps --replace --args '[2]'
is_at_first_step c-steps || fail "other arguments keep the state"
s delete-task c-steps

# ---- A call that fails as a whole --------------------------------------------------

printf '%s\n' function,id,args.0 rows,r1,ok rows,r2,ok rows,r3,bad rows,r4,ok rows,r5,ok |
    s queue-task --file -
exits "a worker collects five" 0 "$STINT" worker --config worker.json --drain
equal "only the bad one fails" "COMPLETED COMPLETED FAILED COMPLETED COMPLETED" \
    "$(for i in 1 2 3 4 5; do field status "r$i"; done | xargs)"

# ---- The packages ------------------------------------------------------------------

STINT_URL=unix://$STINT_HOME/redis/redis.sock
export STINT_URL NODE_PATH
cat >changes.py <<'END'
import stint
c = stint.Client()
print(c.schedule("job", "say", vars={"b": [1.0], "a": 1}))
c.schedule("py-steps", "steps", [2])
def add(id, **options):
    return {"function": "f", "id": id, "group_name": "python", **options}
c.queue_tasks([add("then", after_batch="py"), add("kid", depends_on=["then"])])
try:
    c.queue_tasks([add("m", batch="py", depends_on=["kid"])])
except stint.Refused as why:
    print(why.errors["depends_on"])
order = ["t%d" % (i * 7 % 12) for i in range(12)]
c.queue_tasks([add(id, batch="py", limits=["one"], start_time="+1h") for id in order])
c.queue_tasks([add("c0", start_time="+1h"),
               *(add("c%d" % (i + 1), depends_on=["c%d" % i]) for i in range(9))])
print(c.act("stop", group="python")["done"], c.act("requeue", group="python", status="STOPPED")["done"])
END
cat >changes.mjs <<END
import {Client} from '$root/client/node/index.js';
const c = new Client();
console.log(await c.schedule('job', 'say', {vars: {b: [1], a: 1}}));
await c.schedule('js-steps', 'steps', {args: [2]});
const add = (id, options) => ({function: 'f', id, group_name: 'node', ...options});
await c.queueTasks([add('then', {after_batch: 'js'}), add('kid', {depends_on: ['then']})]);
await c.queueTasks([add('m', {batch: 'js', depends_on: ['kid']})])
    .catch((why) => console.log(why.errors.depends_on));
const count = (n, fn) => Array.from({length: n}, (_, i) => fn(i));
await c.queueTasks(count(12, (i) =>
    add('t' + i * 7 % 12, {batch: 'js', limits: ['one'], start_time: '+1h'})));
await c.queueTasks([add('c0', {start_time: '+1h'}),
                    ...count(9, (i) => add('c' + (i + 1), {depends_on: ['c' + i]}))]);
console.log((await c.act('stop', {group: 'node'})).done,
            (await c.act('requeue', {group: 'node', status: 'STOPPED'})).done);
await c.close();
END
cat >worker.json <<'END'
{"concurrency": 2, "tasks": {"f": {"exec": ["sh", "-c", "echo $0 >>ran", "{id}"]}}}
END
try_package() { # GROUP BATCH COMMAND...
    cp keys keys.before
    s key rotate
    s queue-task say --id job --replace --vars '{"a": 1, "b": [1]}'
    s limit one --running 1 --group "$1"
    STINT_KEY_FILE=keys.before exits "$1 lacks the newest key" 0 "${@:3}"
    equal "compares meanings, refuses a cycle, and reaches all" "unchanged
a cycle: it would wait for its own batch $2
24 24" "$out"
    is_at_first_step "$2-steps" || fail "$1: other arguments keep the state"
    s batch "$2" --close
    : >ran
    worker "$1" --group "$1"
    exits "all that were requeued run" 0 "$STINT" wait --group "$1" kid c9
    leave "$worker_pid"
    equal "a key in its order, and then the callback" \
        "t0 t7 t2 t9 t4 t11 t6 t1 t8 t3 t10 t5 then kid" "$(grep -v '^c' ran | xargs)"
}
if have python3; then
    PYTHONPATH=$root/client/python try_package python py python3 -B changes.py
fi
if have node; then
    try_package node js node changes.mjs
fi
equal "the declared task was not queued again" COMPLETED "$(field status job)"
fsck_clean
passed
