#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A cluster of three primaries, and a group at each of them: all that works on
# one Redis works there, one that is away does not stop the others, and a group
# moves from one to another while its tasks are queued.
. "$(dirname "$0")/../lib.sh"
. "$here/nodes.sh"
. "$here/broker.sh"

cluster_start --appendonly
export STINT_URL
load_library
ok "$STINT_URL"

fleet=$(($(slot_of '{stint}') * 3 / 16384))
other=$(((fleet + 1) % 3))
third=$(((fleet + 2) % 3))
groups=("$(group_at 0)" "$(group_at 1)" "$(group_at 2)")
ok "groups ${groups[*]}, the fleet is with ${groups[$fleet]}"

cat >"$tmp/worker.json" <<END
{"concurrency": 8, "tasks": {"sleep_ms": {"module": "$NOOP_MODULE"},
 "echo": {"exec": ["sh", "-c", "printf '\"%s\"' \"\$0\" >&\$STINT_RESULT_FD", "{args.0}"]},
 "nap": {"exec": ["sleep", "{args.0}"]}}}
END
node "$third" CONFIG SET maxmemory-policy allkeys-lru >/dev/null
exits "a worker refuses a cluster with one node that evicts" 2 "$STINT" worker \
    --config "$tmp/worker.json" --group "${groups[$fleet]}" --drain
contains "and says why" allkeys-lru "$errout"
node "$third" CONFIG SET maxmemory-policy noeviction >/dev/null
# tasks N PREFIX MS GROUP...: a line each, in turn for the groups
tasks() {
    local n=$1 prefix=$2 ms=$3
    shift 3
    seq "$n" | awk -v list="$*" -v prefix="$prefix" -v ms="$ms" '
        BEGIN { k = split(list, g, " ") }
        { printf "{\"function\":\"sleep_ms\",\"args\":[%d],\"id\":\"%s%d\"," \
          "\"group_name\":\"%s\"}\n", ms, prefix, $1, g[NR % k + 1] }'
}
queue() { # what tasks() says, on stdin
    "$STINT" queue-task --file - >"$tmp/ids" 2>"$tmp/queue.log" ||
        fail "queueing: $(cat "$tmp/queue.log")"
}
all_done() {
    timeout 150 "$STINT" wait - --timeout 120 <"$tmp/ids" >/dev/null \
        2>"$tmp/wait.log" || fail "$1: $(tail -n 3 "$tmp/wait.log")"
    ok "$1"
}
# done_at INDEX ID: asked of the node itself, as others may be away
done_at() {
    case "$(node "$1" HGET "{stint:${groups[$1]}}:state" "$2")" in
    COMPLETED*) return 0 ;;
    esac
    return 1
}

# Primaries differ in their ports; that is no finding. Other settings are.
finding() {
    "$STINT" doctor | grep -A 1 -E "^[a-z]+ +$1 "
}
contains "doctor sees who may come in" "reached from this host only" \
    "$(finding access)"
node "$other" CONFIG SET timeout 7 >/dev/null
node "$other" CONFIG SET maxmemory 1 >/dev/null
equal "one full primary is a fault, and is named" 1 \
    "$("$STINT" doctor | grep -c "^fault .*Redis at [0-9.]*:$(node "$other" CONFIG GET port | tail -n 1) is full")"
node "$other" CONFIG SET maxmemory 0 >/dev/null
contains "and what is not alike" "timeout is not the same on all primaries" \
    "$(finding settings)"
node "$other" CONFIG SET timeout 0 >/dev/null

# ---- What works on one Redis -------------------------------------------------

tasks 900 a 0 "${groups[@]}" | queue
equal "queued, at three primaries" 900 "$(count_status QUEUED)"
for i in 0 1 2; do
    equal "of them at node $i" 300 \
        "$(node "$i" ZCARD "{stint:${groups[$i]}}:queued")"
done
worker one --group "${groups[0]}" --group "${groups[1]}" \
    --group "${groups[2]}"
one=$worker_pid
all_done "all are done"
equal "stats" 3 "$("$STINT" stats --json | grep -c '"completed":300')"
equal "list of a group" 300 "$("$STINT" list --group "${groups[1]}" \
    --limit 0 --json | grep -c .)"
fsck_clean

connections() {
    local i sum=0
    for i in 0 1 2; do
        sum=$((sum + $(node "$i" CLIENT LIST | grep -c ' name=stint ')))
    done
    echo "$sum"
}
has_ten_connections() {
    [ "$(connections)" -eq 10 ]
}
until_true 5 "3 connections for calls, 2 for each group, 1 for the fleet" \
    has_ten_connections

