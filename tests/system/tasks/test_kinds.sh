#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The kinds of QUEUED tasks: in the status, as a filter and in a purge, in every client.
# The tasks that are kept are counted by status.
# Failed runs count although a retry follows, and the backlog names the functions of a flood.
# shellcheck disable=SC2317 # functions are called by until_true
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
cd "$tmp" || exit 1

export PYTHONPATH=$here/../../client/python NODE_PATH=$NODE_MODULES
cat >tasks.py <<'END'
import stint

@stint.task
def notify(host):
    raise RuntimeError("503 from https://%s/hook" % host)

@stint.task
def asks():
    raise stint.Again(signal=True)
END

S() { "$STINT" "$@" >/dev/null 2>>commands.log || fail "stint $*"; }
ids() { "$STINT" list --json --limit 0 "$@" | grep -oP '^\{"id": ?"\K[^"]*' | sort | xargs; }
are() { [ "$(ids "${@:2}")" = "$1" ]; }
# many N MEMBERS: queues tasks. In MEMBERS, & is the number.
many() { seq "$1" | sed "s|.*|{$2}|" | S queue-task --file -; }
get() { curl -s -m 120 "$url/api/v1$1"; }
purge() { curl -s -m 120 --json "$2" "$url/api/v1/groups/$1/purge"; }
# of EXPRESSION: its value in Python, where j is the JSON on stdin
of() { python3 -c 'import json, sys; j = json.load(sys.stdin); print(eval(sys.argv[1]))' "$1"; }
counts() { of '" ".join("%d %s" % (n, kind) for kind, n in j["kinds"].items() if n)'; }

# ---- One of each kind ----------------------------------------------------------------

retried=(--retry-failed 10 --retry-delay 3600)
S queue-task notify --id retry-2 --args '["hooks.globex.de"]' "${retried[@]}"
S queue-task notify --id retry-1 --args '["acme.com"]' "${retried[@]}"
S queue-task notify --id schedule --args '["initech.io"]' "${retried[@]}" --repeats 0
S queue-task asks --id paused
child='["python3", "-B", "-m", "stint", "tasks"]'
cat >worker.json <<END
{"tasks": {"notify": {"child": $child, "setenv": {"PYTHONPATH": "$PYTHONPATH"}},
 "asks": {"child": $child, "setenv": {"PYTHONPATH": "$PYTHONPATH"}}}}
END
worker w --release v1
until_true 30 "two tasks wait for a retry" are "retry-1 retry-2" --kind retrying
until_true 30 "one is between two steps" are paused --kind paused
S run-now --matching --kind retrying --id retry-1 --yes
failed_runs() { [ "$("$STINT" stats --group main --json | of 'j["failed_runs"]')" = "$1" ]; }
until_true 30 "each failed run counts" failed_runs 4
S terminate --all
ended "$worker_pid" 30

S limit customer --running 1
many 3 '"id":"due-&","function":"send","limits":["customer"]'
S queue-task send --id due-4
S queue-task send --id later --start-time +7d
S queue-task send --id waiting --depends-on due-4
S queue-task send --id disabled --disabled --cronline '0 0 * * *'

for id in due-1 due-4 later waiting paused schedule disabled; do
    equal "the status of $id" "${id%-*}" "$(field kind "$id")"
done
equal "several kinds" "later schedule" "$(ids --kind later,schedule)"
contains "a retry comes with its error" "503 from" "$("$STINT" list --kind retrying)"
exits "an unknown kind" 2 "$STINT" list --kind soon
exits "an empty one among them" 2 "$STINT" list --kind due,
exits "an ended task has no kind" 2 "$STINT" list --kind due --status FAILED
equal "a status beside kinds" "later schedule" "$(ids --kind later --status QUEUED --kind schedule)"
equal "also in a change" "1 task would be stopped" \
    "$("$STINT" stop-task --matching --status QUEUED --kind later --dry-run)"
equal "tasks at a limit are due" 4 "$("$STINT" groups | awk '$1 == "main" { print $3 }')"

STINT_URL=unix://$STINT_HOME/redis/redis.sock STINT_LIBRARY=$(dirname "$STINT")/lua/library.lua \
    python3 -B "$here/tasks/kinds_clients.py" || fail "Python or Node.js differs"
ok "Python and Node.js give the same answers"

# ---- Failed runs ---------------------------------------------------------------------

equal "one error for all hosts, with its tasks, its runs and its release" "(3, 2, 1, 4, 'v1')" \
    "$("$STINT" errors --json |
        of 'j["count"], j["retrying"], j["runs"], j["failed_runs"], j["first_release"]')"
contains "the release has brought it" "503 from" "$("$STINT" releases)"
equal "a time leaves it out" "" "$("$STINT" errors --until -1h)"
equal "its digest finds the retries" "retry-1 retry-2" \
    "$(ids --kind retrying --error-digest "$("$STINT" errors --json | of 'j["error_digest"]')")"
equal "the samples of the charts have the runs" 4 \
    "$(redis-cli -s "$STINT_HOME/redis/redis.sock" FCALL stint_history 1 '{stint:main}' 1 0 hour 1 |
        awk 'NR == 3 { print $8 }')"

# ---- Counts and purges ---------------------------------------------------------------

all="4 due 1 later 1 waiting 1 paused 2 retrying 1 schedule 1 disabled"
broker b
equal "HTTP counts" "$all" "$(get /kinds | counts)"
equal "and lists" "['paused']" "$(get '/tasks?kind=paused' | of '[t["kind"] for t in j["tasks"]]')"
plain="4 due 1 later 1 waiting 2 retrying"
equal "its purge counts" "$plain" "$(purge main '{"dry_run": true}' | counts)"
equal "also one function" "1 later" \
    "$(purge main '{"dry_run": true, "kind": "later,paused", "function": "send"}' | counts)"
