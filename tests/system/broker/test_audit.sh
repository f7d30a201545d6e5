#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Changes from the command line are in the audit log, and hidden fields are not.
. "$(dirname "$0")/../lib.sh"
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
equal "and leaves no entry" 6 "$(R ZCARD '{stint}:audit')"

curl -s "$url/api/v1/tasks/requeue" -H 'Content-Type: application/json' -d '{"ids":["d"]}'
contains "ticked tasks are named" '"ids":["d"]' "$(curl -s "$url/api/v1/audit")"

# ---- Old and new values ----------------------------------------------------------

# changes: those of the newest entry, a line each
changes() { "$STINT" audit --limit 1 | sed -n 's/^    //p' | sort; }
# http METHOD PATH BODY
http() { curl -sf -X "$1" "$url/api/v1/$2" -H 'Content-Type: application/json' -d "$3" >/dev/null ||
    fail "$1 $2"; }
"$STINT" limit l --running 5 --rate 10/60
equal "a limit" "per: null -> 60
rate: null -> 10
running: 1 -> 5" "$(changes)"
http PUT groups/main/limits '{"limit":"l","running":2}'
equal "a limit over HTTP" "running: 5 -> 2" "$(changes)"
"$STINT" limit l --hold 7200
for span in 3600 10800; do
    "$STINT" limit l/k --hold "$span"
    contains "a key's own hold" 'held_until: null -> "2' "$(changes)"
    "$STINT" limit l/k --hold 0
    contains "its end, while its name is held" 'Z" -> null' "$(changes)"
done
"$STINT" limit l --hold 0
"$STINT" group main --events 100 --resume
equal "the second of two changes of a group" "paused: true -> false" "$(changes)"
http POST groups/main/events '{"keep":7}'
equal "a group over HTTP" "events: 100 -> 7" "$(changes)"

export STINT_KEY_FILE=$tmp/keys
"$STINT" key add
nightly=(queue-task backup --id nightly --replace --start-time 2999-01-01T00:00:00Z)
"$STINT" "${nightly[@]}" --cronline '0 3 * * *' --args '["classified"]'
contains "a new declaration" 'cronline: null -> "0 3 * * *"' "$(changes)"
"$STINT" "${nightly[@]}" --cronline '0 4 * * *' --args '["confidential"]'
contains "a changed one" 'cronline: "0 3 * * *" -> "0 4 * * *"' "$(changes)"
contains "says that its arguments differ" 'args: "(hidden)" -> "(hidden)"' "$(changes)"
entries=$(R ZCARD '{stint}:audit:declared')
"$STINT" "${nightly[@]}" --cronline '0 4 * * *' --args '["confidential"]'
equal "an unchanged one leaves no entry" "$entries" "$(R ZCARD '{stint}:audit:declared')"
"$STINT" set-priority nightly 9
equal "an action" "priority: 0 -> 9" "$(changes)"
"$STINT" set-priority main/nightly 3
equal "a task that is named with its group" "priority: 9 -> 3" "$(changes)"
equal "can also be read so" 3 "$(field priority main/nightly)"
exits "and explained" 0 "$STINT" why main/nightly
unset STINT_KEY_FILE
"$STINT" queue-task --replace --file - <<<'{"id":"d","function":"noop","timeout":5,"disabled":true}'
contains "a declaration in a file" "timeout: null -> 5" "$(changes)"
http PATCH tasks/d '{"priority":8}'
equal "an edit over HTTP" "priority: 0 -> 8" "$(changes)"
http PUT tasks/d '{"function":"other","task_name":"private","disabled":true}'
contains "a declaration over HTTP" 'function: "noop" -> "other"' "$(changes)"
contains "with --hide" 'task_name: "(hidden)" -> "(hidden)"' "$(changes)"
synchronize() { "$STINT" schedules sync - --owner shop --yes "${@:2}" <<<"$1"; }
synchronize '{"id":"s","function":"f","cronline":"0 1 * * *"}'
synchronize '{"id":"s","function":"f","cronline":"0 2 * * *"}'
synchronize '{"id":"s","function":"f","cronline":"0 9 * * *"}' --dry-run
contains "schedules sync" 'cronline: "0 1 * * *" -> "0 2 * * *"' "$(changes)"
http PUT owners/shop/schedules '{"schedules":[{"id":"s","function":"f","cronline":"0 5 * * *","args":["private"],"task_name":"private"}]}'
contains "a synchronization over HTTP hides, too" 'task_name: null -> "(hidden)"' "$(changes)"
contains "the same over HTTP" 'cronline: "0 2 * * *" -> "0 5 * * *"' "$(changes)"
http PUT owners/shop/schedules '{"schedules":[{"id":"s","function":"f","cronline":"0 6 * * *","group_name":"far"}]}'
contains "a move over HTTP" 'group_name: "main" -> "far"' "$(changes)"
contains "has the old values" 'cronline: "0 5 * * *" -> "0 6 * * *"' "$(changes)"
synchronize '{"id":"s","function":"f","cronline":"0 7 * * *"}'
contains "a move by the command" 'group_name: "far" -> "main"' "$(changes)"
contains "has them, too" 'cronline: "0 6 * * *" -> "0 7 * * *"' "$(changes)"
contains "HTTP refuses a schedule's id in another group" 'is in use in the group main' \
    "$(curl -s -X PUT "$url/api/v1/tasks/s?group_name=far" -H 'Content-Type: application/json' -d '{"function":"f"}')"