"$STINT" queue-task echo --id parent --group-name "${groups[0]}" \
    --args '["hi"]' --start-time +1s >/dev/null || fail "parent"
"$STINT" queue-task sleep_ms --id child --group-name "${groups[1]}" \
    --args '[1]' --depends-on "${groups[0]}/parent" >/dev/null || fail "child"
exits "a child waits for its parent elsewhere" 0 \
    "$STINT" wait child --timeout 120
equal "which is done" COMPLETED "$(field status parent)"

"$STINT" queue-task nap --id long --group-name "${groups[2]}" --args '[60]' \
    >/dev/null || fail "long"
until_true 10 "it runs" has_status RUNNING long
"$STINT" stop-task long >/dev/null || fail "stop-task"
until_true 3 "a running task is stopped" has_status STOPPED long

# synchronize ID:NODE...: makes these the schedules of an owner
synchronize() {
    local one
    for one; do
        printf '{"id":"%s","function":"nap","args":[60],"period":3600,"start_time":"+1h","group_name":"%s"}\n' \
            "${one%:*}" "${groups[${one#*:}]}"
    done | "$STINT" schedules sync - --owner shop --yes | cut -d ' ' -f 1,2 | xargs
}
has_schedules() {
    [ "$("$STINT" schedules | awk 'NR > 1 {print $1, $2, $3}' | sort | xargs)" = "$1" ]
}
equal "a schedule at each node" "s1 created s2 created s3 created" "$(synchronize s1:0 s2:1 s3:2)"
due=$(field next_run_time s2)
"$STINT" run-now s1 >/dev/null || fail "run-now"
until_true 10 "one of them runs" has_status RUNNING s1
equal "they move to other nodes, or go" "s1 moved s2 moved s3 removed" "$(synchronize s1:1 s2:2)"
contains "the running one has not left yet" '"move":"leaving"' "$("$STINT" schedules --group "${groups[0]}" --json)"
"$STINT" stop-run s1 --group "${groups[0]}" >/dev/null || fail "stop-run"
until_true 30 "it moves when its run ends" has_schedules "s1 ${groups[1]} ok s2 ${groups[2]} ok"
equal "a move keeps the next run" "$due" "$(field next_run_time s2)"
equal "all are removed" "s1 removed s2 removed" "$(synchronize)"
has_schedules "" || fail "a schedule is left"

for i in 0 1 2; do
    "$STINT" queue-task sleep_ms --id "later$i" --args '[1]' \
        --group-name "${groups[$i]}" --start-time "+$((i + 1))s" >/dev/null ||
        fail "later"
done
exits "scheduled tasks wake an idle worker" 0 \
    "$STINT" wait later0 later1 later2 --timeout 120

is_disabled() {
    "$STINT" workers | grep -q DISABLED
}
is_enabled() {
    ! is_disabled
}
"$STINT" disable --worker one >/dev/null || fail "disable"
until_true 2 "a command is heard at once" is_disabled
"$STINT" resume --worker one >/dev/null || fail "resume"
until_true 2 "and the next" is_enabled

exits "level 2 needs all primaries" 2 "$STINT" queue-task nap --durability 2
node 1 CONFIG SET appendfsync always >/dev/null
exits "also one that differs" 2 "$STINT" queue-task nap --durability 2
contains "and says so" "not set up alike" "$errout"
for i in 0 2; do
    node "$i" CONFIG SET appendfsync always >/dev/null
done
exits "level 2" 0 "$STINT" queue-task sleep_ms --args '[1]' --durability 2 \
    --group-name "${groups[0]}" --id durable
exits "replicas that are not there" 3 "$STINT" queue-task sleep_ms \
    --args '[1]' --durability replicas=1 --group-name "${groups[0]}"
contains "how many have it" "0 of 1 replicas" "$errout"

# ---- A group moves -----------------------------------------------------------

moving=${groups[$third]}
slot=$(slot_of "{stint:$moving}")
tasks 400 m 20 "$moving" "${groups[$other]}" | queue
slot_to "$slot" "$third" "$other" 0.5 &
mover=$!
"$STINT" queue-task sleep_ms --args '[1]' --id meanwhile \
    --group-name "$moving" >/dev/null || fail "queueing while it moves"
ok "queueing waits until it has moved"
wait "$mover"
all_done "a group moves while its tasks run"
equal "all its keys have moved" 0 "$(node "$third" CLUSTER COUNTKEYSINSLOT \
    "$slot")"