for filter in kind function; do
    equal "HTTP refuses an empty $filter" 400 "$(purge main "{\"$filter\": \"\"}" | of 'j["status"]')"
    exits "so does the command" 2 "$STINT" group main --purge "--$filter" "" --yes
done
equal "a dry run counts" "$plain" "$("$STINT" group main --purge --dry-run --json | counts)"
exits "two functions" 2 "$STINT" group main --purge --function send --function asks --yes
exits "a kind without a purge" 2 "$STINT" group main --kind due

contains "a purge counts what it leaves" '"skipped":3' "$("$STINT" group main --purge --yes --json)"
equal "schedules and workflows stay, even if they are disabled" "disabled paused schedule" "$(ids)"
S group main --purge --kind disabled,paused,schedule --yes
equal "unless their kinds are named" "" "$(ids)"

# ---- The tasks that are kept ---------------------------------------------------------

kept() {
    "$STINT" stats --kept --group kept --json |
        of '" ".join("%s %s" % (n, key) for key, n in list(j.items())[1:] if n)'
}
many 1000 '"id":"kept-&","function":"kept","group_name":"kept"'
S queue-task kept --group-name kept --id stays --disabled
S queue-task kept --group-name kept --depends-on kept-1
equal "all that waits is queued" "1002 queued True complete" "$(kept)"
S stop-task --matching --group kept --id-prefix kept- --yes
equal "ended tasks, over several calls" "1 queued 1 failed 1000 stopped True complete" "$(kept)"
S delete-task kept/kept-2
S requeue-task kept/kept-3
equal "deleted and requeued ones leave" "2 queued 1 failed 998 stopped True complete" "$(kept)"
equal "HTTP agrees" "$("$STINT" stats --kept --group kept --json | of j)" \
    "$(get '/counts?group_name=kept' | of 'j["counts"][0]')"
STINT_URL=unix://$STINT_HOME/redis/redis.sock STINT_LIBRARY=$(dirname "$STINT")/lua/library.lua \
    python3 -B "$here/tasks/kinds_clients.py" kept || fail "Python or Node.js counts otherwise"
equal "beyond the depth, a count guesses" "10 989" \
    "$(redis-cli -s "$STINT_HOME/redis/redis.sock" FCALL stint_kinds 1 '{stint:kept}' 1 0 '' 10 status |
        sed -n '3p; 4p' | xargs)"
exits "two views" 2 "$STINT" stats --kept --functions

# ---- A flood -------------------------------------------------------------------------

late() { "$STINT" backlog --group "$1" | awk 'NR > 1 { print $3, $4 }' | xargs; }
many 200 '"function":"few","group_name":"small"'
equal "200 tasks are counted exactly" "(all) 200 few 200" "$(late small)"
S queue-task flood --id weekly --cronline '0 8 1 1 *' --start-time +1h
many 18000 '"function":"flood"'
many 6000 '"function":"other"'
equal "the backlog names the functions" "(all) 24000 flood 18000 other 6000" "$(late main)"
equal "a flood hides no schedule" "24000 due 1 schedule" "$(get '/kinds?group_name=main' | counts)"
equal "the count says that it has not read all" False "$(get '/kinds?group_name=main' | of 'j["complete"]')"
many 400 "\"function\":\"heavy\",\"group_name\":\"large\",\"args\":[\"$(printf '%04000d' 0)\"]"
equal "also with large arguments" "(all) 400 heavy 400" "$(late large)"
S queue-task heavy --id reminder --group-name large --start-time +7d
S queue-task light --id bystander --group-name large
equal "the remedy" "400 tasks deleted: 400 due" \
    "$("$STINT" group large --purge --function heavy --kind due --yes)"
equal "harms no other task" "bystander reminder" "$(ids --group large)"

# ---- A deletion by kind leaves what is needed ------------------------------------------

# Each prints how many tasks of the group match, are deleted and are needed. $2 is 1 for a dry run.
numbers() { of '"%d %d %d" % (j["matched"], j["done"], j.get("needed", 0))'; }
by_command() {
    "$STINT" group "$1" --purge --function mail --kind due --json \
        "$([ "$2" = 1 ] && echo --dry-run || echo --yes)" | numbers
}
by_python() {
    python3 -B -c "import json, stint
print(json.dumps(stint.Client().act('delete', group='$1', kind='due', dry_run=bool($2))))" | numbers
}
by_node() {
    timeout 120 node --input-type=module -e "
import {Client} from '$here/../../client/node/index.js';
const client = new Client();
console.log(JSON.stringify(await client.act('delete', {group: '$1', kind: 'due'}, {dry_run: !!$2})));
await client.close();" | numbers
}
export STINT_URL=unix://$STINT_HOME/redis/redis.sock
for way in command python node; do
    S limit line --group "$way" --running 1
    mail=(queue-task mail --group-name "$way" --limit line)
    S "${mail[@]}" --id "$way-free"
    S "${mail[@]}" --id "$way-parent"
    S "${mail[@]}" --id "$way-member" --batch "$way"
    S "${mail[@]}" --id "$way-free-too"
    S queue-task other --group-name "$way" --id "$way-child" --depends-on "$way-parent"
    equal "$way: a dry run counts the needed tasks" "2 0 2" "$("by_$way" "$way" 1)"
    equal "the deletion leaves them" "2 2 2" "$("by_$way" "$way" 0)"
    equal "and fails nobody" "$way-child $way-member $way-parent" "$(ids --group "$way" --status QUEUED)"
    equal "nor postpones them" 0 "$(redis-cli -s "$STINT_HOME/redis/redis.sock" \
        HVALS "{stint:$way}:state" | grep -c doomed)"
done

passed