http PUT 'tasks/late?group_name=far' '{"function":"f","start_time":"2997-03-04 09:30","timezone":"Europe/Rome"}'
contains "a declaration over HTTP has one entry" 'start_time: null -> "2997-03-04T08:30:00.000Z"' "$(changes)"
queue 3 m noop ',"tags":["bulk"]'
"$STINT" set-priority m1 m2 4
equal "several named tasks" "m1/priority: 0 -> 4
m2/priority: 0 -> 4" "$(changes)"
"$STINT" set-priority --matching --tag bulk --yes 7
contains "all that fit a filter" "priority: [0,4] -> 7" "$(changes | sed 's/4,0/0,4/')" # in any order
http POST tasks/actions '{"action":"stop","ids":["main/m1"]}'
contains "named tasks over HTTP" 'main/m1/status: "QUEUED" -> "STOPPED"' "$(changes)"
http POST tasks/actions '{"action":"requeue","filter":{"tag":"bulk","status":"STOPPED"}}'
equal "a filter over HTTP" 'status: ["STOPPED"] -> "QUEUED"' "$(changes)"
synchronize ''
contains "the old values of a removed schedule" 'cronline: "0 7 * * *" -> null' "$(changes)"
contains "a schedule that it removes" "sync-remove  /tasks/s" "$("$STINT" audit --limit 1)"

# ---- Programs, redis-cli and signals -----------------------------------------------

# newest N: the method, the action, the path and the other details of the last entries
newest() {
    "$STINT" audit --json --limit "$1" | tac | python3 -c 'import json, sys
for e in map(json.loads, sys.stdin):
    print(e["method"], e["details"].pop("action", "-"), e["path"], *("%s=%s" % p for p in sorted(e["details"].items())))'
}
expected="pause /groups/main
resume /groups/main
events /groups/main keep=9
breaker /groups/main failures=3 window=5
close-breaker /groups/main function=f
change /limits/l/k group_name=far running=4
pause /limits/l
resume /limits/l
delete /limits/l
signal /tasks/w1
stop /batches/c
requeue /batches/c
delete /batches/c"
cat >"$tmp/changes.py" <<'END'
import stint
c = stint.Client()
c.queue_task("noop", id="w1", batch="c")
c.close_batch("c")
c.pause_group("main"), c.resume_group("main"), c.keep_events(9), c.set_breaker(3, 5), c.close_breaker("f")
c.set_limit("l/k", running=4, group="far"), c.pause_limit("l"), c.resume_limit("l"), c.delete_limit("l")
c.signal_task("w1", "private", key="k"), c.signal_task("w1", "private", key="k")
c.stop_batch("c"), c.requeue_batch("c"), c.delete_batch("c")
END
cat >"$tmp/changes.mjs" <<END
import {Client} from '$here/../../client/node/index.js';
const c = new Client();
await c.queueTask('noop', [], {id: 'w1', batch: 'c'});
for (const [name, ...args] of [
    ['closeBatch', 'c'], ['pauseGroup', 'main'], ['resumeGroup', 'main'], ['keepEvents', 9], ['setBreaker', 3, 5],
    ['closeBreaker', 'f'], ['setLimit', 'l/k', {running: 4, group: 'far'}], ['pauseLimit', 'l'], ['resumeLimit', 'l'],
    ['deleteLimit', 'l'], ['signalTask', 'w1', 'private', {key: 'k'}], ['signalTask', 'w1', 'private', {key: 'k'}],
    ['stopBatch', 'c'], ['requeueBatch', 'c'], ['deleteBatch', 'c']])
    await c[name](...args);