equal "none ran twice" 0 "$("$STINT" list --group "$moving" --limit 0 --json |
    grep -c '"times_run":[2-9]')"
fsck_clean
slot_to "$slot" "$other" "$third"
"$STINT" queue-task sleep_ms --args '[1]' --id back --group-name "$moving" \
    >/dev/null || fail "back"
exits "and moves back" 0 "$STINT" wait back --timeout 120

# ---- A group in parts --------------------------------------------------------

worker wide --group wide
wide=$worker_pid
# As "Clusters" in the manual writes it.
page=$here/../../docs/operations.md
read -ra words < <(sed -n 's/^    stint group main/group wide/p' "$page")
exits "${words[*]}" 0 "$STINT" "${words[@]}"
slot=$(slot_of '{stint:wide~3}')
shard=127.0.0.1:$(port_of $((slot * 3 / 16384)))
contains "the slot and the shard of part 3" " 3 0 0 0 $slot $shard" \
    "$(tr -s ' ' <<<"$out")"
contains "which has its keys" '{stint:wide~3}:parts' \
    "$(node $((slot * 3 / 16384)) CLUSTER GETKEYSINSLOT "$slot" 100)"
exits "a group in 6 parts" 0 "$STINT" group wide --parts 6
tasks 600 w 1 wide | queue
all_done "a worker that was there before takes from all parts"
for k in 0 1 2 3 4 5; do
    key="{stint:wide$([ "$k" -eq 0 ] || echo "~$k")}:state"
    at=$(($(slot_of "$key") * 3 / 16384))
    n=$(node "$at" HLEN "$key")
    [ "$n" -ge 50 ] || fail "part $k has $n of 600 tasks"
    echo "$at"
done | sort -u >"$tmp/nodes_used"
equal "its parts are at several primaries" 1 \
    "$(($(grep -c . "$tmp/nodes_used") > 1))"
equal "to users it is one group" 1 \
    "$("$STINT" stats --json | grep -c '"group":"wide".*"completed":600')"
kill -TERM "$wide"
ended "$wide" 20
equal "its worker leaves" 0 "$ended_status"
fsck_clean

# ---- stint_add -----------------------------------------------------------------

# add GROUP JSON: redis-cli follows a redirection, and this the error KEY.
add() {
    local key="{stint:$1}" reply
    reply=$(node 0 -c FCALL stint_add 1 "$key" "$2")
    [[ $reply = KEY* ]] && key=$(cut -d ' ' -f 2 <<<"$reply") &&
        reply=$(node 0 -c FCALL stint_add 1 "$key" "$2")
    echo "$1/$reply"
}
# No client has registered the new groups, of which some are on each node.
new=()
for i in 1 2 3 4 5 6; do
    add "new$i" '{"function": "sleep_ms", "args": [0], "unique": "für Ann"}'
    add wide "{\"function\": \"sleep_ms\", \"args\": [0], \"id\": \"added$i\"}"
    new+=(--group "new$i")
done >"$tmp/ids"
exits "GROUP/ID finds a task that no worker has seen" 0 "$STINT" task-status "$(head -n 1 "$tmp/ids")"
worker added "${new[@]}" --group wide
all_done "each task of stint_add is run"
listed() { [ "$("$STINT" list --text 'für Ann' --status COMPLETED --json | grep -c .)" = 6 ]; }
until_true 60 "and is found without its group" listed
contains "stint_show" '"status":"COMPLETED"' \
    "$(node 0 -c FCALL_RO stint_show 1 '{stint:new1}' "$(head -n 1 "$tmp/ids")")"

# followed COMMAND...: calls again as long as the answer has a cursor. The command
# takes the key and the cursor.
followed() {
    local reply key='{stint:new2}' cursor=
    while reply=$("$@" "$key" "$cursor") && echo "$reply" &&
        [[ $reply =~ \"key\":\"([^\"]*)\",\"cursor\":\"([^\"]*) ]]; do
        key=${BASH_REMATCH[1]} cursor=${BASH_REMATCH[2]}
    done
}
explain() { node 0 -c FCALL_RO stint_explain 1 "$1" kid ${2:+"$2"}; }
requeue() {
    node 0 -c FCALL stint_act 1 "$1" "{\"action\":\"requeue\",\"id\":\"kid\"${2:+,\"cursor\":\"$2\"}}"
}
"$STINT" queue-task sleep_ms --group wide --id held --disabled >/dev/null
"$STINT" queue-task sleep_ms --group new2 --id kid --depends-on wide/held >/dev/null
"$STINT" stop-task new2/kid >/dev/null
contains "stint_act asks the parent's group" '"runs_once":false' "$(followed requeue)"
answers=$(followed explain)
contains "stint_explain says what it lacks" '"missing":"the list of workers"' "$answers"
equal "and then says what why says" "$("$STINT" why kid --group new2 --json)" "$(tail -n 1 <<<"$answers")"
contains "which names the parent" 'wide/held (QUEUED)' "$answers"
contains "stint_workers names its key" 'KEY {stint} ' "$(node 0 -c FCALL_RO stint_workers 1 '{stint:new2}')"
contains "and shows the fleet there" '"status":"ACTIVE"' "$(node 0 -c FCALL_RO stint_workers 1 '{stint}')"
queue_tied() {
    node 0 -c FCALL stint_queue 1 "$1" "{\"register\":true${2:+,\"cursor\":\"$2\"}}" \
        '{"function":"sleep_ms","id":"tied","depends_on":["held"],"batch":"b"}' '' '{"args":[0]}' ''
}
contains "stint_queue finds a parent and a batch on other nodes" '"ids":["tied"]' "$(followed queue_tied)"
"$STINT" stop-task wide/held >/dev/null
exits "whose end reaches the task" 1 "$STINT" wait new2/tied
contains "as a failure" 'wide/held' "$(node 0 -c FCALL stint_result 1 '{stint:new2}' tied)"
"$STINT" delete-task new2/kid new2/tied wide/held >/dev/null
kill -TERM "$worker_pid"
ended "$worker_pid" 20

# ---- A workflow whose children are at other primaries -------------------------

cat >"$tmp/flows.json" <<END
{"tasks": {"*": {"child": ["python3", "-B", "-m", "stint", "workflow_tasks"],
 "setenv": {"PYTHONPATH": "$here/../../client/python:$here"}}}}
END
flows_drain() {
    exits "$1" 0 "$STINT" worker --config "$tmp/flows.json" --concurrency 1 \
        --heartbeat "$heartbeat" --drain --group flows --group wide
}
children='[{"function": "echo", "group": "wide"}]'
"$STINT" queue-task spreads --id flow --group flows --args "[$children, \"old\"]" \
    >/dev/null || fail "flow"
flows_drain "a workflow maps over all parts"
broker edits
contains "it is edited while it waits" '"changed":true' "$(curl -s -X PATCH \
    -H 'Content-Type: application/json' -d "{\"args\": [$children, \"new\"]}" \
    "$url/api/v1/tasks/flow")"
kill_hard "$broker_pid"
"$STINT" signal flows/flow --name go >/dev/null || fail "signal"
flows_drain "it goes on"
contains "with its new arguments" '"result":["abcdefgh",true,"new"]' \
    "$("$STINT" task-status flow --json --output)"
equal "and its old children" 8 "$("$STINT" list --function echo --group wide --json | grep -c .)"
fsck_clean

# ---- A primary is away -------------------------------------------------------

tasks 200 k 20 "${groups[@]}" | queue
sleep 0.3
kill_pid=$(node_pid "$third")
kill -KILL "$kill_pid" || fail "no such node"
until_true 5 "a primary is killed" gone "$kill_pid"
"$STINT" queue-task sleep_ms --id alive --args '[1]' \
    --group-name "${groups[$other]}" >/dev/null || fail "queueing elsewhere"
until_true 5 "the others go on" done_at "$other" alive
# what COMMAND...: looks at all groups, one of which is missing
looks() {
    local what=$1
    shift
    exits "$what with a primary away" 3 "$STINT" "$@"
    contains "names what is missing" "missing here: " "$errout"
    contains "each group" " ${groups[$third]} " \
        "$(echo "$errout" | sed 's/.*missing here://; s/: .*/ /')"
}
looks stats stats --json
equal "and shows the rest" 2 "$(echo "$out" | grep -c '"group":"g')"
looks "a table" stats
contains "is printed" "${groups[$other]}" "$out"
looks list list --limit 0
contains "shows the rest" alive "$out"
looks fsck fsck
# A spool: what is for the group that is missing waits, and nothing behind it.
spooled() { # ID GROUP
    exits "a task for $2" 0 "$STINT" queue-task sleep_ms --id "$1" \
        --args '[1]' --group-name "$2" --spool "$tmp/spool"
}
waits() {
    "$STINT" spool status --spool "$tmp/spool" --json | json_field tasks
}
spooled waits1 "${groups[$third]}"
spooled goes1 "${groups[$other]}"
spooled waits2 "${groups[$third]}"
spooled goes2 "${groups[$other]}"
until_true 5 "the others are not held up" done_at "$other" goes2
equal "two wait" 2 "$(waits)"
cluster_start
exits "what waited goes on" 0 "$STINT" spool replay --spool "$tmp/spool"
equal "both of them" "2 queued, 0 refused" "$out"
all_done "it is back, and all are done"
fsck_clean

# It hangs, and has no replica: who asks for others is answered.
broker cluster
sees_all() {
    curl -s "$url/metrics" | grep -q '^stint_up 1'
}
until_true 10 "the broker sees all" sees_all
hangs_pid=$(node_pid "$third")
kill -STOP "$hangs_pid"
looks "groups" groups
contains "shows the rest" "${groups[$other]}" "$out"
exits "doctor finds a fault" 1 "$STINT" doctor
contains "it says which" "a primary does not answer" "$out"
# The worker may still tell that the lost node could not wake it.
grep -qE '^(ok +workers .*takes? tasks|warning +workers .*cannot be woken)' <<<"$out" ||
    fail "doctor does not look at the workers: $out"
exits "a task elsewhere is found" 0 "$STINT" why alive
exits "and waited for" 0 "$STINT" wait alive
# says ROUTE PART...: 200, and each of these in the answer
says() {
    local route=$1 part
    shift
    equal "$route is answered" 200 \
        "$(curl -s -o "$tmp/answer" -w '%{http_code}' "$url$route")"
    for part; do
        contains "with $part" "$part" "$(cat "$tmp/answer")"
    done
}
for route in groups tasks overview autoscale; do
    says "/api/v1/$route" "\"group_name\":\"${groups[$other]}\"" '"missing":"'
done
says /readyz '"missing":"'
says /metrics "stint_up 0" \
    "stint_tasks_ended_total{group=\"${groups[$other]}\",status=\"COMPLETED\"}"
kill_hard "$broker_pid"
kill -CONT "$hangs_pid"

# The fleet's: nobody can be elected, and yet what is due begins.
"$STINT" queue-task sleep_ms --id due --args '[1]' --start-time +3s \
    --group-name "${groups[$other]}" >/dev/null || fail "due"
fleet_pid=$(node_pid "$fleet")
kill -STOP "$fleet_pid"
until_true 10 "the fleet's primary hangs, another group goes on" \
    done_at "$other" due
kill -CONT "$fleet_pid"
tasks 90 z 1 "${groups[@]}" | queue
all_done "it is there again"
kill -0 "$one" || fail "the worker has died"
ok "it was one worker all the time"

kill -TERM "$one"
ended "$one" 20
equal "it leaves in peace" 0 "$ended_status"

# Away from the start.
broker alone
kill_pid=$(node_pid "$fleet")
kill -KILL "$kill_pid" || fail "no such node"
until_true 5 "the fleet's primary is killed" gone "$kill_pid"
equal "a broker that can read no group is not ready" 503 \
    "$(curl -s -o /dev/null -w '%{http_code}' "$url/readyz")"
kill_hard "$broker_pid"
node "$other" FUNCTION FLUSH >/dev/null
load_library
worker late --group "${groups[0]}" --group "${groups[1]}" \
    --group "${groups[2]}"
has_lease() {
    node "$other" ZRANGE "{stint:${groups[$other]}}:workers" 0 -1 |
        grep -q '^late\.'
}
until_true 10 "a worker begins all the same, and loads the rules" has_lease
exits "all groups cannot be looked at" 3 "$STINT" stats
contains "it says why" "with the list of groups is missing" "$errout"
exits "what is elsewhere can be looked at" 0 \
    "$STINT" task-status due --group-name "${groups[$other]}"
cluster_start
tasks 90 y 1 "${groups[@]}" | queue
all_done "and takes from all when it is back"
kill -TERM "$worker_pid"
ended "$worker_pid" 20
worker two --group "${groups[0]}" --drain
ended "$worker_pid" 20
equal "drained" 0 "$ended_status"
fsck_clean

# ---- No cluster --------------------------------------------------------------

exits "as if it were one Redis" 2 "$STINT" queue-task nap \
    --group-name "${groups[0]}" --url "redis://127.0.0.1:$(ports | tail -n 1)"
contains "what to use" "use redis+cluster://" "$errout"
exits "nobody there" 3 "$STINT" stats --url redis+cluster://127.0.0.1:1
"$here/../../deploy/cluster" stop "$nodes" || fail "deploy/cluster stop"
ok "the cluster is stopped"
passed