await c.close();
END
STINT_LIBRARY=$(dirname "$STINT")/lua/library.lua
export STINT_LIBRARY PYTHONPATH=$here/../../client/python NODE_PATH=$NODE_MODULES
entries=$(R ZCARD '{stint}:audit')
exits "Python" 0 python3 -B "$tmp/changes.py"
equal "has one entry for each change" "Python ${expected//$'\n'/$'\n'Python }" "$(newest 13)"
exits "Node.js" 0 node "$tmp/changes.mjs"
equal "has the same" "Node.js ${expected//$'\n'/$'\n'Node.js }" "$(newest 13)"
queue 1 w noop ',"tags":["cli"]'
"$STINT" signal w1 --data '"private"'
http POST tasks/w1/signal '{"data":"private"}'
for order in '"signal","id":"w1","data":"private"' '"disable","id":"w1"' \
    '"stop","filter":{"tag":"cli"},"dry_run":true' '"stop","filter":{"tag":"cli"}'; do
    R FCALL stint_act 1 '{stint:main}' "{\"action\":$order}"
done
equal "signals, and redis-cli" "CLI signal /tasks/w1
POST - /tasks/w1/signal data=(hidden)
FCALL signal /tasks/w1
FCALL disable /tasks/w1
FCALL stop /tasks filter={'tag': 'cli'}" "$(newest 5)"
equal "signals and the limits of programs push out no other entry" "$((entries + 18))" "$(R ZCARD '{stint}:audit')"

# ---- A long action has an entry for its first tasks, and one for the others --------

cat >"$tmp/long.py" <<'END'
import json, sys, urllib.request
body = {"action": "delete", "filter": {"tag": "long"}}
while body.get("cursor", True):
    request = urllib.request.Request(sys.argv[1], json.dumps(body).encode(), {"Content-Type": "application/json"})
    body["cursor"] = json.load(urllib.request.urlopen(request))["cursor"]
END
for way in command http python node; do
    queue 1500 long noop ',"tags":["long"]'
    entries=$(R ZCARD '{stint}:audit')
    case $way in
    command) "$STINT" delete-task --matching --tag long --yes ;;
    http) python3 "$tmp/long.py" "$url/api/v1/tasks/actions" ;;
    python) python3 -B -c "import stint; stint.Client().act('delete', tag='long')" ;;
    node) node -e "const c = new (require('$here/../../client/node').Client)();
        c.act('delete', {tag: 'long'}).then(() => c.close());" ;;
    esac
    equal "$way writes two entries" "$((entries + 2))" "$(R ZCARD '{stint}:audit')"
    equal "which count all tasks" "1500 True False" "$("$STINT" audit --json --limit 2 | python3 -c 'import json, sys
a, b = map(json.loads, sys.stdin)
print(a["tasks"] + b["tasks"], a["continues"], b["continues"])')"
done
queue 2 n noop
python3 -B -c "import stint; stint.Client().act('delete', ids=['n1', 'n2'])"
equal "named tasks" "Python delete /tasks ids=['main/n1', 'main/n2']" "$(newest 1)"
equal "HTTP refuses a filter that is false" 400 "$(curl -s "$url/api/v1/tasks?scheduled=false" | json_field status)"

equal "no secret is in the log" 0 \
    "$(R ZUNION 2 '{stint}:audit' '{stint}:audit:declared' | grep -c 'classified\|confidential\|private')"
equal "--json has all entries" "$(R ZUNION 2 '{stint}:audit' '{stint}:audit:declared' | wc -l)" \
    "$("$STINT" audit --json --limit 0 | wc -l)"
passed
